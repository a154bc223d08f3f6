/** Expands the shape of an HTTP request into cases: the bytes to send, their fingerprint, and the expected response. */
import { createHash } from "node:crypto";

type Message = Readonly<Record<string, unknown>>;

interface Case {
  readonly call: { readonly http: Message };
  readonly sidecar?: readonly { readonly expect: Readonly<Record<string, Message>>; readonly answer: Message }[];
  readonly result: Message;
}

export interface Shape {
  readonly bytes: bigint;
  readonly framing: "none" | "length" | "chunked";
  /** The number of writes, and of chunks, for the body. Default 1. */
  readonly pieces?: bigint;
  /** The value of the header `X-Note`. A string is sent as UTF-8. */
  readonly note?: string | Uint8Array;
  /** The requests to send. Default: all but `too_large`, and no changed byte if there is no body. */
  readonly sends?: readonly Variant[];
}

type Variant = "unkeyed" | "first" | "retry" | "changed_start" | "changed_middle" | "changed_end" | "too_large";

const CONTENT_TYPE = "application/octet-stream";
/** Every byte value. Its length is prime, so that a lost or repeated buffer changes the body. */
const PATTERN = Uint8Array.from({ length: 257 }, (_, index) => index);
const STARTED = { outcome: "STARTED", attempt: { number: 1n, fencing_token: 7n, lease_ms: 30_000n } };
const REPLAY = { outcome: "REPLAY", record: { state: "SUCCEEDED", result: { metadata: { status: "201" } } } };

export function casesOfShape(shape: Shape, index: number): Case[] {
  const changed: Variant[] = shape.bytes > 0n ? ["changed_start", "changed_middle", "changed_end"] : [];
  const variants = shape.sends ?? ["unkeyed", "first", "retry", ...changed];
  return variants.map((variant) => caseOf(shape, variant, `shape-${index + 1}-${variant}`));
}

function caseOf(shape: Shape, variant: Variant, key: string): Case {
  const body = bodyOf(Number(shape.bytes), variant);
  const note = Buffer.from(shape.note ?? "plain");
  // Built only when the scenario is played, because it may be large.
  const wire = { toJSON: () => wireOf(shape, variant, { key, note, body: bodyOf(Number(shape.bytes), variant) }) };
  const call = { http: { key, wire, handler: { status: 201n } } };
  const handled = (): Message => {
    const received = createHash("sha256").update(note).update(body).digest("hex");
    return { status: 201n, headers: { "x-received": received }, replayed: false, handler_runs: 1n };
  };
  if (variant === "unkeyed") return { call, result: handled() };
  if (variant === "too_large") return { call, result: { status: 413n, handler_runs: 0n } };
  const payload = createHash("sha256").update(`POST /charges\n${CONTENT_TYPE}\n`).update(body).digest();
  const begin = { begin: { fingerprint: { payload } } };
  switch (variant) {
    case "first": {
      const complete = { expect: { complete: { kind: "SUCCEEDED" } }, answer: { outcome: "STORED" } };
      return { call, sidecar: [{ expect: begin, answer: STARTED }, complete], result: handled() };
    }
    case "retry": {
      const result = { status: 201n, replayed: true, handler_runs: 0n };
      return { call, sidecar: [{ expect: begin, answer: REPLAY }], result };
    }
    default: {
      const result = { status: 422n, handler_runs: 0n };
      return { call, sidecar: [{ expect: begin, answer: { outcome: "MISMATCH" } }], result };
    }
  }
}

function bodyOf(length: number, variant: Variant): Buffer {
  const body = Buffer.alloc(length, PATTERN);
  const offsets: Partial<Record<Variant, number>> = {
    changed_start: 0,
    changed_middle: length >> 1,
    changed_end: length - 1,
  };
  const offset = offsets[variant];
  if (offset !== undefined) body.writeUInt8(body.readUInt8(offset) ^ 1, offset);
  return body;
}

interface Content {
  readonly key: string;
  readonly note: Buffer;
  readonly body: Buffer;
}

/** The writes of the request, in base64. A retry has the other framing, another split and its headers in reverse. */
function wireOf(shape: Shape, variant: Variant, { key, note, body }: Content): string[] {
  const isRetry = variant === "retry";
  const otherFraming = shape.framing === "chunked" ? "length" : "chunked";
  const framing = isRetry ? otherFraming : shape.framing;
  const count = Number(shape.pieces ?? 1n) + (isRetry ? 1 : 0);
  const headers = [
    "Host: 127.0.0.1",
    "Connection: close",
    ...{ none: [], length: [`Content-Length: ${body.length}`], chunked: ["Transfer-Encoding: chunked"] }[framing],
    `Content-Type: ${CONTENT_TYPE}`,
    `X-Note: ${note.toString("latin1")}`,
    ...(variant === "unkeyed" ? [] : [`Idempotency-Key: ${key}`]),
  ];
  if (isRetry) headers.reverse();
  const head = ["POST /charges HTTP/1.1", ...headers, "", ""].join("\r\n");
  const writes = Array.from({ length: count }, (_, index) => {
    const offsetOf = (piece: number) => Math.floor((body.length * piece) / count);
    const piece = body.subarray(offsetOf(index), offsetOf(index + 1));
    const isChunk = framing === "chunked" && piece.length > 0;
    const before = (index === 0 ? head : "") + (isChunk ? `${piece.length.toString(16)}\r\n` : "");
    const after = (isChunk ? "\r\n" : "") + (framing === "chunked" && index === count - 1 ? "0\r\n\r\n" : "");
    return Buffer.concat([Buffer.from(before, "latin1"), piece, Buffer.from(after)]);
  });
  return writes.filter(({ length }) => length > 0).map((write) => write.toString("base64"));
}

/** The status and headers of the raw `response` that a driver returns for a call with `wire`. */
export function parseResponse(base64: string): Message {
  const [head = ""] = Buffer.from(base64, "base64").toString("latin1").split("\r\n\r\n");
  const [statusLine = "", ...lines] = head.split("\r\n");
  const headers = Object.fromEntries(lines.map((line) => line.toLowerCase().split(": ")));
  return { status: statusLine.split(" ")[1], headers, replayed: headers["idempotent-replayed"] === "true" };
}
