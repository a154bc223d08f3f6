/** Schemas for the values of settings. Each converts what people type, or says what is wrong and what to write. */

import { isIPv6 } from "node:net";
import * as z from "zod";
import { LOG_LEVELS, type LogLevel } from "../base/log-level.ts";
import { nearest } from "../base/nearest.ts";
import { isFileContents, NOT_A_PATH } from "../base/pasted-secret.ts";
import { type DurationMs, durationMs } from "../base/units.ts";
import { possibleAmounts, possibleNumbers, showAmount, type Units } from "./amount.ts";
import { inputSchema, plainInputSchema, trimInput } from "./input-schema.ts";

const SECOND = 1000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;
const WEEK = 604_800_000;
const TIME_UNITS: Units = {
  factors: { ms: 1, s: SECOND, m: MINUTE, h: HOUR, d: DAY },
  aliases: {
    msec: 1,
    msecs: 1,
    millis: 1,
    millisecond: 1,
    milliseconds: 1,
    sec: SECOND,
    secs: SECOND,
    second: SECOND,
    seconds: SECOND,
    min: MINUTE,
    mins: MINUTE,
    minute: MINUTE,
    minutes: MINUTE,
    hr: HOUR,
    hrs: HOUR,
    hour: HOUR,
    hours: HOUR,
    day: DAY,
    days: DAY,
    w: WEEK,
    week: WEEK,
    weeks: WEEK,
  },
};
const KIB = 1024;
const HOST_NAME = /^[a-z0-9_-]+(\.[a-z0-9_-]+)*$/i;
const SIZE_UNITS: Units = {
  factors: { B: 1, KiB: KIB, MiB: KIB * KIB },
  aliases: { byte: 1, bytes: 1, ki: KIB, mi: KIB * KIB, gi: KIB ** 3, gib: KIB ** 3 },
};

interface Bounds {
  readonly min: number;
  readonly max: number;
}

/** The bounds of every duration, size and integer schema, which `docs/reference/limits.md` shows. */
export const BOUNDS = new WeakMap<z.ZodType, Bounds>();

function boundedSchema<T>(bounds: Bounds, parse: (text: string) => T): z.ZodType<T> {
  const schema = plainInputSchema(parse);
  BOUNDS.set(schema, bounds);
  return schema;
}

/** A duration with its unit, such as `30s` or `24h`. Both bounds are in ms and inclusive. */
export function duration(bounds: Bounds): z.ZodType<DurationMs> {
  return boundedSchema(bounds, (text) => {
    // M may mean minutes or months.
    const [months] = text.endsWith("M") ? possibleNumbers(text.slice(0, -1).trimEnd()) : [];
    if (months !== undefined && bounds.max > DAY) {
      throw new Error(`${text} is ambiguous: write ${months}m for minutes, or ${Math.round(months * 30)}d for months`);
    }
    if (months !== undefined) throw new Error(`${text}: write ${months}m`);
    const [, clock] = /^(\d{1,3}:[0-5]\d)$/.exec(text) ?? [];
    if (clock !== undefined) {
      throw new Error(`${text} is ambiguous: write ${clock.replace(":", "m")}s or ${clock.replace(":", "h")}m`);
    }
    // For a setting that may last for days the unit cannot be guessed, and too short a retention would let an effect
    // run twice.
    const guesses = bounds.max > DAY ? ["s", "m", "h", "d"] : ["s", "ms"];
    return durationMs(
      parseAmount(bounds, { text: normalizeTime(text), units: TIME_UNITS, guesses, example: 30 * SECOND }),
    );
  });
}

/** Converts ISO 8601 durations, and times as spreadsheets write them, to numbers with units. */
function normalizeTime(text: string): string {
  return text
    .replace(/^P(\d+[DW])$/i, "$1")
    .replace(/^PT(?=\d)/i, "")
    .replace(/^(\d{1,3}):([0-5]\d):([0-5]\d)$/, "$1h$2m$3s");
}

/** A size with its unit, such as `256KiB`. Both bounds are in bytes and inclusive. */
export function size(bounds: Bounds): z.ZodType<number> {
  return boundedSchema(bounds, (text) => {
    // K may mean 1000 or 1024.
    const [, number, unit = ""] = /^(\d+) ?([km])b?$/i.exec(text) ?? [];
    if (number !== undefined) throw new Error(`${text}: write ${number}${unit.toUpperCase()}iB`);
    return parseAmount(bounds, { text, units: SIZE_UNITS, guesses: ["B"], example: 64 * KIB });
  });
}

interface Amount {
  readonly text: string;
  readonly units: Units;
  /** Units that are suggested for a number without one. */
  readonly guesses: readonly string[];
  /** An example for the error message; it is moved into the bounds. */
  readonly example: number;
}

