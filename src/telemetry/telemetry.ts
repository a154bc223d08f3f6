import { CallCounters } from "./call-counters.ts";
import { HttpCounters } from "./http-counters.ts";
import { InboxCounters } from "./inbox-counters.ts";
import { LabelledHistogram } from "./labelled-histogram.ts";
import { LeaseHoldTimes } from "./lease-hold-times.ts";
import { METRICS } from "./metrics.ts";
import { RetryAnalytics } from "./retries/analytics.ts";
import { RetryTracker } from "./retries/retry-tracker.ts";
import { type Tracer, Tracing } from "./tracing.ts";
import { WaitTimes } from "./wait-times.ts";
import { WebhookCounters } from "./webhook-counters.ts";

/** Everything that a process counts, measures and traces. */
export interface Telemetry {
  readonly counters: CallCounters;
  /** Answers of the listener in front of a service. */
  readonly http: HttpCounters;
  readonly retries: RetryTracker;
  readonly analytics: RetryAnalytics;
  readonly tracing: Tracing;
  readonly waits: WaitTimes;
  readonly holds: LeaseHoldTimes;
  readonly webhooks: WebhookCounters;
  readonly inboxCounters: InboxCounters;
  /** Duration of RPCs, by path and error code. The code is empty if there was no error. */
  readonly rpcs: LabelledHistogram;
  /** Duration of store operations, by transition and error code. The code is empty if there was no error. */
  readonly transitions: LabelledHistogram;
}

/**
 * Starts counting and measuring.
 * @param tracer undefined if nothing is traced
 */
export function openTelemetry(tracer?: Tracer): Telemetry {
  const tracing = new Tracing(tracer);
  return {
    counters: new CallCounters(),
    http: new HttpCounters(),
    retries: new RetryTracker(),
    analytics: new RetryAnalytics(),
    tracing,
    waits: new WaitTimes(tracing),
    holds: new LeaseHoldTimes(),
    webhooks: new WebhookCounters(),
    inboxCounters: new InboxCounters(),
    rpcs: new LabelledHistogram(METRICS.rpcDuration),
    transitions: new LabelledHistogram(METRICS.storeDuration),
  };
}
