import { EXIT_CODE, type ExitCode } from "../base/exit-code.ts";
import { printable } from "./format.ts";
import { paint, type Tone } from "./output.ts";

/** Explains one outcome to the person who ran the command. */
export interface OutcomeText {
  readonly exit: ExitCode;
  readonly tone: Tone;
  readonly meaning: string;
}

/** The texts for all outcomes of a call. A new outcome does not compile until it has a text. */
export type OutcomeTexts<Outcome extends string> = Readonly<
  Record<Exclude<Outcome, "OUTCOME_UNSPECIFIED">, OutcomeText>
>;

export function success(meaning: string): OutcomeText {
  return { exit: EXIT_CODE.done, tone: "good", meaning };
}

export function failure(meaning: string, tone: Tone = "bad"): OutcomeText {
  return { exit: EXIT_CODE.no, tone, meaning };
}

/** Finds the text of an outcome. An unknown one, which a newer server may send, counts as a failure. */
export function explainOutcome<Outcome extends string>(texts: OutcomeTexts<Outcome>, outcome: Outcome): OutcomeText {
  const known: Readonly<Record<string, OutcomeText>> = texts;
  return known[outcome] ?? failure("this version does not recognize the outcome: do not act on it");
}

export function headline(outcome: string, { tone, meaning }: OutcomeText): string {
  return `${paint(tone, printable(outcome))}: ${meaning}`;
}

/** Lists for a command's help the outcomes that exit with 0. All others exit with 1. */
export function exitHelp(texts: Readonly<Record<string, OutcomeText>>): string {
  const good = Object.keys(texts).filter((outcome) => texts[outcome]?.exit === EXIT_CODE.done);
  const list = [good.slice(0, -1).join(", "), good.at(-1)].filter(Boolean).join(" and ");
  return `\nExit status: 0 for ${list}, 1 for any other outcome.`;
}
