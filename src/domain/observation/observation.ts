/** One write request as observe mode records it, and its line in the log. No bodies, no values of headers. */
import { type DurationMs, durationMs, type EpochMs, epochMs } from "../../base/units.ts";

/** Why there was no answer. After `unreachable` nothing can have happened, after `broken` nobody knows. */
const BREAKS = ["unreachable", "broken"] as const;
type Break = (typeof BREAKS)[number];

/** The settings of an observed route that differ from their defaults, as written in the settings file. */
export interface ObservedSettings {
  readonly key?: string | undefined;
  readonly scope?: string | undefined;
  readonly preset?: string | undefined;
}

export interface Observation {
  /** When the request came. */
  readonly at: EpochMs;
  /** How long the service took to answer, or until there was no answer to expect. */
  readonly took: DurationMs;
  /** Method and path, numbers and ids of the path replaced: `POST /orders/{id}/refunds`. */
  readonly route: string;
  /** The status of the answer. */
  readonly ended: number | Break;
  /** Digest of method, path, query, content type and body, as {@link DIGEST_PATTERN}. */
  readonly request: string;
  /** Digest of whose request it is; undefined if the request does not say. */
  readonly scope?: string | undefined;
  /** True if the scope is a token that expires: the same caller has another scope after that. */
  readonly scopeExpires?: boolean | undefined;
  /** Digest of the idempotency key; undefined if there was none. */
  readonly key?: string | undefined;
  /** A decimal number as the request had it, such as `12.50`. */
  readonly amount?: string | undefined;
  readonly currency?: string | undefined;
  /** True if the upstream marked its response as a replay. */
  readonly replayed?: boolean | undefined;
  /** Undefined in the logs of earlier builds, which did not record them. */
  readonly settings?: ObservedSettings | undefined;
}

/** Digests are cut to 64 bits: among ten million requests two have the same one by chance once in 300 000 logs. */
const DIGEST_PATTERN = /^[\da-f]{16}$/;
const AMOUNT_PATTERN = /^-?\d{1,30}(\.\d{1,20})?$/;
/** Longest route that is read, characters; longer than any that is written. */
const ROUTE_LENGTH_MAX = 1024;
const FORMAT = "onceward observations";
/** The version of the format. Members are only added to it. */
const VERSION = 1;

/** The first line of a log. Copies of one log have the same id. */
export interface LogHeader {
  readonly id: string;
  readonly version: number;
}

export function formatHeader(id: string): string {
  return `${JSON.stringify({ format: FORMAT, version: VERSION, id })}\n`;
}

/** Reads the first line of a log; undefined if it is none. */
export function parseHeader(line: string): LogHeader | undefined {
  const { format, version, id } = parseObject(line) ?? {};
  if (format !== FORMAT || typeof version !== "number" || typeof id !== "string") return undefined;
  return { id, version };
}

export function isReadable({ version }: LogHeader): boolean {
  return version === VERSION;
}

export function formatObservation(observation: Observation): string {
  const { at, took, route, ended, request, scope, scopeExpires, key, amount, currency, settings } = observation;
  const replayed = observation.replayed === true ? true : undefined;
  const expires = scopeExpires === true ? true : undefined;
  // JSON leaves out what is undefined.
  const line = { at, took, route, ended, request, scope, expires, key, amount, currency, replayed, settings };
  return `${JSON.stringify(line)}\n`;
}

/** Reads one line of a log; undefined if it is no observation, such as a line that was cut. */
export function parseObservation(line: string): Observation | undefined {
  const { at, took, route, ended, request, scope, expires, key, amount, currency, replayed, settings } =
    parseObject(line) ?? {};
  if (!isWhole(at) || !isWhole(took) || !isEnd(ended)) return undefined;
  if (typeof route !== "string" || route.length > ROUTE_LENGTH_MAX || !isDigest(request)) return undefined;
  return {
    at: epochMs(at),
    took: durationMs(took),
    route,
    ended,
    request,
    scope: isDigest(scope) ? scope : undefined,
    scopeExpires: expires === true,
    key: isDigest(key) ? key : undefined,
    amount: typeof amount === "string" && AMOUNT_PATTERN.test(amount) ? amount : undefined,
    currency: typeof currency === "string" ? currency : undefined,
    replayed: replayed === true,
    settings: parseSettings(settings),
  };
}

function parseSettings(value: unknown): ObservedSettings | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { key, scope, preset }: Readonly<Record<string, unknown>> = { ...value };
  return isSetting(key) && isSetting(scope) && isSetting(preset) ? { key, scope, preset } : undefined;
}

/** The report prints these values, so they must not contain control characters. */
function isSetting(value: unknown): value is string | undefined {
  return value === undefined || (typeof value === "string" && !/\p{C}/u.test(value));
}

function parseObject(line: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(line);
    // Whatever it is, its members are looked at one by one.
    return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>) : undefined;
  } catch {
    return undefined;
  }
}

function isWhole(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

function isEnd(value: unknown): value is Observation["ended"] {
  return isWhole(value) || BREAKS.some((one) => one === value);
}

function isDigest(value: unknown): value is string {
  return typeof value === "string" && DIGEST_PATTERN.test(value);
}
