/** Decides whether the procedures kept the ledger exact, and whether each had enough work to show that. */
import { findViolations, type Path, type Request } from "../system/check.ts";
import type { Row } from "../system/ledger.ts";

/** A row of the provider's export. */
export interface Charge {
  readonly key: string;
  status: "succeeded" | "failed" | "pending";
  readonly at: Date;
}

/** As `onceward info --json` prints it. */
export interface GapWindow {
  readonly beganAt?: string;
  readonly noticedAt: string;
}

export interface AuditEntry {
  readonly action: string;
  readonly outcome: string;
  readonly reason: string;
  readonly credential: string;
}

/** What an operator did, and how many audit entries that must leave. */
export interface Decision {
  readonly action: string;
  readonly reason: string;
  readonly count: number;
}

export interface Evidence {
  readonly requests: readonly Request[];
  readonly ledger: readonly Row[];
  /** The unfinished guarded payments at the end, with their states. */
  readonly listed: ReadonlyMap<string, string>;
  readonly gapWindows: readonly GapWindow[];
  /** The provider's charges at the end, and the payments that were still unknown after the last reconciliation. */
  readonly charges: readonly Charge[];
  readonly unknown: readonly string[];
  readonly decisions: readonly Decision[];
  readonly audit: readonly AuditEntry[];
}

/** What only one procedure counts. It proves nothing unless each is above 0. */
export type Counts = Readonly<Record<string, number>>;

/** What happened during one procedure. */
export interface Tally {
  readonly procedure: string;
  readonly acknowledged: Readonly<Record<Path, number>>;
  /** Responses that made a sender retry. */
  readonly failed: number;
  /** Events that waited in the inbox from its start to its end. */
  readonly waiting: number;
  /** Payments whose outcome was unknown at its start. */
  readonly unknown: number;
  /** Windows that `onceward info` first reported at its end. */
  readonly gapWindows: number;
  readonly counts: Counts;
}

/** An attempt is recorded at most this long before its effect. A sender gives up on a request after this time. */
const ATTEMPT_MS_MAX = 20_000;

/** Whether a write between the two times may be lost. A window without a start would excuse everything. */
export function isInGap(windows: readonly GapWindow[], { from, to }: { from: number; to: number }): boolean {
  return windows.some(({ beganAt = "", noticedAt }) => to >= Date.parse(beganAt) && from <= Date.parse(noticedAt));
}

/** Whether a run's record may be lost. A payment can run long after it was first sent, when an operator releases it. */
function ranInGap(windows: readonly GapWindow[], sentAt: number, ranAt: Date): boolean {
  return isInGap(windows, { from: Math.max(sentAt, ranAt.getTime() - ATTEMPT_MS_MAX), to: ranAt.getTime() });
}

/**
 * The second ledger rows that onceward reported, because the first run was in a gap window.
 * Only the guard's can be excused, because the other paths also deduplicate in the ledger's own transaction.
 */
export function findExcused({ requests, ledger, gapWindows }: Evidence): Row[] {
  const rowsByKey = Map.groupBy(ledger, ({ key }) => key);
  const excused: Row[] = [];
  for (const { path, key, sentAt } of requests) {
    const [first, second] = rowsByKey.get(key) ?? [];
    if (path !== "guard" || first === undefined || second === undefined) continue;
    if (ranInGap(gapWindows, sentAt, first.at)) excused.push(second);
  }
  return excused;
}

/** Returns one line for each broken guarantee. A lost event has no excuse: the senders resend those of a gap window. */
export function judge(evidence: Evidence): string[] {
  const excused = new Set(findExcused(evidence));
  const excusedIds = new Map([...excused].map(({ key, id }) => [key, id]));
  const ledger = evidence.ledger.filter((row) => !excused.has(row));
  const requests = evidence.requests.map((request) => {
    return {
      ...request,
      receipts: request.receipts.map((id) => (id === excusedIds.get(request.key) ? undefined : id)),
    };
  });
  return [
    ...findViolations({ requests, ledger, listed: evidence.listed }),
    ...findChargedAgain(evidence),
    ...findUnreconciled(evidence),
    ...findUnaudited(evidence),
  ];
}

/** A pending charge has no ledger row yet, so only the provider's rows show that its payment ran again. */
function findChargedAgain({ requests, charges, gapWindows }: Evidence): string[] {
  const chargesByKey = Map.groupBy(charges, ({ key }) => key);
  return requests.flatMap(({ key, sentAt }) => {
    const pending = chargesByKey.get(key)?.find(({ status }, n, all) => status === "pending" && n < all.length - 1);
    if (pending === undefined || ranInGap(gapWindows, sentAt, pending.at)) return [];
    return [`charged again: ${key} ran again while its charge was pending`];
  });
}

function findUnreconciled({ charges, unknown }: Evidence): string[] {
  const chargesByKey = Map.groupBy(charges, ({ key }) => key);
  return unknown.flatMap((key) => {
    const statuses = (chargesByKey.get(key) ?? []).map(({ status }) => status);
    if (statuses.includes("pending") && !statuses.includes("succeeded")) return [];
    return [`not reconciled: ${key} is unknown, and the export has ${statuses.join(", ") || "no row"}`];
  });
}

function findUnaudited({ decisions, audit }: Evidence): string[] {
  // A reconciliation appends each record's evidence to the reason, in parentheses.
  const nameOf = ({ action, reason }: Decision | AuditEntry) => `${action} "${reason.replace(/ \(.*/, "")}"`;
  const done = audit.filter(({ outcome, credential }) => !["requested", "failed"].includes(outcome) && credential);
  const entries = Map.groupBy(done, nameOf);
  return [...Map.groupBy(decisions, nameOf)].flatMap(([name, same]) => {
    const [expected, found] = [same.reduce((sum, { count }) => sum + count, 0), entries.get(name)?.length ?? 0];
    return found < expected ? [`not audited: ${name} has ${found} of ${expected} entries`] : [];
  });
}

/** Returns one line for each count that shows that a procedure ran without traffic or without work waiting. */
export function findShortfalls(tallies: readonly Tally[]): string[] {
  return tallies.flatMap(({ procedure, acknowledged, waiting, unknown, counts }) => {
    const paths = Object.entries(acknowledged).map(
      ([path, count]) => [`acknowledged ${path} requests`, count] as const,
    );
    const all = [...paths, ...Object.entries({ "waiting events": waiting, "unknown outcomes": unknown, ...counts })];
    return all.filter(([, count]) => count === 0).map(([name]) => `${procedure}: no ${name}`);
  });
}
