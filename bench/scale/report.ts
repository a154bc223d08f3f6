import { decimals, ratio, table, whole } from "../table.ts";
import type { StoreSizeResult } from "./sizes.ts";
import type { WeekResult } from "./week.ts";

const LAYOUTS = ["redis", "compact", "embedded", "embedded-compact", "powertools"] as const;

/** Bytes per effect for each store and result size, as docs/performance.md quotes them. */
export function weekFigures(week: readonly WeekResult[]): Record<string, string> {
  return Object.fromEntries(
    week.flatMap((row) => LAYOUTS.map((layout) => [`${layout}-bytes-${row.resultBytes}`, whole(row[layout])])),
  );
}

export function weekTable(week: readonly WeekResult[]): string {
  const rows = week.map((row) => [row.resultBytes, ...LAYOUTS.map((layout) => row[layout])].map(whole));
  const title = [
    "Bytes per effect over the default week, with a fingerprint, an owner and a content type: one result in seven is",
    "within its retention. The embedded store is compacted. Powertools keeps every result for the week.",
    "Compact is Redis with compact tombstones, at the bucket load of 60 million, including those not yet pruned.",
  ].join("\n");
  return `${title}\n\n${table(["result, bytes", ...LAYOUTS], rows)}`;
}

export function sizesTable(sizes: readonly StoreSizeResult[]): string {
  const header = [
    "store",
    "records",
    "replay p50, ms",
    "p99",
    "Begin p50, ms",
    "p99",
    "replay vs small store",
    "Begin vs small store",
    "replay through a sidecar p50, ms",
    "p99",
    "vs small store",
    "bytes per record",
    "reported by the store",
    "reopen, ms",
    "Redis restart, ms",
  ];
  const rows = sizes.map((one) => [
    one.store,
    whole(one.records),
    ...[one.replayMs.p50, one.replayMs.p99, one.beginMs.p50, one.beginMs.p99].map((ms) => decimals(ms, 3)),
    ratio(one.replayRatio),
    ratio(one.beginRatio),
    decimals(one.served.p50, 3),
    decimals(one.served.p99, 3),
    ratio(one.served.ratio),
    whole(one.bytesPerRecord),
    whole(one.bytesOfRecord),
    whole(one.reopenMs),
    whole(one.restartMs),
  ]);
  const title = [
    "Four callers, in process unless a column names a sidecar. Bytes are Redis memory or the embedded store's files,",
    "with unexpired 100-byte results. Ratios compare with a store of the smallest size, measured in the same round.",
    "Reopen is the time from opening the store to the first replay. Redis restarts from a rewritten append-only file.",
  ].join("\n");
  return `${title}\n\n${table(header, rows)}`;
}