function parseAmount({ min, max }: Bounds, { text, units, guesses, example }: Amount): number {
  const show = (amount: number) => showAmount(amount, units);
  const isAllowed = (amount: number) => amount >= min && amount <= max;
  rejectComma(text);
  const readings = text === "0" ? [0] : possibleAmounts(text, units);
  const [value] = readings;
  if (readings.length > 1) throw new Error(`${text} is ambiguous: write ${readings.map(show).join(" or ")}`);
  if (value === undefined || !Number.isInteger(value)) {
    const [bare = Number.NaN] = possibleNumbers(text);
    const meant = guesses.filter((unit) => isAllowed(bare * (units.factors[unit] ?? 1)));
    if (meant.length > 0) throw new Error(`${text} has no unit: write ${joinWithOr(meant.map((unit) => bare + unit))}`);
    const names = Object.keys(units.factors).join(", ");
    const shownExample = show(Math.min(Math.max(example, min), max));
    throw new Error(`must be a whole number with a unit (${names}), such as ${shownExample}`);
  }
  if (!isAllowed(value)) throw new Error(`must be ${show(min)} to ${show(max)}, not ${show(value)}`);
  return value;
}

/** A comma may separate decimals, thousands or the items of a list. */
function rejectComma(text: string): void {
  if (!text.includes(",")) return;
  throw new Error("must not have a comma, which is ambiguous: remove it, or write a fraction as 1.5");
}

export function integer({ min, max }: Bounds): z.ZodType<number> {
  return boundedSchema({ min, max }, (text) => {
    rejectComma(text);
    // YAML and programs may write numbers as 1e3, 1e+06 or 0x10.
    const readings = /^(\d+e\+?\d+|0[xo][\da-f]+)$/i.test(text) ? [Number(text)] : possibleNumbers(text);
    const whole = readings.filter((reading) => Number.isInteger(reading));
    const [value] = whole;
    if (value === undefined) throw new Error(`must be a whole number from ${min} to ${max}`);
    if (readings.length > 1) throw new Error(`${text} is ambiguous: write ${whole.join(" or ")}`);
    if (value < min || value > max) throw new Error(`must be ${min} to ${max}, not ${value}`);
    return value;
  });
}

/** Joins words: `a`, `a or b`, `a, b or c`. */
function joinWithOr(words: readonly string[]): string {
  return [words.slice(0, -1).join(", "), words.at(-1)].filter((part) => part !== "").join(" or ");
}

/**
 * One of several words, in any letter case. For a similar word, or one in `suggestions`, the error suggests the right
 * one.
 */
export function oneOf<const Word extends string>(
  words: readonly Word[],
  suggestions: Readonly<Record<string, NoInfer<Word>>> = {},
  advice = "",
): z.ZodType<Word> {
  const read = plainInputSchema((text) => {
    const lower = text.toLowerCase();
    const found = words.find((word) => word === lower || word === lower.replaceAll("_", "-"));
    if (found !== undefined) return found;
    const other = Object.hasOwn(suggestions, lower) ? suggestions[lower] : nearest(lower, words);
    const all = `must be ${joinWithOr(words)}`;
    throw new Error(other === undefined ? all + advice : `${all}: write ${other}, not ${text}`);
  });
  // Lists the words in the generated schema.
  return read.meta({ enum: words });
}

/**
 * Words for true and false in other configuration languages. They are only suggested, not accepted, because some of
 * these settings can cost money.
 */
const BOOLEAN_SUGGESTIONS = {
  ...({ yes: "true", y: "true", on: "true", "1": "true", t: "true", enabled: "true" } as const),
  ...({ no: "false", n: "false", off: "false", "0": "false", f: "false", disabled: "false" } as const),
};

export const flag: z.ZodType<boolean> = oneOf(["true", "false"], BOOLEAN_SUGGESTIONS).transform(
  (word) => word === "true",
);

/** Like `schema`; empty for undefined. */
export function optional<T>(schema: z.ZodType<T>): z.ZodType<T | undefined> {
  return z.preprocess((raw) => (typeof raw === "string" && trimInput(raw) === "" ? undefined : raw), schema.optional());
}

export const logLevel: z.ZodType<LogLevel> = oneOf(LOG_LEVELS, {
  ...({ warning: "warn", err: "error", fatal: "error", critical: "error" } as const),
  ...({ trace: "debug", verbose: "debug", notice: "info", off: "silent", none: "silent", quiet: "silent" } as const),
});

