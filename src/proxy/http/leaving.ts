/**
 * Ends the callers' connections while the sidecar is leaving. The application exits soon, and a request on a connection
 * that is still open then would fail, while a new connection reaches another pod.
 */
import { createServer, type Server, type ServerOptions, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** How long an idle connection stays open, ms. A busy caller first gets a response that announces the close. */
const IDLE_MS = 2000;

/** Creates a server that keeps no connection open once `leaving` is aborted. It still accepts new ones. */
export function createDrainingServer(leaving: AbortSignal, options: ServerOptions): Server {
  const server = createServer({ ...options, ServerResponse: responsesClosingAt(leaving) });
  closeIdleAt(leaving, server);
  return server;
}

/** Returns a class of responses that close their connection, also if their request arrived before `leaving`. */
function responsesClosingAt(leaving: AbortSignal): typeof ServerResponse {
  return class extends ServerResponse {
    override writeHead(...given: unknown[]): this {
      if (leaving.aborted) this.shouldKeepAlive = false;
      return Reflect.apply(super.writeHead, this, given);
    }
  } as typeof ServerResponse;
}

/** Shortens the idle timeout. Node's `closeIdleConnections` would also cut a response that is not flushed yet. */
function closeIdleAt(leaving: AbortSignal, server: Server): void {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => sockets.add(socket.once("close", () => sockets.delete(socket))));
  leaving.addEventListener("abort", () => {
    // Only a socket that waits for its next request has this timeout.
    for (const socket of sockets) if ((socket.timeout ?? 0) >= server.keepAliveTimeout) socket.setTimeout(IDLE_MS);
    server.keepAliveTimeout = IDLE_MS;
  });
}
