/** Serves HTTP/1.1 and cleartext HTTP/2 on one listener, because an HTTP/2 proxy also checks health over HTTP/2. */
import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import { createServer as createHttp2Server, Http2ServerResponse } from "node:http2";
import type { Socket } from "node:net";

export interface Request {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** How every connection in HTTP/2 begins; no method of HTTP/1.1 does. */
const PREFACE = "PRI";
/** How long a connection may be open without a request, ms. */
const IDLE_MS_MAX = 60_000;

export interface VersionedServer {
  readonly server: Server;
  /** Takes no new connection, and breaks off those that are open. */
  stop(): Promise<void>;
}

export function serveBothVersions(answerTo: (request: Request) => Answer): VersionedServer {
  const respond = (request: Request, response: Response) => {
    const { status, headers, body } = answerTo(request);
    if (body === "" && response instanceof Http2ServerResponse) {
      // gRPC reads a status from the headers only if their frame ends the stream.
      if (!response.stream.closed) response.stream.respond({ ":status": status, ...headers }, { endStream: true });
      return;
    }
    response.writeHead(status, { ...headers, "content-length": Buffer.byteLength(body) });
    response.end(body);
  };
  const server = createServer(respond);
  const http2 = createHttp2Server(respond);
  http2.on("session", (session) => session.setTimeout(IDLE_MS_MAX, () => session.close()));
  http2.on("sessionError", () => {});
  const sockets = new Set<Socket>();
  const [acceptHttp1] = server.listeners("connection");
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    recognise(socket, (isHttp2) => {
      if (isHttp2) http2.emit("connection", socket);
      else acceptHttp1?.call(server, socket);
    });
  });
  return {
    server,
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of sockets) socket.destroy();
      }),
  };
}

/** A response of HTTP/1 or HTTP/2. */
interface Response {
  writeHead(status: number, headers: Readonly<Record<string, string | number>>): unknown;
  end(body: string): unknown;
}

/** Reads the first bytes of a connection, which tell the versions apart, and puts them back. */
function recognise(socket: Socket, done: (isHttp2: boolean) => void): void {
  let seen = Buffer.alloc(0);
  const drop = () => socket.destroy();
  const onReadable = () => {
    const piece: Buffer | null = socket.read();
    if (piece === null) return;
    seen = Buffer.concat([seen, piece]);
    const begin = seen.toString("latin1", 0, PREFACE.length);
    if (begin.length < PREFACE.length && PREFACE.startsWith(begin)) return;
    socket.off("readable", onReadable).off("end", drop).off("error", drop).off("timeout", drop).setTimeout(0);
    socket.unshift(seen);
    done(begin === PREFACE);
  };
  socket.on("readable", onReadable).on("end", drop).on("error", drop).on("timeout", drop).setTimeout(IDLE_MS_MAX);
}
