/** Reduces a record's last error to its cause, so that thousands of records become a few groups. */
import { hash } from "node:crypto";

/** Characters of an error that are read. Stack traces differ further down without having another cause. */
const READ_MAX = 1000;
const PATTERN_LENGTH_MAX = 200;
const GROUP_ID_LENGTH = 12;

const UUID = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi;
const EMAIL = /(?<![\w.+-])[\w.+-]+@[\w-]+(?:\.[\w-]+)+/g;
const WORD = /[A-Za-z\d]+/g;
/** Dates, addresses and decimals are several numbers in a row. */
const RUN = /\*(?:[-.,:/_]\*)+/g;

export const GROUP_ID = /^[\da-f]{12}$/;

/** The first line of an error, with `*` in place of each number and id. */
export function errorPattern(error: string): string {
  const [line = ""] = error
    .trimStart()
    .slice(0, READ_MAX)
    .split(/[\r\n]/, 1);
  const folded = line
    .replace(UUID, "*")
    .replace(EMAIL, "*")
    .replace(WORD, (word, at: number, text: string) => (isId(word, text[at - 1]) ? "*" : word))
    .replace(RUN, "*");
  return folded.slice(0, PATTERN_LENGTH_MAX).trimEnd().toWellFormed();
}

/** Random ids do not always contain a digit: `deadbeef`, or `cus_NffrFeUfNVxHib`. */
function isId(word: string, before: string | undefined): boolean {
  if (/\d|^[a-f]{8,}$/.test(word)) return true;
  return before === "_" && word.length >= 12 && /[a-z]/.test(word) && /.[A-Z]/.test(word);
}

/** The id of the group of records with this operation and {@link errorPattern}. */
export function groupId(operation: string, pattern: string): string {
  return hash("sha256", JSON.stringify([operation, pattern])).slice(0, GROUP_ID_LENGTH);
}
