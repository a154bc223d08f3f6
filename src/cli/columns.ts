/** Text as wide as it shows on a terminal: most characters take one column, CJK and emoji two, combining marks none. */
import { stripVTControlCharacters } from "node:util";
import { lazyRequire } from "../base/lazy-require.ts";

/** Most of what is printed. It does not need the packages below, which take 30 ms to load. */
const ASCII = /^[ -~]*$/;

/** The columns that a text takes; its colors take none. */
export function widthOf(text: string): number {
  const shown = stripVTControlCharacters(text);
  if (ASCII.test(shown)) return shown.length;
  const { default: stringWidth } = lazyRequire("string-width") as typeof import("string-width");
  return stringWidth(text);
}

/** Cuts a text after so many columns, between whole characters. The `…` that marks the cut takes one more. */
export function cutToWidth(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  const { default: truncate } = lazyRequire("cli-truncate") as typeof import("cli-truncate");
  return truncate(text, columns + 1);
}
