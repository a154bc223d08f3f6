/**
 * Requests that switch protocols, such as WebSockets. They are never guarded, because they have no response to replay.
 */
import { type IncomingMessage, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { contain } from "./contain.ts";
import { INVALID_REQUEST, noResponse } from "./forward.ts";
import { endToEnd, type RawHeaders } from "./headers.ts";
import { type Problem, problemResponse } from "./problem.ts";
import { tryRequest } from "./send.ts";
import { endServerSpan } from "./trace.ts";
import type { Upstream } from "./upstream.ts";

const CLOSE: RawHeaders = ["Connection", "close"];

type Head = Pick<IncomingMessage, "statusCode" | "statusMessage" | "rawHeaders">;

/**
 * True if a request may switch its connection's protocol. An offer to switch to HTTP/2 is ignored, because all later
 * requests would bypass the guard. The client then continues with HTTP/1.1. Java's HttpClient makes this offer by
 * default.
 */
export function mayUpgrade({ headers }: IncomingMessage): boolean {
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
  return !hasBody && !/^\s*h2c?\b/i.test(headers.upgrade ?? "");
}

/**
 * Forwards the request, and after the switch all bytes in both directions. `first` has the bytes that the client sent
 * right after its headers.
 */
export function passUpgrade(request: IncomingMessage, socket: Socket, upstream: Upstream, first: Buffer): void {
  const { method = "GET", url: path = "/", rawHeaders, headers } = request;
  let hasResponded = false;
  // The span covers the handshake, because the connection can stay open for days.
  const writeHead = (head: Head, more: RawHeaders) => {
    hasResponded = true;
    socket.write(headOf(head, more), "latin1");
    endServerSpan(request, { status: head.statusCode, isComplete: true });
  };
  const fail = (problem: Problem) => {
    if (!hasResponded) {
      const { status, headers: own, text } = problemResponse(request, problem);
      writeHead({ statusCode: status, statusMessage: STATUS_CODES[status], rawHeaders: [...own] }, CLOSE);
      socket.write(text);
    }
    socket.destroySoon();
  };
  const sent = [...endToEnd(rawHeaders), "Connection", "Upgrade", "Upgrade", headers.upgrade ?? ""];
  const outgoing = tryRequest(upstream, { method, path, headers: sent, inbound: request });
  if ("sent" in outgoing) {
    fail(INVALID_REQUEST);
    return;
  }
  socket.once("close", () => {
    endServerSpan(request, { status: undefined, isComplete: false });
    outgoing.destroy();
  });
  // Node leaves this socket half open when the client disconnects. Before the switch, close it completely instead.
  const disconnect = () => void socket.destroy();
  socket.once("end", disconnect);
  const onUpgrade = (upstreamResponse: IncomingMessage, upstreamSocket: Socket, firstBack: Buffer) => {
    socket.off("end", disconnect);
    upstreamSocket.on("error", () => socket.destroy()).once("close", () => socket.destroySoon());
    socket.once("close", () => upstreamSocket.destroy());
    writeHead(upstreamResponse, ["Connection", "Upgrade", "Upgrade", upstreamResponse.headers.upgrade ?? ""]);
    if (firstBack.length > 0) socket.write(firstBack);
    if (first.length > 0) upstreamSocket.write(first);
    upstreamSocket.pipe(socket).pipe(upstreamSocket);
  };
  // The upstream may decline the switch. Further requests on the connection would bypass the guard, so it is closed.
  const onResponse = (upstreamResponse: IncomingMessage) => {
    writeHead(upstreamResponse, CLOSE);
    socket.resume();
    upstreamResponse.once("close", () => socket.destroySoon()).pipe(socket);
  };
  outgoing.on("upgrade", contain(socket, onUpgrade)).on("response", contain(socket, onResponse));
  outgoing.on(
    "error",
    contain(socket, (error) => fail(noResponse(error))),
  );
  outgoing.end();
}

function headOf({ statusCode, statusMessage, rawHeaders }: Head, more: RawHeaders): string {
  const headers = [...endToEnd(rawHeaders), ...more];
  const lines = headers.flatMap((name, n) => (n % 2 === 0 ? [`${name}: ${headers[n + 1]}\r\n`] : []));
  return `HTTP/1.1 ${statusCode} ${statusMessage}\r\n${lines.join("")}\r\n`;
}
