/** Reads everything that people type: in the environment, a file, a command line or an annotation. */
import * as z from "zod";

/** Characters at the ends of a value that editors, spreadsheets, terminals and web pages add. */
const SURROUNDING = /^[\s\p{Cc}\p{DI}]+|[\s\p{Cc}\p{DI}]+$/gu;
/**
 * Quotes around a value. A shell would remove them, but a file of variables keeps them, and others are copied with a
 * text.
 */
const QUOTES = ['""', "''", "``", "“”", "„“", "‘’"];

/** Removes the spaces and quotes around a value. */
export function trimInput(text: string): string {
  const trimmed = text.replace(SURROUNDING, "");
  const inner = trimmed.slice(1, -1);
  const isQuoted = QUOTES.some((pair) => pair === `${trimmed.at(0)}${trimmed.at(-1)}` && !/["'`“”„‘’]/.test(inner));
  return isQuoted && trimmed.length > 1 ? trimInput(inner) : trimmed;
}

interface InputOptions {
  /** Accepts a list or a mapping from a file, and joins it with commas. */
  readonly list?: boolean;
}

/**
 * A schema for a text that `parse` converts. The message of an error thrown by `parse` is shown to the
 * user who typed the text.
 * @param parse gets the text without the spaces and quotes around it, and then the original value.
 */
export function inputSchema<T>(
  parse: (text: string, given: unknown) => T,
  { list = false }: InputOptions = {},
): z.ZodType<T> {
  return rawSchema((raw) => parse(list ? joinList(raw) : textOf(raw), raw));
}

/** Like {@link inputSchema}, for a value of the settings file that `parse` gets unchanged, such as a mapping. */
export function rawSchema<T>(parse: (given: unknown) => T): z.ZodType<T> {
  return z.unknown().transform((raw, context) => {
    try {
      return parse(raw);
    } catch (error) {
      context.addIssue(error instanceof Error ? error.message : "cannot be read");
      return z.NEVER;
    }
  });
}

/**
 * Like {@link inputSchema}, for values that are no secrets. Letters and digits of other widths are accepted, and an
 * error may quote the text.
 */
export function plainInputSchema<T>(parse: (text: string) => T): z.ZodType<T> {
  return inputSchema((text) => {
    // Text with a superscript or similar number is not converted, because 1000² would become 10002.
    const plain = /\p{No}/u.test(text) ? text : text.normalize("NFKC");
    // The text without punctuation at its end, which may have been copied with it.
    const withoutEnd = /^(.*?)[\s.,;:]+$/.exec(plain)?.[1];
    try {
      return parse(plain);
    } catch (error) {
      if (withoutEnd === undefined || !isParsable(parse, withoutEnd)) throw error;
      throw new Error(`${text}: write ${withoutEnd}`);
    }
  });
}

function isParsable(parse: (text: string) => unknown, text: string): boolean {
  try {
    parse(text);
    return true;
  } catch {
    return false;
  }
}

function textOf(raw: unknown): string {
  if (raw === null || raw === undefined) throw new Error("has no value");
  if (typeof raw !== "object") return trimInput(String(raw));
  throw new Error(`must be one value, not a ${Array.isArray(raw) ? "list" : "mapping"}`);
}

function joinList(raw: unknown): string {
  if (typeof raw !== "object" || raw === null) return textOf(raw);
  if (Array.isArray(raw)) return raw.map(textOf).join(",");
  return Object.entries(raw)
    .map(([name, value]) => `${trimInput(name)}=${textOf(value)}`)
    .join(",");
}
