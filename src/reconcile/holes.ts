/** Describes the periods that the journal does not cover, for the CLI and the console. */

export interface JournalHole {
  readonly reason: string;
  /** An ISO time. Absent if the hole covers any earlier time. */
  readonly from?: string | undefined;
  /** An ISO time. Absent if the hole has not ended. */
  readonly to?: string | undefined;
}

/** In ms since 1970. Absent or 0 = no bound. */
interface ListedPeriod {
  readonly finishedAfterMs?: number | undefined;
  readonly finishedBeforeMs?: number | undefined;
}

const REASONS: Readonly<Record<string, string>> = {
  NOT_STARTED: "it was not on yet",
  OFF: "it was off",
  EXPIRED: "its rows have expired",
  LOST: "the store may have lost writes",
  NOT_WRITTEN: "a sidecar or a merged store wrote no rows",
};

export function holeText({ reason, from, to }: JournalHole): string {
  if (from === undefined && to === undefined)
    return "this namespace has no journal: start one with ONCEWARD_JOURNAL=90d";
  const period = [from && `from ${from}`, to && `until ${to}`].filter(Boolean).join(" ");
  return `the journal may lack outcomes ${period}: ${REASONS[reason] ?? reason}`;
}

/** True if the hole only shows where the journal begins. A listing without a start is complete despite it. */
export function isJournalStart({ reason, from, to }: JournalHole, period: ListedPeriod): boolean {
  if (from !== undefined) return false;
  if (period.finishedAfterMs || to === undefined || (reason !== "NOT_STARTED" && reason !== "EXPIRED")) return false;
  return !period.finishedBeforeMs || Date.parse(to) < period.finishedBeforeMs;
}
