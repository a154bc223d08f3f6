/**
 * Reads JSON in place. `JSON.parse` can take 50 times a text's size in memory, so input from outside is validated and
 * searched as bytes, and only the values that are needed are built. Nothing is recursive, so any depth is read.
 */
import type { JsonPointer } from "./json-pointer.ts";

const SPACE = 0x20;
const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const LOWER_E = 0x65;
const UPPER_E = 0x45;
const LOWER_U = 0x75;
const ASCII_MAX = 0x7f;
const SHORT_ESCAPES: ReadonlySet<number | undefined> = new Set(Buffer.from('"\\/bfnrt'));
const HEX_DIGITS: ReadonlySet<number | undefined> = new Set(Buffer.from("0123456789abcdefABCDEF"));
const WORDS = ["true", "false", "null"];
/** The longest spelling of one UTF-16 code unit, as in `\u00e9`. */
const ESCAPE_BYTES = 6;
/** Returned instead of an offset after a syntax error. */
const INVALID = -1;

type JsonKind = "object" | "array" | "string" | "number" | "boolean" | "null";

/** By a value's first character. Any other value is a number. */
const KINDS: Readonly<Record<string, JsonKind>> = {
  "{": "object",
  "[": "array",
  '"': "string",
  t: "boolean",
  f: "boolean",
  n: "null",
};

/** A value in a valid JSON text. It agrees with `JSON.parse` of the bytes as UTF-8. */
export class RawJson {
  readonly #bytes: Buffer;
  readonly #start: number;

  private constructor(bytes: Buffer, start: number) {
    this.#bytes = bytes;
    this.#start = start;
  }

  /** Undefined unless the bytes are valid JSON, with at most `depthMax` objects and arrays inside each other. */
  static of(bytes: Buffer, depthMax = Infinity): RawJson | undefined {
    return syntaxErrorOffset(bytes, depthMax) === undefined ? new RawJson(bytes, skipSpace(bytes, 0)) : undefined;
  }

