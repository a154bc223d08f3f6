import { describe, expect, it } from "vitest";
import type { BeginOutcome } from "../../../src/domain/begin.ts";
import type { CompleteCommand, CompleteOutcome } from "../../../src/domain/complete.ts";
import { RetryAnalytics } from "../../../src/telemetry/retries/analytics.ts";
import { retryPoints } from "../../../src/telemetry/retries/points.ts";

const [HOUR, DAY] = [3_600_000, 86_400_000];
const ADDRESS = { namespace: "pay", operation: "charge", stream: "", key: "order-1" };
const RECORD = { token: 5n, owner: "", createdAt: 0, finishedAt: 0, resultUntil: DAY, expiresAt: 7 * DAY };
const outcome = (kind: string, now: number) => ({ kind, record: RECORD, now }) as unknown as BeginOutcome;

describe("retry analytics", () => {
  it("sorts duplicates by delay, and counts those near the end of each retention", () => {
    const analytics = new RetryAnalytics();
    for (const now of [50, 5000, 20 * HOUR, 2 * DAY, 6 * DAY]) analytics.begin(ADDRESS, outcome("replay", now), "", 0);
    const points = retryPoints(analytics, { namespaces: () => [], nameOf: (name) => name });
    expect(points.duplicateDelay).toMatchObject([{ value: { counts: [1, 0, 1, 0, 0, 0, 0, 1, 1, 1, 0] } }]);
    expect(points.lateDuplicates).toMatchObject([
      { attributes: { "onceward.retention": "result" }, value: 2 },
      { attributes: { "onceward.retention": "tombstone" }, value: 1 },
    ]);
  });

  it("counts how attempts after the first one end", () => {
    const analytics = new RetryAnalytics();
    for (const [attempts, kind] of [
      [1, "retryable"],
      [2, "retryable"],
      [3, "succeeded"],
      [2, "failed"],
    ]) {
      const stored = { kind: "stored", record: { ...RECORD, attempts } } as unknown as CompleteOutcome;
      analytics.complete(ADDRESS, stored, { kind } as CompleteCommand, "");
    }
    expect(analytics.operations()).toMatchObject([{ retriesSucceeded: 1, retriesFailed: 2 }]);
  });

  it("counts a retry as early only if it comes before retry_after", () => {
    const analytics = new RetryAnalytics(() => 0);
    for (const now of [0, 999, 1999, 2000]) analytics.begin(ADDRESS, outcome("in_progress", now), "worker", 1000);
    const early = analytics.operations().map((operation) => analytics.detector.countsOf(operation, "worker").early);
    expect(early).toEqual([2]);
  });

  it("counts operations beyond the limit together", () => {
    const analytics = new RetryAnalytics();
    for (let n = 0; n < 1000; n++) analytics.begin({ ...ADDRESS, operation: `op-${n}` }, outcome("replay", 1), "", 0);
    expect(analytics.operations()).toHaveLength(201);
    expect(analytics.operations().at(-1)).toMatchObject({ operation: "(other)", begins: 800 });
    expect(analytics.detector.anomalies()).toMatchObject([{ explanation: "800 duplicates of one key" }]);
  });
});
