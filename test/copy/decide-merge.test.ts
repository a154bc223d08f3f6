import { describe, expect, it } from "vitest";
import { durationMs, epochMs, epochUs, fencingToken, slot } from "../../src/base/units.ts";
import { locationOf } from "../../src/domain/address.ts";
import type { StoredRecord } from "../../src/domain/record.ts";
import { type Stream, streamAt } from "../../src/domain/stream.ts";
import { NO_BYTES } from "../../src/store/copy/items.ts";
import { decideMerge, mergeLosses } from "../../src/store/copy/merge/decide.ts";
import { packRecord } from "../../src/store/format/record.ts";
import { packStream, unpackStream } from "../../src/store/format/stream.ts";
import { unpackRecord } from "../../src/store/format/unpack-record.ts";

const NOW = epochMs(1000);
const address = { namespace: "shop", operation: "charge", stream: "", key: "k" };
const { id } = locationOf(address);

/** A record whose attempt began at `at`, which is also its token. */
function record(state: StoredRecord["state"], at: number, more = {}): Buffer {
  const [time, later] = [epochMs(at), epochMs(5000)];
  const fields = {
    ...{ state, address, token: fencingToken(BigInt(at)), attempts: 1, maybeExecuted: false, duplicates: 0 },
    ...{ createdAt: time, updatedAt: time, startedAt: time, finishedAt: time, retryAt: time },
    ...{ expiresAt: later, resultUntil: later, leaseUntil: later, leaseMs: durationMs(1), retentionMs: durationMs(0) },
    ...{
      traceparent: "",
      owner: "",
      lastError: "",
      fingerprint: undefined,
      ordering: undefined,
      checkpoint: undefined,
    },
    ...(state === "in_progress" && { attemptId: "a", lapsePolicy: "hold" }),
    ...(state === "retryable" && { endedBy: "retryable" }),
    ...(state === "succeeded" && { result: undefined }),
  };
  const bytes = Buffer.from(packRecord({ ...fields, ...more } as StoredRecord, id).record); // it has its state's fields
  unpackRecord(bytes, { address, id, name: state }); // throws if that is not so
  return bytes;
}

describe("a merge of records", () => {
  const [done, damaged] = [record("succeeded", 20), Buffer.from("damaged")];
  it.each([
    ["an expired record", record("succeeded", 20, { expiresAt: NOW, resultUntil: NOW }), undefined, "keep"],
    ["a damaged record", damaged, undefined, "write"],
    ["over a damaged record", done, damaged, "keep"],
    ["over an expired record", done, record("retryable", 30, { expiresAt: NOW }), "write"],
    ["over its own running attempt", done, record("in_progress", 20), "write"],
    ["over an earlier failure", done, record("retryable", 10), "write"],
    ["over an earlier Forget", done, record("forgotten", 10), "write"],
    ["over a later Forget", done, record("forgotten", 30), "keep"],
    ["over a later failure", done, record("retryable", 30), "list"],
    ["over another store's earlier attempt", done, record("in_progress", 10), "list"],
    ["over another store's earlier result", done, record("succeeded", 10), "list"],
    ["an attempt over its own result", record("in_progress", 20), done, "keep"],
    ["an attempt over its takeover", record("in_progress", 20), record("in_progress", 30, { createdAt: 20 }), "keep"],
    ["an attempt over a run after the loss", record("in_progress", 20), record("succeeded", 30), "list"],
    ["a failure over a run after the loss", record("retryable", 20), record("succeeded", 30), "keep"],
  ])("decides %s", (_, bytes, stored, expected) => {
    const { write, twoRuns } = decideMerge({ kind: "record", id, slot: slot(0), bytes, body: NO_BYTES }, stored, NOW);
    expect(write ? "write" : twoRuns ? "list" : "keep").toBe(expected);
  });
});

describe("a merge of streams", () => {
  const merged = (inSource: Stream, inTarget: Stream) => {
    const { write } = decideMerge({ kind: "stream", id, bytes: packStream(inSource) }, packStream(inTarget), NOW);
    return write && unpackStream(write.bytes, "");
  };
  const running = (sequence: bigint): Stream => {
    const reservation = { recordId: id, token: fencingToken(1n), sequence, tiebreak: 0n, until: epochMs(5000) };
    return { ...streamAt(0n, 0n, NOW), reservation: { ...reservation, revoked: false } };
  };

  it("compares epochs before sequences", () => {
    expect(merged(streamAt(9n, 0n, NOW), streamAt(1n, 1n, NOW))).toBeUndefined();
    expect(merged(streamAt(1n, 1n, NOW), streamAt(9n, 0n, NOW))).toMatchObject({ epoch: 1n, last: 1n });
  });

  it("revokes a running attempt only if it would move the stream back", () => {
    expect(merged(streamAt(5n, 0n, NOW), running(1n))).toMatchObject({ last: 5n, reservation: { revoked: true } });
    expect(merged(streamAt(5n, 0n, NOW), running(6n))).toMatchObject({ last: 5n, reservation: { revoked: false } });
  });

  it("keeps a running compare-and-set valid if the source was reset to the same version", () => {
    const atVersion5 = { ...running(5n), last: 5n, tiebreak: 0n };
    expect(merged(streamAt(5n, 0n, NOW), atVersion5)).toMatchObject({ last: 5n, reservation: { revoked: false } });
    expect(merged(streamAt(6n, 0n, NOW), atVersion5)).toMatchObject({ last: 6n, reservation: { revoked: true } });
    const withTiebreak = { ...atVersion5, reservation: { ...atVersion5.reservation, tiebreak: 1n } } as Stream;
    expect(merged(streamAt(5n, 0n, NOW), withTiebreak)).toMatchObject({ reservation: { revoked: true } });
  });
});

describe("a merge of losses", () => {
  const loss = (from: number, to: number, what = "lost") => ({
    from: epochUs(from * 1000),
    to: epochUs(to * 1000),
    what,
  });
  const source = { lastWriteAt: 50, losses: [loss(10, 20)], what: "merged" };
  it.each([
    ["a total loss", [loss(0, 90)], [loss(50, 90, "merged")]],
    ["a loss that no sidecar noticed", [loss(0, 90, "")], [loss(50, 90, "merged")]],
    ["a shard that has lost nothing", [loss(0, 5, "")], []],
    ["a loss that began later", [loss(70, 90)], [loss(70, 90)]],
  ])("keeps the source's windows, and handles %s", (_, stored, expected) => {
    const merged = mergeLosses(stored, source);
    expect(merged.filter(({ what }) => what !== "")).toEqual([loss(10, 20), ...expected]);
    expect(mergeLosses(merged, source)).toEqual(merged);
  });
});
