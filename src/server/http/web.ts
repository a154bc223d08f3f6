/** The listener of `ONCEWARD_WEB_LISTEN`: checks the host, then serves the console or an RPC. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { runAfter } from "../../base/wait.ts";
import { variableName } from "../../config/variables.ts";
import type { Access } from "../../service/access/access.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { pageResponse, requestedFile } from "../console/page.ts";
import { rejectWrite } from "../console/read-only.ts";
import { listenWith } from "../listen.ts";
import { ONLY_TLS, peerName, TlsListener, usesTls } from "../tls/listener.ts";
import { type Exchange, send, serveCall } from "./rpc.ts";
import { knownHosts, refuseStranger } from "./rpc-hosts.ts";
import { readHead } from "./rpc-request.ts";
import { rejectedCall } from "./rpc-response.ts";

/** How long a connection stays open for the next call, ms: longer than the minute for which balancers keep theirs. */
const IDLE_MS_MAX = 65_000;

const PLAINTEXT = rejectedCall({ status: 400, code: "unauthenticated" }, ONLY_TLS);

export interface RpcServer {
  /** `host:port` or `unix:/path`, the port being the real one. */
  readonly address: string;
  /** Accepts no new connection, gives running calls `drainMs` to finish, then aborts them. */
  stop(drainMs: number): Promise<void>;
}

/** Binds and serves. Rejects when the address cannot be bound. */
export async function startRpcServer(deps: ServiceDeps, listen: string): Promise<RpcServer> {
  const { web_hosts: hosts, web_read_only: readOnly, web_trace_url: traceUrl } = deps.settings;
  const known = knownHosts(listen, hosts);
  const identityOf = ({ headers, socket }: IncomingMessage) =>
    deps.access.identify({
      authorization: () => headers.authorization,
      certificate: () => tls?.certificateOf(peerName(socket)),
    });
  const route = async (exchange: Exchange) => {
    const { request } = exchange;
    const stranger = refuseStranger(request, known);
    if (stranger !== undefined) return send(deps, exchange, stranger);
    const file = requestedFile(request);
    if (file !== undefined) return send(deps, exchange, await pageResponse(file, request, { readOnly, traceUrl }));
    const head = readHead(request);
    if ("status" in head) return send(deps, exchange, head);
    const rejection = readOnly ? rejectWrite(head.route, variableName("web_read_only")) : undefined;
    if (rejection !== undefined) return send(deps, exchange, rejection);
    return serveCall(deps, exchange, head, () => identityOf(request));
  };
  // A connection that opens after `reconnecting` stays, because its client has found no other sidecar.
  const reconnected = new WeakSet<Socket>();
  const serve = (request: IncomingMessage, response: ServerResponse) => {
    if (deps.reconnecting.aborted && !reconnected.has(request.socket)) response.shouldKeepAlive = false;
    void route({ request, response });
  };
  const server = createServer({ keepAliveTimeout: IDLE_MS_MAX }, serve);
  server.on("connection", (socket) => deps.reconnecting.aborted && reconnected.add(socket));
  // readBody responds to `Expect: 100-continue`.
  server.on("checkContinue", serve);
  const tls = usesTls(deps.access, listen) ? tlsListenerFor(server, deps.access) : undefined;
  const wanted = { listen, setting: variableName("web_listen") };
  const address = await (tls?.listen(wanted) ?? listenWith(server, wanted));
  // An HTTP server enforces its timeouts, and finds idle connections, only after this event.
  if (tls !== undefined) server.emit("listening");
  return {
    address,
    async stop(drainMs) {
      const callOff = runAfter(drainMs, () => server.closeAllConnections());
      await Promise.all([new Promise((resolve) => server.close(resolve)), tls?.close(drainMs)]);
      callOff();
    },
  };
}

function tlsListenerFor(server: Server, access: Access): TlsListener {
  const plaintext = createServer((_request, response) => {
    response.writeHead(PLAINTEXT.status, { ...PLAINTEXT.headers, connection: "close" }).end(PLAINTEXT.body);
  });
  return new TlsListener(access, {
    name: "http/1.1",
    serve: (socket) => server.emit("connection", socket),
    rejectPlaintext: (socket) => plaintext.emit("connection", socket),
  });
}
