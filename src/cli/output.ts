import pc from "picocolors";
import { widthOf } from "./columns.ts";
import { type Json, jsonLine } from "./json.ts";
import { textFor } from "./terminal.ts";

export type Tone = "good" | "waiting" | "doubtful" | "bad" | "quiet";

/** One labelled line; undefined = there is nothing to say. Further lines of the text are put below the first. */
export type OutputField = readonly [label: string, text: string] | undefined;

const colours = pc.createColors(wantsColour());
const TONES: Readonly<Record<Tone, (text: string) => string>> = {
  good: colours.green,
  waiting: colours.cyan,
  doubtful: colours.yellow,
  bad: colours.red,
  quiet: colours.dim,
};
/** Between two columns of a table. */
const GAP = "  ";

/** picocolors would colour a pipe too where `CI` is set. */
function wantsColour(): boolean {
  const { NO_COLOR, FORCE_COLOR, TERM } = process.env;
  if (NO_COLOR !== undefined && NO_COLOR !== "") return false;
  if (FORCE_COLOR !== undefined && FORCE_COLOR !== "") return FORCE_COLOR !== "0";
  return process.stdout.isTTY === true && TERM !== "dumb";
}

export function paint(tone: Tone, text: string): string {
  return TONES[tone](text);
}

/** Prints the one answer of a command: the message as it came for programs, or what `forPeople` makes of it. */
export function printAnswer(message: object, options: { readonly json?: true }, forPeople: () => string): void {
  if (options.json) printJson(message);
  else print(forPeople());
}

export function print(text: string): void {
  process.stdout.write(`${textFor(process.stdout, text)}\n`);
}

export function printJson(value: Json | object): void {
  print(jsonLine(value));
}

/** Each message on a line of its own, and all of them in one write. */
export function printJsonLines(messages: readonly object[]): void {
  if (messages.length > 0) print(messages.map(jsonLine).join("\n"));
}

export function formatFields(fields: readonly OutputField[]): string {
  const present = fields.filter((field) => field !== undefined);
  const width = Math.max(...present.map(([label]) => label.length)) + 2;
  const indented = (text: string) => text.replaceAll("\n", `\n${" ".repeat(width)}`);
  return present.map(([label, text]) => paint("quiet", label.padEnd(width)) + indented(text)).join("\n");
}

/** Columns as wide as they show on a terminal, without a frame, so that a line can be cut and copied. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head.map((name) => paint("quiet", name)), ...rows].map((cells) =>
    cells.map((text) => ({ text, width: widthOf(text) })),
  );
  const widths = head.map((_, column) => lines.reduce((most, cells) => Math.max(most, cells[column]?.width ?? 0), 0));
  return lines
    .map((cells) => cells.map(({ text, width }, n) => text + " ".repeat((widths[n] ?? width) - width)))
    .map((cells) => cells.join(GAP).trimEnd())
    .join("\n");
}
