import { describe, expect, it } from "vitest";
import { durationMs } from "../../src/base/units.ts";
import { hadExpiry } from "../../src/domain/keep.ts";
import { hasExpiry, KEPT_LATER, OVERDUE_MS, UNTIL_RESOLVED } from "../../src/domain/record.ts";
import { censusOf } from "../support/census.ts";
import { DAY, freshNamespace, HOUR, LEASE, MINUTE, RETENTION, result } from "../support/commands.ts";
import { plain } from "../support/plain.ts";
import { reach } from "../support/situations.ts";
import { bodyOf, narrow, type Subject, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

/** Which records get the retention of unresolved ones, and how Keep removes an expiry. */
export function unresolvedCases(on: () => Harness): void {
  describe("the retention of an unresolved record", () => {
    const retention = { unresolved: 9 * DAY };

    it("applies after Begin, Renew, Checkpoint and a dead letter", async () => {
      const subject = subjectOf(on());
      const { record, now } = await subject.start({ retention });
      const expiries = [record.expiresAt, (await subject.read()).expiresAt];
      await subject.renew(record.token, { retention });
      expiries.push((await subject.read()).expiresAt);
      await subject.checkpoint(record.token, { retention });
      expiries.push((await subject.read()).expiresAt);
      await on().advance(LEASE);
      await subject.begin({ retention, maxAttempts: 1 });
      expiries.push((await subject.read()).expiresAt);
      expect(expiries).toEqual(Array(5).fill(now + LEASE + 9 * DAY));
    });

    it.each([
      ["with a live lease", RETENTION.unfinished],
      ["taken over", 9 * DAY],
    ] as const)("of a record %s is %i ms after a release or a retryable failure", async (situation, keptMs) => {
      const [released, failed] = [await reach(on(), situation), await reach(on(), situation)];
      await released.release((await released.read()).token, { retention });
      const { record, now } = await failed.fail((await failed.read()).token, { retention, retryAfterMs: MINUTE });
      expect([(await released.read()).expiresAt, record.expiresAt]).toEqual([now + keptMs, now + MINUTE + keptMs]);
    });
  });

  describe("Keep", () => {
    it.each(["with a live lease", "with a lapsed lease", "dead-lettered after a failure"] as const)(
      "changes only the expiry of a record %s",
      async (situation) => {
        const subject = await reach(on(), situation);
        const before = await subject.read();
        await on().advance(1);
        expect(await on().store.keep(subject.at)).toEqual({ kind: "kept" });
        await on().advance(400 * DAY);
        expect(await subject.read()).toEqual({ ...before, expiresAt: before.updatedAt + KEPT_LATER });
      },
    );

    it("leaves a sign that the record had an expiry", async () => {
      const [kept, never] = [await reach(on(), "with a lapsed lease"), subjectOf(on())];
      await on().store.keep(kept.at);
      await never.start({ retention: { unresolved: UNTIL_RESOLVED } });
      const subjects = [kept, await reach(on(), "with a lapsed lease"), never, await reach(on(), "backing off")];
      const records = await Promise.all(subjects.map((subject) => subject.read()));
      expect(records.map(hadExpiry)).toEqual([true, true, false, false]);
    });

    it("keeps a retryable record whose earlier attempt lapsed", async () => {
      const subject = await reach(on(), "taken over");
      await subject.release((await subject.read()).token);
      expect(await on().store.keep(subject.at)).toEqual({ kind: "kept" });
      expect(hasExpiry(await subject.read())).toBe(false);
    });

    it.each([
      "backing off",
      "released",
      "resolved to be retried",
      "succeeded",
      "failed",
      "forgotten",
      "expired",
      "never begun",
    ] as const)("skips a record that is %s", async (situation) => {
      const subject = await reach(on(), situation);
      const before = await subject.snapshot();
      expect(await on().store.keep(subject.at)).toEqual({ kind: "skipped" });
      expect(await subject.snapshot()).toEqual(before);
    });
  });

  describe("Keep of a result", () => {
    const KEPT = durationMs(2 * DAY);
    const layouts = [6, 6000].flatMap((size) =>
      [HOUR, DAY, 3 * DAY].flatMap((tombstone) =>
        [false, true].map((compact) => ({ size, retention: { result: HOUR, tombstone, compact } })),
      ),
    );
    async function finished({ size = 6000, retention = {}, stream = "" } = {}) {
      const subject = subjectOf(on(), { stream });
      const { token } = (await subject.start({ retention })).record;
      await subject.finish(token, { result: result({ body: Buffer.alloc(size, "paid") }), retention });
      return subject;
    }
    const keep = async ({ at }: Subject, forMs = KEPT) => (await on().store.keepResult(at, forMs)).kind;
    const replayed = async (subject: Subject) => bodyOf(narrow("replay", await subject.begin()));

    it.each([...layouts, { ...layouts[0], size: 6000, stream: "s" }])("changes only its dates: %j", async (layout) => {
      const subject = await finished(layout);
      const before = await subject.read();
      expect([await keep(subject), await keep(subject)]).toEqual(["kept", "skipped"]);
      const resultUntil = before.updatedAt + KEPT;
      const expiresAt = Math.max(before.expiresAt, resultUntil);
      expect(plain(await subject.read())).toEqual(plain({ ...before, resultUntil, expiresAt }));
      await on().advance(KEPT - 1);
      expect(await replayed(subject)).toHaveLength(layout.size);
      await on().advance(1);
      if (expiresAt > resultUntil) expect(await replayed(subject)).toBeUndefined();
      await on().advance(expiresAt - resultUntil);
      expect(await subject.state()).toBe("absent");
    });

    it.each([false, true])("skips a result that has expired (compact: %s)", async (compact) => {
      const subject = await finished({ retention: { result: HOUR, tombstone: DAY, compact } });
      await on().advance(HOUR);
      expect([await keep(subject), await replayed(subject)]).toEqual(["skipped", undefined]);
    });

    it("keeps a failed record", async () => {
      const subject = await reach(on(), "failed");
      expect(await keep(subject, durationMs(400 * DAY))).toBe("kept");
      await on().advance(399 * DAY);
      expect(await subject.state()).toBe("failed");
    });

    it("neither loses a body nor restores one when it races with another change", async () => {
      const [twice, erased, forgotten] = [await finished(), await finished(), await finished()];
      await Promise.all([keep(twice), keep(twice, durationMs(KEPT + 1))]);
      await Promise.all([keep(erased), on().store.erase(erased.at)]);
      await Promise.all([keep(forgotten), forgotten.forget()]);
      expect(await replayed(twice)).toHaveLength(6000);
      expect([await replayed(erased), await forgotten.state()]).toEqual([undefined, "absent"]);
    });

    it.each(["with a lapsed lease", "backing off", "forgotten", "expired", "never begun"] as const)(
      "skips a record that is %s",
      async (situation) => {
        const subject = await reach(on(), situation);
        const before = await subject.snapshot();
        expect(await keep(subject, durationMs(400 * DAY))).toBe("skipped");
        expect(await subject.snapshot()).toEqual(before);
      },
    );
  });

  describe("a census", () => {
    const count = async (namespace: string, state: "to_keep" | "expiring") =>
      (await censusOf(on().store, namespace, 2))[state]?.records ?? 0;

    it.each([
      [30 * DAY - 1, 0],
      [30 * DAY, 3],
      [365 * DAY, 3],
      [UNTIL_RESOLVED, 0],
    ])("of records that are kept for %i ms finds %i to keep", async (unresolved, toKeep) => {
      const namespace = freshNamespace();
      const retention = { unfinished: 30 * DAY, unresolved };
      const subject = () => subjectOf(on(), { namespace });
      const [dead, takenOver, failed] = [subject(), subject(), subject()];
      for (const one of [subject(), dead, takenOver]) await one.start({ retention });
      await failed.fail((await failed.start({ retention })).record.token, { retention });
      await on().advance(LEASE);
      await dead.begin({ retention, maxAttempts: 1 });
      await takenOver.fail((await takenOver.start({ retention })).record.token, { retention, retryAfterMs: MINUTE });
      await subject().start({ retention });
      expect(await count(namespace, "to_keep")).toBe(toKeep);
    });

    it("counts held records and dead letters without an expiry as expiring after 60 days", async () => {
      const namespace = freshNamespace();
      const retention = { unresolved: UNTIL_RESOLVED };
      const dead = subjectOf(on(), { namespace });
      await dead.start({ retention });
      await subjectOf(on(), { namespace }).start({ retention });
      await subjectOf(on(), { namespace }).start({ retention, lapsePolicy: "hold" });
      await on().advance(OVERDUE_MS);
      await dead.begin({ retention, maxAttempts: 1 });
      expect(await count(namespace, "expiring")).toBe(0);
      await on().advance(1);
      expect(await count(namespace, "expiring")).toBe(2);
    });
  });
}
