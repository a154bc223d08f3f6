import type { Environment } from "../../config/load.ts";

/** The largest number that OpenTelemetry's specification requires, which is also the longest delay of a timer, ms. */
const INTEGER_MAX = 2 ** 31 - 1;
/** Replaces a time-out of 0, which means none, because a timer needs a number: a day, ms. */
const NO_TIMEOUT_MS = 86_400_000;

/** The name of a variable, or several names of which the first with a valid value counts. */
type Names = string | readonly string[];

/**
 * Reads the standard `OTEL_*` variables as specified: an empty variable counts as not set, letter case does not matter,
 * and an invalid value is reported and ignored.
 */
export class Variables {
  readonly #environment: Environment;
  readonly #read = new Set<string>();
  readonly #reports = new Set<string>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** What is not followed as given, each once, for the log. */
  get reports(): readonly string[] {
    return [...this.#reports];
  }

  report(what: string): void {
    this.#reports.add(what);
  }

  /** The value of a variable; undefined if it is not set. */
  text(name: string): string | undefined {
    this.#read.add(name);
    return this.#environment[name]?.trim() || undefined;
  }

  /** Variables that match, have a value other than `none`, and were not read yet. */
  unread(pattern: RegExp): string[] {
    const names = Object.keys(this.#environment).filter((name) => pattern.test(name) && !this.#read.has(name));
    return names.filter((name) => (this.text(name)?.toLowerCase() ?? "none") !== "none");
  }

  flag(names: Names): boolean {
    return this.choice(names, ["true", "false"], "false") === "true";
  }

  choice<Known extends string>(names: Names, known: readonly Known[], fallback: Known): Known {
    const read = (text: string) => known.find((one) => one === text.toLowerCase());
    return this.#readFirst(names, { read, what: "not known", fallback });
  }

  /** Reads words separated by commas, each once. */
  choices<Known extends string>(name: string, known: readonly Known[], fallback: readonly Known[]): Set<Known> {
    const words = (this.text(name) ?? "").split(",").map((word) => word.trim());
    const given = words.filter((word) => word !== "");
    const found = known.filter((one) => given.some((word) => word.toLowerCase() === one));
    const used = found.length > 0 ? found : fallback;
    for (const word of given) {
      if (!known.some((one) => one === word.toLowerCase())) {
        this.report(`${name}=${word} is not known: ${used.join()} is used`);
      }
    }
    return new Set(used);
  }

  integer(names: Names, fallback: number, min = 0): number {
    const read = (text: string) => {
      const value = /^\+?\d+$/.test(text) ? Number(text) : Number.NaN;
      return value >= min && value <= INTEGER_MAX ? value : undefined;
    };
    return this.#readFirst(names, { read, what: `not a whole number from ${min} to ${INTEGER_MAX}`, fallback });
  }

  /** Reads a time-out, ms. */
  timeout(names: Names, fallback: number): number {
    return this.integer(names, fallback) || NO_TIMEOUT_MS;
  }

  #readFirst<Value>(names: Names, { read, what, fallback }: ValueReader<Value>): Value {
    const wrong: string[] = [];
    let found: Value | undefined;
    for (const name of [names].flat()) {
      const text = this.text(name);
      if (text === undefined || found !== undefined) continue;
      found = read(text);
      if (found === undefined) wrong.push(`${name}=${text} is ${what}`);
    }
    for (const one of wrong) this.report(`${one}: ${found ?? fallback} is used`);
    return found ?? fallback;
  }
}

interface ValueReader<Value> {
  /** Converts a text; undefined if it is invalid. */
  readonly read: (text: string) => Value | undefined;
  /** Describes an invalid text, for the report. */
  readonly what: string;
  readonly fallback: Value;
}
