import { describe, expect, it } from "vitest";
import { durationMs, epochMs, epochUs, fencingToken } from "../../src/base/units.ts";
import { decideBegin } from "../../src/domain/begin.ts";
import { decideComplete } from "../../src/domain/complete.ts";
import { decideForget, isConditional } from "../../src/domain/forget.ts";
import type { FinishedRecord, StoredRecord } from "../../src/domain/record.ts";
import {
  isAttemptOf,
  isExpiring,
  isFencing,
  isHeld,
  isPresent,
  recordState,
  resultAt,
} from "../../src/domain/record.ts";
import { dueTime } from "../../src/domain/tombstone.ts";
import {
  address,
  type BeginParts,
  beginCommand,
  completeCommand,
  DAY,
  forgetCommand,
  LEASE,
  RETENTION,
  resultOf,
} from "../support/commands.ts";
import { place } from "../support/ordered.ts";

const AT = address();
const START_MS = 1_700_000_000_000;
const moment = (ms: number, lastToken = 0n) => {
  return { nowUs: epochUs((START_MS + ms) * 1000), lastToken: fencingToken(lastToken), losses: [] };
};
const when = (ms: number) => epochMs(START_MS + ms);

function running(parts: BeginParts = {}): StoredRecord {
  const { write } = decideBegin(undefined, AT, beginCommand(parts), moment(0));
  if (write === undefined) throw new Error("a first Begin writes");
  return write;
}

function finished(size: number): FinishedRecord {
  const record = running();
  const { write } = decideComplete(record, AT, completeCommand(record.token, { result: resultOf(size) }), moment(0));
  if (write?.state !== "succeeded") throw new Error("a completion finishes");
  return write;
}

function forgotten(): StoredRecord {
  const { write } = decideForget(running(), { fenceMs: durationMs(1000) }, moment(0));
  if (write === undefined) throw new Error("a forget writes");
  return write;
}

describe("what a record says", () => {
  it("is unknown from the lease's end on", () => {
    expect(recordState(running(), when(LEASE - 1))).toBe("in_progress");
    expect(recordState(running(), when(LEASE))).toBe("unknown");
  });

  it("is nothing for a forgotten one, which still fences until its end", () => {
    expect(recordState(forgotten(), when(0))).toBeUndefined();
    expect(isPresent(forgotten(), when(0))).toBe(false);
    expect(isFencing(forgotten(), when(999))).toBe(true);
    expect(isFencing(forgotten(), when(1000))).toBe(false);
  });

  it("is nothing from its expiry on", () => {
    expect(isPresent(finished(10), when(RETENTION.tombstone - 1))).toBe(true);
    expect(isPresent(finished(10), when(RETENTION.tombstone))).toBe(false);
    expect(isPresent(undefined, when(0))).toBe(false);
  });

  it.each([10, 5000])("is a result of %i bytes without its body from the end of its retention on", (size) => {
    const record = finished(size);
    expect(resultAt(record, when(RETENTION.result - 1))?.body).toHaveLength(size);
    const after = resultAt(record, when(RETENTION.result));
    expect(after).toMatchObject({ body: undefined, bodySize: size, bodySha256: expect.anything() });
  });
});

