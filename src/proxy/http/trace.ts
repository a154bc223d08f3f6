/** The spans of a proxied request, following OpenTelemetry's conventions for HTTP. */
import type { ClientRequest, IncomingMessage, ServerResponse } from "node:http";
import { httpCaller } from "../../server/http/rpc-caller.ts";
import { INTERNAL } from "../../service/access/identity.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { SpanAttributes } from "../../telemetry/spans.ts";
import { readTraceparent } from "../../telemetry/traceparent.ts";
import type { Span, Tracing } from "../../telemetry/tracing.ts";
import { type RawHeaders, valuesOf, without } from "./headers.ts";
import { maskIds } from "./route-name.ts";

/** `error.type` of a response that was not sent or received completely. */
const ABORTED = "aborted";
const TRACEPARENT: ReadonlySet<string> = new Set(["traceparent"]);
const TRACE_CONTEXT: ReadonlySet<string> = new Set(["traceparent", "tracestate"]);

interface RequestTrace {
  readonly span: Span;
  /** The client's trace headers that are replaced in the upstream request. Undefined if propagation is off. */
  readonly replaced: ReadonlySet<string> | undefined;
  isEnded: boolean;
}

/**
 * The trace of each request. An AsyncLocalStorage would also put the background work that a request triggers, such as
 * inbox deliveries, into its trace.
 */
const traces = new WeakMap<IncomingMessage, RequestTrace>();

/** The server span of a request; undefined if the request is not sampled. */
export function serverSpanOf(request: IncomingMessage): Span | undefined {
  return traces.get(request)?.span;
}

/**
 * Decides whether the request is sampled, for all of its spans. If so, starts its server span and returns true.
 * @param routeOf returns a path from the configuration, so that span names have a low cardinality
 */
export function startServerSpan(
  tracing: Tracing,
  request: IncomingMessage,
  routeOf: (request: IncomingMessage) => string | undefined,
): boolean {
  const { method = "GET", url = "/", headers, httpVersion } = request;
  const traceparent = readTraceparent(headers.traceparent?.toString());
  if (!tracing.samples(traceparent)) return false;
  const route = routeOf(request);
  const span = tracing.start({
    name: route === undefined ? method : `${method} ${route}`,
    traceparent,
    tracestate: headers.tracestate?.toString() ?? "",
    attributes: {
      "http.request.method": method, // Node's parser accepts only known methods, so the values are bounded
      ...(route !== undefined && { "http.route": route }),
      "url.path": maskedPath(url),
      "url.scheme": "http",
      "network.protocol.version": httpVersion,
    },
  });
  if (span === undefined) return false;
  // A tracestate belongs to the client's trace, and is invalid in a new one.
  const replaced = traceparent === "" ? TRACE_CONTEXT : TRACEPARENT;
  traces.set(request, { span, replaced: tracing.propagates ? replaced : undefined, isEnded: false });
  return true;
}

interface ResponseEnd {
  /** Undefined if no response was started. */
  readonly status: number | undefined;
  readonly isComplete: boolean;
}

/** Ends the server span, if there is one. Only the first call counts. A 4xx is not an error of the server. */
export function endServerSpan(request: IncomingMessage, { status, isComplete }: ResponseEnd): void {
  const trace = traces.get(request);
  if (trace === undefined || trace.isEnded) return;
  trace.isEnded = true;
  if (status !== undefined) trace.span.set({ "http.response.status_code": status });
  if (status !== undefined && status >= 500) trace.span.end(String(status));
  else trace.span.end(isComplete ? undefined : ABORTED);
}

export function endServerSpanWith(response: ServerResponse): void {
  response.once("close", () => {
    const status = response.headersSent ? response.statusCode : undefined;
    endServerSpan(response.req, { status, isComplete: response.writableFinished });
  });
}

/** Records a span for a request that could not be parsed, so that its method, path and trace context are unknown. */
export function traceUnparsed(tracing: Tracing, status: number): void {
  if (!tracing.samples("")) return;
  const attributes = { "http.request.method": "_OTHER", "url.scheme": "http", "http.response.status_code": status };
  tracing.start({ name: "HTTP", traceparent: "", tracestate: "", attributes })?.end();
}

/** The caller of the RPCs that the proxy runs for a request. Their spans are children of the server span. */
export function proxyCaller(
  { stopping, tracing }: ServiceDeps,
  exchange: { readonly request: IncomingMessage; readonly response: ServerResponse },
): Caller {
  const caller = httpCaller(exchange, { identity: INTERNAL, stopping });
  return tracing.active ? { ...caller, parent: serverSpanOf(exchange.request) ?? "unsampled" } : caller;
}

interface UpstreamCall {
  readonly method: string;
  readonly path: string;
  readonly headers: RawHeaders;
  /** The `Host` of the upstream, and the attributes of its address. */
  readonly host: string;
  readonly server: SpanAttributes;
}

/** Calls `send` under a client span, with that span's context in the headers. */
export function traceUpstreamCall(
  inbound: IncomingMessage,
  { method, path, headers, host, server }: UpstreamCall,
  send: (headers: RawHeaders) => ClientRequest,
): ClientRequest {
  const trace = traces.get(inbound);
  if (trace === undefined) return send(headers);
  const url = `http://${host}${maskedPath(path)}`;
  const span = trace.span.child(method, "client", { "http.request.method": method, "url.full": url, ...server });
  const { replaced } = trace;
  const outgoing = send(replaced ? [...without(headers, replaced), "traceparent", span.traceparent] : headers);
  let response: IncomingMessage | undefined;
  let cause = ABORTED;
  const onResponse = (incoming: IncomingMessage) => {
    response = incoming;
  };
  outgoing.once("response", onResponse);
  // An `upgrade` listener makes Node keep the connection open after a 101, so add it only if a switch was requested.
  if (valuesOf(headers, "upgrade").length > 0) outgoing.once("upgrade", onResponse);
  outgoing.once("error", ({ code }: NodeJS.ErrnoException) => {
    cause = code ?? cause;
  });
  outgoing.once("close", () => {
    const status = response?.statusCode;
    if (status !== undefined) span.set({ "http.response.status_code": status });
    if (status !== undefined && status >= 400) span.end(String(status));
    else span.end(response?.complete ? undefined : cause);
  });
  return outgoing;
}

/** The request's path without anything that may be secret: the query, the credentials in an absolute URL, and ids. */
function maskedPath(target: string): string {
  const [path = ""] = target.replace(/^[a-z][\w+.-]*:\/\/[^/?#]*/i, "").split(/[?#]/, 1);
  return maskIds(path);
}
