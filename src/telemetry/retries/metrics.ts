/** The metrics of retry analytics. They are part of the list in `../metrics.ts`. */

export const RETRY_ATTRIBUTES = {
  "onceward.feature":
    "What is abnormal: `keys_per_request`, `mismatches`, `failures`, `early_retries` or `duplicates`.",
  "onceward.retention":
    "`result`: the retention of the result; `tombstone`: the time in which a second run is prevented.",
} as const;

export const RETRY_METRICS = {
  retriedAttempts: {
    name: "onceward.retried_attempts",
    kind: "counter",
    unit: "{attempt}",
    meaning: "Completed attempts after a record's first one, by outcome: `succeeded` or `failed`.",
    attributes: ["onceward.namespace", "onceward.outcome"],
  },
  duplicateDelay: {
    name: "onceward.duplicate.delay",
    kind: "histogram",
    unit: "s",
    meaning: "Time from a record's first Begin to each duplicate.",
    attributes: [],
    bounds: [0.1, 1, 10, 60, 600, 3600, 21_600, 86_400, 259_200, 604_800],
  },
  lateDuplicates: {
    name: "onceward.late_duplicates",
    kind: "counter",
    unit: "{call}",
    meaning: "Duplicates that arrived after 80% of a retention had passed.",
    attributes: ["onceward.namespace", "onceward.retention"],
  },
  retryAnomalies: {
    name: "onceward.retry_anomalies",
    kind: "gauge",
    unit: "{anomaly}",
    meaning: "Callers that behaved abnormally in the last five to ten minutes. An outage counts as one.",
    attributes: ["onceward.namespace", "onceward.feature"],
  },
} as const;
