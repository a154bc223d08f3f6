import { CSV_START, csvRow } from "../../src/csv/write.ts";
import { download } from "./body.ts";

/** No cell can become a formula in a spreadsheet. */
export function downloadCsv(name: string, rows: readonly (readonly string[])[]): void {
  download(name, [CSV_START, ...rows.map(csvRow)]);
}
