import { monotonicMs } from "../base/clock.ts";
import { ERRORS, type ErrorCode } from "../base/errors.ts";
import type { Span } from "../telemetry/tracing.ts";
import type { Caller } from "./caller.ts";
import type { ServiceDeps } from "./context.ts";

type Deps = Pick<ServiceDeps, "tracing" | "rpcs">;

/** The statuses that OpenTelemetry's conventions count as server errors. The others are the caller's errors. */
const SERVER_ERRORS: ReadonlySet<string> = new Set([
  "UNKNOWN",
  "DEADLINE_EXCEEDED",
  "UNIMPLEMENTED",
  "INTERNAL",
  "UNAVAILABLE",
  "DATA_LOSS",
]);

/** A running call. It is always timed, and has a span if it is sampled. */
export interface CallSpan {
  /** The caller to pass to the handler. It has the span's trace context, so that a stored record links to the span. */
  readonly caller: Caller;
  /** Undefined if the call is not traced. */
  readonly span: Span | undefined;
  /** @param reason why the call failed; undefined if it succeeded */
  ended(reason?: ErrorCode): void;
}

/** Without tracing, this costs two clock readings and one histogram update. */
export function startCallSpan(deps: Deps, path: string, caller: Caller): CallSpan {
  const began = monotonicMs();
  const span = deps.tracing.active ? startSpan(deps, path, caller) : undefined;
  return {
    caller: span === undefined ? caller : { ...caller, traceparent: span.traceparent },
    span,
    ended(reason) {
      deps.rpcs.observe(path, reason ?? "", monotonicMs() - began);
      if (span !== undefined) endSpan(span, reason);
    },
  };
}

/** Ends a span with its status. The span is marked as failed only for a server error. */
export function endSpan(span: Span, reason?: ErrorCode): void {
  const status = reason === undefined ? "OK" : ERRORS[reason].status;
  const error = reason === undefined ? {} : { "error.type": reason };
  span.set({ "rpc.status_code": status, "rpc.response.status_code": status, ...error });
  span.end(SERVER_ERRORS.has(status) ? reason : undefined);
}

/** Starts a span without recording a duration metric, as for a gRPC stream, whose duration depends on its caller. */
export function startSpan({ tracing }: Pick<Deps, "tracing">, path: string, caller: Caller): Span | undefined {
  const { parent, traceparent } = caller;
  if (parent === "unsampled" || (parent === undefined && !tracing.samples(traceparent))) return undefined;
  const name = path.slice(1);
  const attributes = { "rpc.system.name": "grpc", "rpc.method": name };
  if (parent !== undefined) return parent.child(name, "internal", attributes);
  return tracing.start({ name, traceparent, tracestate: caller.tracestate(), attributes });
}
