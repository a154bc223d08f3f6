import { describe, expect, it } from "vitest";
import { isCompact } from "../../src/domain/tombstone.ts";
import { type BeginParts, type CompleteParts, DAY, fingerprint, HOUR, LEASE, result } from "../support/commands.ts";
import { narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// A compact tombstone is a smaller form of tombstone that keeps only what is needed to prevent a second run.

const retention = { result: HOUR, tombstone: DAY, compact: true };
const FULL_RESULT = result({ contentType: "text/plain", metadata: { status: "201" }, reference: "s3://receipt" });
const REQUEST = fingerprint("a shared prefix of over 16 bytes, then 1");
const OTHER_REQUEST = fingerprint("a shared prefix of over 16 bytes, then 2");

export function tombstoneCases(on: () => Harness): void {
  async function finished(begin: BeginParts = {}, complete: CompleteParts = {}, stream = "") {
    const effect = subjectOf(on(), { stream });
    const { token } = (await effect.start({ fingerprints: [REQUEST], retention, ...begin })).record;
    const { record } = await effect.finish(token, { result: FULL_RESULT, retention, ...complete });
    return { effect, token, record };
  }

  describe.each(["", "a stream"])("a record with a compact tombstone and the stream %j", (stream) => {
    it("replays its whole result during the result retention, then prevents a rerun until it expires", async () => {
      const { effect, token, record } = await finished({}, {}, stream);
      await on().advance(HOUR - 1);
      const replayed = narrow("replay", await effect.begin()).record;
      expect(replayed).toMatchObject({ owner: "worker-1", result: { body: Buffer.from("done") } });
      await on().advance(1);
      expect(isCompact(await effect.read())).toBe(true);
      await on().advance(DAY - HOUR - 1);
      const { expiresAt, updatedAt } = record;
      const tombstone = narrow("replay", await effect.begin({ fingerprints: [REQUEST] })).record;
      expect(tombstone).toMatchObject({ state: "succeeded", token, attempts: 1, expiresAt, finishedAt: updatedAt });
      await on().advance(1);
      expect((await effect.start({ fingerprints: [OTHER_REQUEST] })).record.token).toBeGreaterThan(token);
    });

    it.each([0, HOUR])("does not reappear after a Forget %i ms after completion", async (after) => {
      const { effect } = await finished({}, {}, stream);
      await on().advance(after);
      narrow("forgotten", await effect.forget(LEASE));
      await on().advance(2 * HOUR);
      expect(await effect.state()).toBe("absent");
      await effect.start();
    });
  });

  describe("a compact tombstone", () => {
    it("still detects a different fingerprint, and matches if any of a Begin's fingerprints is equal", async () => {
      const { effect } = await finished();
      await on().advance(HOUR);
      narrow("mismatch", await effect.begin({ fingerprints: [OTHER_REQUEST] }));
      narrow("mismatch", await effect.begin({ fingerprints: [{ ...REQUEST, algorithm: "md5" }] }));
      narrow("replay", await effect.begin({ fingerprints: [OTHER_REQUEST, REQUEST] }));
    });

    it("lists the result fields that it has dropped, and lists none for an empty result", async () => {
      const results = [FULL_RESULT, result({ body: Buffer.alloc(0) }), undefined];
      const effects = await Promise.all(results.map((one) => finished({}, { result: one })));
      await on().advance(HOUR);
      const [full, empty, none] = await Promise.all(effects.map(async ({ effect }) => effect.begin()));
      const omitted = ["metadata", "reference", "content_type"];
      // A compact tombstone reports the size of any non-empty body as 1.
      expect(full).toMatchObject({ record: { result: { bodySize: 1, omitted } } });
      expect(empty).toMatchObject({ record: { result: { bodySize: 0, omitted: [] } } });
      expect(none).toMatchObject({ kind: "replay", record: { result: undefined } });
    });

    it("rejects late calls of the record's attempts, and keeps the maybeExecuted flag", async () => {
      const effect = subjectOf(on());
      const first = (await effect.start()).record.token;
      await on().advance(LEASE);
      const second = (await effect.start()).record.token;
      await effect.finish(second, { retention });
      await on().advance(HOUR);
      expect(await effect.read()).toMatchObject({ attempts: 2, maybeExecuted: true });
      narrow("fenced", await effect.complete(first));
      expect(await effect.complete(second)).toMatchObject({ kind: "already_stored", differs: false });
      expect(await effect.complete(second, { kind: "failed" })).toMatchObject({ differs: true });
      narrow("finished", await effect.renew(second));
      narrow("finished", await effect.resolve());
    });

    it("is also used after a Resolve as succeeded, but never for a failed record", async () => {
      const [resolved, { effect: failed, record }] = [subjectOf(on()), await finished({}, { kind: "failed" })];
      expect(record).not.toMatchObject({ compaction: "pending" });
      await resolved.start();
      await on().advance(LEASE);
      narrow("resolved", await resolved.resolve({ resolution: "succeeded", retention }));
      await on().advance(HOUR);
      expect([isCompact(await resolved.read()), isCompact(await failed.read())]).toEqual([true, false]);
    });

    it("is not used if the result is kept as long as the record", async () => {
      const { effect } = await finished({ retentionMs: DAY });
      expect(await effect.read()).not.toMatchObject({ compaction: "pending" });
      await on().advance(DAY - 1);
      expect(narrow("replay", await effect.begin()).record.result?.body).toEqual(Buffer.from("done"));
    });
  });
}
