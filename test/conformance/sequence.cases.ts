import { describe, expect, it } from "vitest";
import { LEASE } from "../support/commands.ts";
import { streamOf } from "../support/ordered.ts";
import type { Harness } from "./harness.ts";

// Advance moves a stream to a sequence number without running an effect. Reset and Skip are an operator's ways to set
// the stream's position. An epoch numbers a producer's restarts: a higher epoch starts the sequence again. An attempt
// is "superseded" if its result is stored but no longer moves the stream.

/** Calls on streams without a record: Advance, Reset, Skip and reads. */
export function sequenceCases(on: () => Harness): void {
  describe("an Advance", () => advance(on));
  describe("an Advance on a stream that also has attempts", () => besideAttempts(on));
  describe("a Reset or Skip", () => reset(on));
}

function advance(on: () => Harness): void {
  it("moves a strict_next stream only to the next sequence number", async () => {
    const stream = streamOf(on(), "strict_next");
    expect(await stream.advance(2n)).toMatchObject({ kind: "gap", last: 0n });
    expect(await stream.advance(1n)).toMatchObject({ kind: "advanced", last: 1n });
    expect(await stream.advance(0n)).toMatchObject({ kind: "stale", last: 1n });
    expect(await stream.advance(2n)).toMatchObject({ kind: "advanced", last: 2n });
  });

  it.each(["monotonic", "last_write_wins"] as const)("may start a %s stream at 0, and skip numbers", async (mode) => {
    const stream = streamOf(on(), mode);
    expect(await stream.advance(0n)).toMatchObject({ kind: "advanced", last: 0n });
    expect(await stream.advance(5n)).toMatchObject({ kind: "advanced", last: 5n });
  });

  it("raises the epoch even if it is rejected", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.advance(1n);
    expect(await stream.advance(5n, { epoch: 1n })).toMatchObject({ kind: "gap" });
    expect(await stream.advance(2n)).toMatchObject({ kind: "fenced", streamEpoch: 1n });
  });

  it("is stale at the position that a Reset has set", async () => {
    const stream = streamOf(on(), "monotonic");
    await stream.reset(undefined, 5n);
    expect(await stream.advance(5n)).toMatchObject({ kind: "stale", last: 5n });
  });

  it("returns advanced to a retry with the same attempt id, and duplicate to other callers", async () => {
    const stream = streamOf(on(), "monotonic");
    await stream.advance(5n, { attemptId: "mine" });
    expect(await stream.advance(5n, { attemptId: "mine" })).toMatchObject({ kind: "advanced", last: 5n });
    expect(await stream.advance(5n, { attemptId: "theirs" })).toMatchObject({ kind: "duplicate", last: 5n });
    expect(await stream.advance(5n)).toMatchObject({ kind: "duplicate" });
    await stream.advance(6n, { attemptId: "mine" });
    expect(await stream.advance(5n, { attemptId: "mine" })).toMatchObject({ kind: "stale", last: 6n });
  });

  it("moves a stream in the mode exact only if the stream is at the expected position", async () => {
    const stream = streamOf(on(), "exact");
    const high = 2n ** 53n + 1n;
    expect(await stream.advance(high, { expected: 1n })).toMatchObject({ kind: "conflict", last: 0n });
    expect(await stream.advance(high, { expected: 0n })).toMatchObject({ kind: "advanced", last: high });
    expect(await stream.advance(high + 1n, { expected: high - 1n })).toMatchObject({ kind: "conflict", last: high });
    expect(await stream.advance(high + 1n, { expected: high })).toMatchObject({ kind: "advanced" });
  });

  it("orders equal timestamps by their tiebreak number in the mode last_write_wins", async () => {
    const stream = streamOf(on(), "last_write_wins");
    await stream.advance(9n, { tiebreak: 4n });
    expect(await stream.advance(9n, { tiebreak: 3n })).toMatchObject({ kind: "stale" });
    expect(await stream.advance(9n, { tiebreak: 4n })).toMatchObject({ kind: "duplicate" });
    expect(await stream.advance(9n, { tiebreak: 5n })).toMatchObject({ kind: "advanced" });
  });

  it("is rejected with a lower epoch, and restarts the sequence with a higher epoch", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.advance(1n, { epoch: 3n });
    expect(await stream.advance(2n, { epoch: 2n })).toMatchObject({ kind: "fenced", streamEpoch: 3n, last: 1n });
    expect(await stream.advance(2n, { epoch: 4n })).toMatchObject({ kind: "gap", streamEpoch: 4n, last: 0n });
    expect(await stream.advance(1n, { epoch: 4n })).toMatchObject({ kind: "advanced" });
  });
}

