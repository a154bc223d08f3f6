import { describe, expect, it } from "vitest";
import { HOUR, LEASE, SECOND } from "../support/commands.ts";
import { streamOf } from "../support/ordered.ts";
import { reach } from "../support/situations.ts";
import { narrow, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

const WINDOW = { retryWindowMs: HOUR };

export function retryWindowCases(on: () => Harness): void {
  describe("the retry window", () => {
    it.each([
      ["with a live lease", "lapsed"],
      ["backing off", "retryable"],
    ] as const)("allows a retry in its last millisecond, then dead-letters a record %s", async (situation, endedBy) => {
      const [inTime, late] = [await reach(on(), situation), await reach(on(), situation)];
      await on().advance(HOUR);
      expect(await inTime.start(WINDOW)).toMatchObject({ record: { attempts: 2 } });
      await on().advance(1);
      const { record } = narrow("unresolved", await late.begin(WINDOW));
      expect(record).toMatchObject({ state: "dead_lettered", endedBy, attempts: 1, token: late.token });
      expect((await late.begin()).kind).toBe("unresolved");
    });

    it("starts with the record, not with its latest attempt", async () => {
      const subject = await reach(on(), "with a live lease");
      await on().advance(HOUR - SECOND);
      await subject.start(WINDOW);
      await on().advance(LEASE);
      expect(await subject.begin(WINDOW)).toMatchObject({ record: { state: "dead_lettered", attempts: 2 } });
    });

    it("leaves a held record unknown, so that a report that nothing happened can still release it", async () => {
      const subject = await reach(on(), "with a live lease", { lapsePolicy: "hold" });
      await on().advance(HOUR + 1);
      expect((await subject.begin(WINDOW)).kind).toBe("unresolved");
      expect(await subject.state()).toBe("unknown");
    });

    it("does not affect a running attempt or a finished record", async () => {
      const [running, done] = [
        await reach(on(), "with a live lease", { attemptId: "mine" }),
        await reach(on(), "succeeded"),
      ];
      await on().advance(2 * SECOND);
      const passed = { retryWindowMs: SECOND };
      expect((await running.begin(passed)).kind).toBe("in_progress");
      expect(await running.start({ ...passed, attemptId: "mine" })).toMatchObject({ resumed: true });
      expect((await done.begin(passed)).kind).toBe("replay");
    });

    it("does not count a released attempt", async () => {
      const subject = await reach(on(), "released");
      await on().advance(HOUR + 1);
      expect(await subject.start(WINDOW)).toMatchObject({ record: { attempts: 1 } });
    });

    it("allows exactly one more attempt after an operator's retry", async () => {
      const subject = await reach(on(), "with a live lease");
      await on().advance(HOUR + 1);
      await subject.begin(WINDOW);
      await subject.resolve({ resolution: "retry" });
      await subject.start(WINDOW);
      await on().advance(LEASE);
      expect(await subject.begin(WINDOW)).toMatchObject({ record: { state: "dead_lettered", attempts: 1 } });
    });

    it("lets the caller store an effect that it finds at the target", async () => {
      const subject = subjectOf(on());
      await subject.start();
      await on().advance(HOUR + 1);
      await subject.finish(narrow("unresolved", await subject.begin(WINDOW)).record.token);
      expect((await subject.begin(WINDOW)).kind).toBe("replay");
    });

    it("advances a stream that skips, so a released event must be sent with a new key and number", async () => {
      const stream = streamOf(on(), "strict_next");
      const one = stream.effect(1n, { onTerminalFailure: "skip" });
      await one.start();
      await on().advance(HOUR + 1);
      await one.begin(WINDOW);
      expect(await stream.last()).toBe(1n);
      await one.resolve({ resolution: "retry" });
      expect((await one.begin(WINDOW)).kind).toBe("stale");
      expect((await stream.effect(2n).begin(WINDOW)).kind).toBe("started");
    });
  });
}
