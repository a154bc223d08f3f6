/**
 * Stores an HTTP response as a record's result. The client libraries' middlewares use the same format, so that a
 * service can switch between a middleware and the guard.
 */
import { isUtf8 } from "node:buffer";
import type { IncomingMessage, ServerResponse } from "node:http";
import { promisify } from "node:util";
import { brotliDecompress, gunzip, inflate, zstdDecompress } from "node:zlib";
import type { Record as RecordMessage } from "../../api/gen/onceward/v1/Record.ts";
import type { Result__Output } from "../../api/gen/onceward/v1/Result.ts";
import { METADATA_BYTES_MAX } from "../../base/limits.ts";
import type { HttpRoute } from "../../config/http-routes.ts";
import { metadataBytes } from "../../domain/result.ts";
import { corsHeadersForError, EXPOSED_HEADERS } from "../http/cors.ts";
import { type RawHeaders, valuesOf, without } from "../http/headers.ts";
import { withoutRetry } from "../http/presets.ts";
import { PROBLEM_TYPE, presetText } from "../http/problem.ts";
import { upstreamAborted } from "./rejections.ts";

const STATUS = "status";
/** The metadata name that marks a response whose body is not stored: it was too long, or an event stream. */
const STREAMED = "streamed";
/** The metadata name that marks the guard's own 502, stored in place of a response. */
const OWN_ERROR = "guard-error";
const REPLAYED_HEADER: ReadonlySet<string> = new Set(["idempotent-replayed"]);
const HEADER = "header:";
/** The metadata prefix for a header whose value is not UTF-8. HTTP allows such values, but metadata does not. */
const HEADER_BASE64 = "header-base64:";
/** Headers that are specific to one response or one client, and must not be replayed. */
const NOT_STORED: ReadonlySet<string> = new Set([
  "authorization",
  "content-length",
  "date",
  "set-cookie",
  "trailer",
  "www-authenticate",
]);
/** Maximum size to which a stored body is decompressed for a client, bytes. */
const UNPACKED_BYTES_MAX = 32 * 1024 * 1024;

