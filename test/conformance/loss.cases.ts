import { describe, expect, it } from "vitest";
import { LOSSES_MAX } from "../../src/domain/loss.ts";
import {
  fingerprint,
  HIGHEST_TOKEN,
  HOUR,
  LEASE,
  MINUTE,
  RETENTION,
  result,
  SECOND,
  resultOf as sized,
} from "../support/commands.ts";
import { reach, type Situation } from "../support/situations.ts";
import { bodyOf, narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// A completion is a Complete call, and is "final" unless it reports a retryable failure. A token is the time, in µs, at
// which its attempt began. If the store knows that it may have lost data in some period, a final completion with a
// token from that period "restores" the missing record: its result is stored although the attempt is unknown. A call is
// "fenced" if its token is rejected.

/** Records that the store has lost, and completions that restore them. */
export function lossCases(on: () => Harness): void {
  describe("a final completion of a lost record", () => restored(on));
  describe("a final completion without a matching attempt or a matching data loss", () => unmatchedCases(on));
  describe("the range of tokens for which a completion restores a record", () => timeWindow(on));
  describe("a Begin after a loss", () => beginAfterLossCases(on));
}

const ABSENT: readonly Situation[] = ["lost", "expired", "never begun"];

function restored(on: () => Harness): void {
  it.each(["succeeded", "failed"] as const)("restores the record: %s", async (kind) => {
    const subject = await reach(on(), "lost", { fingerprints: [fingerprint("A")], owner: "w" });
    const kept = result({ body: Buffer.from("it ran"), metadata: { a: "1" } });
    const outcome = await subject.finish(subject.token, { kind, result: kept, error: "as told" });
    expect(outcome).toMatchObject({ late: false, restored: true });
    expect(outcome.record).toMatchObject({
      ...{ state: kind, address: subject.at, token: subject.token, attempts: 1, maybeExecuted: false, owner: "" },
      ...{ createdAt: outcome.now, finishedAt: outcome.now, updatedAt: outcome.now, lastError: "as told" },
      ...{ fingerprint: undefined, traceparent: "", duplicates: 0, retentionMs: 0 },
    });
    const replay = narrow("replay", await subject.begin({ fingerprints: [fingerprint("B")] }));
    expect(bodyOf(replay)).toBe("it ran");
  });

  it("can be repeated, and the first result stays", async () => {
    const subject = await reach(on(), "lost");
    await subject.finish(subject.token, { result: result({ body: Buffer.from("one") }) });
    const same = await subject.complete(subject.token, { result: result({ body: Buffer.from("one") }) });
    expect(same).toMatchObject({ kind: "already_stored", differs: false });
    const other = await subject.complete(subject.token, { result: result({ body: Buffer.from("two") }) });
    expect(other).toMatchObject({ kind: "already_stored", differs: true });
    expect(bodyOf(narrow("replay", await subject.begin()))).toBe("one");
  });

  it("uses the retention of Complete or of the namespace, because Begin's retention was lost", async () => {
    const [asked, plain] = [
      await reach(on(), "lost", { retentionMs: 2 * MINUTE }),
      await reach(on(), "lost", { retentionMs: 2 * MINUTE }),
    ];
    const one = await asked.finish(asked.token, { retentionMs: 3 * MINUTE });
    const two = await plain.finish(plain.token);
    expect(one.record).toMatchObject({ resultUntil: one.now + 3 * MINUTE, expiresAt: one.now + RETENTION.tombstone });
    expect(two.record).toMatchObject({ resultUntil: two.now + RETENTION.result });
  });

  it("stores its own body even if the lost record's separately stored body is still there", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.finish(subject.token, { result: sized(5000) });
    await subject.lose();
    await subject.finish(subject.token, { result: sized(3000) });
    expect(narrow("replay", await subject.begin()).record.result?.body?.length).toBe(3000);
    await subject.lose();
    await subject.finish(subject.token, { result: result() });
    expect(bodyOf(narrow("replay", await subject.begin()))).toBe("done");
  });

  it.each(ABSENT)("cannot be replaced by a retryable one, which returns not_found (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    expect(await subject.complete(subject.token, { kind: "retryable" })).toEqual({ kind: "not_found" });
    expect(await subject.state()).toBe("absent");
  });

  it("fences the calls of both earlier and later attempts", async () => {
    const subject = await reach(on(), "with a lapsed lease");
    const second = await subject.start();
    await subject.lose();
    await subject.finish(second.record.token);
    expect((await subject.complete(subject.token)).kind).toBe("fenced");
    expect((await subject.renew(subject.token)).kind).toBe("fenced");
    await on().advance(1);
    expect((await subject.complete(second.record.token + 1n)).kind).toBe("fenced");
  });

  it("from an outdated attempt is stored, so the attempt that took over cannot renew or complete", async () => {
    const subject = await reach(on(), "with a lapsed lease");
    const second = await subject.start();
    await subject.lose();
    expect(await subject.finish(subject.token)).toMatchObject({ restored: true });
    expect((await subject.complete(second.record.token)).kind).toBe("fenced");
    expect((await subject.renew(second.record.token)).kind).toBe("not_found");
  });

  it("leaves a record that can be forgotten like any other", async () => {
    const subject = await reach(on(), "lost");
    await subject.finish(subject.token);
    expect(await subject.forget()).toEqual({ kind: "forgotten" });
    expect((await subject.complete(subject.token)).kind).toBe("fenced");
  });
}

