/** The tables in docs/ that say how a call is decided, and the words that they use. */
import type { BeginOutcome } from "../../src/domain/begin.ts";
import { bodyOf } from "./subject.ts";
import { sources } from "./tree.ts";

export interface DecisionRow {
  /** Its stable name, such as `begin-lapsed-hold`. */
  readonly name: string;
  /** By the heading of their column: what the call answers, in the contract's words. */
  readonly answers: ReadonlyArray<readonly [column: string, words: readonly string[]]>;
  /** What the call leaves behind, as the page says it; empty in a table that has no such column. */
  readonly leaves: string;
}

/** Headings of the column that says what a call leaves behind. */
const LEAVES = ["Stored", "Stream"];
/** Stands for a call or a mode that a row has nothing to say about. */
const NONE = "–";

/** Every row of a page's decision tables, which are those whose first heading is `Case`. */
export function decisionRows(path: string): readonly DecisionRow[] {
  const [page] = sources(path);
  const rows: DecisionRow[] = [];
  let headings: readonly string[] = [];
  for (const line of page?.lines ?? []) {
    const cells = line.split("|").slice(1, -1);
    const [first = "", ...others] = cells.map((cell) => cell.trim());
    if (first === "" || first === "Case") headings = others;
    else if (headings.length > 0 && first.startsWith("`")) rows.push(rowOf(first, headings, others));
  }
  return rows;
}

function rowOf(name: string, headings: readonly string[], cells: readonly string[]): DecisionRow {
  const told = headings.map((heading, index) => [heading.replaceAll("`", ""), cells[index] ?? ""] as const).slice(1);
  const leaves = told.find(([heading]) => LEAVES.includes(heading));
  const answers = told.filter((one) => one !== leaves && one[1] !== NONE);
  return {
    name: name.replaceAll("`", ""),
    answers: answers.map(([heading, cell]) => [heading, wordsIn(cell)]),
    leaves: leaves?.[1] ?? "",
  };
}

/** What stands in backticks. */
export function wordsIn(text: string): readonly string[] {
  return [...text.matchAll(/`([^`]+)`/g)].map(([, word = ""]) => word);
}

/** Names of an outcome's members that the pages mention where they are true. */
const FLAGS = [
  ["takeover", "takeover"],
  ["resumed", "resumed"],
  ["late", "late"],
  ["restored", "restored"],
  ["differs", "result_differs"],
] as const;

/** An outcome in the contract's words, as a page has them. */
export function inWords(outcome: { readonly kind: string }): readonly string[] {
  const kind = outcome.kind === "stream_busy" ? "IN_PROGRESS" : outcome.kind.toUpperCase();
  const flags = FLAGS.filter(([member]) => member in outcome && outcome[member as keyof typeof outcome]);
  const omitted = isReplay(outcome) && bodyOf(outcome) === undefined ? ["result_omitted"] : [];
  return [kind, ...flags.map(([, word]) => word), ...omitted];
}

function isReplay(outcome: { readonly kind: string }): outcome is BeginOutcome & { readonly kind: "replay" } {
  return outcome.kind === "replay";
}
