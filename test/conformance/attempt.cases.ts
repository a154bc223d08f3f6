import { describe, expect, it } from "vitest";
import { DAY, HIGHEST_TOKEN, LEASE, MINUTE, RETENTION, SECOND } from "../support/commands.ts";
import { reach, type Situation } from "../support/situations.ts";
import { narrow, type Subject } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// A call is "fenced" if it is rejected because its fencing token is outdated. A stale attempt is one that a later
// attempt has replaced. The "total limit" (`leaseTotalMs`) caps how long one attempt may hold its lease, renewals
// included. A forgotten record is the placeholder that Forget leaves.

/** Renew and Release, and what they share with Checkpoint, beyond the decision tables in the docs. */
export function attemptCases(on: () => Harness): void {
  describe("a call with an attempt's token", () => wrongTokenCases(on));
  describe("a call from a stale attempt", () => staleAttemptCases(on));
  describe("a renewal", () => renewals(on));
  describe("a release", () => releases(on));
}

const CALLS = {
  renew: (subject: Subject, token: bigint) => subject.renew(token),
  checkpoint: (subject: Subject, token: bigint) => subject.checkpoint(token),
  release: (subject: Subject, token: bigint) => subject.release(token),
} as const;
const CALL_NAMES = Object.keys(CALLS) as (keyof typeof CALLS)[];
const ENDED: readonly Situation[] = [
  ...(["backing off", "resolved to be retried", "dead-lettered after a lapse"] as const),
  ...(["dead-lettered after a failure", "succeeded", "failed"] as const),
  ...(["succeeded, its body gone", "resolved as succeeded"] as const),
];

function wrongTokenCases(on: () => Harness): void {
  for (const name of CALL_NAMES) {
    it.each([...(["with a live lease", "with a lapsed lease", "released", "forgotten"] as const), ...ENDED])(
      `${name} is fenced with a lower token (record: %s)`,
      async (situation) => {
        const subject = await reach(on(), situation);
        const before = await subject.snapshot();
        expect((await CALLS[name](subject, subject.token - 1n)).kind).toBe("fenced");
        expect((await CALLS[name](subject, 1n)).kind).toBe("fenced");
        expect(await subject.snapshot()).toEqual(before);
      },
    );

    it.each([...(["with a live lease", "with a lapsed lease", "released"] as const), ...ENDED])(
      `${name} returns not_found with a higher token (record: %s)`,
      async (situation) => {
        const subject = await reach(on(), situation);
        const before = await subject.snapshot();
        expect((await CALLS[name](subject, subject.token + 1n)).kind).toBe("not_found");
        expect((await CALLS[name](subject, HIGHEST_TOKEN)).kind).toBe("not_found");
        expect(await subject.snapshot()).toEqual(before);
      },
    );
  }

  it("returns not_found with a token above a forgotten record's token", async () => {
    const subject = await reach(on(), "forgotten");
    expect((await subject.renew(HIGHEST_TOKEN)).kind).toBe("not_found");
    expect((await subject.checkpoint(HIGHEST_TOKEN)).kind).toBe("not_found");
    expect((await subject.release(HIGHEST_TOKEN)).kind).toBe("not_found");
  });
}

function staleAttemptCases(on: () => Harness): void {
  const everyCall = async (subject: Subject, token: bigint) => [
    (await subject.renew(token)).kind,
    (await subject.checkpoint(token)).kind,
    (await subject.release(token)).kind,
    (await subject.complete(token)).kind,
    (await subject.complete(token, { kind: "retryable" })).kind,
  ];
  const FENCED = ["fenced", "fenced", "fenced", "fenced", "fenced"];

  it("is fenced after a takeover, whatever later attempts have done", async () => {
    const subject = await reach(on(), "with a lapsed lease");
    const second = (await subject.start()).record.token;
    expect(await everyCall(subject, subject.token)).toEqual(FENCED);
    await subject.release(second);
    expect(await everyCall(subject, subject.token)).toEqual(FENCED);
    const third = (await subject.start()).record.token;
    await subject.fail(third, { jitter: 0 });
    expect(await everyCall(subject, subject.token)).toEqual(FENCED);
    const fourth = (await subject.start()).record.token;
    await subject.finish(fourth);
    expect(await everyCall(subject, subject.token)).toEqual(FENCED);
    expect(await everyCall(subject, third)).toEqual(FENCED);
    expect(await subject.read()).toMatchObject({ state: "succeeded", token: fourth, attempts: 3 });
  });

  it("is fenced even if the attempt that took over has the same attempt id", async () => {
    const subject = await reach(on(), "with a lapsed lease", { attemptId: "same" });
    await subject.start({ attemptId: "same" });
    expect(await everyCall(subject, subject.token)).toEqual(FENCED);
  });

  it.each(["released", "backing off", "resolved to be retried"] as const)(
    "is fenced once the next attempt has started (record: %s)",
    async (situation) => {
      const subject = await reach(on(), situation);
      await on().advance(MINUTE);
      const next = await subject.start();
      expect(await everyCall(subject, subject.token)).toEqual(FENCED);
      expect(await subject.read()).toMatchObject({ state: "in_progress", token: next.record.token });
    },
  );

  it("is fenced by a new record after its own record expired", async () => {
    const subject = await reach(on(), "expired");
    await subject.start();
    expect(await everyCall(subject, subject.token)).toEqual(FENCED);
  });
}

