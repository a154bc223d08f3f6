/** Turns the first bytes of a target's response body into one line of text for an operator. */
import type { IncomingHttpHeaders } from "node:http";
import type { Transform } from "node:stream";
import { constants, createBrotliDecompress, createUnzip, createZstdDecompress } from "node:zlib";

/** Most bytes that are decoded. More than are stored, because indentation is removed first. */
const TEXT_BYTES_MAX = 4096;
/** Text has a smaller share of control characters and invalid bytes, even if its charset is not declared. */
const BINARY_SHARE = 0.25;
/** So many consecutive characters of a header's value count as a quote, or fewer if its last word is shorter. */
const QUOTED_LENGTH_MIN = 8;
/** No more of a response is stored. */
const REDACTED_LENGTH_MAX = 512;
const NOT_TEXT = /[\p{Cc}\ufffd]/gu;

const unzip = () => createUnzip({ finishFlush: constants.Z_SYNC_FLUSH });
/** These accept truncated input. The window of zstd is limited to the 8 MiB of RFC 9659. */
const DECOMPRESSORS: ReadonlyMap<string, () => Transform> = new Map<string, () => Transform>([
  ["gzip", unzip],
  ["x-gzip", unzip],
  ["deflate", unzip],
  ["br", () => createBrotliDecompress({ finishFlush: constants.BROTLI_OPERATION_FLUSH })],
  ["zstd", () => createZstdDecompress({ params: { [constants.ZSTD_d_windowLogMax]: 23 } })],
]);

/** Never rejects. A body that is not text is described in parentheses. */
export async function responseText(body: Buffer, headers: IncomingHttpHeaders): Promise<string> {
  const encoding = headers["content-encoding"]?.toLowerCase() || "identity";
  const bytes = encoding === "identity" ? body : await decompressStart(body, encoding);
  if (bytes === undefined) return "(compressed data)";
  const text = decode(bytes.subarray(0, TEXT_BYTES_MAX), headers["content-type"]).replace(/\s+/g, " ").trim();
  return (text.match(NOT_TEXT)?.length ?? 0) > text.length * BINARY_SHARE ? "(binary data)" : text;
}

/** Stops after the first chunk of output, so that a small input cannot take much memory or time. */
async function decompressStart(body: Buffer, encoding: string): Promise<Buffer | undefined> {
  try {
    for await (const chunk of DECOMPRESSORS.get(encoding)?.().end(body) ?? []) return chunk;
  } catch {
    // Corrupt data is reported like an unknown encoding.
  }
  return undefined;
}

function decode(bytes: Buffer, contentType = ""): string {
  const charset = /charset="?(?!utf-?8)([\w-]+)/i.exec(contentType)?.[1];
  try {
    return charset === undefined ? bytes.toString() : new TextDecoder(charset).decode(bytes);
  } catch {
    return bytes.toString();
  }
}

/**
 * Hides fixed headers and tokens, which a target may quote in its response. Parts are hidden too, because the quote
 * may be truncated, escaped or without a prefix such as `Bearer`.
 */
export function withoutValues(text: string, values: readonly string[]): string {
  if (values.length === 0) return text;
  let shown = "";
  let hiddenUntil = -1;
  for (let at = 0; at < Math.min(text.length, REDACTED_LENGTH_MAX); at++) {
    const wasHidden = at <= hiddenUntil;
    for (const value of values) {
      const length = Math.min(QUOTED_LENGTH_MIN, value.length - value.lastIndexOf(" ") - 1);
      const isQuoted = at + length <= text.length && value.includes(text.slice(at, at + length));
      if (isQuoted) hiddenUntil = Math.max(hiddenUntil, at + length);
    }
    if (at >= hiddenUntil) shown += text[at];
    else if (!wasHidden) shown += "***";
  }
  return shown;
}

/** Describes a redirect's `Location` by its origin alone, because any other part of a URL can be a secret. */
export function redirectNote(location: string, requested: string): string {
  const url = URL.parse(location, requested);
  if (url === null || !/^https?:$/.test(url.protocol)) return "(redirect to an invalid URL)";
  const isSamePath = url.pathname === URL.parse(requested)?.pathname;
  return `(redirect to ${url.origin}, with ${isSamePath ? "the same" : "another"} path)`;
}
