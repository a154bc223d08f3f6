/** Reads a request body the way web frameworks do. The upstream always receives the original bytes. */
import type { IncomingHttpHeaders } from "node:http";
import { brotliDecompressSync, gunzipSync, inflateRawSync, inflateSync, zstdDecompressSync } from "node:zlib";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { showSize } from "../../config/values.ts";
import type { Problem } from "./problem.ts";

type Decoder = (body: Buffer, options: { readonly maxOutputLength: number }) => Buffer;

/** Synchronous, so that only one decompressed body is in memory at a time. Parsing it takes longer anyway. */
const DECODERS: ReadonlyMap<string, Decoder> = new Map<string, Decoder>([
  ["gzip", gunzipSync],
  ["x-gzip", gunzipSync],
  // Some clients omit the zlib header. If it is present, the low four bits of the first byte are 8.
  ["deflate", (body, options) => ((body[0] ?? 0) % 16 === 8 ? inflateSync : inflateRawSync)(body, options)],
  ["br", brotliDecompressSync],
  ["zstd", zstdDecompressSync],
]);
/** Bounds the work for one request. Real clients apply one coding. */
const CODINGS_MAX = 3;
/** Some frameworks accept such a body. If it counted as one without a key, each retry would execute. */
const UNMARKED_UTF16_JSON = /^\0?(?:\s\0){0,64}[{[]\0[\s"{[]/;

/** Decompresses and decodes a body, and drops its byte order mark. */
export function bodyText(headers: IncomingHttpHeaders, body: Buffer, maxBytes: number): string | Problem {
  const bytes = decompress(headers, body, maxBytes);
  if ("name" in bytes) return bytes;
  const text = legacyHookDecode(bytes);
  if (!UNMARKED_UTF16_JSON.test(text)) return text;
  return { name: "bad_request", detail: "The body is UTF-16 without a byte order mark. Send it as UTF-8." };
}

/**
 * Returns a 413 problem if the body decompresses to more than `maxBytes`. A body with an unknown or wrong
 * `Content-Encoding` is returned as it is, as most frameworks do.
 */
export function decompress(headers: IncomingHttpHeaders, body: Buffer, maxBytes: number): Buffer | Problem {
  const codings = headers["content-encoding"]?.toLowerCase().split(",") ?? [];
  let bytes = body;
  try {
    for (const coding of codings.slice(-CODINGS_MAX).reverse()) {
      bytes = DECODERS.get(coding.trim())?.(bytes, { maxOutputLength: maxBytes }) ?? bytes;
    }
  } catch (error) {
    if (error instanceof RangeError) {
      const detail = `The decompressed body exceeds ${showSize(maxBytes)}. Send less, or raise http.body_max.`;
      return { name: "body_too_long", detail };
    }
  }
  return bytes;
}

export function isUrlencoded(headers: IncomingHttpHeaders): boolean {
  return /^application\/x-www-form-urlencoded\s*(;|$)/i.test(headers["content-type"] ?? "");
}

/** All values of a field in a urlencoded form. */
export function formValues(text: string, name: string): readonly string[] {
  return new URLSearchParams(text).getAll(name);
}

/** The bytes of a form's only field, decoded without making a string. Undefined if the form has any other field. */
export function onlyFormValue(form: Buffer, name: string): Buffer | undefined {
  const start = name.length + 1;
  if (form.toString("latin1", 0, start) !== `${name}=` || form.includes("&")) return undefined;
  const escapeAt = (offset: number) =>
    form[offset] === PERCENT ? 16 * hexDigit(form[offset + 1]) + hexDigit(form[offset + 2]) : -1;
  let length = 0;
  for (let offset = start; offset < form.length; offset += escapeAt(offset) >= 0 ? 3 : 1) length++;
  const value = Buffer.allocUnsafe(length);
  for (let offset = start, n = 0; n < length; n++) {
    const escaped = escapeAt(offset);
    value[n] = escaped >= 0 ? escaped : form[offset] === PLUS ? SPACE : (form[offset] ?? 0);
    offset += escaped >= 0 ? 3 : 1;
  }
  return value;
}

const SPACE = 0x20;
const PERCENT = 0x25;
const PLUS = 0x2b;
const HEX_DIGITS = Array.from({ length: 256 }, (_, byte) => Number.parseInt(String.fromCharCode(byte), 16));

/** NaN if the byte is not a hexadecimal digit. */
function hexDigit(byte = 0): number {
  return HEX_DIGITS[byte] ?? Number.NaN;
}

/** Parses JSON of any depth. Returns undefined if the text is not JSON. */
export function parseJsonBody(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

const NUMBER = /[\d.eE+-]+/y;

/**
 * Like {@link parseJsonBody}, but each number becomes the string it was written as, so long ids keep their digits.
 * A reviver could do this too, but overflows the stack on deeply nested input.
 */
export function parseJsonKeepingDigits(text: string): unknown {
  if (parseJsonBody(text) === undefined) return undefined;
  let quoted = "";
  let copied = 0;
  let inString = false;
  for (let offset = 0; offset < text.length; offset++) {
    const character = text.charAt(offset);
    if (character === "\\") offset++;
    else if (character === '"') inString = !inString;
    else if (!inString && (character === "-" || (character >= "0" && character <= "9"))) {
      NUMBER.lastIndex = offset;
      quoted += `${text.slice(copied, offset)}"${NUMBER.exec(text)?.[0]}"`;
      copied = NUMBER.lastIndex;
      offset = copied - 1;
    }
  }
  return JSON.parse(quoted + text.slice(copied));
}
