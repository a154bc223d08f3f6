import type * as grpc from "@grpc/grpc-js";
import type { KeepAliveRequest__Output } from "../../api/gen/onceward/v1/KeepAliveRequest.ts";
import type { KeepAliveResponse } from "../../api/gen/onceward/v1/KeepAliveResponse.ts";
import { monotonicMs } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { durationMs } from "../../base/units.ts";
import { checkUtf8 } from "../../service/call.ts";
import { endSpan, startSpan } from "../../service/call-span.ts";
import { LeaseHeartbeat, type LeaseUpdate } from "../../service/heartbeat.ts";
import { keepAliveResponse, readKeepAlive, readNextKeepAlive } from "../../service/lease/renew.ts";
import { RPCS } from "../../service/rpcs.ts";
import { toErrorStatus } from "../../service/status.ts";
import type { Span } from "../../telemetry/tracing.ts";
import { callerOf, type GrpcDeps, identityOf } from "./caller.ts";
import { toServiceError } from "./status.ts";

type Call = grpc.ServerDuplexStream<KeepAliveRequest__Output, KeepAliveResponse>;

/**
 * Renews a lease for as long as its gRPC stream is open. While a caller does not read the responses, the sidecar does
 * not read that caller's requests either. Once the caller reads again, it gets only the latest update.
 */
export function serveKeepAlive(
  deps: GrpcDeps,
): grpc.handleBidiStreamingCall<KeepAliveRequest__Output, KeepAliveResponse> {
  return (call) => {
    const sender = new UpdateSender(call);
    const span = deps.tracing.active ? startSpan(deps, call.getPath(), callerOf(call, deps)) : undefined;
    let heartbeat: LeaseHeartbeat | undefined;
    let hasEnded = false;
    let namespace: string | undefined;
    const authorize = () => deps.access.authorize(identityOf(call, deps), RPCS.LeaseService.KeepAlive.role, namespace);
    const close = (endOf = (open: Span) => open.end()) => {
      if (!hasEnded && span !== undefined) endOf(span);
      hasEnded = true;
      heartbeat?.close();
      stopWatching?.();
      deps.stopping.removeEventListener("abort", stop);
    };
    const fail = (error: unknown) => {
      if (hasEnded) return;
      if (call.cancelled) return close();
      const status = toErrorStatus(deps, error);
      close((open) => endSpan(open, status.reason));
      call.emit("error", toServiceError(status));
    };
    const stop = () => {
      const why = "the sidecar is stopping: the lease is no longer renewed and will expire";
      fail(new OncewardError("SHUTTING_DOWN", why));
    };
    const failOnError = (work: () => void) => {
      try {
        if (!hasEnded) work();
      } catch (error) {
        fail(error);
      }
    };
    const stopWatching = deps.access.files?.onChange(() => failOnError(authorize));
    const receive = (request: KeepAliveRequest__Output) => {
      checkUtf8(request);
      if (heartbeat !== undefined) return heartbeat.renewNow(readNextKeepAlive(deps, request));
      namespace = request.namespace;
      authorize();
      heartbeat = new LeaseHeartbeat(deps, readKeepAlive(deps, request), {
        report: (update) => sender.send(update),
        fail,
      });
      heartbeat.start();
    };
    call.on("data", (request: KeepAliveRequest__Output) => failOnError(() => receive(request)));
    call.on("error", (error) => deps.logger.debug({ err: error }, "a KeepAlive was aborted"));
    call.on("cancelled", () => close());
    call.on("close", () => close());
    call.on("end", () => {
      close(endSpan);
      call.end();
    });
    if (deps.stopping.aborted) stop();
    else deps.stopping.addEventListener("abort", stop, { once: true });
    failOnError(authorize);
  };
}

/** Sends updates no faster than the caller reads them. While the stream is blocked, only the latest is kept. */
class UpdateSender {
  readonly #call: Call;
  #blocked = false;
  #pending: { readonly update: LeaseUpdate; readonly since: number } | undefined;

  constructor(call: Call) {
    this.#call = call;
    call.on("drain", () => {
      this.#blocked = false;
      call.resume();
      const pending = this.#pending;
      this.#pending = undefined;
      if (pending !== undefined) this.send(aged(pending.update, monotonicMs() - pending.since));
    });
  }

  send(update: LeaseUpdate): void {
    const call = this.#call;
    if (call.cancelled) return;
    if (this.#blocked && update.kind === "renewed") {
      this.#pending = { update, since: monotonicMs() };
      return;
    }
    this.#blocked = !call.write(keepAliveResponse(update));
    if (update.kind === "lost") call.end();
    else if (this.#blocked) call.pause();
  }
}

/** The update with its validity reduced by the `ms` that it waited to be sent. */
function aged(update: LeaseUpdate, ms: number): LeaseUpdate {
  return { ...update, validity: durationMs(Math.max(0, Math.floor(update.validity - ms))) };
}
