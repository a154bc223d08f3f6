/** Streams a request to the upstream without deduplication, and streams the response back to the client. */
import type { ClientRequest, IncomingMessage, ServerResponse } from "node:http";
import { contain } from "./contain.ts";
import { endToEnd, type RawHeaders, without } from "./headers.ts";
import { endAfterUpload, passInformational, passOn, TRAILER, writeResponseHead } from "./pass-on.ts";
import { type Problem, sendProblem } from "./problem.ts";
import { NO_RESPONSE, wasSent } from "./send.ts";
import type { Upstream } from "./upstream.ts";

/** Methods that change nothing, so that the upstream request can be aborted if the client disconnects. */
const SAFE = /^(GET|HEAD|OPTIONS|TRACE)$/;
const EXPECT: ReadonlySet<string> = new Set(["expect"]);

/** Node's HTTP server accepts a few requests that Node's HTTP client refuses to send. */
export const INVALID_REQUEST: Problem = {
  name: "bad_request",
  detail: "The path or a header has an invalid character.",
};

export interface ForwardOptions {
  /** The path and query for the upstream; by default the request's own. */
  readonly path?: string;
  /** The request's body, if it has already been read. */
  readonly body?: Buffer;
  /** Called with each piece of the request's body as it is forwarded. */
  readonly onBody?: (piece: Buffer) => void;
  /** Changes the response headers before the client gets them. */
  readonly editHeaders?: (headers: RawHeaders) => RawHeaders;
}

/** How a forwarded request ended. `status` is undefined if the upstream did not respond. */
export interface ForwardEnd {
  readonly status: number | undefined;
  /** The response headers, if there was a response. */
  readonly headers?: RawHeaders | undefined;
  /** False if the response was aborted, by the upstream or by the client. */
  readonly complete: boolean;
  /** False if the request certainly did not reach the upstream. */
  readonly isSent: boolean;
}

/**
 * Forwards a request, and streams the response to the client. It never rejects. If the client disconnects, a request
 * with an unsafe method continues until the upstream has responded.
 */
export function forward(
  request: IncomingMessage,
  response: ServerResponse,
  upstream: Upstream,
  options: ForwardOptions = {},
): Promise<ForwardEnd> {
  return new Promise((resolve) => {
    const outgoing = startRequest(response, upstream, options);
    if (outgoing === undefined) {
      sendProblem(response, INVALID_REQUEST);
      resolve({ status: undefined, complete: false, isSent: false });
      return;
    }
    let upstreamResponse: IncomingMessage | undefined;
    const end = (isSent: boolean) => {
      resolve({
        status: upstreamResponse?.statusCode,
        headers: upstreamResponse?.rawHeaders,
        complete: upstreamResponse?.complete === true,
        isSent,
      });
    };
    const onResponse = (incoming: IncomingMessage) => {
      upstreamResponse = incoming;
      incoming.once("close", () => end(true));
      if (!request.complete) abortWithClient(request, outgoing);
      forwardResponse(incoming, response, options.editHeaders?.(endToEnd(incoming.rawHeaders)));
    };
    outgoing.on(
      "information",
      contain(response, (information) => passInformational(response, information)),
    );
    outgoing.on("response", contain(response, onResponse));
    const fail = (error: NodeJS.ErrnoException) => {
      // A server that closes before reading the whole upload resets the connection, but its response is still valid.
      if (upstreamResponse?.complete) return;
      if (upstreamResponse === undefined) sendProblem(response, noResponse(error));
      else response.destroy();
      end(wasSent(error));
    };
    outgoing.on("error", fail);
    outgoing.once("close", () => {
      if (upstreamResponse === undefined) fail(NO_RESPONSE.error);
    });
    response.once("close", () => {
      if (!response.writableFinished) onClientDisconnect(request, outgoing, upstreamResponse);
    });
  });
}

/** The error for a forwarded request that got no valid response. A retry is safe only if the request was never sent. */
export function noResponse(error: NodeJS.ErrnoException): Problem {
  const code = error.code ?? "unknown";
  if (wasSent(error)) {
    const detail = `The upstream service sent no valid response (${code}), so the outcome is unknown.`;
    return { name: "service_broke_off", detail, retry: "unknown" };
  }
  const detail = `The upstream service did not respond (${code}). Check that it is running.`;
  return { name: "service_unreachable", detail };
}

/**
 * Aborts the upstream request if the client disconnects during its upload. It listens on the socket, because the
 * client's request emits no event for that once its response has ended.
 */
function abortWithClient(request: IncomingMessage, outgoing: ClientRequest): void {
  const { socket } = request;
  const abort = () => request.complete || outgoing.destroy();
  socket.once("close", abort);
  outgoing.once("close", () => socket.off("close", abort));
}

/** Starts the upstream request. Returns undefined if Node refuses to send it. */
function startRequest(client: ServerResponse, upstream: Upstream, options: ForwardOptions): ClientRequest | undefined {
  const { req: request } = client;
  const { path = request.url ?? "/", body, onBody } = options;
  const { method = "GET", rawHeaders } = request;
  // Node rejects `Trailer` unless the body is chunked.
  const hasStrayTrailer = request.headers.trailer !== undefined && request.headers["transfer-encoding"] === undefined;
  const headers = hasStrayTrailer ? without(endToEnd(rawHeaders), TRAILER) : endToEnd(rawHeaders);
  if (request.headers.host === undefined && request.httpVersionMinor === 0) headers.push("Host", upstream.host);
  const coding = request.headers["transfer-encoding"];
  const hasBody = coding !== undefined || Number(request.headers["content-length"] ?? 0) > 0;
  try {
    if (body !== undefined) {
      const known = without(headers, new Set(["content-length", "expect", "trailer"]));
      known.push("Content-Length", `${body.length}`);
      const outgoing = upstream.request({ method, path, headers: known, inbound: request });
      outgoing.end(body);
      return outgoing;
    }
    if (coding !== undefined) headers.push("Transfer-Encoding", coding);
    else if (
      !hasBody &&
      request.headers["content-length"] === undefined &&
      !/^(GET|HEAD|DELETE|OPTIONS|TRACE)$/.test(method)
    )
      headers.push("Content-Length", "0");
    const sent = hasBody ? headers : without(headers, EXPECT);
    const outgoing = upstream.request({ method, path, headers: sent, inbound: request });
    if (hasBody) passOn(request, outgoing, { client, onPiece: onBody });
    else outgoing.end();
    return outgoing;
  } catch {
    return undefined;
  }
}

/** Streams a response to the client. If the client cannot get it, it is read to its end and discarded. */
function forwardResponse(upstreamResponse: IncomingMessage, response: ServerResponse, headers?: RawHeaders): void {
  if (response.closed || response.headersSent) {
    upstreamResponse.resume();
    return;
  }
  writeResponseHead(response, upstreamResponse, headers);
  // If the connection closes after this response, its end waits for the client to finish uploading.
  const closesEarly = !response.shouldKeepAlive && !response.req.complete;
  passOn(upstreamResponse, response, {
    client: response,
    end: closesEarly ? () => endAfterUpload(response, true) : undefined,
  });
}

/** Handles a disconnected client. A response without a length is aborted, because it may never end. */
function onClientDisconnect(
  request: IncomingMessage,
  outgoing: ClientRequest,
  upstreamResponse: IncomingMessage | undefined,
): void {
  const isBounded = upstreamResponse?.headers["content-length"] !== undefined;
  if (SAFE.test(request.method ?? "") || (upstreamResponse !== undefined && !isBounded)) outgoing.destroy();
  else upstreamResponse?.resume();
}
