/** The options that would decide the records that `onceward reconcile` leaves. */

import { shellWord } from "../../../base/shell-word.ts";
import type { KeyHint } from "../../../reconcile/changed-keys.ts";
import { type Conditions, hasPair, type Pairs, undecidedPairs } from "../../../reconcile/conditions.ts";
import type { ReadExport } from "../../../reconcile/export-reader.ts";
import type { ReconcileOptions, Reconciliation } from "../../../reconcile/reconcile.ts";
import { flagsOf } from "../../../reconcile/record-keys.ts";
import type { ColumnValues } from "../../../reconcile/value-counts.ts";

const ALTERNATIVES_MAX = 3;

export function adviceLines(result: Reconciliation, options: ReconcileOptions): string[] {
  const { undecided, missing, unnamedStatuses, keyHints } = result;
  return [
    ...meaningLines(result, options, undecided.length > 0),
    ...unnamedStatuses.map(choiceLine),
    ...keyHints.slice(0, ALTERNATIVES_MAX).map(keyLine),
    missing.length > 0 &&
      options.retryMissing === undefined &&
      "To allow a retry of the records without a row, add --retry-missing with the period that the export covers.",
    undecided.length > 0 && "If no option decides a record, check it with the provider and use onceward resolve.",
  ].filter((line) => typeof line === "string");
}

export function meaningLines(result: ReadExport, conditions: Conditions, hasUndecided: boolean): string[] {
  const { where } = conditions;
  const word = hasUndecided ? unnamedValue(result, undecidedPairs(conditions)) : undefined;
  const lines = [
    word !== undefined &&
      `Say what each value means, as in --where ${word} if it happened, or --failed-where ${word} if not.`,
    result.hasUnknownColumns && "If no column without a condition is a status, add --all-succeeded.",
  ].filter((line) => line !== false);
  // After a first condition, the remaining columns are more likely names and descriptions.
  return where?.length ? lines.toReversed() : lines;
}

/** A value without a meaning, as `column=value`, from the column that is most likely a status. */
function unnamedValue({ statuses, knownStatuses }: ReadExport, named: Pairs): string | undefined {
  const guessed = statuses.filter(mayTellRowsApart);
  return [...knownStatuses, ...guessed.toSorted((a, b) => a.values.length - b.values.length)]
    .filter(({ hasMore }) => !hasMore)
    .flatMap(({ column, values }) =>
      values
        .filter(
          ({ value, records, meaning }) => records > 0 && meaning === "undecided" && !hasPair(named, [column, value]),
        )
        .map(({ value }) => shellWord(`${column}=${value}`)),
    )
    .find((word) => word !== undefined);
}

/** False for a column with one value, and for one that numbers the rows. */
function mayTellRowsApart({ values }: ColumnValues): boolean {
  const filled = values.filter(({ value }) => value !== "");
  return filled.length > 1 && !filled.every(({ value, rows }) => rows === 1 && /^\d+$/.test(value));
}

export function choiceLine({ column, values }: ColumnValues): string {
  const words = values.flatMap(({ value }) => (value === "" ? [] : (shellWord(`${column}=${value}`) ?? [])));
  const choices = words.slice(0, ALTERNATIVES_MAX).map((word) => `--where ${word}`);
  return `Select the rows that are this operation's effect, as in ${choices.join(" or ")}.`;
}

function keyLine(hint: KeyHint): string | undefined {
  const flags = flagsOf(hint);
  if (hint.keyColumn === undefined) return `If those cells are the records' keys, add ${flags.join(" ")}.`;
  const column = shellWord(hint.keyColumn);
  const options = [`--key-column ${column}`, ...flags].join(" ");
  return column && `If that column has your keys too, compare again with ${options}.`;
}