function renewals(on: () => Harness): void {
  it("extends the lease by the requested length, and returns the time left", async () => {
    const subject = await reach(on(), "with a live lease");
    await on().advance(10 * SECOND);
    const outcome = narrow("renewed", await subject.renew(subject.token, { leaseMs: 2 * MINUTE }));
    expect(outcome.leaseLeftMs).toBe(2 * MINUTE);
    const record = await subject.read();
    expect(record).toMatchObject({ leaseUntil: record.updatedAt + 2 * MINUTE, attempts: 1, token: subject.token });
    expect(record.expiresAt).toBe(record.updatedAt + 2 * MINUTE + RETENTION.unfinished);
    await on().advance(2 * MINUTE - 1);
    expect((await subject.begin()).kind).toBe("in_progress");
    await on().advance(1);
    expect(await subject.start()).toMatchObject({ takeover: true });
  });

  it("defaults to the lease length that Begin requested, not to the length of the last renewal", async () => {
    const subject = await reach(on(), "with a live lease", { leaseMs: 7 * SECOND });
    await subject.renew(subject.token, { leaseMs: 9 * SECOND });
    await on().advance(8 * SECOND);
    expect(await subject.renew(subject.token)).toEqual({ kind: "renewed", leaseLeftMs: 7 * SECOND });
  });

  it("never shortens a lease", async () => {
    const subject = await reach(on(), "with a live lease");
    await on().advance(SECOND);
    const left = LEASE - SECOND;
    expect(await subject.renew(subject.token, { leaseMs: 2 * SECOND })).toEqual({ kind: "renewed", leaseLeftMs: left });
    expect(await subject.renew(subject.token, { leaseTotalMs: SECOND })).toEqual({
      kind: "renewed",
      leaseLeftMs: left,
    });
  });

  it("never extends a lease past the total limit, counted from the attempt's start", async () => {
    const subject = await reach(on(), "with a live lease");
    const total = { leaseTotalMs: LEASE + 5 * SECOND };
    await on().advance(LEASE - 1);
    expect(await subject.renew(subject.token, total)).toEqual({ kind: "renewed", leaseLeftMs: 5 * SECOND + 1 });
    await on().advance(5 * SECOND);
    expect(await subject.renew(subject.token, total)).toEqual({ kind: "renewed", leaseLeftMs: 1 });
    await on().advance(1);
    expect(await subject.renew(subject.token, total)).toEqual({ kind: "renewed", leaseLeftMs: 0 });
    expect(await subject.start()).toMatchObject({ takeover: true });
  });

  it("counts the total limit from the takeover, for an attempt that took over", async () => {
    const subject = await reach(on(), "with a lapsed lease");
    const second = await subject.start();
    const outcome = await subject.renew(second.record.token, { leaseMs: DAY, leaseTotalMs: LEASE + MINUTE });
    expect(outcome).toEqual({ kind: "renewed", leaseLeftMs: LEASE + MINUTE });
  });

  it("revives a lapsed lease that has not been taken over", async () => {
    const subject = await reach(on(), "with a lapsed lease", { lapsePolicy: "hold" });
    expect(await subject.renew(subject.token)).toEqual({ kind: "renewed", leaseLeftMs: LEASE });
    expect(await subject.state()).toBe("in_progress");
    expect(await subject.finish(subject.token)).toMatchObject({ late: false });
  });

  it("preserves the attempt's id, checkpoint, owner and lapse policy", async () => {
    const subject = await reach(on(), "with a live lease", { attemptId: "mine", lapsePolicy: "hold", owner: "w" });
    await subject.checkpoint(subject.token, { name: "sent", step: 4n });
    const before = await subject.read();
    await on().advance(SECOND);
    await subject.renew(subject.token);
    const { leaseUntil: _, updatedAt, expiresAt, ...kept } = { leaseUntil: 0, ...before };
    expect(await subject.read()).toMatchObject({
      ...kept,
      updatedAt: updatedAt + SECOND,
      expiresAt: expiresAt + SECOND,
    });
    expect(await subject.start({ attemptId: "mine" })).toMatchObject({ resumed: true });
  });
}

function releases(on: () => Harness): void {
  it("ends the attempt without a backoff, and does not add it to the attempt count", async () => {
    const fingerprint = { algorithm: "sha256", digest: Buffer.alloc(32, 3) };
    const subject = await reach(on(), "with a live lease", { fingerprints: [fingerprint] });
    await subject.fail(subject.token, { error: "busy", jitter: 0 });
    const second = await subject.start();
    await subject.checkpoint(second.record.token, { name: "sent" });
    await on().advance(SECOND);
    expect(await subject.release(second.record.token)).toEqual({ kind: "released" });
    const record = await subject.read();
    expect(record).toMatchObject({
      ...{ state: "retryable", endedBy: "released", attempts: 1, retryAt: record.updatedAt, lastError: "busy" },
      ...{ checkpoint: { name: "sent" }, fingerprint: { algorithm: "sha256" }, token: second.record.token },
      expiresAt: record.updatedAt + RETENTION.unfinished,
    });
  });

  it("of the first attempt leaves a record with zero attempts", async () => {
    const subject = await reach(on(), "released");
    expect(await subject.read()).toMatchObject({ state: "retryable", attempts: 0 });
    expect((await subject.start()).record.attempts).toBe(1);
  });

  it("is idempotent", async () => {
    const subject = await reach(on(), "released");
    expect(await subject.release(subject.token)).toEqual({ kind: "released" });
    expect(await subject.read()).toMatchObject({ attempts: 0 });
  });
}