describe("a decision", () => {
  it("changes nothing that it was given", () => {
    const record = Object.freeze(running());
    decideBegin(record, AT, beginCommand(), moment(LEASE));
    decideComplete(record, AT, completeCommand(record.token), moment(1));
    decideForget(record, { fenceMs: durationMs(1) }, moment(1));
  });

  it("moves the slot's counter only when it mints, or restores a token above it", () => {
    const record = running();
    const begin = (at: number) => decideBegin(record, AT, beginCommand(), moment(at, record.token));
    expect(begin(1).lastToken).toBeUndefined();
    expect(begin(LEASE).lastToken).toBe(begin(LEASE).write?.token);
    const lossy = (last: bigint) => ({ ...moment(1, last), evicts: true });
    const restore = (last: bigint) => decideComplete(undefined, AT, completeCommand(record.token), lossy(last));
    expect(restore(0n).lastToken).toBe(record.token);
    expect(restore(record.token).lastToken).toBeUndefined();
    expect(restore(record.token + 5n).lastToken).toBeUndefined();
  });

  it("asks for a duplicate to be counted where nothing starts, and only there", () => {
    const record = running();
    const first = decideBegin(undefined, AT, beginCommand(), moment(0));
    expect(first.duplicate).toBeUndefined();
    expect(decideBegin(record, AT, beginCommand(), moment(1)).duplicate).toBe(true);
    expect(decideBegin(record, AT, beginCommand({ maxAttempts: 1 }), moment(LEASE)).duplicate).toBe(true);
    expect(decideBegin(record, AT, beginCommand(), moment(LEASE)).duplicate).toBeUndefined();
    const again = "attemptId" in record ? record.attemptId : "";
    expect(decideBegin(record, AT, beginCommand({ attemptId: again }), moment(1)).duplicate).toBeUndefined();
  });

  it("counts no duplicate for a new key that is out of order, and needs the stream to decide that", () => {
    const command = beginCommand({ ordering: place("strict_next", 2n) });
    const context = { ...moment(0), streamContext: { recordId: "id", stream: undefined } };
    expect(decideBegin(undefined, AT, command, context)).toMatchObject({ outcome: { kind: "gap" }, duplicate: false });
    expect(() => decideBegin(undefined, AT, command, moment(0))).toThrow("has a stream");
  });

  it("does not assume that an attempt was evicted while its address has a record", () => {
    const record = running();
    const decision = decideComplete(record, AT, completeCommand(record.token + 1n), { ...moment(1), evicts: true });
    expect(decision).toEqual({ outcome: { kind: "not_found" } });
  });

  it("does not assume that an attempt was evicted if its token lies in the future", () => {
    const command = completeCommand(running().token + 1n);
    expect(decideComplete(undefined, AT, command, { ...moment(0), evicts: true }).outcome.kind).toBe("not_found");
  });

  it("gives an inner call no other extension than its parent", () => {
    const parent = address();
    const { write } = decideBegin(undefined, AT, beginCommand({ parent }), moment(0));
    expect(write?.extensions).toEqual({ parent, history: [], unknown: [] });
  });

  it("keeps a newer version's extensions when a record finishes, except for those that ask to be dropped", () => {
    const kept = { type: 0x20, value: Buffer.from("a") };
    const unknown = [kept, { type: 0x60, value: Buffer.from("b") }];
    const record = { ...running(), extensions: { history: [], traceparent: undefined, unknown } };
    const { write } = decideComplete(record, AT, completeCommand(record.token), moment(1));
    expect(write?.extensions?.unknown).toEqual([kept]);
  });
});

describe("a record", () => {
  const hold = (days: number) => running({ lapsePolicy: "hold", retention: { unfinished: days * DAY - LEASE } });

  it("is held once its lease has lapsed under the policy hold", () => {
    expect([LEASE - 1, LEASE].map((ms) => isHeld(hold(30), when(ms)))).toEqual([false, true]);
    expect(isHeld(running(), when(LEASE))).toBe(false);
  });

  it.each([
    [30, 23],
    [10, 7],
  ])("that is held for %i days is expiring after day %i", (days, day) => {
    expect([0, 1].map((ms) => isExpiring(hold(days), when(day * DAY + ms)))).toEqual([false, true]);
  });

  it("is also expiring as a dead letter, but not if a retry can take it over", () => {
    const retention = { unfinished: 30 * DAY };
    const lapsed = running({ retention });
    const { write: dead = lapsed } = decideBegin(
      lapsed,
      AT,
      beginCommand({ maxAttempts: 1, retention }),
      moment(LEASE),
    );
    expect([dead, lapsed].map((record) => isExpiring(record, when(29 * DAY)))).toEqual([true, false]);
  });

  it("belongs only to the attempt that started it", () => {
    expect(["mine", "other"].map((id) => isAttemptOf(running({ attemptId: "mine" }), id))).toEqual([true, false]);
  });

  it("without a result also has none after the result retention", () => {
    expect(resultAt({ ...finished(10), result: undefined }, when(RETENTION.result))).toBeUndefined();
  });

  it("is due for cleanup when it expires, or earlier if it will be compacted", () => {
    expect(dueTime(finished(10))).toBe(when(RETENTION.tombstone));
    expect(dueTime({ ...finished(10), compaction: "pending" })).toBe(when(RETENTION.result));
  });
});

it("a Forget is conditional if it has any one condition", () => {
  const commands = [{}, { token: 1n }, { onlyUnfinished: true }, { unlessLive: true }, { seenUpdatedAt: when(0) }];
  expect(commands.map((parts) => isConditional(forgetCommand(parts)))).toEqual([false, true, true, true, true]);
});
