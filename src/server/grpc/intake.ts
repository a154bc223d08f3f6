import * as grpc from "@grpc/grpc-js";
import { systemClock } from "../../base/clock.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { overloadStatus } from "../../service/status.ts";
import { toServiceError } from "./status.ts";

const BEGIN = "/onceward.v1.IdempotencyService/Begin";

/** Holds back or rejects a unary Begin before its message is read. Other calls are not wrapped, and cost no more. */
export function intakeInterceptor(deps: ServiceDeps): grpc.ServerInterceptor {
  let rejection: ReturnType<typeof toServiceError> | undefined;
  const rejectCall = (call: grpc.ServerInterceptingCallInterface) => {
    const status = overloadStatus(deps);
    rejection ??= toServiceError(status);
    call.sendStatus(rejection);
  };
  return ({ path }, call) => {
    const decision = path === BEGIN ? deps.intake.decide() : "start";
    if (decision === "reject") rejectCall(call);
    // grpc-js needs only the interface, although it declares the class.
    if (decision !== "wait") return call as grpc.ServerInterceptingCall;
    // A sidecar that is stopping accepts no Complete, so an attempt would stay unresolved.
    const timeLeft = () => (deps.stopping.aborted ? -Infinity : Number(call.getDeadline()) - systemClock.now());
    const reject = () => rejectCall(call);
    return new grpc.ServerInterceptingCall(call, {
      start: (start) => deps.intake.hold({ timeLeft, isMultiplexed: true, start, reject }),
    });
  };
}
