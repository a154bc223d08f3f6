import * as fc from "fast-check";
import { expect, it } from "vitest";
import { SLOT_COUNT, slot } from "../../../src/base/units.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { recordKey } from "../../../src/store/redis/scripts/keys.ts";
import { writeRecordKey } from "../../../src/store/redis/scripts/record-key.ts";
import { RespWriter } from "../../../src/store/redis-client/resp-writer.ts";
import "../../support/seeded.ts";

it("writeRecordKey encodes the same key as recordKey for any slot (hash partition) and address", async () => {
  const [out, expected] = [new RespWriter(), new RespWriter()];
  await fc.assert(
    fc.property(fc.nat(SLOT_COUNT - 1), fc.string(), (n, key) => {
      const place = { ...locationOf({ namespace: "default", operation: "", stream: "", key }), slot: slot(n) };
      writeRecordKey(out, place.slot, place.digest);
      expected.text(recordKey(place));
      expect(out.finish()).toEqual(expected.finish());
    }),
  );
});

it("writeRecordKey rejects a digest that is too short, instead of sending leftover buffer bytes", () => {
  expect(() => writeRecordKey(new RespWriter(), slot(1), "short")).toThrow("a whole id");
});
