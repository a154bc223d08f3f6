/** The listener in front of a service: webhooks, guarded requests, and all others on their way through. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { WORK_MS_MAX } from "../base/limits.ts";
import { within } from "../base/wait.ts";
import { variableName } from "../config/variables.ts";
import { listenWith } from "../server/listen.ts";
import type { ServiceDeps } from "../service/context.ts";
import { type ThrottledWarn, throttledWarnings } from "../telemetry/throttled-warnings.ts";
import { openGuard } from "./guard/guard.ts";
import { findRoute, findRouteForErrors, isGuarded, preflightKeyHeader, routeToServe } from "./guard/route.ts";
import { Connections } from "./http/connections.ts";
import { contain } from "./http/contain.ts";
import { allowKeyHeader } from "./http/cors.ts";
import { forward } from "./http/forward.ts";
import { createDrainingServer } from "./http/leaving.ts";
import { hasUnknownEnd, rejectMalformed } from "./http/malformed.ts";
import { formatProblemsByRoute, sendProblem } from "./http/problem.ts";
import { endServerSpanWith, startServerSpan } from "./http/trace.ts";
import { mayUpgrade, passUpgrade } from "./http/upgrade.ts";
import { Upstream } from "./http/upstream.ts";
import { openObserver } from "./observe/observer.ts";
import type { Reloaded } from "./reload.ts";
import { openWebhooks } from "./webhooks/webhooks.ts";

/** How long a connection stays open for the next request, ms: longer than balancers in front keep theirs. */
const IDLE_MS_MAX = 75_000;
/** Longest head of a request that is taken, bytes: no shorter than that of any service behind. */
export const HEAD_BYTES_MAX = 256 * 1024;
/** How long a client may take to send a request's headers, ms. Node checks it every 30 s. */
const HEAD_MS_MAX = 60_000;

const OPTIONS = {
  keepAliveTimeout: IDLE_MS_MAX,
  maxHeaderSize: HEAD_BYTES_MAX,
  headersTimeout: HEAD_MS_MAX,
  // The upstream decides how long an upload may take, and whether it needs a Host.
  requestTimeout: 0,
  requireHostHeader: false,
};

export interface GuardServer {
  /** `host:port` or `unix:/path`, the port being the real one. */
  readonly address: string;
  /** Applies reloaded settings. */
  replace(reloaded: Reloaded): void;
  /** True if a path stores its events. Between `stopping` and {@link stop}, only such paths are served. */
  hasInbox(): boolean;
  /** Accepts no new connection. Requests that have a record may continue for `workMs`, and others for `drainMs`. */
  stop(drainMs: number, workMs?: number): Promise<void>;
}

/** Binds and serves. Rejects when the address cannot be bound. */
export async function startGuardServer(deps: ServiceDeps): Promise<GuardServer> {
  const { settings, leaving, stopping, tracing } = deps;
  let { routes } = settings.http;
  const connections = new Connections(deps);
  const upstream = new Upstream(settings.http_upstream, connections);
  const hasUpstream = settings.http_upstream !== "";
  const webhooks = openWebhooks(deps, upstream);
  const guard = openGuard(deps, upstream);
  const observer = openObserver(deps, upstream);
  const routeOf = (request: IncomingMessage) =>
    webhooks.pathOf(request) ?? (hasUpstream ? findRoute(routes, request)?.path : undefined);
  const isStoringOnly = () => stopping.aborted && server.listening && webhooks.hasInbox();
  const dispatch = (request: IncomingMessage, response: ServerResponse) => {
    if (tracing.active && startServerSpan(tracing, request, routeOf)) endServerSpanWith(response);
    if (hasUnknownEnd(request)) return;
    if (isStoringOnly()) return webhooks.storeOrReject(request, response);
    if (webhooks.serve(request, response)) return;
    if (!hasUpstream) {
      const detail = "No webhook is configured for this method and path, and the sidecar has no upstream.";
      return sendProblem(response, { name: "webhook_no_upstream", detail });
    }
    const route = routeToServe(routes, request);
    if (route !== undefined && isGuarded(route, request)) guard(request, response, route);
    else {
      deps.http.count("passed");
      const key = preflightKeyHeader(routes, request);
      if (route?.mode === "observe") observer.observe(request, response, route);
      else if (key === undefined) void forward(request, response, upstream);
      else void forward(request, response, upstream, { editHeaders: (all) => allowKeyHeader(request, all, key) });
    }
  };
  const disconnect = disconnecting(throttledWarnings(deps.logger));
  const serve = (request: IncomingMessage, response: ServerResponse) =>
    contain(response.on("error", disconnect), dispatch)(request, response);
  const mayChange = (request: IncomingMessage) =>
    hasUpstream &&
    mayUpgrade(request) &&
    !isStoringOnly() &&
    !webhooks.handles(request) &&
    !isGuarded(findRoute(routes, request), request);
  const server = createDrainingServer(leaving, { ...OPTIONS, shouldUpgradeCallback: mayChange }).on("request", serve);
  server.maxHeadersCount = 0;
  server.on("connection", (socket) => connections.admitClient(socket));
  const upgraded = new Set<Socket>();
  server.on("upgrade", (request, _, first) => {
    const { socket } = request;
    upgraded.add(socket.on("error", disconnect).once("close", () => upgraded.delete(socket)));
    deps.http.count("passed");
    if (tracing.active) startServerSpan(tracing, request, routeOf);
    contain(socket, passUpgrade)(request, socket, upstream, first);
  });
  rejectMalformed(server, deps);
  formatProblemsByRoute(server, (request) =>
    !hasUpstream || webhooks.handles(request) ? undefined : findRouteForErrors(routes, request),
  );
  server.on("checkContinue", serve).on("checkExpectation", serve);
  const address = await listenWith(server, { listen: settings.http_listen, setting: variableName("http_listen") });
  const replace = (reloaded: Reloaded) => {
    routes = reloaded.routes;
    webhooks.replace(reloaded.webhooks);
  };
  const stop = async (drainMs: number, workMs = Math.max(drainMs, WORK_MS_MAX)) => {
    await closeServer(server, { upstream, upgraded }, { drainMs, workMs });
    await observer.close();
  };
  return { address, replace, hasInbox: webhooks.hasInbox, stop };
}

/** Returns the handler for the errors of a response or a socket. */
function disconnecting(warn: ThrottledWarn) {
  return function disconnect(this: ServerResponse | Socket, error: NodeJS.ErrnoException): void {
    // An error of a system call only means that the client has gone.
    if (error.syscall === undefined) warn("", { err: error }, "an HTTP request failed; closing its connection");
    this.destroy();
  };
}

interface Open {
  readonly upstream: Upstream;
  /** Connections that have changed their protocol. `closeAllConnections` does not know them. */
  readonly upgraded: ReadonlySet<Socket>;
}

async function closeServer(
  server: Server,
  { upstream, upgraded }: Open,
  { drainMs, workMs }: Readonly<Record<"drainMs" | "workMs", number>>,
): Promise<void> {
  const closed = new Promise((resolve) => server.close(resolve));
  const closeUpgraded = () => {
    for (const socket of upgraded) socket.destroy();
  };
  const done = Promise.all([upstream.settled(), within(closed, drainMs).then(closeUpgraded)]);
  await within(done, workMs);
  server.closeAllConnections();
  closeUpgraded();
  await closed;
  upstream.close();
}