/** A Complete whose Begin was at a different address, with no data loss involved. */
function unmatchedCases(on: () => Harness): void {
  it("returns not_found at an unused address, and stores nothing", async () => {
    const mine = await reach(on(), "with a live lease");
    const elsewhere = subjectOf(on());
    expect(await elsewhere.complete(mine.token)).toEqual({ kind: "not_found" });
    expect(await elsewhere.state()).toBe("absent");
    expect(await mine.finish(mine.token)).toMatchObject({ late: false, restored: false });
  });

  it("does not affect another attempt that runs at its address, whichever attempt began first", async () => {
    const older = await reach(on(), "with a live lease");
    await on().advance(1);
    const theirs = await reach(on(), "with a live lease");
    await on().advance(1);
    const younger = await reach(on(), "with a live lease");
    const before = await theirs.snapshot();
    expect((await theirs.complete(older.token)).kind).toBe("fenced");
    expect(await theirs.complete(younger.token)).toEqual({ kind: "not_found" });
    expect(await theirs.snapshot()).toEqual(before);
    expect(await theirs.finish(theirs.token)).toMatchObject({ late: false, restored: false });
  });

  it("returns not_found if a record vanished without a known loss", async () => {
    const subject = await reach(on(), "with a live lease");
    await on().lose(subject.at);
    expect(await subject.complete(subject.token)).toEqual({ kind: "not_found" });
  });

  it("returns not_found if its attempt began after the known loss", async () => {
    await on().noticeLoss(0);
    await on().advance(1);
    const mine = await reach(on(), "with a live lease");
    expect(await subjectOf(on()).complete(mine.token)).toEqual({ kind: "not_found" });
  });
}

