import { describe, expect, it } from "vitest";
import { attemptTraceparent } from "../../src/domain/history.ts";
import { address, HOUR, SECOND } from "../support/commands.ts";
import { narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// A record's extensions hold its history, which is the list of its earlier attempts.

const trace = (digit: number) => `00-${String(digit).repeat(32)}-${String(digit).repeat(16)}-01`;

export function historyCases(on: () => Harness): void {
  describe("an inner call's parent", () => {
    it.each(["", "account-1"])("is kept until the record finishes, in the stream '%s'", async (stream) => {
      const effect = subjectOf(on(), { stream });
      const parent = address({ stream: "ü".repeat(128), key: "é".repeat(256) });
      const stored = async () => (await effect.read()).extensions?.parent;
      const { token } = (await effect.start({ parent, attemptId: "first" })).record;
      expect(await stored()).toEqual(parent);
      expect(await effect.start({ parent, attemptId: "first" })).toMatchObject({ resumed: true });
      await effect.checkpoint(token);
      await effect.fail(token);
      await on().advance(HOUR);
      await effect.start({ parent: address() });
      await on().advance(HOUR);
      narrow("unresolved", await effect.begin({ maxAttempts: 1 }));
      await effect.resolve({ resolution: "retry" });
      await on().advance(HOUR);
      const last = (await effect.start()).record;
      expect(await stored()).toEqual(parent);
      await effect.finish(last.token);
      expect(await stored()).toBeUndefined();
    });

    it("leaves no extension after a first attempt that succeeds", async () => {
      const effect = subjectOf(on());
      await effect.finish((await effect.start({ parent: address() })).record.token);
      expect((await effect.read()).extensions).toBeUndefined();
    });
  });

  describe("a record's history", () => {
    it("is absent after a first attempt that succeeds", async () => {
      const effect = subjectOf(on());
      await effect.finish((await effect.start({ traceparent: trace(1) })).record.token);
      expect((await effect.read()).extensions).toBeUndefined();
    });

    it.each([1, 2])(
      "stays empty after a Release, and has the next attempt's trace if it differs (%i)",
      async (digit) => {
        const effect = subjectOf(on());
        await effect.release((await effect.start({ traceparent: trace(1) })).record.token);
        await effect.start({ traceparent: trace(digit) });
        const extensions = digit === 1 ? undefined : { history: [], traceparent: trace(2), unknown: [] };
        expect((await effect.read()).extensions).toEqual(extensions);
      },
    );

    it("lists failed and lapsed attempts but not released ones, and survives Checkpoint and Complete", async () => {
      const effect = subjectOf(on());
      const first = (await effect.start({ owner: "a", traceparent: trace(1) })).record;
      await on().advance(5);
      await effect.fail(first.token, { error: "timeout" });
      await on().advance(HOUR);
      await effect.release((await effect.start({ owner: "released", traceparent: trace(2) })).record.token);
      const second = (await effect.start({ owner: "b", traceparent: "", leaseMs: SECOND })).record;
      await on().advance(2 * SECOND);
      const third = (await effect.start({ owner: "c", traceparent: trace(3) })).record;
      await effect.checkpoint(third.token);
      const { record } = await effect.finish(third.token);
      const history = [
        {
          ...{ number: 1, token: first.token, startedAt: first.startedAt, endedAt: first.startedAt + 5 },
          ...{ ending: "retryable", traceparent: trace(1), owner: "a", error: "timeout" },
        },
        {
          ...{ number: 2, token: second.token, startedAt: second.startedAt, endedAt: second.leaseUntil },
          ...{ ending: "lapsed", traceparent: "", owner: "b", error: "" },
        },
      ];
      expect(record.extensions?.history).toEqual(history);
      expect((await effect.read()).extensions).toEqual(record.extensions);
      expect([record.traceparent, attemptTraceparent(record)]).toEqual([trace(1), trace(3)]);
    });

    it("keeps the last 8 attempts, and truncates their strings at character boundaries", async () => {
      const effect = subjectOf(on());
      for (let n = 0; n < 11; n++) {
        const { record } = await effect.start({ owner: `a${"€".repeat(40)}` });
        await effect.fail(record.token, { error: `x${"😀".repeat(40)}`, retryAfterMs: 1 });
        await on().advance(1);
      }
      const texts = { owner: `a${"€".repeat(21)}`, error: `x${"😀".repeat(31)}` };
      const expected = [4, 5, 6, 7, 8, 9, 10, 11].map((number) => expect.objectContaining({ number, ...texts }));
      expect((await effect.read()).extensions?.history).toEqual(expected);
    });

    it("lists a lapsed attempt only once, even if the record is dead-lettered and then resolved", async () => {
      const effect = subjectOf(on());
      await effect.start({ leaseMs: SECOND });
      await on().advance(SECOND);
      narrow("unresolved", await effect.begin({ maxAttempts: 1 }));
      narrow("resolved", await effect.resolve({ resolution: "succeeded" }));
      const { extensions } = await effect.read();
      expect(extensions?.history.map(({ ending }) => ending)).toEqual(["lapsed"]);
    });

    it("is deleted by Forget", async () => {
      const effect = subjectOf(on());
      await effect.fail((await effect.start()).record.token);
      await effect.forget();
      await effect.start();
      expect((await effect.read()).extensions).toBeUndefined();
    });
  });
}
