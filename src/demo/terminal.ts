/** What one sees while a run goes on. */
import { stripVTControlCharacters, styleText } from "node:util";
import { FAULT_NAMES, FAULTS } from "./faults.ts";
import { COUNT_NAMES, COUNTS, type RunLog } from "./run-log.ts";

const TONES = { good: "green", doubtful: "yellow", bad: "red", quiet: "dim" } as const;

/** Colours only where stdout is a terminal that has them, and `NO_COLOR` is not set. */
export function paint(tone: keyof typeof TONES, text: string): string {
  return styleText(TONES[tone], text, { stream: process.stdout });
}

/** Columns as wide as they show on a terminal. */
export function table(rows: readonly (readonly string[])[]): string {
  const widthOf = (text: string) => stripVTControlCharacters(text).length;
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((cells) => widthOf(cells[column] ?? ""))));
  const padded = (text: string, column: number) => text + " ".repeat((widths[column] ?? 0) - widthOf(text));
  return rows.map((cells) => cells.map(padded).join("  ").trimEnd()).join("\n");
}

export interface Terminal {
  /** Prints a line that stays. */
  print(text: string): void;
  /** Shows how a run goes until the function that it returns is called. */
  follow(log: RunLog): () => void;
}

export const silent: Terminal = { print() {}, follow: () => () => undefined };

/** A new line now and then: for a pipe or a log. */
export const plain: Terminal = {
  print: (text) => void process.stdout.write(`${text}\n`),
  follow(log) {
    const report = () => {
      const { settled, total, counts } = log;
      const finished = `${settled} of ${total} deliveries finished, ${counts.appended ?? 0} effects`;
      plain.print(`  ${log.handed === 0 ? "starting the client processes" : finished}`);
    };
    const timer = setInterval(report, 2000);
    return () => clearInterval(timer);
  },
};

const REDRAW_MS = 100;
const BAR_WIDTH = 24;
/** Columns that are used where a terminal does not tell its width, or a silly one. */
const WIDTH_MIN = 40;

/** A few lines at the end of a terminal, drawn anew; everything else scrolls above them. */
export function live(out: NodeJS.WriteStream): Terminal {
  let status: () => string[] = () => [];
  let drawn = 0;
  /** In one write, so that it does not flicker. */
  const draw = (above = "") => {
    const erased = drawn > 0 ? `\u001b[${drawn}A\u001b[J` : "";
    const lines = status();
    drawn = lines.length;
    out.write(erased + above + lines.map((line) => `${line}\n`).join(""));
  };
  return {
    print: (text) => draw(`${text}\n`),
    follow(log) {
      const since = performance.now();
      status = () => statusLines(log, performance.now() - since, Math.max(WIDTH_MIN, (out.columns ?? 0) - 1));
      draw();
      const timer = setInterval(draw, REDRAW_MS);
      return () => {
        clearInterval(timer);
        status = () => [];
        draw();
      };
    },
  };
}

function statusLines({ settled, total, handed, counts, struck }: RunLog, ms: number, width: number): string[] {
  const seconds = `${(ms / 1000).toFixed(1)} s`;
  if (handed === 0) return [paint("quiet", `  starting the client processes, ${seconds}`)];
  const part = Math.round((settled / total) * BAR_WIDTH);
  const bar = "█".repeat(part) + "░".repeat(BAR_WIDTH - part);
  const answers = COUNT_NAMES.filter((name) => counts[name]).map((name) => `${COUNTS[name].word} ${counts[name]}`);
  const faults = FAULT_NAMES.filter((name) => struck[name]).map((name) => `${FAULTS[name].label} ${struck[name]}`);
  const lines = [...wrapped(["outcomes", ...answers], width), ...wrapped(["faults", ...faults], width)];
  const head = `  ${bar}  ${settled} of ${total} deliveries finished, ${seconds}`.slice(0, width);
  return [head, ...lines.map((line) => paint("quiet", line))];
}

/** Breaks a text into lines between its parts. */
function wrapped(parts: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const part of parts) {
    const longer = lines.length === 0 ? `  ${part}` : `${lines.at(-1)} · ${part}`;
    if (lines.length === 0) lines.push(longer);
    else if (longer.length > width) lines.push(`    ${part}`);
    else lines[lines.length - 1] = longer;
  }
  return lines.map((line) => line.slice(0, width));
}
