import type * as grpc from "@grpc/grpc-js";
import type { SessionRequest__Output } from "../../api/gen/onceward/v1/SessionRequest.ts";
import type { SessionResponse } from "../../api/gen/onceward/v1/SessionResponse.ts";
import { OncewardError } from "../../base/errors.ts";
import { type CallResult, runCall } from "../../service/call.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { callWithin, sessionResponse } from "../../service/idempotency/session.ts";
import { bytesIn } from "../../service/response-bytes.ts";
import { StreamBudget } from "../../service/response-memory.ts";
import { toErrorStatus } from "../../service/status.ts";
import { callerOf, type GrpcDeps, identityOf } from "./caller.ts";
import { toServiceError } from "./status.ts";

type Call = grpc.ServerDuplexStream<SessionRequest__Output, SessionResponse>;

/**
 * Maximum number of concurrent calls on one Session. Beyond it, the stream is not read, which slows the caller down.
 */
const OUTSTANDING_MAX = 1024;

/**
 * Serves a Session: many calls and batches on one gRPC stream. Each response is sent as soon as it is ready. The
 * sidecar pauses reading requests while too many calls run, while the caller is not reading responses, or while the
 * stream has used up its share of the response memory. It stops reading permanently when clients must reconnect, at
 * shutdown, or when the caller's credential becomes invalid.
 */
export function serveSession(deps: GrpcDeps): grpc.handleBidiStreamingCall<SessionRequest__Output, SessionResponse> {
  return (call) => {
    const path = call.getPath();
    // Waiting calls return at this signal. They could otherwise wait for a Complete that this stream no longer reads.
    const ending = new AbortController();
    let caller = callerOf(call, deps, ending.signal);
    const budget = new StreamBudget(deps.responseMemory);
    let outstanding = 0;
    let hasEnded = false;
    let isBlocked = false;
    const isFull = () => isBlocked || outstanding >= OUTSTANDING_MAX || budget.full;
    const mustEnd = () => ending.signal.aborted || caller.identity.rejection !== undefined;
    const resumeOrEnd = () => {
      if (call.writableEnded) return;
      if (outstanding === 0 && hasEnded) call.end();
      else if (outstanding === 0 && mustEnd()) abortSession(deps, call, caller);
      else if (!isFull() && !mustEnd()) call.resume();
    };
    const respond = (correlationId: string, part: string, result: CallResult<object>) => {
      outstanding--;
      if (call.cancelled) return;
      const bytes = "error" in result ? 0 : bytesIn(result.response, budget);
      budget.hold(bytes);
      const onWritten = () => {
        budget.free(bytes);
        if (!call.cancelled) resumeOrEnd();
      };
      if (!call.write(sessionResponse(correlationId, part, result), onWritten)) isBlocked = true;
      resumeOrEnd();
    };
    const stop = () => {
      call.pause();
      resumeOrEnd();
    };
    call.on("data", (message: SessionRequest__Output) => {
      outstanding++;
      const { part, rpc, request } = callWithin(message);
      void runCall(deps, { path, rpc, message, request, budget, caller, part }).then((result) =>
        respond(message.correlationId, part, result),
      );
      if (isFull()) call.pause();
    });
    call.on("drain", () => {
      isBlocked = false;
      resumeOrEnd();
    });
    call.on("error", (error) => deps.logger.debug({ err: error }, "a session was aborted"));
    call.on("end", () => {
      hasEnded = true;
      resumeOrEnd();
    });
    const end = () => {
      ending.abort();
      stop();
    };
    // A Session that opens after `reconnecting` stays, because its client has found no other sidecar.
    for (const signal of [deps.reconnecting, deps.stopping]) signal.addEventListener("abort", end);
    const stopWatching = deps.access.files?.onChange(() => {
      if (mustEnd() || call.cancelled) return;
      caller = { ...caller, identity: identityOf(call, deps) };
      if (mustEnd()) stop();
    });
    call.on("close", () => {
      for (const signal of [deps.reconnecting, deps.stopping]) signal.removeEventListener("abort", end);
      stopWatching?.();
      budget.close();
    });
    if (deps.stopping.aborted) ending.abort();
    if (caller.identity.rejection !== undefined) stop();
  };
}

/** Ends a Session from the sidecar's side. Calls that have not been read yet are not accepted. */
function abortSession(deps: ServiceDeps, call: Call, { identity }: Caller): void {
  const fault =
    deps.access.rejectionOf(identity) ??
    new OncewardError("SHUTTING_DOWN", "the sidecar is stopping: calls without a response were not accepted");
  call.emit("error", Object.assign(fault, toServiceError(toErrorStatus(deps, fault))));
}
