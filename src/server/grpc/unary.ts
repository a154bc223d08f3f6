import type * as grpc from "@grpc/grpc-js";
import { TurnBatch } from "../../base/turn-batch.ts";
import { bytesIn } from "../../service/answer-bytes.ts";
import { type Rpc, runCall } from "../../service/call.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { callerOf, type GrpcDeps } from "./caller.ts";
import { toServiceError } from "./status.ts";

const COMPLETE = "/onceward.v1.IdempotencyService/Complete";

/** Serves an RPC of one request and one answer. `path` = `/package.Service/Method`. */
export function serveUnary<Request extends object, Response extends object>(
  deps: GrpcDeps,
  path: string,
  rpc: Rpc<Request, Response>,
): grpc.handleUnaryCall<Request, Response> {
  // A Complete waits only once its message is read, so that it is stored even if its caller cancels it meanwhile.
  const batch = path === COMPLETE ? new TurnBatch() : undefined;
  return (call, callback) => {
    const { request } = call;
    const caller = callerOf(call, deps);
    const run = () => runCall(deps, { path, rpc, message: request, request, room: deps.answers, caller });
    void (batch?.join()?.then(run) ?? run()).then((result) => {
      if ("error" in result) return callback(toServiceError(result.error));
      holdUntilTaken(deps, call, result.response);
      callback(null, result.response);
    });
  };
}

/** Counts what an answer takes until its caller has it, or is gone. */
function holdUntilTaken({ answers }: ServiceDeps, call: grpc.ServerUnaryCall<object, object>, answer: object): void {
  const bytes = bytesIn(answer, answers);
  if (bytes === 0 || call.cancelled) return;
  answers.hold(bytes);
  // With grpc-js every call ends so, also one whose answer has gone out.
  call.on("cancelled", () => answers.free(bytes));
}
