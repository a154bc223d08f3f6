import { describe, expect, it } from "vitest";
import { fingerprint, HIGHEST_TOKEN, HOUR, LEASE, result, resultOf } from "../support/commands.ts";
import { reach, type Situation } from "../support/situations.ts";
import { bodyOf, narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// Forget deletes a record, and leaves a "fence" at its address for a limited time: a token that is higher than the
// record's, so that calls of the record's attempts are rejected as `fenced`. In titles, "was: …" and "record: …" are
// the record's situation before the Forget.

const PRESENT: readonly Situation[] = [
  ...(["with a live lease", "with a lapsed lease", "backing off", "released", "resolved to be retried"] as const),
  ...(["dead-lettered after a lapse", "dead-lettered after a failure", "succeeded", "failed"] as const),
  ...(["succeeded, its body gone", "resolved as succeeded"] as const),
];

/** Forget: the next Begin starts a new record, and stale attempts stay fenced. */
export function forgetCases(on: () => Harness): void {
  describe("a forgotten record", () => forgotten(on));
  describe("a Forget with options", () => optionCases(on));
  describe("the fence that a forgotten record leaves", () => fence(on));
}

function forgotten(on: () => Harness): void {
  it.each(PRESENT)("is absent for every call (was: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    expect(await subject.forget()).toEqual({ kind: "forgotten" });
    expect(await subject.get()).toEqual({ kind: "not_found" });
    expect(await subject.resolve()).toEqual({ kind: "not_found" });
    expect(await subject.forget()).toEqual({ kind: "not_found" });
  });

  it.each(PRESENT)("can be begun again with any fingerprint (was: %s)", async (situation) => {
    const subject = await reach(on(), situation, { fingerprints: [fingerprint("A")], attemptId: "mine", owner: "old" });
    await subject.forget();
    const anew = await subject.start({ fingerprints: [fingerprint("B")], attemptId: "mine", lapsePolicy: "hold" });
    expect(anew).toMatchObject({ takeover: false, resumed: false });
    expect(anew.record).toMatchObject({
      ...{ attempts: 1, maybeExecuted: false, lastError: "", duplicates: 0, checkpoint: undefined, owner: "worker-1" },
      ...{ createdAt: anew.now, fingerprint: { algorithm: "sha256" } },
    });
    expect(anew.record.token).toBeGreaterThan(subject.token);
    await subject.finish(anew.record.token, { result: result({ body: Buffer.from("anew") }) });
    expect(bodyOf(narrow("replay", await subject.begin()))).toBe("anew");
  });

  it("loses its separately stored body, so a new record at the address does not replay it", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.finish(subject.token, { result: resultOf(5000) });
    await subject.forget();
    const anew = await subject.start();
    await subject.finish(anew.record.token, { result: undefined });
    expect(narrow("replay", await subject.begin()).record.result).toBeUndefined();
  });
}

function optionCases(on: () => Harness): void {
  it.each(PRESENT)("is fenced and returns the record if the given token differs (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    const before = await subject.snapshot();
    for (const token of [subject.token - 1n, subject.token + 1n, HIGHEST_TOKEN]) {
      const { record } = narrow("fenced", await subject.forget({ token }));
      expect(record).toMatchObject({ token: subject.token, address: subject.at });
    }
    expect(await subject.snapshot()).toEqual(before);
  });

  it.each(PRESENT)("deletes the record if the given token matches (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    expect(await subject.forget({ token: subject.token })).toEqual({ kind: "forgotten" });
    expect(await subject.forget({ token: subject.token })).toEqual({ kind: "not_found" });
  });

  it.each(PRESENT)("with onlyUnfinished deletes only an unfinished record (record: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    const { state } = await subject.read();
    const finished = state === "succeeded" || state === "failed";
    const outcome = await subject.forget({ token: subject.token, onlyUnfinished: true });
    expect(outcome.kind).toBe(finished ? "fenced" : "forgotten");
    expect((await subject.get()).kind).toBe(finished ? "found" : "not_found");
  });

  it("with an outdated token is fenced, and returns the result of the attempt that finished since", async () => {
    const subject = await reach(on(), "dead-lettered after a failure");
    await subject.resolve({ resolution: "retry" });
    const { record } = await subject.start();
    const charged = resultOf(5000);
    await subject.finish(record.token, { result: charged });
    const fenced = narrow("fenced", await subject.forget({ token: subject.token }));
    expect(bodyOf(fenced)).toBe(Buffer.from(charged.body ?? []).toString());
    expect((await subject.begin()).kind).toBe("replay");
  });

  it.each([
    ["with a live lease", true],
    ["with a lapsed lease", false],
    ["released", false],
  ] as const)("with reportWasLive reports whether it ended a live lease (record: %s)", async (situation, wasLive) => {
    const subject = await reach(on(), situation);
    expect(await subject.forget({ reportWasLive: true })).toEqual({ kind: "forgotten", wasLive });
  });
}

