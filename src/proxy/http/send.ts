import type { ClientRequest, IncomingMessage } from "node:http";
import { type RawHeaders, valuesOf } from "./headers.ts";
import type { ServiceRequest, Upstream } from "./upstream.ts";

/** The service's answer as a whole. */
export interface ServiceAnswer {
  readonly status: number;
  readonly headers: RawHeaders;
  readonly body: Buffer;
  /** False where the body broke off, or is longer than was asked for: `body` is what came before. */
  readonly complete: boolean;
}

/** There was no answer. `sent` is false where the request certainly has not reached the service. */
export interface ServiceSilence {
  readonly sent: boolean;
  readonly error: NodeJS.ErrnoException;
}

/** Errors of connections that were never there. */
const NEVER_SENT: ReadonlySet<string> = new Set([
  ...["ECONNREFUSED", "ENOENT", "EACCES", "ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH", "EADDRNOTAVAIL"],
]);

/** Calls of the system that fail before anything can be sent, such as when a connection takes too long. */
const BEFORE_SENDING: ReadonlySet<string | undefined> = new Set(["connect", "getaddrinfo"]);

/** @param error where several addresses were tried, that of all tries together */
export function wasSent(error: NodeJS.ErrnoException): boolean {
  const tries: readonly NodeJS.ErrnoException[] = error instanceof AggregateError ? error.errors : [error];
  return !tries.every(({ code = "", syscall }) => NEVER_SENT.has(code) || BEFORE_SENDING.has(syscall));
}

/** What Node does not report: a service that changes the protocol, though nobody has asked for it, gives no answer. */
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

/** Starts a request, or reports it as not sent: Node's parser accepts a few requests that its client rejects. */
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
    // It broke off, which `complete` says.
  }
  const { statusCode: status = 0, rawHeaders: headers, complete } = answer;
  return { status, headers, body: Buffer.concat(pieces), complete: complete && length <= answerMax };
}
