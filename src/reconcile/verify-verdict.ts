/** Decides whether the rows of one key agree with its records. */
import { MARGIN_MS_DEFAULT, type Period } from "./period.ts";
import { isFinished, type Known } from "./verify-records.ts";

/** In the order of a report. `next` is for the CLI and the console alike. */
export const DIFFERENCES = {
  REPEATED: {
    title: "Happened more than once",
    next: "Check each key with the provider, and recall or refund the second payment.",
  },
  NO_ROW: {
    title: "Succeeded, but not in the file",
    next:
      "Check each key with the provider. If it books late, raise the margin. " +
      "If the effect did not happen, amend the record as failed.",
  },
  NO_RECORD: {
    title: "Happened, but has no record in the period",
    next: "If the provider books late, raise the margin. Otherwise find out who made each payment.",
  },
  ROW_FAILED: {
    title: "Succeeded, but the file says that it did not happen",
    next: "If the effect failed or was returned, amend the record as failed. To pay again, use a new key.",
  },
  RECORD_FAILED: {
    title: "Failed, but the file says that it happened",
    next: "If the effect happened, amend the record as succeeded, and check that nobody paid again with another key.",
  },
  UNFINISHED: {
    title: "Happened, but its record is unfinished",
    next: "Resolve each record as succeeded once its attempt has ended, or a retry may repeat the effect.",
  },
  UNDECIDED: {
    title: "Undecided",
    next:
      "Give each status value a meaning, and check the remaining rows with the provider. " +
      "Name fees with --ignore-where, and incoming payments, which may be returns, with --other-where.",
  },
} as const;

export type DifferenceKind = keyof typeof DIFFERENCES;

/** The number of a key's rows with each meaning. */
export type RowCounts = Readonly<Record<"happened" | "failed" | "undecided", number>>;

export type Verdict =
  | { readonly kind: DifferenceKind; readonly note: string }
  | { readonly kind: "unchecked"; readonly needs: Period }
  /** `matched`: the rows agree with the record. `other`: the file and the period say nothing about the key. */
  | { readonly kind: "matched" | "other" };

const RETURNED = "another row did not happen, so it may have been returned";

export function verdictOf(known: readonly Known[], rows: RowCounts, period: Period, margin: number): Verdict {
  const { happened, failed, undecided } = rows;
  const successes = known.filter(({ state }) => state === "SUCCEEDED");
  const isInPeriod = successes.some((one) => one.createdAt < period.to && one.finishedAt >= period.from);
  const hasRow = happened + failed + undecided > 0;
  if (happened > 1) return { kind: "REPEATED", note: `${happened} rows happened${failed > 0 ? `; ${RETURNED}` : ""}` };
  if (successes.length > 1 && (isInPeriod || hasRow)) {
    return { kind: "REPEATED", note: `the key succeeded ${successes.length} times` };
  }
  const unfinished = known.find((one) => !isFinished(one));
  if (unfinished !== undefined && happened > 0) {
    return { kind: "UNFINISHED", note: `the record is ${unfinished.state.toLowerCase().replace("_", " ")}` };
  }
  if (undecided > 0) return { kind: "UNDECIDED", note: "" };
  const [success] = successes;
  if (happened > 0) return success === undefined ? failureVerdict(known, failed) : successVerdict(known, failed);
  if (success === undefined) return { kind: failed > 0 && unfinished === undefined ? "matched" : "other" };
  // The time in which the provider may have booked the effect. Only its clock can make that earlier than the attempt.
  const needs = { from: success.createdAt - Math.min(margin, MARGIN_MS_DEFAULT), to: success.finishedAt + margin };
  // Only another attempt can have succeeded after the period.
  if (failed > 0 && (needs.to <= period.to || failed > otherAttempts(known))) return { kind: "ROW_FAILED", note: "" };
  if (period.from <= needs.from && needs.to <= period.to) return { kind: "NO_ROW", note: "" };
  return isInPeriod || hasRow ? { kind: "unchecked", needs } : { kind: "other" };
}

/** One row happened, and the key succeeded once. Files are sorted in any order, so a row's position proves nothing. */
function successVerdict(known: readonly Known[], failed: number): Verdict {
  if (failed === 0) return { kind: "matched" };
  if (failed > otherAttempts(known)) return { kind: "ROW_FAILED", note: `a row happened, but ${RETURNED}` };
  return { kind: "UNDECIDED", note: "the row that did not happen may be an earlier attempt, or a return" };
}

/** One row happened, and the key only failed. A return explains that, once an operator has confirmed it. */
function failureVerdict(known: readonly Known[], failed: number): Verdict {
  const isAmended = known.some((one) => one.isAmended);
  if (isAmended && failed > 0) return { kind: "matched" };
  if (failed > 0)
    return { kind: "RECORD_FAILED", note: `${RETURNED}. If so, confirm that: amend the record as failed` };
  const note = "the record was amended. If the payment was returned later, add the file that shows it";
  return { kind: "RECORD_FAILED", note: isAmended ? note : "" };
}

/** All attempts but the one that succeeded. */
function otherAttempts(known: readonly Known[]): number {
  return known.reduce((sum, { attempts }) => sum + Math.max(1, attempts), 0) - 1;
}
