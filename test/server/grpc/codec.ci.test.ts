import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MESSAGES } from "../../../src/api/gen/messages.ts";
import { invalidUtf8Fields } from "../../../src/api/invalid-utf8.ts";
import { readMessage, writeMessage } from "../../../src/api/table-codec.ts";
import { anyMessage, loadedMessage } from "../../support/any-message.ts";
import { inPieces } from "../../support/pieces.ts";
import { bytesField, numberField } from "../../support/protobuf.ts";
import "../../support/seeded.ts";

/** Nested message types are tested as part of their parent. */
const NESTED_TYPE = /\.[A-Z]\w*\.[A-Z]/;
/** This codec represents the message's map as a list of entries, unlike proto-loader. */
const HEALTH_LIST = "grpc.health.v1.HealthListResponse";
const COMPARED_TYPES = Object.keys(MESSAGES).filter((type) => !NESTED_TYPE.test(type) && type !== HEALTH_LIST);

describe.each(COMPARED_TYPES)("the message %s", (type) => {
  const theirs = loadedMessage(type);

  it("is decoded and encoded with the same result as by @grpc/proto-loader", async () => {
    await fc.assert(
      fc.property(anyMessage(type), (message) => {
        const written = theirs.serialize(message);
        const read = theirs.deserialize(written);
        expect(readMessage(type, written)).toEqual(read);
        expect(theirs.deserialize(writeMessage(type, message))).toEqual(read);
      }),
    );
  });

  it("decodes identically when its fields are split into parts that protobuf must merge", async () => {
    await fc.assert(
      fc.property(anyMessage(type), fc.gen(), (message, gen) => {
        const written = theirs.serialize(message);
        const pieces = inPieces(type, written, (below) => gen(fc.nat, below - 1));
        expect(readMessage(type, pieces)).toEqual(readMessage(type, written));
      }),
    );
  });
});

describe("the table-driven message decoder", () => {
  const LIST = "onceward.v1.ListRecordsRequest";

  it("accepts unpacked repeated numbers and unknown fields", () => {
    const message = Buffer.concat([
      numberField(2, 3n),
      numberField(200, 1n),
      numberField(2, 99n),
      bytesField(201, "a"),
    ]);
    expect(readMessage(LIST, message)).toEqual(loadedMessage(LIST).deserialize(message));
  });

  it("rejects a truncated message", () => {
    for (const bytes of [bytesField(1, "default").subarray(0, 5), bytesField(2, Buffer.from([0x83]))]) {
      expect(() => readMessage(LIST, bytes)).toThrow(/past the end of its message/);
    }
  });

  it("reports fields with invalid UTF-8, including nested ones", () => {
    const bad = Buffer.from([0x6b, 0xff]);
    const metadata = bytesField(3, bytesField(1, "why"), bytesField(2, bad));
    const message = Buffer.concat([bytesField(1, bytesField(4, bad)), bytesField(3, metadata), bytesField(5, bad)]);
    const read = readMessage("onceward.v1.ResolveRequest", message);
    expect(invalidUtf8Fields(read)).toEqual(["address.key", "result.metadata.why", "actor"]);
  });
});
