import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type RetryOptions, retryTransient } from "../../src/service/retry.ts";

const UNAVAILABLE = { error: { code: 14, message: "down", reason: "STORE_UNAVAILABLE", retryAfterMs: 250 } } as const;

/** Makes 3,000 calls at the start of an outage of 3 s. */
async function outage(kind: RetryOptions["kind"]) {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"], now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  let failedTries = 0;
  const call = async () => {
    if (Date.now() >= 3000) return { response: {} };
    failedTries++;
    return UNAVAILABLE;
  };
  const results = Promise.all(Array.from({ length: 3000 }, () => retryTransient(call, { kind, forMs: 600_000 })));
  for (let ms = 0; ms < 7000; ms += 250) {
    await new Promise(setImmediate);
    vi.advanceTimersByTime(250);
  }
  return { answered: (await results).filter((result) => "response" in result).length, failedTries };
}

describe("retries during a store outage", { timeout: 60_000 }, () => {
  it("cover at most 1,024 requests, in each outage", async () => {
    expect([(await outage("request")).answered, (await outage("request")).answered]).toEqual([1024, 1024]);
  });

  it("cover every cleanup, at about 1,000 per second", async () => {
    const { answered, failedTries } = await outage("cleanup");
    expect(answered).toBe(3000);
    expect(failedTries).toBeLessThanOrEqual(3000 + 3 * 1000);
  });

  it("cover every result without further delay", async () => {
    expect(await outage("result")).toEqual({ answered: 3000, failedTries: 3000 * 12 });
  });
});
