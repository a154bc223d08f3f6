import { describe, expect, it } from "vitest";
import { JOURNAL_LONG_MS, journalOf, parseJournalRow } from "../../src/domain/operator/journal.ts";
import { isFinished } from "../../src/domain/record.ts";
import { DAY, fingerprint, freshNamespace, HOUR, LEASE, RETENTION, result, resultOf } from "../support/commands.ts";
import { journalRows } from "../support/journal-rows.ts";
import { bodyOf, narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

const journal = true;
const CORRECTED = result({ body: Buffer.from("corrected") });

function journaled(harness: Harness, key = "po-1") {
  const subject = subjectOf(harness, { namespace: freshNamespace(), key });
  const rows = () => journalRows(harness.store, subject.at.namespace);
  const entries = async () => (await rows()).map(({ row }) => parseJournalRow(subject.at.namespace, row));
  return { ...subject, rows, entries };
}

export function journalCases(on: () => Harness): void {
  describe("the journal", () => rowCases(on));
  describe("an amendment", () => amendmentCases(on));
}

function rowCases(on: () => Harness): void {
  it.each([
    ["succeeded", "SUCCEEDED"],
    ["failed", "FAILED"],
  ] as const)("gets one row for a record that has %s, however often it is completed", async (kind, state) => {
    const effect = journaled(on(), 'a "key" [with] \\ ~ é\u2028😀');
    const { token, createdAt } = (await effect.start()).record;
    await on().advance(7);
    const { now } = await effect.finish(token, { kind, journal });
    await on().advance(1);
    expect((await effect.complete(token, { kind, journal })).kind).toBe("already_stored");
    expect((await effect.complete(token - 1n, { kind, journal })).kind).toBe("fenced");
    const entry = { address: effect.at, state, ending: "COMPLETED", attempts: 1, maybeExecuted: false };
    expect(await effect.entries()).toEqual([{ ...entry, createdAt, finishedAt: now }]);
  });

  it("gets no row unless the command asks for one", async () => {
    const [completed, resolved] = [journaled(on()), journaled(on())];
    const { token } = (await completed.start()).record;
    await completed.finish(token);
    narrow("resolved", await completed.resolve({ resolution: "failed", token, amends: true }));
    await resolved.start();
    await on().advance(LEASE);
    narrow("resolved", await resolved.resolve({ resolution: "failed" }));
    expect([await completed.rows(), await resolved.rows()]).toEqual([[], []]);
  });

  it("gets no row for a retryable failure or a release for a retry, and one for the operator's outcome", async () => {
    const effect = journaled(on());
    await effect.fail((await effect.start()).record.token, { journal });
    narrow("resolved", await effect.resolve({ resolution: "retry", journal }));
    expect(await effect.rows()).toEqual([]);
    narrow("resolved", await effect.resolve({ resolution: "succeeded", journal }));
    expect(await effect.entries()).toMatchObject([{ state: "SUCCEEDED", ending: "RESOLVED" }]);
  });

  it.each([
    [false, "LATE"],
    [true, "LOOKUP"],
  ])("shows a Complete after a lapse, whose attempt joins the history (looked up: %s)", async (lookedUp, ending) => {
    const effect = journaled(on());
    const { token, leaseUntil } = (await effect.start()).record;
    await on().advance(LEASE);
    await effect.finish(token, { journal, lookedUp });
    expect(await effect.entries()).toMatchObject([{ ending }]);
    expect((await effect.read()).extensions?.history).toMatchObject([{ token, ending: "lapsed", endedAt: leaseUntil }]);
  });

  it("shows a takeover's attempts, and that an earlier one may have run", async () => {
    const effect = journaled(on());
    await effect.start({ lapsePolicy: "take_over" });
    await on().advance(LEASE);
    await effect.finish((await effect.start({ lapsePolicy: "take_over" })).record.token, { journal });
    expect(await effect.entries()).toMatchObject([{ ending: "COMPLETED", attempts: 2, maybeExecuted: true }]);
  });

  it("shows a record that a Complete has restored", async () => {
    const effect = journaled(on());
    const { token } = (await effect.start()).record;
    await on().advance(1);
    await effect.lose();
    await effect.finish(token, { journal });
    expect(await effect.entries()).toMatchObject([{ ending: "RESTORED" }]);
  });

  it("keeps the row after Erase and Forget, and gets a second one for a second run", async () => {
    const effect = journaled(on());
    await effect.finish((await effect.start()).record.token, { journal });
    await on().store.erase(effect.at);
    await effect.forget();
    await on().advance(1);
    await effect.finish((await effect.start()).record.token, { journal });
    expect(await effect.entries()).toMatchObject([{ address: effect.at }, { address: effect.at }]);
  });

  it.each([
    [JOURNAL_LONG_MS - 1, 0],
    [JOURNAL_LONG_MS, 1],
  ])("keeps a record that took %i ms in index %i, with its amendment", async (tookMs, index) => {
    const effect = journaled(on());
    const { token } = (await effect.start()).record;
    await on().advance(tookMs);
    await effect.finish(token, { journal });
    await on().advance(JOURNAL_LONG_MS);
    await effect.resolve({ resolution: "failed", token, amends: true, journal });
    const name = journalOf(effect.at.namespace)[index];
    expect(await effect.rows()).toMatchObject([{ index: name }, { index: name }]);
  });
}

function amendmentCases(on: () => Harness): void {
  async function finished(complete: Parameters<ReturnType<typeof journaled>["finish"]>[1] = {}) {
    const effect = journaled(on());
    const { token } = (await effect.start({ fingerprints: [fingerprint("request")] })).record;
    const { record } = await effect.finish(token, { journal, ...complete });
    if (!isFinished(record)) throw new Error("the record is not finished");
    await on().advance(1);
    const amend = (parts: Parameters<typeof effect.resolve>[0] = {}) =>
      effect.resolve({ resolution: "succeeded", result: CORRECTED, token, amends: true, journal, ...parts });
    return { effect, token, record, amend };
  }

  it.each(["succeeded", "failed"] as const)("replaces the result, as %s, under a new token", async (resolution) => {
    const { effect, token, record, amend } = await finished({ result: resultOf(20_000) });
    const amended = narrow("resolved", await amend({ resolution })).record;
    expect(amended.token).toBeGreaterThan(token);
    const replay = narrow("replay", await effect.begin({ fingerprints: [fingerprint("request")] }));
    expect(replay.record).toMatchObject({ state: resolution, token: amended.token, finishedAt: record.finishedAt });
    expect(bodyOf(replay)).toBe("corrected");
    expect((await effect.begin({ fingerprints: [fingerprint("other")] })).kind).toBe("mismatch");
    expect([(await effect.complete(token)).kind, (await amend()).kind]).toEqual(["fenced", "fenced"]);
    expect(await effect.entries()).toMatchObject([
      { ending: "COMPLETED", state: "SUCCEEDED" },
      { ending: "AMENDED", state: resolution.toUpperCase(), finishedAt: record.finishedAt },
    ]);
    const next = subjectOf(on(), { ...effect.at, key: "po-2" });
    expect((await next.start()).record.token).toBeGreaterThan(token);
  });

  it("lets neither the record nor its result expire earlier", async () => {
    const { effect, record, amend } = await finished({ retentionMs: 3 * HOUR, retention: { tombstone: 9 * DAY } });
    const amended = narrow("resolved", await amend()).record;
    expect(amended).toMatchObject({ resultUntil: record.resultUntil, expiresAt: record.expiresAt });
    await on().advance(3 * HOUR - 2);
    expect(bodyOf(narrow("replay", await effect.begin()))).toBe("corrected");
  });

  it("gives a result to a record whose own has expired, and keeps both for the usual time", async () => {
    const { effect, amend } = await finished();
    await on().advance(RETENTION.result);
    const { record, now } = narrow("resolved", await amend());
    expect(record).toMatchObject({ resultUntil: now + RETENTION.result, expiresAt: now + RETENTION.tombstone });
    expect(bodyOf(narrow("replay", await effect.begin()))).toBe("corrected");
  });

  it("outlasts the compaction that was due, and leaves a compact tombstone alone", async () => {
    const retention = { compact: true };
    const [early, late] = [await finished({ retention }), await finished({ retention })];
    narrow("resolved", await early.amend({ resolution: "failed", retention }));
    await on().advance(2 * RETENTION.result);
    expect(await early.effect.state()).toBe("failed");
    expect((await late.amend({ resolution: "failed" })).kind).toBe("finished");
    expect(await late.effect.entries()).toHaveLength(1);
  });
}