function fence(on: () => Harness): void {
  it("also rejects its own token", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.forget();
    const { record } = narrow("fenced", await subject.complete(subject.token));
    expect(record).toMatchObject({ state: "forgotten", maybeExecuted: false });
    for (const call of [subject.renew, subject.checkpoint, subject.release]) {
      expect(await call(record.token)).toEqual({ kind: "fenced" });
    }
  });

  it.each(PRESENT)("rejects every call of the forgotten attempt (was: %s)", async (situation) => {
    const subject = await reach(on(), situation);
    await subject.forget();
    const fenced = async () => [
      (await subject.renew(subject.token)).kind,
      (await subject.checkpoint(subject.token)).kind,
      (await subject.release(subject.token)).kind,
      (await subject.complete(subject.token)).kind,
      (await subject.complete(subject.token, { kind: "retryable" })).kind,
    ];
    expect(await fenced()).toEqual(["fenced", "fenced", "fenced", "fenced", "fenced"]);
    expect(await subject.state()).toBe("absent");
    await subject.start();
    expect(await fenced()).toEqual(["fenced", "fenced", "fenced", "fenced", "fenced"]);
  });

  it("lasts exactly as long as the Forget requested", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.forget(2 * HOUR);
    await on().advance(2 * HOUR - 1);
    expect((await subject.renew(subject.token)).kind).toBe("fenced");
    expect((await subject.complete(subject.token)).kind).toBe("fenced");
    await on().advance(1);
    expect((await subject.renew(subject.token)).kind).toBe("not_found");
    expect((await subject.complete(subject.token)).kind).toBe("not_found");
  });

  it("has a higher token than the record, and later tokens are higher still", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.forget();
    const { record } = narrow("fenced", await subject.complete(subject.token));
    expect(record.token).toBeGreaterThan(subject.token);
    expect((await subject.complete(record.token)).kind).toBe("fenced");
    expect((await subject.start()).record.token).toBeGreaterThan(record.token);
  });

  it("has a token above all earlier tokens in the record's stream, and below all later tokens", async () => {
    const scope = { namespace: "forgetting", stream: `s-${on().nowUs()}` };
    const [subject, other, third] = [subjectOf(on(), scope), subjectOf(on(), scope), subjectOf(on(), scope)];
    const { record } = await subject.start();
    const between = await other.start();
    await subject.forget();
    const raised = narrow("fenced", await subject.complete(record.token)).record.token;
    expect(raised).toBeGreaterThan(between.record.token);
    expect((await third.start()).record.token).toBeGreaterThan(raised);
  });

  it("lets a later attempt's Complete store its result after a data loss, unless its token is too new", async () => {
    const subject = await reach(on(), "forgotten");
    expect((await subject.complete(HIGHEST_TOKEN)).kind).toBe("not_found");
    await on().advance(1);
    const later = BigInt(on().nowUs());
    await on().noticeLoss(0);
    expect(await subject.complete(later)).toMatchObject({ kind: "stored", restored: true });
    expect((await subject.begin()).kind).toBe("replay");
  });

  it("is replaced by a new record, which lapses and is taken over normally", async () => {
    const subject = await reach(on(), "forgotten");
    const anew = await subject.start();
    await on().advance(LEASE);
    const second = await subject.start();
    expect(second).toMatchObject({ takeover: true, record: { attempts: 2 } });
    expect(second.record.token).toBeGreaterThan(anew.record.token);
  });
}
