import { describe, expect, it, vi } from "vitest";
import { monotonicMs } from "../../../src/base/clock.ts";
import { durationMs } from "../../../src/base/units.ts";
import { sleep } from "../../../src/base/wait.ts";
import { ReplyTimeout, ReplyTimer } from "../../../src/store/redis-client/reply-timer.ts";
import { eventually } from "../../support/eventually.ts";

const TIMEOUT = durationMs(80);

/** Blocks this process, as CPU throttling does. */
function blockEventLoop(ms: number): void {
  const end = monotonicMs() + ms;
  while (monotonicMs() < end);
}

describe("the timer that waits for a reply from Redis", () => {
  it("rejects after the timeout, and calls onSilent later if there is still no reply", async () => {
    const silent = vi.fn();
    const timer = new ReplyTimer({ timeout: TIMEOUT, onSilent: silent });
    const from = monotonicMs();
    const answer = Promise.withResolvers<string>();
    await expect(timer.wait(answer.promise)).rejects.toThrow(ReplyTimeout);
    expect(monotonicMs() - from).toBeGreaterThanOrEqual(TIMEOUT - 1);
    expect(silent).not.toHaveBeenCalled();
    await eventually(() => silent.mock.calls.length > 0, { timeout: 20_000 });
    answer.resolve("late");
  });

  it("does not count time in which this process did not run", async () => {
    const timer = new ReplyTimer({ timeout: TIMEOUT, onSilent: () => {} });
    const answer = timer.wait(sleep(1).then(() => "an answer"));
    blockEventLoop(5 * TIMEOUT);
    expect(await answer).toBe("an answer");
  });
});