  get kind(): JsonKind {
    return KINDS[String.fromCharCode(this.#bytes[this.#start] ?? 0)] ?? "number";
  }

  /** The value of a string, number, boolean or null. Undefined for an object or array. */
  scalar(): string | number | boolean | null | undefined {
    const { kind } = this;
    return kind === "object" || kind === "array" ? undefined : JSON.parse(this.#source());
  }

  /** A string's value, or a number as it was written, because many ids have more digits than a double. */
  text(): string | undefined {
    const { kind } = this;
    if (kind === "string") return JSON.parse(this.#source());
    return kind === "number" ? this.#source() : undefined;
  }

  /** The value at a pointer. Of two properties with the same name, the last counts. */
  at(pointer: JsonPointer): RawJson | undefined {
    const bytes = this.#bytes;
    let start = this.#start;
    for (const segment of pointer) {
      if (bytes[start] === OPEN_OBJECT) start = findProperty(bytes, start, segment);
      else start = bytes[start] === OPEN_ARRAY ? findItem(bytes, start, segment) : INVALID;
      if (start === INVALID) return undefined;
    }
    return new RawJson(bytes, start);
  }

  /** The properties of an object as they were written, including those that repeat a name. */
  *properties(): Generator<readonly [name: string, value: RawJson]> {
    const bytes = this.#bytes;
    if (bytes[this.#start] !== OPEN_OBJECT) return;
    for (let at = firstInside(bytes, this.#start); at !== INVALID;) {
      const value = afterName(bytes, at);
      yield [JSON.parse(bytes.toString("utf8", at, endOfString(bytes, at))), new RawJson(bytes, value)];
      at = nextAfter(bytes, value);
    }
  }

  /** The items of an array. */
  *items(): Generator<RawJson> {
    const bytes = this.#bytes;
    if (bytes[this.#start] !== OPEN_ARRAY) return;
    for (let at = firstInside(bytes, this.#start); at !== INVALID; at = nextAfter(bytes, at)) {
      yield new RawJson(bytes, at);
    }
  }

  #source(): string {
    return this.#bytes.toString("utf8", this.#start, endOfScalar(this.#bytes, this.#start));
  }
}

/** The offset of the first token that is invalid or too deep; undefined if the bytes are JSON. */
export function syntaxErrorOffset(bytes: Buffer, depthMax = Infinity): number | undefined {
  /** The closing bracket of each open object and array, innermost last. */
  let closers: Uint8Array = new Uint8Array(64);
  let depth = 0;
  let at = skipSpace(bytes, 0);
  for (;;) {
    if (depth > 0 && closers[depth - 1] === CLOSE_OBJECT) {
      const value = afterName(bytes, at);
      if (value === INVALID) return at;
      at = value;
    }
    const first = bytes[at];
    if (first === OPEN_OBJECT || first === OPEN_ARRAY) {
      if (depth === depthMax) return at;
      if (depth === closers.length) closers = Buffer.concat([closers], 2 * depth);
      const closer = first === OPEN_OBJECT ? CLOSE_OBJECT : CLOSE_ARRAY;
      closers[depth++] = closer;
      at = skipSpace(bytes, at + 1);
      if (bytes[at] !== closer) continue;
    } else {
      const end = endOfScalar(bytes, at);
      if (end === INVALID) return at;
      at = skipSpace(bytes, end);
    }
    for (; depth > 0 && bytes[at] === closers[depth - 1]; depth--) at = skipSpace(bytes, at + 1);
    if (depth === 0) return at === bytes.length ? undefined : at;
    if (bytes[at] !== COMMA) return at;
    at = skipSpace(bytes, at + 1);
  }
}

function findProperty(bytes: Buffer, object: number, name: string): number {
  let found = INVALID;
  for (let at = firstInside(bytes, object); at !== INVALID;) {
    const value = afterName(bytes, at);
    if (isString(bytes, at, name)) found = value;
    at = nextAfter(bytes, value);
  }
  return found;
}

function findItem(bytes: Buffer, array: number, index: string): number {
  if (!/^(0|[1-9]\d*)$/.test(index)) return INVALID;
  let at = firstInside(bytes, array);
  for (let left = Number(index); left > 0 && at !== INVALID; left--) at = nextAfter(bytes, at);
  return at;
}

/** Whether the string at `start` is `wanted`. It is decoded only if its plain beginning and its length may match. */
function isString(bytes: Buffer, start: number, wanted: string): boolean {
  for (let n = 0; ; n++) {
    const byte = bytes[start + 1 + n] ?? QUOTE;
    if (byte === QUOTE) return n === wanted.length;
    if (byte === BACKSLASH || byte > ASCII_MAX) break;
    if (byte !== wanted.charCodeAt(n)) return false;
  }
  const end = endOfString(bytes, start);
  return end - start - 2 <= ESCAPE_BYTES * wanted.length && JSON.parse(bytes.toString("utf8", start, end)) === wanted;
}

/** The start of the first property or item of the valid object or array at `start`. */
function firstInside(bytes: Buffer, start: number): number {
  const at = skipSpace(bytes, start + 1);
  return bytes[at] === CLOSE_OBJECT || bytes[at] === CLOSE_ARRAY ? INVALID : at;
}

/** The start of the property or item that follows the valid value at `start`. */
function nextAfter(bytes: Buffer, start: number): number {
  for (let at = start, depth = 0; depth >= 0; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) at = endOfString(bytes, at) - 1;
    else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) depth++;
    else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) depth--;
    else if (byte === COMMA && depth === 0) return skipSpace(bytes, at + 1);
  }
  return INVALID;
}

/** The start of the value of the property at `start`. */
function afterName(bytes: Buffer, start: number): number {
  const end = bytes[start] === QUOTE ? endOfString(bytes, start) : INVALID;
  if (end === INVALID) return INVALID;
  const colon = skipSpace(bytes, end);
  return bytes[colon] === COLON ? skipSpace(bytes, colon + 1) : INVALID;
}

function skipSpace(bytes: Buffer, start: number): number {
  let at = start;
  for (; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte !== SPACE && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d) break;
  }
  return at;
}

function endOfScalar(bytes: Buffer, start: number): number {
  const first = bytes[start];
  if (first === QUOTE) return endOfString(bytes, start);
  if (first === MINUS || isDigit(first)) return endOfNumber(bytes, start);
  for (const word of WORDS) {
    let n = 0;
    while (n < word.length && bytes[start + n] === word.charCodeAt(n)) n++;
    if (n === word.length) return start + n;
  }
  return INVALID;
}

function endOfString(bytes: Buffer, start: number): number {
  for (let at = start + 1; ; at++) {
    const byte = bytes[at] ?? 0;
    if (byte === QUOTE) return at + 1;
    if (byte < SPACE) return INVALID;
    if (byte !== BACKSLASH || SHORT_ESCAPES.has(bytes[++at])) continue;
    if (bytes[at] !== LOWER_U) return INVALID;
    for (let digits = 0; digits < 4; digits++) if (!HEX_DIGITS.has(bytes[++at])) return INVALID;
  }
}

function endOfNumber(bytes: Buffer, start: number): number {
  let at = bytes[start] === MINUS ? start + 1 : start;
  at = bytes[at] === ZERO ? at + 1 : endOfDigits(bytes, at);
  if (at !== INVALID && bytes[at] === DOT) at = endOfDigits(bytes, at + 1);
  if (at === INVALID || (bytes[at] !== LOWER_E && bytes[at] !== UPPER_E)) return at;
  const hasSign = bytes[at + 1] === PLUS || bytes[at + 1] === MINUS;
  return endOfDigits(bytes, at + (hasSign ? 2 : 1));
}

function endOfDigits(bytes: Buffer, start: number): number {
  let at = start;
  while (isDigit(bytes[at])) at++;
  return at === start ? INVALID : at;
}

function isDigit(byte = 0): boolean {
  return byte >= ZERO && byte <= ZERO + 9;
}
