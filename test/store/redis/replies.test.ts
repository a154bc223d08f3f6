import { describe, expect, it } from "vitest";
import { epochMs, fencingToken } from "../../../src/base/units.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { newAttempt } from "../../../src/domain/begin.ts";
import { packRecord } from "../../../src/store/format/record.ts";
import { beginOutcome, completeOutcome } from "../../../src/store/redis/scripts/replies.ts";
import { address, beginCommand, completeCommand } from "../../support/commands.ts";

const at = address();
const location = locationOf(at);
const command = beginCommand();
const started = newAttempt(at, command, fencingToken(0n), epochMs(0));
const running = { ...started, leaseUntil: epochMs(7000), expiresAt: epochMs(9000) };
const record = packRecord(running, location.id).record;

const read = (reply: Buffer) =>
  beginOutcome(reply, { address: at, location, source: "shard main, slot 1" }, command, running);

/** Decodes a reply that consists of a letter for the outcome, the time 5000 and a packed record. */
function answered(letter: string, what: Buffer = record) {
  const head = Buffer.alloc(7);
  head.write(letter, "latin1");
  head.writeUIntBE(5000, 1, 6);
  return read(Buffer.concat([head, what]));
}

describe("the compact reply of begin.lua", () => {
  it("decodes to the outcome, the timestamp and the record", () => {
    expect(answered("i")).toMatchObject({ kind: "in_progress", now: 5000, record: { expiresAt: 9000 } });
    expect(answered("m")).toMatchObject({ kind: "mismatch" });
    expect(answered("u")).toMatchObject({ kind: "unresolved" });
  });

  const unreadable = [
    { what: "an unknown outcome letter", reply: () => answered("x") },
    { what: "an outcome that does not match the record", reply: () => answered("r") },
    { what: "no record", reply: () => answered("i", Buffer.alloc(0)) },
    { what: "a truncated timestamp", reply: () => read(Buffer.from("i")) },
    { what: "no bytes", reply: () => read(Buffer.alloc(0)) },
  ];
  it.each(unreadable)("is rejected with $what", ({ reply }) => {
    const damaged = { code: "STORE_DAMAGED", message: "unreadable record in shard main, slot 1" };
    expect(reply).toThrow(expect.objectContaining(damaged));
  });
});

describe("the compact reply of complete.lua for a success or permanent failure within the lease", () => {
  const read = (reply: Buffer, kind: "succeeded" | "retryable" = "succeeded") =>
    completeOutcome(reply, { address: at, location, source: "shard main, slot 1" }, completeCommand(77n, { kind }));
  // The reply's fixed-size fields. The owner ("cook") and the last error ("why") follow them.
  const numbers = Buffer.from(
    "000000001388000000001770000000001b58000000000fa000000000000000000002000000030100000004",
    "hex",
  );
  const reply = Buffer.concat([numbers, Buffer.from("cookwhy")]);

  it("decodes to the record, with the fields that the reply omits taken from the call", () => {
    expect(read(reply)).toMatchObject({
      ...{ kind: "stored", late: false, restored: false, now: 5000 },
      record: {
        ...{ state: "succeeded", token: 77n, createdAt: 4000, updatedAt: 5000, finishedAt: 5000, resultUntil: 6000 },
        ...{ expiresAt: 7000, attempts: 2, duplicates: 3, maybeExecuted: true, owner: "cook", lastError: "why" },
      },
    });
  });

  const unreadable = [
    { what: "truncated numbers", refused: () => read(numbers.subarray(0, -1)) },
    { what: "a truncated owner", refused: () => read(reply.subarray(0, numbers.length + 3)) },
    { what: "no bytes", refused: () => read(Buffer.alloc(0)) },
    { what: "a retryable completion", refused: () => read(reply, "retryable") },
  ];
  it.each(unreadable)("is rejected with $what", ({ refused }) => {
    const damaged = { code: "STORE_DAMAGED", message: "unreadable record in shard main, slot 1" };
    expect(refused).toThrow(expect.objectContaining(damaged));
  });
});
