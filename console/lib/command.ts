import { shellWord } from "../../src/base/shell-word.ts";

/** The `onceward` command that does the same as an action on the page. */
export interface Command {
  /** Such as `sequence skip`. */
  readonly name: string;
  readonly argument?: string | readonly string[];
  /** By long name. `true` is a flag, and a list repeats the option. Undefined, false and empty values are left out. */
  readonly options: Readonly<Record<string, string | readonly string[] | boolean | undefined>>;
}

/** Quotes every value for the shell. @returns undefined if a value contains NUL, which no argument can */
export function commandLine({ name, argument = [], options }: Command): string | undefined {
  const flags = Object.entries(options).flatMap(([option, value]) => {
    if (!value || (option === "namespace" && value === "default")) return [];
    return value === true ? [`--${option}`] : [value].flat().flatMap((one) => [`--${option}`, one]);
  });
  const args = [argument].flat();
  const rest = args.some((one) => one.startsWith("-")) ? [...flags, "--", ...args] : [...args, ...flags];
  const words = rest.map(shellWord);
  return words.includes(undefined) ? undefined : ["onceward", name, ...words].join(" ");
}
