/** Compares the `output` blocks of a page with what a command prints. */
import { expect } from "vitest";

/** What differs from one run to the next, each with its replacement. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)/g, "<time>"],
  [/(\b[\d.]+(ms|s|m|h|d) ?)+ago\b|\bin ([\d.]+(ms|s|m|h|d)\b ?)+|\bnow\b|an unknown time/g, "<relative time> "],
  [/(\b[\d.]+(ms|s|m|h|d)\b ?)+/g, "<duration> "],
  [/\b\d{16}\b/g, "<token>"],
  [/\b(file|embedded|redis|redis-cluster|postgres):[^\s]*[^\s,]/g, "<$1 store>"],
  [/[\w-]{22,}|\b[0-9a-f]{12}\b/g, "<id>"],
  [/[\w.-]+@[\w.-]+|[\w.-]+\/proxy\b/g, "<owner>"],
  [/\s+/g, " "],
];

function masked(text: string): string[] {
  const mask = (line: string) => VARYING.reduce((rest, [pattern, name]) => rest.replace(pattern, name), line);
  return text.split("\n").map((line) => mask(line).trim());
}

/** The page may leave out lines, but each line that it shows must be a whole line of the output. */
export function expectShown(printed: string, shown: string, command = ""): void {
  expect(masked(printed), command).toEqual(expect.arrayContaining(masked(shown).filter(Boolean)));
}
