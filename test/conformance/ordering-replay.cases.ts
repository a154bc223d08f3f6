import { describe, expect, it } from "vitest";
import { LEASE } from "../support/commands.ts";
import { streamOf } from "../support/ordered.ts";
import type { Harness } from "./harness.ts";

// A stream "catches up" when its position is behind events that have already finished, and the replay of each such
// event advances it. To "commit" a sequence number is to advance the stream to it. An epoch numbers a producer's
// restarts: a higher epoch starts the sequence again.

/** How the redelivery of a finished event affects its stream. */
export function orderingReplayCases(on: () => Harness): void {
  describe("a stream whose finished events are delivered again", () => catchingUp(on));
  describe("the replay of a finished event", () => unchangedStreamCases(on));
}

const REPLAY = { kind: "replay" };
const STARTED = { kind: "started" };

function catchingUp(on: () => Harness): void {
  it.each(["strict_next", "monotonic", "last_write_wins"] as const)(
    "catches up after it was reset too far back: %s",
    async (mode) => {
      const stream = streamOf(on(), mode);
      for (const sequence of [1n, 2n, 3n]) await stream.commit(sequence);
      await stream.reset(3n, 0n);
      for (const sequence of [1n, 2n, 3n]) {
        expect(await stream.effect(sequence).begin()).toMatchObject(REPLAY);
        expect(await stream.last()).toBe(sequence);
      }
      expect(await stream.effect(4n).begin()).toMatchObject(STARTED);
    },
  );

  it("catches up in the ordering mode exact too", async () => {
    const stream = streamOf(on(), "exact");
    await stream.commit(0n);
    await stream.commit(1n);
    await stream.reset(2n, 0n);
    expect(await stream.effect(0n).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(1n).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(2n).begin()).toMatchObject(STARTED);
  });

  it("catches up with an event whose record was lost and then stored again by its Complete", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    const { record } = await one.start();
    await one.lose();
    expect(await one.finish(record.token)).toMatchObject({ restored: true });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "gap" });
    expect(await one.begin()).toMatchObject(REPLAY);
    expect(await stream.read()).toMatchObject({ last: 1n, reservation: undefined });
    expect(await stream.effect(2n).begin()).toMatchObject(STARTED);
  });

  it("catches up with events that finished without an ordering", async () => {
    const stream = streamOf(on(), "strict_next");
    for (const sequence of [1n, 2n]) {
      const effect = stream.effect(sequence);
      await effect.finish((await effect.start({ ordering: undefined })).record.token);
    }
    expect(await stream.last()).toBeUndefined();
    expect(await stream.effect(1n).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(2n).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(3n).begin()).toMatchObject(STARTED);
  });

  it("catches up with a producer that begins a new epoch and sends the same keys again", async () => {
    const stream = streamOf(on(), "strict_next");
    for (const sequence of [1n, 2n]) await stream.commit(sequence);
    const again = (sequence: bigint) => stream.effect(sequence, { epoch: 1n });
    expect(await again(1n).begin()).toMatchObject(REPLAY);
    expect(await stream.read()).toMatchObject({ epoch: 1n, last: 1n });
    expect(await again(2n).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(3n).begin()).toMatchObject({ kind: "stale", streamEpoch: 1n });
    expect(await again(3n).begin()).toMatchObject(STARTED);
  });

  it("catches up after the store has lost the stream's position", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    await stream.lose();
    expect(await stream.effect(1n).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(2n).begin()).toMatchObject(STARTED);
  });

  it("advances past a failed event if onTerminalFailure is skip, and otherwise stays blocked", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.finish((await one.start()).record.token, { kind: "failed" });
    expect(await one.begin()).toMatchObject(REPLAY);
    expect(await stream.last()).toBe(0n);
    expect(await stream.effect(1n, { onTerminalFailure: "skip" }).begin()).toMatchObject(REPLAY);
    expect(await stream.effect(2n).begin()).toMatchObject(STARTED);
  });

  it("catches up after a reset that interrupted a running attempt, and starts no second attempt", async () => {
    const stream = streamOf(on(), "strict_next");
    await stream.commit(1n);
    const two = stream.effect(2n);
    const { record } = await two.start();
    await stream.reset(1n, 0n);
    expect(await stream.effect(1n).begin()).toMatchObject(REPLAY);
    expect(await stream.last()).toBe(1n);
    expect(await stream.effect(2n, {}, "another").begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: LEASE });
    expect(await two.complete(record.token)).toMatchObject({ kind: "superseded" });
    expect(await two.begin()).toMatchObject(REPLAY);
    expect(await stream.effect(3n).begin()).toMatchObject(STARTED);
  });
}

function unchangedStreamCases(on: () => Harness): void {
  it("does not move the stream if its sequence number is already passed or is beyond the next", async () => {
    const stream = streamOf(on(), "strict_next");
    for (const sequence of [1n, 2n, 3n]) await stream.commit(sequence);
    expect(await stream.effect(2n).begin()).toMatchObject(REPLAY);
    expect(await stream.last()).toBe(3n);
    await stream.reset(3n, 0n);
    expect(await stream.effect(2n).begin()).toMatchObject(REPLAY);
    expect(await stream.last()).toBe(0n);
  });

  it.each(["strict_next", "monotonic"] as const)(
    "commits nothing while another key's attempt is running with that sequence number: %s",
    async (mode) => {
      const stream = streamOf(on(), mode);
      await stream.commit(1n);
      await stream.reset(1n, 0n);
      const another = stream.effect(1n, {}, "another");
      const { record } = await another.start();
      expect(await stream.effect(1n).begin()).toMatchObject(REPLAY);
      expect(await stream.read()).toMatchObject({ last: 0n, reservation: { sequence: 1n } });
      expect(await another.complete(record.token)).toMatchObject({ kind: "stored" });
      expect(await stream.last()).toBe(1n);
    },
  );

  it("does not move the stream if it has no ordering, a lower epoch, or a different fingerprint", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    const fingerprints = [{ algorithm: "sha256", digest: Buffer.from("a") }];
    await one.finish((await one.start({ fingerprints })).record.token);
    await stream.reset(1n, 0n, 5n);
    expect(await one.begin({ ordering: undefined })).toMatchObject(REPLAY);
    expect(await one.begin()).toMatchObject(REPLAY);
    const another = [{ algorithm: "sha256", digest: Buffer.from("b") }];
    expect(await stream.effect(1n, { epoch: 5n }).begin({ fingerprints: another })).toMatchObject({ kind: "mismatch" });
    expect(await stream.read()).toMatchObject({ epoch: 5n, last: 0n });
  });
}