function timeWindow(on: () => Harness): void {
  const complete = async (token: bigint, retention = RETENTION.result as number) =>
    (await subjectOf(on()).complete(token, { retention: { result: retention } })).kind;

  it("is the period of the data loss, exact to the microsecond", async () => {
    await on().advance(MINUTE);
    const from = BigInt(on().nowUs());
    await on().advance(SECOND);
    const to = BigInt(on().nowUs());
    await on().noticeLoss(Number(from / 1000n));
    await on().advance(SECOND);
    for (const token of [from - 1n, to + 1n]) expect(await complete(token)).toBe("not_found");
    for (const token of [from, from + 1n, to]) expect(await complete(token)).toBe("stored");
  });

  it("covers every data loss, even if there are more losses than the store can track separately", async () => {
    const lost: bigint[] = [];
    for (let n = 0; n < 2 * LOSSES_MAX; n++) {
      await on().advance(SECOND);
      lost.push(BigInt(on().nowUs()));
      await on().noticeLoss(on().nowUs() / 1000);
    }
    await on().advance(SECOND);
    for (const token of lost) expect(await complete(token)).toBe("stored");
    expect(await complete((lost.at(-1) ?? 0n) + 1n)).toBe("not_found");
    await on().noticeLoss(0); // merges them into one again
  });

  it("reaches back at most by the namespace's result retention, exact to the microsecond", async () => {
    await on().noticeLoss(0);
    const oldest = BigInt(on().nowUs()) - BigInt(RETENTION.result) * 1000n;
    expect(await complete(oldest - 1n)).toBe("not_found");
    expect(await complete(oldest)).toBe("stored");
    expect(await complete(oldest + 1n)).toBe("stored");
  });

  it("grows with the namespace's result retention", async () => {
    await on().noticeLoss(0);
    const hourAgo = BigInt(on().nowUs()) - BigInt(HOUR) * 1000n;
    expect(await complete(hourAgo, HOUR - 1)).toBe("not_found");
    expect(await complete(hourAgo, HOUR)).toBe("stored");
  });

  it("is not extended by a longer retention that Complete requests", async () => {
    await on().noticeLoss(0);
    const hourAgo = BigInt(on().nowUs()) - BigInt(HOUR) * 1000n;
    const parts = { retentionMs: 3 * HOUR, retention: { result: MINUTE } };
    expect((await subjectOf(on()).complete(hourAgo, parts)).kind).toBe("not_found");
  });

  it("ends at the last issued token if that token is ahead of the clock", async () => {
    const scope = { stream: `s-${on().nowUs()}`, namespace: "ahead" };
    const tokens: bigint[] = [];
    for (let n = 0; n < 5; n++) tokens.push((await subjectOf(on(), scope).start()).record.token);
    const last = tokens.at(-1) ?? 0n;
    expect(last).toBeGreaterThan(BigInt(on().nowUs()));
    await on().noticeLoss(0);
    expect((await subjectOf(on(), scope).complete(last + 1n)).kind).toBe("not_found");
    expect(await subjectOf(on(), scope).complete(last)).toMatchObject({ kind: "stored", restored: true });
    expect((await subjectOf(on(), scope).start()).record.token).toBe(last + 1n);
  });

  it.each([
    ["1", 1n],
    ["a small sequence number", 4711n],
    ["2^53 + 1", 2n ** 53n + 1n],
    ["2^63", 2n ** 63n],
    ["the maximum uint64", HIGHEST_TOKEN],
  ])("excludes an implausible token: %s", async (_what, token) => {
    await on().noticeLoss(0);
    const subject = subjectOf(on());
    expect(await subject.complete(token)).toEqual({ kind: "not_found" });
    expect(await subject.renew(token)).toEqual({ kind: "not_found" });
    expect(await subject.checkpoint(token)).toEqual({ kind: "not_found" });
    expect(await subject.release(token)).toEqual({ kind: "not_found" });
    expect(await subject.state()).toBe("absent");
  });

  it("excludes the token of a record that expired without a loss", async () => {
    const old = await reach(on(), "expired");
    expect(await old.complete(old.token)).toEqual({ kind: "not_found" });
    const young = await reach(on(), "with a live lease", { retention: { unfinished: MINUTE } });
    await on().advance(LEASE + MINUTE);
    expect(await young.state()).toBe("absent");
    expect(await young.complete(young.token)).toEqual({ kind: "not_found" });
  });

  it("never overlaps new tokens: a token issued after a restore is above the restored token", async () => {
    const scope = { namespace: "ahead", stream: `t-${on().nowUs()}` };
    const now = BigInt(on().nowUs());
    await on().noticeLoss(0);
    await subjectOf(on(), scope).finish(now);
    expect((await subjectOf(on(), scope).start()).record.token).toBeGreaterThan(now);
  });
}

function beginAfterLossCases(on: () => Harness): void {
  it.each(["with a live lease", "with a lapsed lease", "backing off", "released", "succeeded", "forgotten"] as const)(
    "starts the first attempt of a new record with a higher token (lost record: %s)",
    async (situation) => {
      const subject = await reach(on(), situation, { attemptId: "mine" });
      await subject.lose();
      expect(await subject.state()).toBe("absent");
      const anew = await subject.start({ attemptId: "mine", fingerprints: [fingerprint("B")], maxAttempts: 1 });
      expect(anew).toMatchObject({ resumed: false, takeover: false, record: { attempts: 1, lastError: "" } });
      expect(anew.record.token).toBeGreaterThan(subject.token);
      for (const call of [subject.renew, subject.checkpoint, subject.release, subject.complete]) {
        expect((await call(subject.token)).kind).toBe("fenced");
      }
    },
  );
}
