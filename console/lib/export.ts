import { CSV_START, csvRow } from "../../src/csv/write.ts";

/** No cell can become a formula in a spreadsheet. */
export function downloadCsv(name: string, rows: readonly (readonly string[])[]): void {
  const url = URL.createObjectURL(new Blob([CSV_START, ...rows.map(csvRow)], { type: "text/csv" }));
  Object.assign(document.createElement("a"), { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
