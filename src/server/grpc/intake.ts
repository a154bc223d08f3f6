import * as grpc from "@grpc/grpc-js";
import { systemClock } from "../../base/clock.ts";
import { TurnBatch } from "../../base/turn-batch.ts";
import { STOPPING } from "../../service/call.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { TOO_MANY_BEGINS } from "../../service/overload/detector.ts";
import { overloadStatus, statusOf, toErrorStatus } from "../../service/status.ts";
import { toReusedServiceError, toServiceError } from "./status.ts";
import { sendWarmUpCalls, WARM_UP_HOST } from "./warm-up.ts";

const BEGIN = "/onceward.v1.IdempotencyService/Begin";
/** The warm-up runs after this many unary Begins, which is before V8 has optimized their code. */
const WARM_UP_AFTER = 64;

/**
 * Holds back or rejects a unary Begin before its message is read, and starts concurrent Begins together.
 * Calls that start immediately are not wrapped, and cost no more.
 */
export function intakeInterceptor(deps: ServiceDeps, server: () => grpc.Server): grpc.ServerInterceptor {
  const { intake, stopping } = deps;
  const begins = new TurnBatch();
  let rejection: grpc.StatusObject | undefined;
  let untilWarmUp = WARM_UP_AFTER;
  const rejectCall = (call: grpc.ServerInterceptingCallInterface) => {
    const isWarmUp = call.getHost() === WARM_UP_HOST;
    if (stopping.aborted && !isWarmUp) return call.sendStatus(toServiceError(toErrorStatus(deps, STOPPING)));
    const status = isWarmUp ? statusOf(deps.logger, TOO_MANY_BEGINS) : overloadStatus(deps);
    rejection ??= toReusedServiceError(status);
    call.sendStatus(rejection);
  };
  const admitBegin = (call: grpc.ServerInterceptingCallInterface): grpc.Responder | undefined => {
    if (--untilWarmUp === 0 && !stopping.aborted) void sendWarmUpCalls(server(), BEGIN);
    const decision = call.getHost() === WARM_UP_HOST ? "reject" : intake.decide();
    if (decision === "reject") return void rejectCall(call);
    const reject = () => rejectCall(call);
    // A sidecar that is stopping accepts no Complete, so an attempt would stay unresolved.
    if (decision === "wait") {
      const timeLeft = () => (stopping.aborted ? -Infinity : Number(call.getDeadline()) - systemClock.now());
      return { start: (start) => intake.hold({ timeLeft, isMultiplexed: true, start, reject }) };
    }
    const batch = begins.join();
    return batch && { start: (start) => batch.then(() => (stopping.aborted || intake.isBehind ? reject() : start())) };
  };
  return ({ path }, call) => {
    const responder = path === BEGIN ? admitBegin(call) : undefined;
    // grpc-js needs only the interface, although it declares the class.
    return responder ? new grpc.ServerInterceptingCall(call, responder) : (call as grpc.ServerInterceptingCall);
  };
}
