/** Reads a `node:http` request, and leaves its body readable for the handler. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { shared } from "../shared.ts";
import { BodyBuffer, type BodyLimits, bodyIncomplete, bodyTimedOut } from "./body.ts";
import { digestOf, type RequestHead } from "./request.ts";

/** What frameworks add to a request. */
export interface NodeRequest extends IncomingMessage {
  /** The path before a router has cut it. */
  readonly originalUrl?: string;
  readonly body?: unknown;
  /** Where services keep the bytes of a body that is parsed. */
  readonly rawBody?: unknown;
}

export function headOf({ method = "", url = "", originalUrl, headers, headersDistinct }: NodeRequest): RequestHead {
  // Requests that a test injects into Fastify have the plain headers only.
  const keys = headersDistinct?.["idempotency-key"] ?? [headers["idempotency-key"] ?? []].flat();
  return { method, target: originalUrl ?? url, contentType: headers["content-type"] ?? "", keys };
}

const digests = shared("requestDigests", () => new WeakMap<object, Promise<Uint8Array>>());

/** Reads the body on the first call only. @throws {BadRequest} */
export function digestRequest(request: NodeRequest, response: ServerResponse, limits: BodyLimits): Promise<Uint8Array> {
  const digest =
    digests.get(request) ?? bodyOf(request, response, limits).then((body) => digestOf(headOf(request), body));
  digests.set(request, digest);
  return digest;
}

async function bodyOf(request: NodeRequest, response: ServerResponse, limits: BodyLimits): Promise<Uint8Array> {
  for (const kept of [request.rawBody, request.body]) if (kept instanceof Uint8Array) return kept;
  if (request.readableDidRead) {
    const { "content-length": length, "transfer-encoding": encoding } = request.headers;
    if (encoding === undefined && (length === undefined || length === "0")) return Buffer.alloc(0);
    throw new Error(PARSED);
  }
  if (response.destroyed || request.socket?.destroyed) throw bodyIncomplete();
  const buffer = new BodyBuffer(limits);
  // A pipelined response never closes if the connection breaks before its turn, but its request does.
  for (const message of [request, response]) message.once("close", () => buffer.release());
  return readAndPutBack(request, buffer);
}

const PARSED =
  "the request body was consumed before idempotencyKey could read it: put idempotencyKey before the body parser, " +
  "use express.json({ verify: keepBody }), or set the fingerprint option";

/** Whether the last byte is here. Requests that a test injects into Fastify are plain streams, which tell nobody. */
function hasCome(request: IncomingMessage): boolean {
  const { _readableState: state } = request as { readonly _readableState?: { readonly ended?: boolean } };
  return request.complete ?? state?.ended;
}

/** Reads all of the body, and leaves it in the request for whoever comes next. */
function readAndPutBack(request: IncomingMessage, buffer: BodyBuffer): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const leave = () => {
      clearTimeout(idle);
      request.off("readable", read).off("error", broken).off("close", broken);
    };
    const fail = (error: unknown) => {
      leave();
      buffer.release();
      request.resume(); // discard the rest, so that a client which is still sending gets to read the response
      reject(error);
    };
    const broken = () => fail(bodyIncomplete());
    const idle = setTimeout(() => fail(bodyTimedOut()), buffer.timeoutMs);
    const read = () => {
      try {
        idle.refresh();
        // Reading on after the last byte would end the stream, which then takes nothing back.
        while (request.readableLength > 0) buffer.add(request.read());
        if (!hasCome(request)) return;
        leave();
        const body = buffer.take();
        if (body.length > 0) request.unshift(body);
        resolve(body);
      } catch (error) {
        fail(error);
      }
    };
    request.on("readable", read).on("error", broken).on("close", broken);
    read();
  });
}
