import type { ClientRequest, IncomingMessage } from "node:http";
import { type RawHeaders, valuesOf } from "./headers.ts";
import type { ServiceRequest, Upstream } from "./upstream.ts";

/** The upstream's buffered response. */
export interface ServiceAnswer {
  readonly status: number;
  readonly headers: RawHeaders;
  readonly body: Buffer;
  /** False if the body was aborted or exceeded the limit. `body` then has only its beginning. */
  readonly complete: boolean;
}

/** The upstream did not respond. `sent` is false if the request certainly did not reach it. */
export interface ServiceSilence {
  readonly sent: boolean;
  readonly error: NodeJS.ErrnoException;
}

/** Errors that mean that no connection was established. */
const NEVER_SENT: ReadonlySet<string> = new Set([
  ...["ECONNREFUSED", "ENOENT", "EACCES", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH", "EADDRNOTAVAIL"],
]);

/** System calls that run before anything is sent. A connect timeout is recognized this way. */
const BEFORE_SENDING: ReadonlySet<string | undefined> = new Set(["connect", "getaddrinfo"]);

/** False if the request certainly was not sent. If several addresses were tried, that must hold for each. */
export function wasSent(error: NodeJS.ErrnoException): boolean {
  const tries: readonly NodeJS.ErrnoException[] = error instanceof AggregateError ? error.errors : [error];
  return !tries.every(({ code = "", syscall }) => NEVER_SENT.has(code) || BEFORE_SENDING.has(syscall));
}

/**
 * For a request that closes with neither a response nor an error, as after a protocol switch that was not requested.
 */
export const NO_ANSWER: ServiceSilence = {
  sent: true,
  error: Object.assign(new Error("the connection ended without a response"), { code: "ECONNRESET" }),
};

interface SendOptions {
  readonly body: Buffer;
  /** How much of the response body is kept, bytes. */
  readonly answerMax: number;
  /** Closes the connection. The upstream may still execute the request. */
  readonly signal?: AbortSignal;
}

/** Starts a request, or reports it as not sent. Node's HTTP server accepts a few requests that its client refuses. */
export function tryRequest(
  upstream: Upstream,
  request: ServiceRequest,
  signal?: AbortSignal,
): ClientRequest | ServiceSilence {
  try {
    signal?.throwIfAborted();
    return upstream.request(request, signal);
  } catch (error) {
    return { sent: false, error: error as NodeJS.ErrnoException };
  }
}

/**
 * Sends a request and buffers the response, independently of any client connection. Never rejects. The headers must
 * not include `Content-Length` or `Transfer-Encoding`.
 */
export function send(
  upstream: Upstream,
  { headers, ...head }: ServiceRequest,
  { body, answerMax, signal }: SendOptions,
): Promise<ServiceAnswer | ServiceSilence> {
  const host = valuesOf(headers, "host").length === 0 ? ["Host", upstream.host] : [];
  const framing = ["Content-Length", String(body.length)];
  return new Promise((resolve) => {
    const outgoing = tryRequest(upstream, { ...head, headers: [...host, ...headers, ...framing] }, signal);
    if ("sent" in outgoing) return resolve(outgoing);
    let answer: IncomingMessage | undefined;
    outgoing.once("response", (incoming) => {
      answer = incoming;
      void collect(incoming, answerMax).then(resolve);
    });
    outgoing.on("error", (error) => {
      if (answer === undefined) resolve({ sent: wasSent(error), error });
    });
    outgoing.once("close", () => {
      if (answer === undefined) resolve(NO_ANSWER);
    });
    outgoing.end(body);
  });
}

async function collect(answer: IncomingMessage, answerMax: number): Promise<ServiceAnswer> {
  const pieces: Buffer[] = [];
  let length = 0;
  try {
    for await (const piece of answer.iterator({ destroyOnReturn: false })) {
      length += piece.length;
      if (length <= answerMax) pieces.push(piece);
    }
  } catch {
    // The response was aborted, which `complete` reports.
  }
  const { statusCode: status = 0, rawHeaders: headers, complete } = answer;
  return { status, headers, body: Buffer.concat(pieces), complete: complete && length <= answerMax };
}
