import { describe, expect, it } from "vitest";
import { LEASE, MINUTE } from "../support/commands.ts";
import { place, streamOf } from "../support/ordered.ts";
import { narrow } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// A running attempt "reserves" its sequence number, so that no other event of the stream starts. A strict stream
// accepts only the next sequence number. An epoch numbers a producer's restarts: a higher epoch starts the sequence
// again. A finished event "advances" the stream to its number.

/** How attempts reserve sequence numbers, and how failures and epochs affect them. */
export function orderingAttemptCases(on: () => Harness): void {
  describe("a stream that runs one attempt at a time", () => oneAtATime(on));
  describe("a failure in a stream", () => failures(on));
  describe("an event with a higher epoch", () => epochs(on));
  describe("a Begin, which checks the key's record before the sequence number,", () => recordBeforeSequenceCases(on));
}

function oneAtATime(on: () => Harness): void {
  it("frees a released sequence number for another key, but does not skip it", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    const { record } = await one.start();
    await one.release(record.token);
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "gap", leaseLeftMs: 0 });
    expect(await stream.effect(1n, {}, "another").begin()).toMatchObject({ kind: "started" });
    expect(await one.begin()).toMatchObject({ kind: "conflict" });
  });

  it("keeps a reservation while its attempt is renewed", async () => {
    const stream = streamOf(on(), "monotonic");
    const one = stream.effect(1n);
    const { record } = await one.start();
    await on().advance(LEASE - 1);
    await one.renew(record.token);
    await on().advance(LEASE - 1);
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: 1 });
    await one.checkpoint(record.token);
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: LEASE });
  });

  it.each([
    ["strict_next", 2n, 3n],
    ["monotonic", 2n, 3n],
  ] as const)("still runs only one if the clock is set back by more than a lease: %s", async (mode, first, second) => {
    const stream = streamOf(on(), mode);
    await stream.commit(1n);
    await on().advance(-4 * LEASE);
    const one = stream.effect(first);
    const { record } = await one.start();
    await on().advance(1);
    expect(await stream.effect(second).begin()).toMatchObject({ leaseLeftMs: LEASE });
    expect((await stream.effect(second).begin()).kind).not.toBe("started");
    expect(await stream.advance(first)).toMatchObject({ kind: "conflict" });
    expect(await stream.effect(1n, { epoch: 1n }, "next").begin()).toMatchObject({ kind: "stream_busy" });
    expect(await one.complete(record.token)).toMatchObject({ kind: "superseded" });
    await on().advance(4 * LEASE);
  });

  it("still runs only one if the attempt renews its lease after the clock was set back", async () => {
    const stream = streamOf(on(), "monotonic");
    const one = stream.effect(1n);
    const { record } = await one.start({ leaseMs: 2 * LEASE });
    await on().advance(LEASE);
    await one.renew(record.token);
    await on().advance(-8 * LEASE);
    await one.renew(record.token, { leaseMs: LEASE });
    await one.checkpoint(record.token, { leaseMs: LEASE });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "stream_busy" });
    const { reservation } = (await stream.read()) ?? {};
    const seen = narrow("found", await one.get());
    expect(seen.record).toMatchObject({ leaseUntil: seen.now + (reservation?.leaseLeftMs ?? 0) });
    await on().advance(8 * LEASE);
  });

  it("returns the running attempt to a retried Begin with the same attempt id, despite the reservation", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.start({ attemptId: "mine" });
    expect(await one.begin({ attemptId: "mine" })).toMatchObject({ kind: "started", resumed: true });
  });

  it("frees the sequence number of a forgotten attempt", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    const { record } = await one.start();
    await one.forget();
    expect(await one.complete(record.token)).toMatchObject({ kind: "fenced" });
    expect(await stream.effect(1n, {}, "another").begin()).toMatchObject({ kind: "started" });
  });

  it("reserves the record's stored sequence number when a retry's Begin sets no ordering", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.fail((await one.start()).record.token, { retryAfterMs: 1 });
    await on().advance(1);
    await one.start({ ordering: undefined });
    expect(await stream.read()).toMatchObject({ reservation: { sequence: 1n } });
  });

  it("lets a retry's Begin give its record a different sequence number", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(3n, {}, "one");
    expect(await one.begin()).toMatchObject({ kind: "gap" });
    await one.fail((await one.start({ ordering: place("strict_next", 1n) })).record.token, { retryAfterMs: 1 });
    await stream.commit(1n);
    await on().advance(1);
    const again = await one.start({ ordering: place("strict_next", 2n) });
    await one.complete(again.record.token);
    expect(await stream.last()).toBe(2n);
  });
}

