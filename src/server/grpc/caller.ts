import type * as grpc from "@grpc/grpc-js";
import { systemClock } from "../../base/clock.ts";
import type { PeerCertificate } from "../../service/access/authenticate.ts";
import { ANYONE, type Identity } from "../../service/access/identity.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { readTraceparent } from "../../telemetry/traceparent.ts";

interface ServerCall {
  readonly metadata: grpc.Metadata;
  getPeer(): string;
  getDeadline(): grpc.Deadline;
  on(event: "cancelled", listener: () => void): unknown;
  readonly cancelled: boolean;
}

export interface GrpcDeps extends ServiceDeps {
  /** Returns the client certificate of a connection. `peer` is the value of a call's `getPeer()`. */
  readonly certificateOf: (peer: string) => PeerCertificate | undefined;
}

/** Checks the call's token or certificate against the current access file, which lists the allowed credentials. */
export function identityOf(call: ServerCall, { access, certificateOf }: GrpcDeps): Identity {
  if (!access.isEnforced) return ANYONE;
  return access.identify({
    authorization: () => call.metadata.get("authorization")[0]?.toString(),
    certificate: () => certificateOf(call.getPeer()),
  });
}

/** Builds the caller from the call's metadata, deadline and cancellation. Its waits end at `stopping`. */
export function callerOf(call: ServerCall, deps: GrpcDeps, stopping: AbortSignal = deps.stopping): Caller {
  const [given] = call.metadata.get("traceparent");
  let signal: AbortSignal | undefined;
  return {
    identity: identityOf(call, deps),
    traceparent: readTraceparent(given?.toString()),
    tracestate: () => call.metadata.get("tracestate").join(),
    timeLeft: () => Number(call.getDeadline()) - systemClock.now(),
    signal: () => {
      signal ??= AbortSignal.any([cancellationOf(call), stopping]);
      return signal;
    },
  };
}

function cancellationOf(call: ServerCall): AbortSignal {
  if (call.cancelled) return AbortSignal.abort();
  const controller = new AbortController();
  call.on("cancelled", () => controller.abort());
  return controller.signal;
}
