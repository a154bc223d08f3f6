/** Refuses what is no request. A service behind might read it otherwise, and find two requests in it. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { runAfter } from "../../base/wait.ts";
import type { HttpAnswers } from "../../telemetry/http-answers.ts";
import { PROBLEM_TYPE, type ProblemName, problemText } from "./problem.ts";

/** How long what follows is thrown away, ms: who is cut off while it sends does not read why. */
const REST_MS_MAX = 500;

const LINES = "A line of the request ends without a carriage return: end each with CR LF.";
const LENGTHS = "The request says twice how long its body is: send one Content-Length, or Transfer-Encoding: chunked.";

/** By the parser's codes: what is wrong, and what mends it. */
const MENDS: Readonly<Record<string, string>> = {
  HPE_UNEXPECTED_CONTENT_LENGTH: LENGTHS,
  HPE_INVALID_CONTENT_LENGTH: "Content-Length is no number, or stands beside Transfer-Encoding: send one of them.",
  HPE_INVALID_TRANSFER_ENCODING: "Transfer-Encoding is not chunked, or stands beside Content-Length: send one of them.",
  HPE_CR_EXPECTED: LINES,
  HPE_LF_EXPECTED: "A carriage return stands within a line of the request: end each with CR LF.",
  HPE_INVALID_VERSION: "The first line of the request must end with HTTP/1.1 or HTTP/1.0, and CR LF.",
  HPE_INVALID_HEADER_TOKEN:
    "A header goes on in the next line, has a space before its colon, or a character that headers cannot have: write " +
    "each as name: value in one line.",
  HPE_PAUSED_H2_UPGRADE: "This address speaks HTTP/1.1: have the client, or the proxy in front, use that.",
  HPE_INVALID_METHOD: "This is no request of HTTP/1.1: write http:// for https://, or look which method is sent.",
  HPE_HEADER_OVERFLOW: "The request's headers are too long: send fewer or shorter cookies.",
};
const OTHER = "This is no request of HTTP/1.1.";
const STATUS_LINES: Partial<Readonly<Record<ProblemName, string>>> = {
  head_too_long: "431 Request Header Fields Too Large",
  request_timeout: "408 Request Timeout",
};

/** Answers what the parser refuses with the reason, and ends the connection. */
export function refuseMalformed(server: Server, answers: HttpAnswers): void {
  /** The last response on each connection: where it has begun, nothing can be written between. */
  const responses = new WeakMap<Duplex, ServerResponse>();
  const refused = new WeakSet<Duplex>();
  server.prependListener("request", (request: IncomingMessage, response: ServerResponse) => {
    responses.set(request.socket, response);
  });
  server.on("clientError", ({ code = "" }: NodeJS.ErrnoException, socket) => {
    if (refused.has(socket)) return;
    refused.add(socket);
    const response = responses.get(socket);
    const isAnswering = response?.headersSent === true && !response.writableFinished;
    if (!socket.writable || isAnswering || code === "ECONNRESET") {
      socket.destroy();
      return;
    }
    answers.count("refused");
    socket.end(malformedAnswer(code));
    socket.once(
      "close",
      runAfter(REST_MS_MAX, () => socket.destroy()),
    );
  });
}

/** Whether the end of a request's body cannot be told. The parser refuses it, but only after its head. */
export function hasUnknownEnd({ headers }: IncomingMessage): boolean {
  const coding = headers["transfer-encoding"];
  return coding !== undefined && !/(^|,)\s*chunked\s*$/i.test(coding);
}

function malformedAnswer(code: string): string {
  const name = code === "HPE_HEADER_OVERFLOW" ? "head_too_long" : code === TIMEOUT ? "request_timeout" : "bad_request";
  const detail = code === TIMEOUT ? "The request's headers did not come in time: send them at once." : MENDS[code];
  const { text } = problemText({ name, detail: detail ?? OTHER });
  const head = [`HTTP/1.1 ${STATUS_LINES[name] ?? "400 Bad Request"}`, `Content-Type: ${PROBLEM_TYPE}`];
  return [...head, `Content-Length: ${Buffer.byteLength(text)}`, "Connection: close", "", text].join("\r\n");
}

const TIMEOUT = "ERR_HTTP_REQUEST_TIMEOUT";
