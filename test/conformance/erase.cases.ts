import { describe, expect, it } from "vitest";
import { DAY, fingerprint, HOUR, LEASE, MINUTE, result } from "../support/commands.ts";
import { narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// Erase deletes the result and the error messages of a finished record, for privacy. The record stays, so the effect
// does not run again. A compact tombstone is a smaller form of tombstone that keeps fewer fields.

const PRIVATE_FIELDS = { contentType: "text/plain", metadata: { email: "secret" }, reference: "s3://secret" };
/** A result after Erase. The size of any non-empty body then reads 1. */
const ERASED = { body: undefined, bodySize: 1, metadata: [], reference: "", contentType: "" };
/** Where a body is stored depends on its size in bytes, and on whether the record outlives it. */
const STORAGE_LAYOUTS = [
  { name: "a body inside the record", size: 6, retention: { tombstone: HOUR } },
  { name: "a separate body", size: 6, retention: {} },
  { name: "a compressed body", size: 6000, retention: {} },
  { name: "a body in a stream", size: 6000, retention: {}, stream: "s" },
  { name: "a record that will be compacted", size: 6000, retention: { compact: true } },
];

export function eraseCases(on: () => Harness): void {
  /** Creates a record with one failed attempt and a final one. Its error and its result contain "secret". */
  async function finishedRecord(
    { size, retention, stream = "" }: (typeof STORAGE_LAYOUTS)[number],
    kind: "succeeded" | "failed",
  ) {
    const effect = subjectOf(on(), { stream });
    const begin = { fingerprints: [fingerprint("request")], retention };
    await effect.fail((await effect.start(begin)).record.token, { error: "secret", retryAfterMs: 1 });
    await on().advance(1);
    const { token } = (await effect.start(begin)).record;
    await effect.finish(token, {
      kind,
      result: result({ ...PRIVATE_FIELDS, body: Buffer.alloc(size, "secret") }),
      retention,
    });
    return effect;
  }

  describe("Erase", () => {
    it.each(STORAGE_LAYOUTS)(
      "removes the result and errors ($name), but the record is still replayed",
      async (layout) => {
        for (const kind of ["succeeded", "failed"] as const) {
          const effect = await finishedRecord(layout, kind);
          const { token, attempts, expiresAt, updatedAt, extensions } = await effect.read();
          await on().advance(MINUTE);
          for (const _ of ["first", "again"]) expect(await on().store.erase(effect.at)).toEqual({ kind: "erased" });
          const { record } = narrow("replay", await effect.begin({ fingerprints: [fingerprint("request")] }));
          expect(record).toMatchObject({ state: kind, token, attempts, expiresAt, updatedAt, lastError: "" });
          expect(record).toMatchObject({ result: { ...ERASED, omitted: ["metadata", "reference", "content_type"] } });
          expect(record.extensions?.history).toEqual(extensions?.history.map((ended) => ({ ...ended, error: "" })));
          narrow("mismatch", await effect.begin({ fingerprints: [fingerprint("another")] }));
          await on().advance(expiresAt - updatedAt - MINUTE - 1);
          narrow("replay", await effect.begin());
          await on().advance(1);
          expect(await effect.state()).toBe("absent");
        }
      },
    );

    it("leaves a compact tombstone in place, which still prevents a second run", async () => {
      const effect = await finishedRecord({ name: "", size: 6, retention: { compact: true } }, "succeeded");
      await on().advance(HOUR);
      narrow("erased", await on().store.erase(effect.at));
      await on().advance(DAY - HOUR - 1);
      expect(narrow("replay", await effect.begin()).record).toMatchObject({ result: ERASED, lastError: "" });
    });

    it("is not undone by a repeated Complete", async () => {
      const effect = await finishedRecord({ name: "", size: 6, retention: {} }, "succeeded");
      await on().store.erase(effect.at);
      narrow("already_stored", await effect.complete((await effect.read()).token));
      expect(await effect.read()).toMatchObject({ result: ERASED });
    });

    it("leaves a running, lapsed or retryable record as it is, with its checkpoint", async () => {
      const effect = subjectOf(on());
      const { token } = (await effect.start()).record;
      await effect.checkpoint(token);
      for (const change of [() => {}, () => on().advance(LEASE), () => effect.fail(token)]) {
        await change();
        const before = await effect.snapshot();
        narrow("unfinished", await on().store.erase(effect.at));
        expect(await effect.snapshot()).toEqual(before);
      }
    });

    it("creates no record for an unused address, and does not restore a record that Forget deletes", async () => {
      const effect = await finishedRecord({ name: "", size: 6, retention: {} }, "succeeded");
      await Promise.all([on().store.erase(effect.at), effect.forget()]);
      for (const { at, start } of [effect, subjectOf(on())]) {
        narrow("not_found", await on().store.erase(at));
        await start();
      }
    });
  });
}
