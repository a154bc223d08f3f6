/** The text of `onceward stats --retries`. */
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { formatDuration, localTime, printable, relative, timestampToMs } from "../../format.ts";
import { paint, table } from "../../output.ts";

type Stats = Messages["GetRetryStatsResponse"];

const BAR_COLUMNS = 30;

export function describeRetries(stats: Stats, now: number): string {
  const since = `Counted by this sidecar since ${localTime(timestampToMs(stats.since ?? ""))}.`;
  if (stats.operations.length === 0) return `${since} It has had no Begin yet.`;
  const warnings = stats.operations
    .filter(({ warning }) => warning !== "")
    .map((one) => paint("doubtful", `${printable(one.namespace)} ${printable(one.operation)}: ${one.warning}`));
  return [since, operationsTable(stats), ...delaysTable(stats), ...warnings, anomaliesTable(stats, now)].join("\n\n");
}

function operationsTable({ operations }: Stats): string {
  const rows = operations.map(({ starts, replays, ...one }) => [
    printable(one.namespace),
    printable(one.operation),
    one.begins,
    one.duplicates,
    `${((100 * Number(replays)) / Math.max(1, Number(starts) + Number(replays))).toFixed(1)}%`,
    one.retriesSucceeded,
    one.retriesFailed,
  ]);
  const head = ["NAMESPACE", "OPERATION", "BEGINS", "DUPLICATES", "HIT RATE", "RETRIES SUCCEEDED", "RETRIES FAILED"];
  return table(head, rows);
}

function delaysTable({ operations, delayBoundsMs }: Stats): string[] {
  const bounds = delayBoundsMs.map((ms) => formatDuration(Number(ms)));
  const labels = [...bounds.map((bound) => `up to ${bound}`), `over ${bounds.at(-1)}`];
  const counts = labels.map((_, n) => operations.reduce((sum, { delayCounts }) => sum + Number(delayCounts[n]), 0));
  const most = Math.max(...counts);
  const rows = counts
    .slice(0, counts.findLastIndex((count) => count > 0) + 1)
    .map((count, n) => [labels[n] ?? "", String(count), "#".repeat(Math.ceil((BAR_COLUMNS * count) / most))]);
  return rows.length === 0 ? [] : [table(["DELAY", "DUPLICATES", ""], rows)];
}

function anomaliesTable({ anomalies, operations }: Stats, now: number): string {
  const learning = operations.filter(({ learned }) => !learned).length;
  const note =
    learning === 0 ? "" : ` Still learning what is normal for ${learning} of ${operations.length} operations.`;
  if (anomalies.length === 0) return `No abnormal callers in the last 24 hours.${note}`;
  const rows = anomalies.map((one) => [
    printable(one.namespace),
    printable(one.operation),
    one.callers > 1 ? "(many)" : printable(one.caller) || "(unnamed)",
    relative(timestampToMs(one.lastSeenAt ?? ""), now),
    printable(one.explanation),
  ]);
  return table(["NAMESPACE", "OPERATION", "ABNORMAL CALLER", "LAST SEEN", "WHY"], rows);
}
