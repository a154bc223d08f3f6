import type { Span } from "../telemetry/tracing.ts";
import type { Identity } from "./access/identity.ts";

/** What the protocol knows about the caller of one RPC. */
export interface Caller {
  readonly identity: Identity;
  /** Milliseconds until the caller's deadline; Infinity if it set none. */
  readonly timeLeft: () => number;
  /** Aborted when the caller disconnects or the sidecar stops. It is created on first use, because few calls wait. */
  readonly signal: () => AbortSignal;
  /** W3C trace context of the call, or empty. */
  readonly traceparent: string;
  /** The call's W3C `tracestate`, or empty. It is read only if the call is traced. */
  readonly tracestate: () => string;
  /** Set for a call that the sidecar makes while serving an HTTP request: that request's span, or `unsampled`. */
  readonly parent?: Span | "unsampled";
}
