import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { fromProtoJson, toProtoJson } from "../../src/cli/console/proto-json.ts";

describe("the JSON conversion of messages for the web console", () => {
  it("fills in default values for missing fields, except for fields that are declared optional", () => {
    expect(fromProtoJson("SkipResponse", {})).toEqual({ outcome: "OUTCOME_UNSPECIFIED" });
    expect(fromProtoJson("SkipResponse", { last: "0" })).toMatchObject({ last: "0" });
    expect(fromProtoJson("ListRecordsResponse", { records: [{}] }).records).toMatchObject([
      { attempts: 0, fencingToken: "0", history: [] },
    ]);
  });

  it("keeps 64-bit numbers exact", () => {
    expect(toProtoJson("SkipRequest", { to: 2n ** 64n - 2n })).toEqual({ to: "18446744073709551614" });
  });

  it("preserves any bytes in a round trip, including text that starts with a byte order mark", async () => {
    const texts = fc.string({ unit: "binary" }).map((text) => Buffer.from(`\ufeff${text}`));
    const property = fc.property(fc.oneof(fc.uint8Array(), texts), (bytes) => {
      const base64 = Buffer.from(bytes).toString("base64");
      const json = { body: base64, bodySha256: base64 };
      expect(toProtoJson("Result", fromProtoJson("Result", json))).toMatchObject(json);
    });
    await fc.assert(property, { seed: 1 });
  });
});
