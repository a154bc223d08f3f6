/** Finds keys in the lines above a header. Such a line is no row, but may be data that was mistaken for a title. */
import stripAnsi from "strip-ansi";
import type { Doubt, Subject } from "./changed-keys.ts";
import { KeyIndex } from "./record-keys.ts";

/** The line is also searched cell by cell, because `1013,12` would count as one number. */
const SEPARATORS = /[\t,;|]/;

/** For each record whose key is in one of the lines: why it must not be released. */
export function doubtsInTitle(
  lines: readonly string[],
  subjects: readonly Subject[],
  file: string,
): [Subject, Doubt][] {
  if (lines.length === 0) return [];
  const keysOf = ({ forms }: Subject) => (forms.bare === undefined ? forms.exact : [...forms.exact, forms.bare]);
  const index = new KeyIndex(subjects, keysOf, { ignoreCase: true, keyInText: true });
  return lines.flatMap((line, at) => {
    const cause = `row ${at + 1} of ${file} has this key, but is above the header in row ${lines.length + 1}`;
    const note = `${cause}. Start the file with one header that names every column`;
    const text = stripAnsi(line);
    const found = [text, ...text.split(SEPARATORS)].flatMap((part) => index.match(part).items);
    return found.map((subject): [Subject, Doubt] => [subject, { note }]);
  });
}
