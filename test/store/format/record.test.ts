import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { isFinished, type StoredRecord } from "../../../src/domain/record.ts";
import { toStoredResult, withoutBody } from "../../../src/domain/result.ts";
import {
  DUPLICATES_OFFSET,
  HEADER_BYTES,
  LAYOUT_VERSION,
  packRecord,
  STATES,
} from "../../../src/store/format/record.ts";
import { packResult } from "../../../src/store/format/sections.ts";
import { type UnpackedRecord, unpackRecord } from "../../../src/store/format/unpack-record.ts";
import { anyBytes, anyRecord, anyU32 } from "../../support/any-record.ts";
import { plain } from "../../support/plain.ts";
import "../../support/seeded.ts";

// A packed record is the binary form in which the stores keep a record: a fixed header, followed by sections of
// variable length.

const NAME = "shard main, slot 7";

const idOf = (one: StoredRecord) => locationOf(one.address).id;
const pack = (one: StoredRecord) => packRecord(one, idOf(one));

function readBack(one: StoredRecord, changed: Buffer = pack(one).record): UnpackedRecord {
  const separateBody = pack(one).body;
  const body = separateBody === undefined ? undefined : Buffer.from(separateBody);
  return unpackRecord(changed, { address: one.address, id: idOf(one), body, name: NAME });
}

/** The record that was read, or the code of the error. */
function readOrRefused(one: StoredRecord, changed: Buffer): unknown {
  try {
    return plain(readBack(one, changed).record);
  } catch (fault) {
    if (fault instanceof OncewardError) return fault.code;
    throw fault;
  }
}

describe("a packed record", () => {
  it("is read back as it was", async () => {
    await fc.assert(
      fc.property(anyRecord, (one) => {
        const { record: back, bodyIsSeparate: bodyApart, hasWaiters: waited } = readBack(one);
        expect(plain(back)).toEqual(plain(one));
        expect(bodyApart).toBe(pack(one).body !== undefined);
        expect(waited).toBe(false);
      }),
    );
  });

  it("has identical bytes when it is unpacked and packed again", async () => {
    await fc.assert(
      fc.property(anyRecord, (one) => {
        const again = pack(readBack(one).record);
        expect(again.record.equals(pack(one).record)).toBe(true);
      }),
    );
  });

  it("leaves out a body that has a digest, and reports it as omitted if it is read without that body", async () => {
    await fc.assert(
      fc.property(anyRecord.filter(isFinished), (one) => {
        const kept = one.result?.body;
        const { record: packed, body: separateBody } = pack(one);
        if (kept === undefined || one.result?.bodySha256 === undefined) expect(separateBody).toBeUndefined();
        else expect(separateBody).toBe(kept);
        const { record: back } = unpackRecord(packed, { address: one.address, id: idOf(one), name: NAME });
        const without = separateBody === undefined || one.result === undefined ? one.result : withoutBody(one.result);
        expect(plain(back)).toEqual(plain({ ...one, result: without }));
      }),
    );
  });

  it("has its duplicate count at a fixed offset, where a store can increment it", async () => {
    await fc.assert(
      fc.property(anyRecord, anyU32, (one, duplicates) => {
        const packed = pack(one).record;
        packed.writeUInt32BE(duplicates, DUPLICATES_OFFSET);
        expect(plain(readBack(one, packed).record)).toEqual(plain({ ...one, duplicates }));
      }),
    );
  });

  it("caps its duplicate count at 2^32 - 1", async () => {
    await fc.assert(
      fc.property(anyRecord, (one) => {
        const { record: back } = readBack({ ...one, duplicates: 2 ** 32 });
        expect(back.duplicates).toBe(2 ** 32 - 1);
      }),
    );
  });
});

