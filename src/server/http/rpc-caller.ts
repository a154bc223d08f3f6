import type { IncomingMessage, ServerResponse } from "node:http";
import { monotonicMs } from "../../base/clock.ts";
import type { Identity } from "../../service/access/identity.ts";
import type { Caller } from "../../service/caller.ts";
import { readTraceparent } from "../../telemetry/traceparent.ts";

interface Circumstances {
  readonly identity: Identity;
  /** How long the caller waits, ms; undefined = it has no deadline. */
  readonly timeoutMs?: number | undefined;
  readonly stopping: AbortSignal;
}

/** Describes the caller of an HTTP request. Its signal is created only for calls that wait. */
export function httpCaller(
  { request, response }: { readonly request: IncomingMessage; readonly response: ServerResponse },
  { identity, timeoutMs = Number.POSITIVE_INFINITY, stopping }: Circumstances,
): Caller {
  const { traceparent, tracestate } = request.headers;
  const until = monotonicMs() + timeoutMs;
  let signal: AbortSignal | undefined;
  return {
    identity,
    traceparent: readTraceparent(traceparent?.toString()),
    tracestate: () => tracestate?.toString() ?? "",
    timeLeft: () => until - monotonicMs(),
    signal: () => {
      signal ??= AbortSignal.any([whenClosed(response), stopping]);
      return signal;
    },
  };
}

function whenClosed(response: ServerResponse): AbortSignal {
  const gone = new AbortController();
  if (response.closed) gone.abort();
  else response.once("close", () => gone.abort());
  return gone.signal;
}
