/** Writes CSV that a spreadsheet opens as text. It has no imports, so the console uses it too. */

/** Makes a spreadsheet read the file as UTF-8. Write it once, before the first row. */
export const CSV_START = "\ufeff";

/**
 * A spreadsheet may see the start of a formula at the start of a cell, and after any character that it may take for a
 * separator. With another list separator than the comma, it ignores our quotes. A run of blanks is consumed whether or
 * not a formula follows, so that it is read only once.
 */
const CELL_START = /(?<=^|[;,\t\r\n])[\s"]*([=+\-@＝＋－＠])?/g;

/** One row with its line end. An apostrophe is put before anything that could start a formula. */
export function csvRow(cells: readonly string[]): string {
  return `${cells.map(csvCell).join(",")}\r\n`;
}

function csvCell(text: string): string {
  const safe = text.replace(CELL_START, (start, sign) => (sign ? `'${start.replace(/[\t\r\n]/g, "$&'")}` : start));
  return /[",;\s]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
