import { increase, NAMESPACE, type Scope, SIDECAR, SIDECAR_NAME, select, WORKLOAD } from "./expressions.ts";
import type { Rule } from "./rule.ts";

const HOUR: Scope = { all: "", namespaced: "", range: "1h" };
const LATE = increase("lateDuplicates", HOUR, { "onceward.retention": "tombstone" });

export const RETRIES: readonly Rule[] = [
  {
    name: "OncewardRetryAnomaly",
    section: "callers-retry-too-much",
    measure: `sum by (${SIDECAR}, ${NAMESPACE}) (${select("retryAnomalies", HOUR)})`,
    comparison: ">",
    threshold: 0,
    lasts: "2m",
    severity: "warning",
    summary: `${SIDECAR_NAME} sees abnormal callers in {{ $labels.onceward_namespace }}`,
    remedy:
      "Nothing was blocked. Look at that sidecar, which names each caller and what is abnormal. Many callers " +
      "together suggest an outage.",
  },
  {
    name: "OncewardDuplicatesNearExpiry",
    section: "callers-retry-too-much",
    measure: `sum by (${WORKLOAD}, ${NAMESPACE}) (${LATE})`,
    comparison: ">",
    threshold: 0,
    lasts: "0m",
    severity: "warning",
    summary: "Duplicates in {{ $labels.onceward_namespace }} arrive shortly before their records expire",
    remedy: "A slightly later duplicate would run the effect again. Raise the namespace's `tombstone_retention`.",
  },
];
