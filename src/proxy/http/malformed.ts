/**
 * Rejects invalid HTTP. The upstream might parse it differently, and find in it a second request that the guard has not
 * seen.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { runAfter } from "../../base/wait.ts";
import type { Telemetry } from "../../telemetry/telemetry.ts";
import { PROBLEM_TYPE, type ProblemName, problemText } from "./problem.ts";
import { endServerSpan, traceUnparsed } from "./trace.ts";

/**
 * How long further input is read and discarded before the connection is closed, ms. Closing it immediately would cause
 * a TCP reset, and the client might not read the error.
 */
const DRAIN_MS_MAX = 500;

const MISSING_CR = "A line of the request ends without a carriage return. End each line with CR LF.";
const TWO_LENGTHS =
  "The request declares its body length twice. Send one Content-Length, or Transfer-Encoding: chunked.";

/** The error text and its fix for each error code of Node's parser. */
const ERROR_TEXTS: Readonly<Record<string, string>> = {
  HPE_UNEXPECTED_CONTENT_LENGTH: TWO_LENGTHS,
  HPE_INVALID_CONTENT_LENGTH: "Content-Length is invalid or conflicts with Transfer-Encoding. Send one of them.",
  HPE_INVALID_TRANSFER_ENCODING: "Transfer-Encoding is not chunked or conflicts with Content-Length. Send one of them.",
  HPE_CR_EXPECTED: MISSING_CR,
  HPE_LF_EXPECTED: "A line of the request contains a bare carriage return. End each line with CR LF.",
  HPE_INVALID_VERSION: "The request line must end with HTTP/1.1 or HTTP/1.0, and CR LF.",
  HPE_INVALID_HEADER_TOKEN:
    "A header is folded, has a space before its colon, or contains an invalid character. Send each header as " +
    "name: value in one line.",
  HPE_PAUSED_H2_UPGRADE: "HTTP/2 is not supported. Configure the client or load balancer to use HTTP/1.1.",
  HPE_INVALID_METHOD: "The request is not valid HTTP/1.1. Use http:// instead of https://, and check the method.",
  HPE_HEADER_OVERFLOW: "The request headers are too large. Send fewer or shorter cookies.",
};
const DEFAULT_TEXT = "The request is not valid HTTP/1.1.";
const STATUS_LINES: Partial<Readonly<Record<ProblemName, string>>> = {
  head_too_long: "431 Request Header Fields Too Large",
  request_timeout: "408 Request Timeout",
};

/** If the parser rejects a request, responds with the reason and closes the connection. */
export function rejectMalformed(server: Server, { http, tracing }: Pick<Telemetry, "http" | "tracing">): void {
  /** The latest unfinished response on each connection. Once it has started to be sent, no error can be written. */
  const responses = new WeakMap<Duplex, ServerResponse | undefined>();
  const rejected = new WeakSet<Duplex>();
  // Drops a finished response. Otherwise each idle connection would keep its last request and response in memory.
  function dropResponse(this: ServerResponse): void {
    if (responses.get(this.req.socket) === this) responses.set(this.req.socket, undefined);
  }
  server.prependListener("request", (request: IncomingMessage, response: ServerResponse) => {
    responses.set(request.socket, response.on("finish", dropResponse));
  });
  server.on("clientError", ({ code = "" }: NodeJS.ErrnoException, socket) => {
    if (rejected.has(socket)) return;
    rejected.add(socket);
    const response = responses.get(socket);
    const isResponding = response?.headersSent === true && !response.writableFinished;
    if (!socket.writable || isResponding || code === "ECONNRESET") {
      socket.destroy();
      return;
    }
    http.count("refused");
    const { status, text } = malformedResponse(code);
    socket.end(text);
    if (response?.headersSent === false) endServerSpan(response.req, { status, isComplete: true });
    else traceUnparsed(tracing, status);
    socket.once(
      "close",
      runAfter(DRAIN_MS_MAX, () => socket.destroy()),
    );
  });
}

/** True if the body's end cannot be determined. The parser rejects such a request, but only after emitting it. */
export function hasUnknownEnd({ headers }: IncomingMessage): boolean {
  const coding = headers["transfer-encoding"];
  return coding !== undefined && !/(^|,)\s*chunked\s*$/i.test(coding);
}

function malformedResponse(code: string): { readonly status: number; readonly text: string } {
  const name = code === "HPE_HEADER_OVERFLOW" ? "head_too_long" : code === TIMEOUT ? "request_timeout" : "bad_request";
  const detail = code === TIMEOUT ? "Timed out waiting for the request headers. Retry the request." : ERROR_TEXTS[code];
  const { status, text } = problemText({ name, detail: detail ?? DEFAULT_TEXT });
  const head = [`HTTP/1.1 ${STATUS_LINES[name] ?? "400 Bad Request"}`, `Content-Type: ${PROBLEM_TYPE}`];
  const lines = [...head, `Content-Length: ${Buffer.byteLength(text)}`, "Connection: close", "", text];
  return { status, text: lines.join("\r\n") };
}

const TIMEOUT = "ERR_HTTP_REQUEST_TIMEOUT";
