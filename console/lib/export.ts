import { CSV_START, csvRow } from "../../src/csv/write.ts";

/** No cell can become a formula in a spreadsheet. The name marks an incomplete file, because it stays with the file. */
export function downloadCsv(name: string, rows: readonly (readonly string[])[], { isIncomplete = false } = {}): void {
  const url = URL.createObjectURL(new Blob([CSV_START, ...rows.map(csvRow)], { type: "text/csv" }));
  const download = isIncomplete ? name.replace(/\.csv$/, "-incomplete.csv") : name;
  Object.assign(document.createElement("a"), { href: url, download }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