const UNPACK: Readonly<Record<string, (body: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>>> = {
  gzip: promisify(gunzip),
  "x-gzip": promisify(gunzip),
  deflate: promisify(inflate),
  br: promisify(brotliDecompress),
  zstd: promisify(zstdDecompress),
};

type HttpResult = Pick<Result__Output, "body" | "contentType" | "metadata">;

interface EndedResponse {
  readonly status: number;
  /** Without the hop-by-hop headers. */
  readonly headers: RawHeaders;
  /** Undefined if the body was too long to keep, or was an event stream. */
  readonly body: Buffer | undefined;
}

/**
 * Converts a response to a result, with lowercase header names. If the headers exceed a record's metadata limit, the
 * longest are left out.
 */
export function toHttpResult({ status, headers, body }: EndedResponse): HttpResult {
  const values = new Map<string, string[]>();
  let contentType = "";
  for (let n = 0; n + 1 < headers.length; n += 2) {
    const name = headers[n] ?? "";
    const value = headers[n + 1] ?? "";
    const lower = name.toLowerCase();
    if (NOT_STORED.has(lower)) continue;
    if (lower === "content-type") contentType = value;
    const known = values.get(lower);
    if (known === undefined) values.set(lower, [value]);
    else known.push(value);
  }
  const stored = [...values].map(([header, all]) => {
    const entry = storedHeader(header, all.join("\n"));
    return { name: entry[0], value: entry[1], bytes: metadataBytes([entry]) };
  });
  const metadata: Record<string, string> = {};
  metadata[STATUS] = String(status);
  if (body === undefined) metadata[STREAMED] = "true";
  let bytes = metadataBytes(Object.entries(metadata));
  for (const header of stored.sort((a, b) => a.bytes - b.bytes)) {
    bytes += header.bytes;
    if (bytes <= METADATA_BYTES_MAX) metadata[header.name] = header.value;
  }
  return { body: body ?? Buffer.alloc(0), contentType, metadata };
}

/** Node represents each byte of a header as one Latin-1 character. */
function storedHeader(name: string, text: string): readonly [string, string] {
  if (/^[\t -~\n]*$/.test(text)) return [HEADER + name, text];
  const bytes = Buffer.from(text, "latin1");
  return isUtf8(bytes) ? [HEADER + name, bytes.toString()] : [HEADER_BASE64 + name, bytes.toString("base64")];
}

/** The 502 that is stored if the upstream sent no complete response and the route has `ambiguous: store`. */
export function upstreamAbortedResult(request: IncomingMessage, { preset }: HttpRoute): HttpResult {
  const { status, contentType, text } = presetText(request, upstreamAborted("store"), preset);
  const result = toHttpResult({ status, headers: ["Content-Type", contentType], body: Buffer.from(text) });
  return { ...result, metadata: { ...result.metadata, [OWN_ERROR]: "true" } };
}

/**
 * Recognizes the guard's own 502 as earlier versions stored it: without `OWN_ERROR`, and always as problem+json, even
 * if the route's preset has another error format.
 */
function isLegacyOwnError(result: RecordMessage["result"]): boolean {
  const { metadata = {}, contentType, body = "" } = result ?? {};
  if (metadata[STATUS] !== "502" || contentType !== PROBLEM_TYPE || OWN_ERROR in metadata) return false;
  return Buffer.from(body as Uint8Array).includes("/guard.md#service-broke-off");
}

/** Clients follow these redirects with the same method, body and key. */
export function repeatsRequest(status: number): boolean {
  return status === 307 || status === 308;
}

/** The `Location` of a stored 307 or 308. */
export function storedRedirect(result: RecordMessage["result"]): string | undefined {
  const { metadata = {} } = result ?? {};
  if (!repeatsRequest(Number(metadata[STATUS]))) return undefined;
  return Object.entries(metadata).find(([name]) => name.toLowerCase() === `${HEADER}location`)?.[1];
}

/** Replays a stored response. Returns false, and sends nothing, if the response was not stored. */
export async function replayResponse(
  request: IncomingMessage,
  response: ServerResponse,
  record: RecordMessage,
  route: HttpRoute,
): Promise<boolean> {
  const result = isLegacyOwnError(record.result) ? upstreamAbortedResult(request, route) : record.result;
  const { metadata = {}, body = "", contentType = "" } = result ?? {};
  // A result that an operator set with Resolve may have a body but no status. It is replayed as 200.
  const isPlain = record.state === "SUCCEEDED" && body.length > 0 && !record.result?.omitted?.includes("metadata");
  const status = Number(metadata[STATUS] ?? (isPlain ? 200 : 0));
  if (!(status >= 200 && status <= 999) || metadata[STREAMED] !== undefined || record.resultOmitted) return false;
  const headers: string[] = [];
  for (const [name, text] of Object.entries(metadata)) {
    if (name.startsWith(HEADER)) addHeader(headers, name.slice(HEADER.length), Buffer.from(text).toString("latin1"));
    else if (name.startsWith(HEADER_BASE64))
      addHeader(headers, name.slice(HEADER_BASE64.length), Buffer.from(text, "base64").toString("latin1"));
  }
  const hasType = valuesOf(headers, "content-type").length > 0;
  if (!hasType && /^[ -~]+$/.test(contentType)) headers.push("Content-Type", contentType);
  const readable = await readableBody(request, headers, Buffer.from(body as Uint8Array));
  if (response.closed) return true;
  const length = status === 204 || status === 304 ? [] : ["Content-Length", String(readable.body.length)];
  const cors = OWN_ERROR in metadata ? corsHeadersForError(request, route.key) : [];
  const sent = [
    ...exposed(without(readable.headers, REPLAYED_HEADER)),
    ...cors,
    ...length,
    "Idempotent-Replayed",
    "true",
  ];
  response.writeHead(status, status < 400 ? sent : [...withoutRetry(sent, route.preset)]);
  response.end(readable.body);
  return true;
}

function addHeader(headers: string[], name: string, text: string): void {
  for (const value of text.split("\n")) headers.push(name, value);
}

/** Decompresses a stored body if the retry does not accept the encoding that the first request accepted. */
async function readableBody(request: IncomingMessage, headers: string[], body: Buffer) {
  const index = headers.findIndex((name, n) => n % 2 === 0 && name.toLowerCase() === "content-encoding");
  const coding = headers[index + 1]?.trim().toLowerCase() ?? "";
  const unpack = index >= 0 && Object.hasOwn(UNPACK, coding) ? UNPACK[coding] : undefined;
  if (unpack === undefined || body.length === 0 || accepts(request, coding)) return { headers, body };
  try {
    const plain = await unpack(body, { maxOutputLength: UNPACKED_BYTES_MAX });
    return { headers: headers.toSpliced(index, 2), body: plain };
  } catch {
    return { headers, body };
  }
}

function accepts({ headers }: IncomingMessage, coding: string): boolean {
  const given = headers["accept-encoding"];
  if (given === undefined) return false;
  const wanted = String(given)
    .toLowerCase()
    .split(",")
    .map((part) => part.split(";").map((one) => one.trim()));
  const found =
    wanted.find(([name]) => name === coding || (coding === "x-gzip" && name === "gzip")) ??
    wanted.find(([name]) => name === "*");
  return found !== undefined && !found.slice(1).some((weight) => /^q=0(\.0*)?$/.test(weight));
}

/** Lets cross-origin pages read the guard's headers, if the upstream allows them to read the response. */
function exposed(headers: readonly string[]): readonly string[] {
  const isCrossOrigin = headers.some((name, n) => n % 2 === 0 && name.toLowerCase() === "access-control-allow-origin");
  return isCrossOrigin ? [...headers, "Access-Control-Expose-Headers", EXPOSED_HEADERS] : headers;
}
