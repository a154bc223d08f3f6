/** Finds keys in a text. A match resolves a record, so whatever may be a piece of another key or a number is none. */
import type { KeySearch } from "./key-search.ts";

/** Scripts without spaces between words separate a key as punctuation does. */
const SEPARATOR = /[^\p{L}\p{N}\p{M}\ufffd]|[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Thai}]/gu;
/** The characters on both sides of a separator that continues a number, date or time. */
const INSIDE_NUMBER = /^\d[.,:/]\d$/;

export function wholeWords(text: string, search: KeySearch): string[] {
  const starts = new Set([0]);
  const ends = new Set([text.length]);
  for (const { index, 0: separator } of text.matchAll(SEPARATOR)) {
    ends.add(index);
    starts.add(index + separator.length);
  }
  const keys = search.find(text, (key, from) => {
    const end = from + key.length;
    return starts.has(from) && ends.has(end) && !hasSuffix(text, from, end) && standsAlone(text, from, key);
  });
  return [...keys].filter((key) => !hasRivalNumber(text, key));
}

/** False for `ord-1` in `ord-1-b`, `shop:1` in `shop:1:refund`, and `19` in `19.99`. */
function standsAlone(text: string, from: number, word: string): boolean {
  const joins = (at: number, outward: number) => {
    const separator = text.charAt(at);
    if (separator === "" || /\s/.test(separator)) return false;
    if (INSIDE_NUMBER.test(text.charAt(at - 1) + separator + text.charAt(at + 1))) return true;
    return `-_${word}`.includes(separator) && /[\p{L}\p{N}_-]/u.test(text.charAt(at + outward));
  };
  return !joins(from - 1, -1) && !joins(from + word.length, 1);
}

/** True for `ord-1` in `ord-1:refund` and `ord-1/2`, which may be other keys, but not in `/EREF/ord-1/REMI`. */
function hasSuffix(text: string, from: number, end: number): boolean {
  return /^[.:/#][\p{L}\p{N}]/u.test(text.slice(end, end + 2)) && text[from - 1] !== text[end];
}

/** In `Order 1001, 2 boxes`, the key is not `2`. And of two numbers of one length, either may be the key. */
function hasRivalNumber(text: string, word: string): boolean {
  if (!/^\d+$/.test(word)) return false;
  for (const { index, 0: other } of text.matchAll(/\d+/g)) {
    if (other !== word && other.length >= word.length && standsAlone(text, index, other)) return true;
  }
  return false;
}
