/** How the CLI and the console describe what went wrong with an unfinished record. */
import { CAUSE_PREFIX } from "../domain/cause.ts";

interface Shown {
  readonly state: string;
  readonly lastError: string;
  readonly checkpoint?: { readonly name: string } | undefined;
}

/** The cause that the latest attempt of an unknown or dead-lettered record saved; otherwise empty. */
export function causeOf({ state, checkpoint }: Shown): string {
  if ((state !== "UNKNOWN" && state !== "DEAD_LETTERED") || !checkpoint?.name.startsWith(CAUSE_PREFIX)) return "";
  return checkpoint.name.slice(CAUSE_PREFIX.length);
}

/** The latest attempt's cause or error. Only a Complete stores an error, so an unknown record's is never its own. */
export function failureOf(record: Shown): string {
  return causeOf(record) || (record.state === "UNKNOWN" ? "" : record.lastError);
}

/** No stored field tells which of the two limits was reached. */
export const DEAD_LETTER = "ran out of attempts or time, and may have happened";

/** Labels a record or a group with `maybe_executed`. The others get no label, because they may have happened too. */
export const MAYBE_EXECUTED = "may have happened in an earlier attempt";

/** True if the latest attempt has ended, and an earlier one's outcome is unknown. */
export function hasEarlierDoubt(record: {
  readonly state: string;
  readonly maybeExecuted?: boolean | undefined;
}): boolean {
  return record.maybeExecuted === true && (record.state === "RETRYABLE" || record.state === "DEAD_LETTERED");
}

interface Unfinished {
  readonly state: string;
  readonly hold?: string | undefined;
  readonly maybeExecuted?: boolean | undefined;
}

/** False only if every attempt has reported that it had no effect. The API's field covers only earlier attempts. */
export function mayHaveHappened({ state, maybeExecuted }: Unfinished): boolean {
  return state !== "RETRYABLE" || maybeExecuted === true;
}

/** For a sheet, whose reader may not know the states. */
export function outcomeOf(record: Unfinished): string {
  if (record.state === "IN_PROGRESS") return "running";
  return mayHaveHappened(record) ? "unknown: may have happened" : "not completed";
}

/** True if no retry runs the effect until an operator decides. */
export function isHeld({ state, hold }: Unfinished): boolean {
  return state === "DEAD_LETTERED" || (state === "UNKNOWN" && hold !== "NOT_HELD");
}
