import { describe, expect, it } from "vitest";
import { fingerprint, LEASE } from "../support/commands.ts";
import { streamOf } from "../support/ordered.ts";
import { reach } from "../support/situations.ts";
import type { Harness } from "./harness.ts";

/**
 * A caller notices before executing that its request is wrong, releases the attempt, and begins a corrected request.
 */
export function correctedCases(on: () => Harness): void {
  describe("a key whose attempts were all released", () => neverRanCases(on));
  describe("a key with an attempt that may have run the effect", () => mayHaveRunCases(on));
}

const WRONG = { fingerprints: [fingerprint("A")] };
const RIGHT = { fingerprints: [fingerprint("B")] };

function neverRanCases(on: () => Harness): void {
  it("accepts a corrected request, and from then on matches only the corrected fingerprint", async () => {
    const subject = await reach(on(), "released", WRONG);
    const { record } = await subject.start(RIGHT);
    expect(record).toMatchObject({ attempts: 1, fingerprint: RIGHT.fingerprints[0] });
    expect((await subject.begin(WRONG)).kind).toBe("mismatch");
    await subject.finish(record.token);
    expect((await subject.begin(WRONG)).kind).toBe("mismatch");
    expect((await subject.begin(RIGHT)).kind).toBe("replay");
  });

  it("does not pass the wrong request's checkpoint to the corrected request", async () => {
    const subject = await reach(on(), "with a live lease", WRONG);
    await subject.checkpoint(subject.token, { name: "sent" });
    await subject.release(subject.token);
    expect((await subject.start(RIGHT)).record.checkpoint).toBeUndefined();
  });

  it("passes the released attempt's checkpoint to a retry of the same request", async () => {
    const subject = await reach(on(), "with a live lease", WRONG);
    await subject.checkpoint(subject.token, { name: "sent" });
    await subject.release(subject.token);
    expect((await subject.start(WRONG)).record).toMatchObject({ checkpoint: { name: "sent" } });
  });

  it("adopts the next request's fingerprint if the first request had no fingerprint", async () => {
    const subject = await reach(on(), "released");
    await subject.start(RIGHT);
    expect((await subject.begin(WRONG)).kind).toBe("mismatch");
  });

  it("drops its fingerprint if the next request has none", async () => {
    const subject = await reach(on(), "released", WRONG);
    expect((await subject.start()).record.fingerprint).toBeUndefined();
  });

  it("keeps its fingerprint if the released attempt completes before another attempt begins", async () => {
    const subject = await reach(on(), "released", WRONG);
    expect(await subject.finish(subject.token)).toMatchObject({ late: true });
    expect((await subject.begin(RIGHT)).kind).toBe("mismatch");
    expect((await subject.begin(WRONG)).kind).toBe("replay");
  });

  it("can be corrected repeatedly", async () => {
    const subject = await reach(on(), "released", WRONG);
    await subject.release((await subject.start(RIGHT)).record.token);
    expect((await subject.start(WRONG)).record).toMatchObject({ attempts: 1, fingerprint: WRONG.fingerprints[0] });
  });

  it("keeps its sequence number in the stream, even if the corrected request sets no ordering", async () => {
    const stream = streamOf(on(), "strict_next");
    const one = stream.effect(1n);
    await one.release((await one.start(WRONG)).record.token);
    const { record } = await one.start({ ...RIGHT, ordering: undefined });
    await one.finish(record.token);
    expect(await stream.last()).toBe(1n);
  });
}

function mayHaveRunCases(on: () => Harness): void {
  it("still rejects a different fingerprint after a retryable failure and a release", async () => {
    const subject = await reach(on(), "with a live lease", WRONG);
    await subject.fail(subject.token, { jitter: 0 });
    await subject.release((await subject.start(WRONG)).record.token);
    expect((await subject.begin(RIGHT)).kind).toBe("mismatch");
  });

  it("still rejects a different fingerprint after a lapse and a release", async () => {
    const subject = await reach(on(), "with a lapsed lease", WRONG);
    await subject.release((await subject.start(WRONG)).record.token);
    expect((await subject.begin(RIGHT)).kind).toBe("mismatch");
    await on().advance(LEASE);
    expect((await subject.begin(RIGHT)).kind).toBe("mismatch");
  });
}