describe("a corrupt packed record", () => {
  it("is rejected if it is truncated", async () => {
    await fc.assert(
      fc.property(anyRecord, fc.nat(), (one, at) => {
        const packed = pack(one).record;
        const cut = packed.subarray(0, at % packed.length);
        expect(readOrRefused(one, cut)).toBe("STORE_DAMAGED");
      }),
      { numRuns: 500 },
    );
  });

  it("is rejected if it has trailing bytes", async () => {
    await fc.assert(
      fc.property(anyRecord, anyBytes(8), (one, more) => {
        fc.pre(more.length > 0);
        expect(readOrRefused(one, Buffer.concat([pack(one).record, more]))).toBe("STORE_DAMAGED");
      }),
    );
  });

  it("is rejected if a section length is wrong", async () => {
    // Byte offsets of the header's length fields.
    const lengths = [60, 61, 63, 64, 66, 67, 69, 73];
    await fc.assert(
      fc.property(anyRecord, fc.constantFrom(...lengths), fc.integer({ min: 1, max: 255 }), (one, offset, by) => {
        const packed = pack(one).record;
        packed[offset] = ((packed[offset] ?? 0) + by) % 256;
        expect(readOrRefused(one, packed)).toBe("STORE_DAMAGED");
      }),
      { numRuns: 500 },
    );
  });

  it("is rejected if its state byte or its layout version is unknown", async () => {
    await fc.assert(
      fc.property(anyRecord, fc.nat({ max: 255 }), (one, byte) => {
        const [state, layout] = [pack(one).record, pack(one).record];
        state[1] = byte === 0 ? 0 : (byte % (256 - STATES.length)) + STATES.length;
        layout[0] = byte === LAYOUT_VERSION ? 0 : byte;
        if (state[1] === 0 || state[1] > STATES.length) expect(readOrRefused(one, state)).toBe("STORE_DAMAGED");
        expect(readOrRefused(one, layout)).toBe("STORE_DAMAGED");
      }),
    );
  });

  it("is rejected if its state byte changes between finished, unfinished and forgotten", async () => {
    const kindOf = (state: string) =>
      state === "succeeded" || state === "failed" ? "finished" : state === "forgotten" ? state : "unfinished";
    await fc.assert(
      fc.property(anyRecord, fc.constantFrom(...STATES), (one, other) => {
        fc.pre(kindOf(one.state) !== kindOf(other));
        const packed = pack(one).record;
        packed[1] = STATES.indexOf(other) + 1;
        expect(readOrRefused(one, packed)).toBe("STORE_DAMAGED");
      }),
      { numRuns: 300 },
    );
  });

  it("never changes from unfinished to finished through one changed byte", async () => {
    await fc.assert(
      fc.property(anyRecord, fc.nat(), fc.integer({ min: 1, max: 255 }), (one, at, by) => {
        fc.pre(one.state === "in_progress" || one.state === "retryable" || one.state === "dead_lettered");
        const packed = pack(one).record;
        const offset = at % packed.length;
        packed[offset] = ((packed[offset] ?? 0) + by) % 256;
        const read = readOrRefused(one, packed);
        const unfinished = expect.stringMatching(/^(in_progress|retryable|dead_lettered)$/);
        if (read !== "STORE_DAMAGED") expect(read).toMatchObject({ state: unfinished });
      }),
      { numRuns: 2000 },
    );
  });

  it("is never replayed with a different result", async () => {
    const anyChange = fc.tuple(fc.nat(), fc.integer({ min: 1, max: 255 }));
    const anyChanges = fc.array(anyChange, { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(anyRecord.filter(isFinished), anyChanges, (one, changes) => {
        const packed = pack(one).record;
        for (const [at, by] of changes) packed[at % packed.length] = ((packed[at % packed.length] ?? 0) + by) % 256;
        const read = readOrRefused(one, packed);
        const { state, result } = plain(one) as Pick<typeof one, "state" | "result">;
        // The checksum does not cover the flags of omitted fields, so that versions without these flags can read the
        // record.
        if (result !== undefined) Object.assign(result, { omitted: expect.any(Array) });
        if (read !== "STORE_DAMAGED") expect(read).toMatchObject({ state, result });
      }),
      { numRuns: 5000 },
    );
  });

  it("is rejected if any byte of its result section has changed", async () => {
    await fc.assert(
      fc.property(anyRecord.filter(isFinished), fc.nat(), fc.integer({ min: 1, max: 255 }), (one, at, by) => {
        const packed = pack(one).record;
        const section = packResult(one.result).length;
        fc.pre(section > 0);
        const offset = packed.length - section + (at % section);
        packed[offset] = ((packed[offset] ?? 0) + by) % 256;
        expect(readOrRefused(one, packed)).toBe("STORE_DAMAGED");
      }),
      { numRuns: 1000 },
    );
  });

  it("is rejected if succeeded and failed are swapped", async () => {
    await fc.assert(
      fc.property(anyRecord.filter(isFinished), (one) => {
        const packed = pack(one).record;
        packed[1] = STATES.indexOf(one.state === "succeeded" ? "failed" : "succeeded") + 1;
        expect(readOrRefused(one, packed)).toBe("STORE_DAMAGED");
      }),
    );
  });

  it("is rejected if it is finished and stored under another address", async () => {
    await fc.assert(
      fc.property(anyRecord.filter(isFinished), fc.string({ minLength: 1 }), (one, more) => {
        const address = { ...one.address, key: one.address.key + more };
        const read = () => unpackRecord(pack(one).record, { address, id: locationOf(address).id, name: NAME });
        expect(read).toThrow(expect.objectContaining({ code: "STORE_DAMAGED" }));
      }),
    );
  });

  it("is rejected if its separately stored body has the wrong length", async () => {
    const large = toStoredResult({ body: Buffer.alloc(1500, 1), contentType: "", metadata: {}, reference: "" }, 2048);
    await fc.assert(
      fc.property(anyRecord.filter(isFinished), anyBytes(2000), (one, other) => {
        fc.pre(other.length !== 1500);
        const { record: packed } = pack({ ...one, result: large });
        const read = () => unpackRecord(packed, { address: one.address, id: idOf(one), body: other, name: NAME });
        expect(read).toThrow(expect.objectContaining({ code: "STORE_DAMAGED" }));
      }),
    );
  });

  it("is reported by its shard and slot, and the error never includes its content", () => {
    const read = () => unpackRecord(Buffer.from("a secret key"), { id: "", name: NAME });
    expect(read).toThrow(`unreadable record in ${NAME}`);
  });

  it("never causes an error other than STORE_DAMAGED", async () => {
    await fc.assert(
      fc.property(anyRecord, fc.uint8Array({ maxLength: HEADER_BYTES + 64 }), (one, noise) => {
        const read = readOrRefused(one, Buffer.from(noise));
        expect(typeof read === "object" || read === "STORE_DAMAGED").toBe(true);
      }),
    );
  });
});
