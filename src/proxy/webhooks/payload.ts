/** Reads what a payload says of the event. The payload itself is passed on as it came. */
import type { PointerNames } from "../../config/webhooks.ts";
import { UINT64_MAX } from "../../domain/stream.ts";

/** A payload in JSON. Its numbers are texts with all their digits. */
export type Payload = Readonly<Record<string, unknown>>;

const NANOS = 1_000_000_000n;
/** RFC 3339. */
const INSTANT = /^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d:\d\d)(?:\.(\d{1,9})\d*)?([Zz]|[+-]\d\d:\d\d)$/;
/** Seconds since 1970 with a fraction, as Slack writes instants. */
const FRACTION = /^(\d{1,10})\.(\d{1,9})$/;

/** Undefined = it is no JSON object, as the forms of Slack's commands are not. */
export function readPayload(body: Uint8Array): Payload | undefined {
  try {
    const text = Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString();
    const value: unknown = JSON.parse(text, keepDigits);
    return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Payload) : undefined;
  } catch {
    return undefined;
  }
}

/** A number as it was written: many ids have more digits than a double keeps. */
function keepDigits(_name: string, value: unknown, { source }: { readonly source?: string } = {}): unknown {
  return typeof value === "number" ? (source ?? String(value)) : value;
}

/**
 * The text or number that a JSON pointer (RFC 6901) leads to; undefined = there is none, or it is neither, or empty.
 */
export function textAt(payload: Payload | undefined, pointer: PointerNames): string | undefined {
  const found = pointer.reduce<unknown>(memberOf, payload);
  return typeof found === "string" && found !== "" ? found : undefined;
}

function memberOf(value: unknown, name: string): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  if (Array.isArray(value) && !/^(0|[1-9]\d*)$/.test(name)) return undefined;
  return Object.hasOwn(value, name) ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

/**
 * The place in a stream that a text stands for: a whole number as it is, an instant as ns since 1970; undefined = it is
 * neither.
 */
export function sequenceIn(text: string): bigint | undefined {
  if (/^\d{1,20}$/.test(text)) return within(BigInt(text));
  const [, seconds, decimals = ""] = FRACTION.exec(text) ?? [];
  if (seconds !== undefined) return within(BigInt(seconds) * NANOS + nanosOf(decimals));
  const [, date, time, fraction = "", zone = ""] = INSTANT.exec(text) ?? [];
  const ms = date === undefined ? Number.NaN : Date.parse(`${date}T${time}${zone.toUpperCase()}`);
  return Number.isNaN(ms) ? undefined : within((BigInt(ms) / 1000n) * NANOS + nanosOf(fraction));
}

function nanosOf(fraction: string): bigint {
  return BigInt(fraction.padEnd(9, "0"));
}

/** There is always a place above. */
function within(place: bigint): bigint | undefined {
  return place >= 0n && place < UINT64_MAX ? place : undefined;
}
