/** Reads a request body the way web frameworks do. The upstream always receives the original bytes. */
import type { IncomingHttpHeaders } from "node:http";
import { brotliDecompressSync, gunzipSync, inflateRawSync, inflateSync, zstdDecompressSync } from "node:zlib";
import { getBOMEncoding, legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { showSize } from "../../config/values.ts";
import type { Problem } from "./problem.ts";

type Decoder = (body: Buffer, options: { readonly maxOutputLength: number }) => Buffer;

/** Synchronous, so that only one decompressed body is in memory at a time. */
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
/** Enough of a body for {@link UNMARKED_UTF16_JSON}. */
const SNIFFED_BYTES = 512;

/** A body as UTF-8: decompressed, converted from UTF-16 if it has that byte order mark, and without any such mark. */
export function bodyContent(headers: IncomingHttpHeaders, body: Buffer, maxBytes: number): Buffer | Problem {
  const bytes = decompress(headers, body, maxBytes);
  if ("name" in bytes) return bytes;
  const content = withoutMark(bytes);
  if (!UNMARKED_UTF16_JSON.test(content.toString("utf8", 0, SNIFFED_BYTES))) return content;
  return { name: "bad_request", detail: "The body is UTF-16 without a byte order mark. Send it as UTF-8." };
}

function withoutMark(bytes: Buffer): Buffer {
  const encoding = getBOMEncoding(bytes);
  if (encoding === null) return bytes;
  return encoding === "utf-8" ? bytes.subarray(Buffer.byteLength("\ufeff")) : Buffer.from(legacyHookDecode(bytes));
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

/** Parses short JSON of any depth, or returns undefined. A request body is read with `RawJson` instead. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

const NUMBER = /[\d.eE+-]+/y;

/**
 * Like {@link parseJson}, but each number becomes the string it was written as, so long ids keep their digits.
 * A reviver could do this too, but overflows the stack on deeply nested input.
 */
export function parseJsonKeepingDigits(text: string): unknown {
  if (parseJson(text) === undefined) return undefined;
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
