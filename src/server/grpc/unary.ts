import type * as grpc from "@grpc/grpc-js";
import { TurnBatch } from "../../base/turn-batch.ts";
import { type Rpc, runCall } from "../../service/call.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { bytesIn } from "../../service/response-bytes.ts";
import { callerOf, type GrpcDeps } from "./caller.ts";
import { toServiceError } from "./status.ts";

const COMPLETE = "/onceward.v1.IdempotencyService/Complete";

/** Serves a unary RPC. `path` has the form `/package.Service/Method`. */
export function serveUnary<Request extends object, Response extends object>(
  deps: GrpcDeps,
  path: string,
  rpc: Rpc<Request, Response>,
): grpc.handleUnaryCall<Request, Response> {
  // Concurrent Completes run together at the end of the event-loop turn. They start to wait only after their message
  // has been read, so a Complete is stored even if its caller cancels the call during the wait.
  const batch = path === COMPLETE ? new TurnBatch() : undefined;
  return (call, callback) => {
    const { request } = call;
    const caller = callerOf(call, deps);
    const run = () => runCall(deps, { path, rpc, message: request, request, budget: deps.responseMemory, caller });
    void (batch?.join()?.then(run) ?? run()).then((result) => {
      if ("error" in result) return callback(toServiceError(result.error));
      holdUntilRead(deps, call, result.response);
      callback(null, result.response);
    });
  };
}

/** Counts a response toward the memory limit until the caller has received it or has disconnected. */
function holdUntilRead(
  { responseMemory }: ServiceDeps,
  call: grpc.ServerUnaryCall<object, object>,
  response: object,
): void {
  const bytes = bytesIn(response, responseMemory);
  if (bytes === 0 || call.cancelled) return;
  responseMemory.hold(bytes);
  // grpc-js emits `cancelled` at the end of every call, even a successful one.
  call.on("cancelled", () => responseMemory.free(bytes));
}
