import type { IncomingMessage, ServerResponse } from "node:http";
import type { Caller } from "../../service/caller.ts";
import { readTraceparent } from "../../telemetry/traceparent.ts";

interface Connected {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** The caller of a guarded request, who gives no deadline. Its signal is made only for those who have to wait. */
export function httpCaller({ request, response }: Connected, stopping: AbortSignal): Caller {
  const { traceparent, tracestate } = request.headers;
  let signal: AbortSignal | undefined;
  return {
    traceparent: readTraceparent(traceparent?.toString()),
    tracestate: () => tracestate?.toString() ?? "",
    timeLeft: () => Number.POSITIVE_INFINITY,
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