/** Names separated by commas; empty for none. */
export const names: z.ZodType<readonly string[]> = inputSchema(
  (text) => {
    const found = text.split(/[\s,;[\]"']+/).filter((name) => name !== "");
    if (found.every((name) => /^[A-Za-z_]\w*$/.test(name))) return found;
    throw new Error("must be names, separated by commas");
  },
  { list: true },
);

/** Names of hosts separated by commas; empty for none. */
export const hostNames: z.ZodType<readonly string[]> = inputSchema(
  (text) => {
    const found = text.split(/[\s,;[\]"']+/).filter((name) => name !== "");
    const wrong = found.find((name) => !HOST_NAME.test(name));
    if (wrong === undefined) return found;
    const meant = URL.parse(wrong.includes("://") ? wrong : `http://${wrong}`)?.hostname ?? "";
    const mend = HOST_NAME.test(meant) && !wrong.includes("@") ? `: write ${meant}` : "";
    throw new Error(`must be comma-separated host names without a port${mend}`);
  },
  { list: true },
);

/** The path of a file; empty for none. */
export const path: z.ZodType<string> = inputSchema((text) => {
  if (isFileContents(text)) throw new Error(NOT_A_PATH);
  return text;
});

/** `host:port`, where port 0 picks a free one, or `unix:/path`. */
export const listenAddress: z.ZodType<string> = listenAddressLike("127.0.0.1:7600");

/** Like {@link listenAddress}, with another default. An error suggests the missing parts from `example`. */
export function listenAddressLike(example: string): z.ZodType<string> {
  return addressSchema(isAddress, "must be host:port or unix:/path", example);
}

/** Like {@link listenAddressLike}, or empty for no listener. */
export function optionalListenAddress(example: string): z.ZodType<string> {
  return addressSchema((text) => text === "" || isAddress(text), "must be host:port or unix:/path", example);
}

/** Like {@link listenAddressLike}, but only `host:port`. */
export function tcpAddressLike(example: string): z.ZodType<string> {
  return addressSchema((text) => isAddress(text) && !text.startsWith("unix:"), "must be host:port", example);
}

/** `host:port`, `http://host:port` or `unix:/path` of a service; empty for none. */
export const upstreamAddress: z.ZodType<string> = inputSchema((text) => {
  if (/^(https|h2c):/i.test(text)) throw new Error("must be the service's port without TLS, such as 127.0.0.1:3000");
  const address = text.replace(/^http:\/\/([^/?#@]*)\/?$/i, "$1");
  if (address === "" || (isAddress(address) && !address.endsWith(":0"))) return address;
  const meant = suggestAddress(text, "127.0.0.1:3000");
  const mend = meant !== undefined && isAddress(meant) && !meant.endsWith(":0") ? `: write ${meant}` : "";
  throw new Error(`must be host:port or unix:/path${mend}`);
});

function addressSchema(isGood: (text: string) => boolean, message: string, example: string): z.ZodType<string> {
  return inputSchema((text) => {
    if (isGood(text)) return text;
    const meant = suggestAddress(text, example);
    throw new Error(meant !== undefined && isGood(meant) ? `${message}: write ${meant}` : message);
  });
}

function isAddress(text: string): boolean {
  if (text.startsWith("unix:")) return text.length > "unix:".length;
  const port = /^(?:\[[0-9a-fA-F:]+\]|[^:/\s*]+):(\d{1,5})$/.exec(text)?.[1];
  return port !== undefined && Number(port) <= 65_535;
}

function suggestAddress(text: string, example: string): string | undefined {
  // It may be a URL of something else, with a password.
  if (text.includes("@")) return undefined;
  if (/^\.{0,2}\//.test(text)) return `unix:${text}`;
  const bare = text.replace(/^[a-z]+:\/{2,3}/i, "").replace(/\/.*$/, "");
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(example) ?? [];
  if (/^:?\d{1,5}$/.test(bare)) return `${host}:${bare.replace(":", "")}`;
  const [, address = "", addressPort = ""] = /^(.*):(\d{1,5})$/.exec(bare) ?? [];
  if (address === "*") return `[::]:${addressPort}`;
  if (isIPv6(address)) return `[${address}]:${addressPort}`;
  if (isIPv6(bare)) return `[${bare}]:${port}`;
  return /^([\w.-]+|\[[\da-f:]+\])$/i.test(bare) ? `${bare}:${port}` : bare;
}

/** Three octal digits, as `chmod` takes them, with an optional zero before them. */
export const fileMode: z.ZodType<number> = plainInputSchema((text) => {
  const [, digits] = /^(?:0o?)?([0-7]{3})$/i.exec(text) ?? [];
  // Some programs read 0660 as a number and write 432. With that mode nobody could connect.
  const octal = Number(text).toString(8);
  const isDecimal = /^\d+$/.test(text) && /^(6[046][046]|7[057][057])$/.test(octal);
  if (digits === undefined || isDecimal) {
    throw new Error(`must be three octal digits, such as 600${isDecimal ? `: write ${octal}, not ${text}` : ""}`);
  }
  return Number.parseInt(digits, 8);
});

export function showDuration(ms: number): string {
  return showAmount(ms, TIME_UNITS);
}

export function showSize(bytes: number): string {
  return showAmount(bytes, SIZE_UNITS);
}

/** An http or https URL with `{trace_id}` in it; empty for none. Every visitor of the console can read it. */
export const traceUrl: z.ZodType<string> = inputSchema((text) => {
  if (text === "") return text;
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || !text.includes("{trace_id}")) {
    throw new Error(
      "must be an http or https URL with {trace_id} in it, such as https://jaeger.example/trace/{trace_id}",
    );
  }
  if (url.username !== "" || url.password !== "") throw new Error("must not contain a user name or password");
  return text;
});
