/** The groups in which docs/reference/metrics.md lists the metrics. */
import { ACCESS_METRICS } from "../../src/telemetry/access.ts";
import { INBOX_METRICS } from "../../src/telemetry/inbox-metrics.ts";
import { METRICS, type Metric, type MetricKey } from "../../src/telemetry/metrics.ts";
import { OUTBOX_METRICS } from "../../src/telemetry/outbox-metrics.ts";
import { PROCESS_METRICS } from "../../src/telemetry/process-metrics.ts";
import { RETRY_METRICS } from "../../src/telemetry/retries/metrics.ts";

const pick = (...keys: readonly MetricKey[]): Metric[] => keys.map((key) => METRICS[key]);

const GROUPS: Readonly<Record<string, readonly Metric[]>> = {
  "Calls and attempts": pick("calls", "errors", "starts", "notableEvents", "rpcDuration"),
  "Load and waiting": pick("inFlight", "inFlightLimit", "waiting", "waitingLimit", "waitsRefused", "waitDuration"),
  "Unfinished records and blocked streams": pick(
    "unfinished",
    "oldestUnfinished",
    "held",
    "expiring",
    "oldestBlocked",
    "censusAge",
  ),
  "Retries and duplicates": [...pick("topDuplicates"), ...Object.values(RETRY_METRICS)],
  "HTTP proxy": pick("httpListening", "httpConnections", "httpRejectedConnections", "httpRequests"),
  Webhooks: pick("webhooks", "webhooksWithoutId", "oldestFailedWebhook"),
  Inbox: Object.values(INBOX_METRICS),
  Outbox: Object.values(OUTBOX_METRICS),
  Leases: pick("leaseHold", "leaseNodeUp"),
  Store: pick("shardUp", "storeDuration", "warnings", "gapWindows", "recordsRemoved", "recordsEvicted", "sweepLag"),
  Security: [...Object.values(ACCESS_METRICS), ...pick("encryptionKeys")],
  "Process and deployment": [...Object.values(PROCESS_METRICS), ...pick("deploymentWarnings")],
};

/** Returns each group's title and metrics. Throws unless every metric is in exactly one group. */
export function metricGroups(): [title: string, metrics: readonly Metric[]][] {
  const grouped = Object.values(GROUPS).flat();
  for (const { name } of Object.values(METRICS)) {
    const count = grouped.filter((metric) => metric.name === name).length;
    if (count !== 1)
      throw new Error(`${name} is in ${count} groups: list it once in monitoring/source/metric-groups.ts`);
  }
  return Object.entries(GROUPS);
}
