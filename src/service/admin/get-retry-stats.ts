import type { GetRetryStatsResponse } from "../../api/gen/onceward/v1/GetRetryStatsResponse.ts";
import { monotonicMs } from "../../base/clock.ts";
import { epochMs } from "../../base/units.ts";
import type { OperationCounts } from "../../telemetry/retries/analytics.ts";
import { RETRY_METRICS } from "../../telemetry/retries/metrics.ts";
import { isGranted } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { timestamp } from "../record-message.ts";

/** Returns this process's retry analytics for the namespaces that the caller is granted. */
export async function getRetryStats(
  { analytics, clock }: ServiceDeps,
  _request: object,
  { identity }: Caller,
): Promise<GetRetryStatsResponse> {
  const startedAt = clock.now() - monotonicMs();
  const timeOf = (uptimeMs: number) => timestamp(epochMs(Math.round(startedAt + uptimeMs)));
  const anomalies = analytics.detector.anomalies().filter(({ target }) => isGranted(identity, target.namespace));
  const operations = analytics.operations().filter(({ namespace }) => isGranted(identity, namespace));
  return {
    since: timeOf(0),
    delayBoundsMs: RETRY_METRICS.duplicateDelay.bounds.map((seconds) => seconds * 1000),
    operations: operations
      .sort((a, b) => b.duplicates - a.duplicates || b.begins - a.begins)
      .map((counts) => ({
        ...counts,
        delayCounts: [...counts.delays.read().counts],
        warning: warningOf(counts),
        learned: analytics.detector.isLearned(counts),
      })),
    anomalies: anomalies.map(({ target, caller = "", isActive, firstSeenMs, lastSeenMs, ...anomaly }) => ({
      ...anomaly,
      namespace: target.namespace,
      operation: target.operation,
      caller,
      active: isActive,
      firstSeenAt: timeOf(firstSeenMs),
      lastSeenAt: timeOf(lastSeenMs),
    })),
  };
}

function warningOf({ lateForResult, lateForTombstone }: OperationCounts): string {
  const duplicates = (count: number) => `${count} ${count === 1 ? "duplicate" : "duplicates"} arrived after 80% of`;
  if (lateForTombstone > 0) {
    const risk = "A later one would run the effect again: raise tombstone_retention.";
    return `${duplicates(lateForTombstone)} the tombstone retention. ${risk}`;
  }
  const risk = "After it, a duplicate does not get the result: raise retention if callers need it.";
  return lateForResult > 0 ? `${duplicates(lateForResult)} the result's retention. ${risk}` : "";
}
