import { NAMESPACE, select } from "./expressions.ts";
import { HERE, type Panel, perSecond, query } from "./panel.ts";

const DELAYS = `sum by (le) (rate(${select("duplicateDelay", HERE, {}, "_bucket")}[${HERE.range}]))`;

export const RETRIES: readonly Panel[] = [
  {
    title: "Retried attempts",
    meaning: "Attempts after a record's first one, by how they ended.",
    unit: "reqps",
    queries: [perSecond("onceward_outcome", "retriedAttempts", HERE)],
  },
  {
    title: "Delay of duplicates",
    meaning: "Time from a record's first Begin to a duplicate. It should stay well below the retention.",
    unit: "s",
    queries: [
      query(`histogram_quantile(0.5, ${DELAYS})`, "median"),
      query(`histogram_quantile(0.99, ${DELAYS})`, "p99"),
    ],
  },
  {
    title: "Duplicates near the end of retention",
    meaning: "Duplicates that arrived after 80% of a retention had passed.",
    unit: "reqps",
    queries: [perSecond("onceward_retention", "lateDuplicates", HERE)],
  },
  {
    title: "Abnormal callers",
    meaning: "`onceward stats --retries` names them, and says what is abnormal.",
    unit: "short",
    queries: [query(`sum by (${NAMESPACE}) (${select("retryAnomalies", HERE)})`, `{{${NAMESPACE}}}`)],
  },
];
