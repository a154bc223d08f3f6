/** What the operator has said about the values of an export, and what follows for one row. */
import { CsvError, foldedName } from "../csv/read.ts";

export type Pairs = readonly (readonly [column: string, value: string])[];

export interface Conditions {
  /** Values that mean "happened". A row needs one of them in every column that is named here. */
  readonly where?: Pairs | undefined;
  /** Values that mean "did not happen". One is enough, if the row's other values are named too. */
  readonly failedWhere?: Pairs | undefined;
  /** Values that only announce a try, whose outcome is in another row. */
  readonly startedWhere?: Pairs | undefined;
  /** Values that leave their row undecided, even a plain word for success. */
  readonly undecidedWhere?: Pairs | undefined;
  /** Values of other kinds of rows, such as credits. A verification skips such a row unless it names a record. */
  readonly otherWhere?: Pairs | undefined;
  /** Values of rows that are never a payment or a return, such as fees. A verification always skips such a row. */
  readonly ignoreWhere?: Pairs | undefined;
  /** No column without a condition is a status. */
  readonly allSucceeded?: boolean | undefined;
}

/** The values that leave their row undecided, unless a verification skips it. */
export function undecidedPairs({ undecidedWhere = [], otherWhere = [], ignoreWhere = [] }: Conditions): Pairs {
  return [...undecidedWhere, ...otherWhere, ...ignoreWhere];
}

export type Meaning = "happened" | "failed" | "started" | "undecided";

/** The values that the conditions name in one column, folded. */
export interface NamedValues extends Readonly<Record<Exclude<Meaning, "undecided">, ReadonlySet<string>>> {
  readonly column: string;
}

/** A spreadsheet writes `true` as `TRUE`. */
export function foldedValue(value: string): string {
  return value.trim().normalize("NFKC").toLowerCase();
}

export function hasPair(pairs: Pairs, [column, value]: Pairs[number]): boolean {
  return pairs.some((one) => foldedName(one[0]) === foldedName(column) && foldedValue(one[1]) === foldedValue(value));
}

/** @throws {CsvError} if a value has two meanings. */
export function namedValues(conditions: Conditions): NamedValues[] {
  const { where = [], failedWhere = [], startedWhere = [], otherWhere = [], ignoreWhere = [] } = conditions;
  const ignored = ignoreWhere.find((pair) =>
    [where, failedWhere, startedWhere, otherWhere].some((all) => hasPair(all, pair)),
  );
  if (ignored !== undefined) throw new CsvError(`${ignored.join("=")} has two meanings: give it only one`);
  const names = new Map([...startedWhere, ...failedWhere, ...where].map(([column]) => [foldedName(column), column]));
  const columns = [...names].map(([name, column]) => {
    const of = (pairs: Pairs) =>
      new Set(pairs.filter(([other]) => foldedName(other) === name).map(([, value]) => foldedValue(value)));
    return { column, happened: of(where), failed: of(failedWhere), started: of(startedWhere) };
  });
  const hasFailures = columns.some((named) => named.failed.size > 0 && !narrows(named));
  for (const { column, happened, failed, started } of columns) {
    const twice = [...happened, ...failed].find(
      (value) => started.has(value) || (!hasFailures && happened.has(value) && failed.has(value)),
    );
    if (twice !== undefined) throw new CsvError(`${column}=${twice} has two meanings: give it only one`);
  }
  return columns;
}

/** True if a value is in both lists, as `Type=Payment` may be. Then the column only says which rows can be failures. */
function narrows({ happened, failed }: NamedValues): boolean {
  return [...failed].some((value) => happened.has(value));
}

export function meaningOfValue({ happened, failed, started }: NamedValues, value: string): Meaning {
  if (happened.has(value)) return "happened";
  if (failed.has(value)) return "failed";
  return started.has(value) ? "started" : "undecided";
}

/**
 * Returns the function that gives a row its meaning, from its folded values in the order of `columns`. Without `where`,
 * every row that has no other meaning counts as `happened`: the caller then checks its other cells.
 */
export function rowMeaning(columns: readonly NamedValues[]): (values: readonly string[]) => Meaning {
  const narrowing = columns.map(narrows);
  const hasWhere = columns.some(({ happened }) => happened.size > 0);
  return (values) => {
    const meanings = columns.map((named, at) => meaningOfValue(named, values[at] ?? ""));
    const isSelected = columns.every(({ happened }, at) => happened.size === 0 || meanings[at] === "happened");
    const other = (["started", "failed"] as const).find((meaning) => meanings.includes(meaning));
    if (other === undefined) return isSelected ? "happened" : "undecided";
    const isOutside = columns.some(({ failed }, at) => narrowing[at] && !failed.has(values[at] ?? ""));
    return (hasWhere && isSelected) || isOutside || meanings.includes("undecided") ? "undecided" : other;
  };
}
