/** Turns the calls of one overload run into a table row, and compares it with the targets. */
import { percentile } from "../statistics.ts";
import { decimals, table, whole } from "../table.ts";
import type { OfferedCall } from "./offer.ts";

const THROUGHPUT_SHARE_MIN = 0.5;
const RECOVERY_MS_MAX = 5000;
/** A call that takes longer is not normal service. */
const NORMAL_MS_MAX = 500;

export interface CallSummary {
  /** Effects that finished during the overload, as a share of the peak rate. */
  readonly throughput: number;
  /** The 99th percentile; 0 if nothing was rejected. */
  readonly rejectionMs: number;
  /** Calls that ended with another error, such as a timeout. */
  readonly failed: number;
  /** From the end of the overload until the start of the last call that failed, was rejected or was slow. */
  readonly recoveryMs: number;
}

export interface Row extends CallSummary {
  readonly store: string;
  readonly path: string;
  readonly peak: number;
  /** The mean factor by which the rates followed the core's speed; 1 if they were fixed. */
  readonly pace: number;
  /** Records that were seen with an expired lease at any time. */
  readonly lapsed: number;
  /** Records that were unfinished afterwards. */
  readonly unresolved: number;
  readonly callerMb: number;
  readonly sidecarMb: number;
  /** Calls of the burst that did not succeed, and how long the others took. */
  readonly burstLost: number;
  readonly burstMs: number;
  /** Calls that did not succeed in a burst of only Begins; undefined on other paths than unary calls. */
  readonly beginsLost: number | undefined;
}

export function summarize(calls: readonly OfferedCall[], peak: number, overloadMs: number): CallSummary {
  const done = calls.filter(({ outcome, dueMs, latencyMs }) => outcome === "done" && dueMs + latencyMs <= overloadMs);
  const rejected = Float64Array.from(
    calls.filter(({ outcome }) => outcome === "rejected"),
    ({ latencyMs }) => latencyMs,
  );
  const abnormal = calls.findLast(({ outcome, latencyMs }) => outcome !== "done" || latencyMs > NORMAL_MS_MAX);
  return {
    throughput: done.length / (overloadMs / 1000) / peak,
    rejectionMs: rejected.length === 0 ? 0 : percentile(rejected.sort(), 0.99),
    failed: calls.filter(({ outcome }) => outcome === "failed").length,
    recoveryMs: Math.max(0, (abnormal?.dueMs ?? 0) - overloadMs),
  };
}

/** Only the clients have a throughput target, because a rejection costs the sidecar a third of a raw call. */
export function missedTargets(row: Row): string[] {
  const isClient = row.path !== "unary" && row.path !== "guard";
  const missed = {
    "leases expired": row.lapsed > 0,
    "keys are unresolved": row.unresolved > 0,
    "recovery was slow": row.recoveryMs > RECOVERY_MS_MAX,
    "throughput fell too far": isClient && row.throughput < THROUGHPUT_SHARE_MIN,
  };
  return Object.entries(missed).flatMap(([what, is]) => (is ? [`${row.path} on ${row.store}: ${what}`] : []));
}

export function overloadTable(rows: readonly Row[]): string {
  const header = [
    ...["Store", "Path", "Peak/s", "Pace", "Share of peak", "Rejection p99, ms", "Failed", "Expired leases"],
    ...["Unresolved", "Recovery, s", "Caller, MB", "Sidecar, MB", "Burst: unserved", "Burst, s", "Begins: unserved"],
  ];
  const cells = (row: Row) => [
    ...[row.store, row.path, whole(row.peak), decimals(row.pace, 2), decimals(row.throughput, 2)],
    ...[row.rejectionMs, row.failed, row.lapsed, row.unresolved].map(whole),
    decimals(row.recoveryMs / 1000, 1),
    ...[row.callerMb, row.sidecarMb, row.burstLost].map(whole),
    decimals(row.burstMs / 1000, 1),
    row.beginsLost === undefined ? "" : whole(row.beginsLost),
  ];
  return table(header, rows.map(cells), 2);
}