function failures(on: () => Harness): void {
  it("blocks a strict stream until an operator skips the sequence number", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.finish((await one.start()).record.token, { kind: "failed", error: "declined" });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "gap", expectedSequence: 1n });
    expect(await stream.skip(0n, 1n)).toMatchObject({ kind: "reset", last: 1n });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "started" });
  });

  it("advances the stream if onTerminalFailure is skip", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n, { onTerminalFailure: "skip" });
    await one.finish((await one.start()).record.token, { kind: "failed" });
    expect(await stream.last()).toBe(1n);
  });

  it("does not advance the stream if it is retryable, so later events still wait", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.fail((await one.start()).record.token, { retryAfterMs: MINUTE });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "gap", leaseLeftMs: 0 });
    expect(await one.begin()).toMatchObject({ kind: "backing_off" });
  });

  it("blocks a strict stream when dead-lettered, until it is resolved as succeeded", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.start();
    await on().advance(LEASE);
    expect(await one.begin({ maxAttempts: 1 })).toMatchObject({ kind: "unresolved" });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "gap" });
    expect(await one.resolve({ resolution: "succeeded" })).toMatchObject({ kind: "resolved" });
    expect(await stream.last()).toBe(1n);
  });

  it("advances the stream if dead-lettered with skip set, and a late result does not move it back", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n, { onTerminalFailure: "skip" });
    const { record } = await one.start();
    await on().advance(LEASE);
    await one.begin({ maxAttempts: 1 });
    expect(await stream.last()).toBe(1n);
    await stream.commit(2n);
    expect(await one.complete(record.token)).toMatchObject({ kind: "superseded" });
    expect(await stream.last()).toBe(2n);
  });

  it("advances the stream when a lapsed attempt is resolved as succeeded", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.start({ lapsePolicy: "hold" });
    await on().advance(LEASE);
    await one.resolve({ resolution: "succeeded" });
    expect(await stream.last()).toBe(1n);
  });
}

function epochs(on: () => Harness): void {
  it("restarts the sequence, and makes the stream reject events of lower epochs", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    await stream.commit(2n);
    await stream.effect(1n, { epoch: 7n }, "new").start();
    expect(await stream.effect(3n).begin()).toMatchObject({ kind: "stale", streamEpoch: 7n });
    expect(await stream.read()).toMatchObject({ epoch: 7n, last: 0n });
  });

  it("waits for a lower epoch's running attempt, whose completion no longer advances the stream", async () => {
    const stream = streamOf(on(), "strict_next");
    const [old, next] = [stream.effect(1n), stream.effect(1n, { epoch: 2n ** 64n - 1n }, "next")];
    const { record } = await old.start();
    expect(await next.begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: LEASE, streamEpoch: 2n ** 64n - 1n });
    expect(await old.renew(record.token)).toMatchObject({ kind: "fenced" });
    expect(await old.complete(record.token)).toMatchObject({ kind: "superseded" });
    expect(await next.begin()).toMatchObject({ kind: "started" });
  });

  it("starts once the lease of a lower epoch's attempt has expired", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.effect(1n).start();
    const next = stream.effect(1n, { epoch: 1n }, "next");
    await next.begin();
    await on().advance(LEASE);
    expect(await next.begin()).toMatchObject({ kind: "started" });
  });
}

function recordBeforeSequenceCases(on: () => Harness): void {
  it("replays a finished record instead of reporting it as stale", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    await stream.commit(2n);
    const replay = narrow("replay", await stream.effect(1n).begin());
    expect(replay.record.state).toBe("succeeded");
  });

  it("rejects a forgotten record's sequence number as stale until the stream is reset", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    await stream.effect(1n).forget();
    expect(await stream.effect(1n).begin()).toMatchObject({ kind: "stale" });
    await stream.reset(1n, 0n);
    expect(await stream.effect(1n).begin()).toMatchObject({ kind: "started" });
  });

  it("counts a retry that is out of order as a duplicate", async () => {
    const stream = streamOf(on(), "monotonic");
    const one = stream.effect(1n);
    await one.release((await one.start()).record.token);
    await stream.commit(2n);
    expect(await one.begin()).toMatchObject({ kind: "stale" });
    await expect.poll(async () => (await one.read()).duplicates).toBe(1);
  });

  it("creates no record if the event is out of order", async () => {
    const stream = streamOf(on(), "strict_next");
    const later = stream.effect(2n);
    await later.begin();
    expect(await later.state()).toBe("absent");
  });
}
