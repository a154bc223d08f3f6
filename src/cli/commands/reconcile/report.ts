/** What `onceward reconcile` prints. */
import { type Found, type Noted, type Reconciliation, SKIPPED_WORK_WARNING } from "../../../reconcile/reconcile.ts";
import { changedText } from "../../bulk/action.ts";
import { type Applied, records, recordTable } from "../../bulk/steps.ts";
import { printable } from "../../format.ts";
import { paint, table } from "../../output.ts";

const ROWS_SHOWN_MAX = 20;

export function reportJson(result: Reconciliation, applied: Applied<Found> | undefined): object {
  const noted = ({ record, note }: Noted) => ({ address: record.address, note });
  return {
    ...result,
    found: result.found.map(({ record, ...found }) => ({ address: record.address, ...found })),
    missing: result.missing.map(noted),
    undecided: result.undecided.map(noted),
    applied: applied !== undefined,
    resolved: applied?.done.length ?? 0,
    changed: applied?.changed.map(({ record }) => record.address) ?? [],
  };
}

export function reportText(result: Reconciliation, applied: Applied<Found> | undefined): string {
  const { rows, selectedRows, found, missing, undecided } = result;
  const undecidedUnknown = undecided.filter(({ record }) => record.state === "UNKNOWN");
  const unknown = records(found.length + missing.length + undecidedUnknown.length, "unknown");
  const notes = (all: readonly Noted[]) => all.map(({ record, note }) => [record, note] as const);
  const section = (title: string, all: Parameters<typeof recordTable>[0], column: string) =>
    all.length === 0 ? `${title}: 0` : `${title}: ${all.length}\n${recordTable(all, column, ROWS_SHOWN_MAX)}`;
  const inFile = found.map(({ record, row }) => [record, String(row)] as const);
  return [
    `Compared ${unknown} with ${selectedRows} of the file's ${rows} rows.`,
    section("In the file", inFile, "ROW"),
    section("Not in the file, left unchanged", notes(missing), "NOTE"),
    section("Undecided, left unchanged", notes(undecided), "WHY"),
    repeatedText(result),
    outcomeText(result, applied),
  ].join("\n\n");
}

function repeatedText({ repeated, repeatedRows }: Reconciliation): string {
  const title = `Rows that repeat a key, possible double charges: ${repeatedRows}`;
  if (repeated.length === 0) return title;
  const rows = repeated.slice(0, ROWS_SHOWN_MAX).map(({ key, count, firstRow, lastRow }) => {
    return [printable(key), ...[count, firstRow, lastRow].map(String)];
  });
  const more = repeated.length > ROWS_SHOWN_MAX ? "\nand more; --json lists up to 10,000" : "";
  return `${paint("bad", title)}\n${table(["KEY", "ROWS", "FIRST ROW", "LAST ROW"], rows)}${more}`;
}

function outcomeText({ found, missing }: Reconciliation, applied: Applied<Found> | undefined): string {
  const period =
    missing.length === 0 ? [] : ["Before you retry a missing record, check that the file covers its time."];
  const skippedWork = (applied?.done.length ?? found.length) === 0 ? [] : [SKIPPED_WORK_WARNING];
  if (applied !== undefined) {
    const changed = changedText(applied.changed.map(({ record }) => record));
    return [`Resolved ${records(applied.done.length)} as succeeded.`, ...skippedWork, ...changed, ...period].join("\n");
  }
  const next = found.length === 0 ? "" : ` Add --apply and --reason to resolve ${records(found.length)} as succeeded.`;
  return [`Nothing was changed.${next}`, ...skippedWork, ...period].join("\n");
}