function besideAttempts(on: () => Harness): void {
  it("returns conflict while an attempt runs, and supersedes an attempt that has lapsed", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    const { record } = await one.start();
    expect(await stream.advance(1n)).toMatchObject({ kind: "conflict", leaseLeftMs: LEASE, last: 0n });
    await on().advance(LEASE);
    expect(await stream.advance(1n)).toMatchObject({ kind: "advanced", last: 1n });
    expect(await one.complete(record.token)).toMatchObject({ kind: "superseded" });
    expect(await stream.last()).toBe(1n);
  });

  it("reports a gap rather than the running attempt", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.effect(1n).start();
    expect(await stream.advance(3n)).toMatchObject({ kind: "gap", leaseLeftMs: 0 });
  });

  it.each([2n ** 31n, 2n ** 32n, 2n ** 32n + 1n])("continues a stream that starts at %s", async (initial) => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(initial, { initial });
    expect(await stream.advance(initial + 1n)).toMatchObject({ kind: "advanced" });
  });

  it("uses and moves the same stream position as the attempts", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    expect(await stream.advance(1n, { attemptId: "mine" })).toMatchObject({ kind: "duplicate" });
    expect(await stream.advance(2n)).toMatchObject({ kind: "advanced" });
    expect(await stream.commit(3n)).toMatchObject({ kind: "stored" });
  });
}

function reset(on: () => Harness): void {
  it("moves a stream forward or back only from the expected position", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    expect(await stream.reset(2n, 9n)).toMatchObject({ kind: "conflict", last: 1n });
    expect(await stream.reset(1n, 9n)).toMatchObject({ kind: "reset", last: 9n });
    expect(await stream.effect(10n).begin()).toMatchObject({ kind: "started" });
    expect(await stream.reset(9n, 0n)).toMatchObject({ kind: "reset", last: 0n });
  });

  it("differs for a stream that does not exist: Reset creates it, and Skip returns not_found", async () => {
    const stream = streamOf(on(), "strict_next");
    expect(await stream.skip(undefined, 4n)).toMatchObject({ kind: "not_found" });
    expect(await stream.read()).toBeUndefined();
    expect(await stream.reset(0n, 4n)).toMatchObject({ kind: "conflict" });
    expect(await stream.reset(undefined, 4n)).toMatchObject({ kind: "reset" });
    expect(await stream.read()).toMatchObject({ last: 4n, epoch: 0n });
  });

  it("can recreate a lost stream with its producer's epoch", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.reset(undefined, 41n, 5n);
    expect(await stream.effect(1n, { epoch: 5n }).begin()).toMatchObject({ kind: "stale", expectedSequence: 42n });
    expect(await stream.effect(42n, { epoch: 5n }).begin()).toMatchObject({ kind: "started" });
    expect(await stream.effect(43n, { epoch: 4n }).begin()).toMatchObject({ kind: "stale", streamEpoch: 5n });
    expect(await stream.reset(41n, 7n)).toMatchObject({ kind: "reset" });
    expect(await stream.read()).toMatchObject({ epoch: 5n, last: 7n });
  });

  it("keeps the stream busy until the running attempt ends, and supersedes that attempt", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    const { record } = await one.start();
    expect(await stream.skip(0n, 1n)).toMatchObject({ kind: "reset" });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: LEASE });
    expect(await stream.read()).toMatchObject({ reservation: { revoked: true, sequence: 1n } });
    expect(await one.renew(record.token)).toMatchObject({ kind: "fenced" });
    expect(await one.complete(record.token)).toMatchObject({ kind: "superseded" });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "started" });
  });

  it("lets an earlier attempt's late Complete move the stream once the interrupted attempt has lapsed", async () => {
    const stream = streamOf(on(), "strict_next");
    const first = stream.effect(1n);
    await first.fail((await first.start()).record.token, { retryAfterMs: 1 });
    const other = stream.effect(1n, {}, "other");
    await other.start();
    await stream.skip(0n, 5n);
    await stream.reset(5n, 0n);
    await on().advance(LEASE);
    const token = (await first.read()).token;
    expect(await first.complete(token)).toMatchObject({ kind: "stored", late: true });
    expect(await stream.last()).toBe(1n);
  });
}
