/** Handles a terminal's escape codes, which a tool such as `grep --color=always` leaves in a file, even inside keys. */

const ESC = "\x1b";
/** Colors, and what `grep` and `tput` send with them. They can be inside a word. */
const COLORS = new RegExp(String.raw`${ESC}(\[[\d:;]*[mK]|\(B)`, "g");
/** ECMA-48's other control sequences, and the end of a link's URL. They separate words. */
const CONTROLS = new RegExp(String.raw`${ESC}(\[[0-?]*[@-~]|\\)`, "g");
/** Can separate cells, because the CSV reader removes it from a file. */
const BOM = "\ufeff";
const SPLIT_COLOR = new RegExp(String.raw`${ESC}\[\d*(${BOM}\d+)+m`, "g");

export function withoutCodes(cell: string): string {
  return cell.includes(ESC) ? cell.replace(COLORS, "").replace(CONTROLS, " ") : cell;
}

export function hasCodes(cells: readonly string[]): boolean {
  return cells.some((cell) => cell.includes(ESC));
}

/** Rejoins the cells that were split at the semicolon of a color, such as `ESC[01;31m`. */
export function rejoined(cells: readonly string[]): string[] {
  return cells
    .join(BOM)
    .replace(SPLIT_COLOR, (code) => code.replaceAll(BOM, ";"))
    .split(BOM);
}
