import { randomUUID } from "node:crypto";
import type { CallOptions } from "./arguments.ts";
import { OncewardError } from "./errors.ts";
import { Heartbeat } from "./heartbeat.ts";
import { Lease, type Resource } from "./lease.ts";
import { type CallRpc, type RpcRequest, type RpcResponse, splitOptions } from "./rpc.ts";

export interface AcquireOptions extends CallOptions {
  /** Length of the lease, ms. Make it longer than the holder's longest pause, not than the work. Left out = 30 s. */
  readonly ttlMs?: number | undefined;
  /** How long to wait while somebody else holds it, ms. */
  readonly waitMs?: number | undefined;
  /** Who asks, for people. */
  readonly owner?: string | undefined;
}

export type AcquireOutcome =
  | { readonly kind: "acquired"; readonly lease: Lease }
  /** Somebody else holds it; `owner` is empty where that is not known. */
  | { readonly kind: "busy"; readonly owner: string; readonly retryAfterMs: number }
  | { readonly kind: "unknown" };

/** Longest that the first renewal of a lease may take that was waited for, ms. */
const FIRST_RENEWAL_MS = 5000;

/** Takes the lease of a resource and begins to renew it. */
export async function acquire(call: CallRpc, resource: Resource, options: AcquireOptions): Promise<AcquireOutcome> {
  const { limits, fields } = splitOptions(options);
  const message = { ...resource, ...fields, attemptId: randomUUID() };
  const sentAt = performance.now();
  try {
    const answer = await call("LeaseService/Acquire", message, limits);
    if (answer.outcome === "BUSY") return busy(answer);
    if (answer.outcome !== "ACQUIRED") return { kind: "unknown" };
    const lease = { ...resource, leaseId: answer.leaseId, fencingToken: answer.fencingToken, ttlMs: options.ttlMs };
    const validMs = Number(answer.validityMs);
    const heartbeat = new Heartbeat({
      lengthMs: options.ttlMs || validMs,
      validUntil: sentAt + validMs,
      renew: (timeoutMs, signal) => renew(call, lease, { timeoutMs, signal }),
    });
    // An answer that was waited for does not say when it was made: another call does.
    const isHeld = !options.waitMs || (await heartbeat.renew(FIRST_RENEWAL_MS)).kind === "renewed";
    if (!isHeld) return busy({ owner: "", retryAfterMs: "1" });
    heartbeat.start();
    const { leaseId, fencingToken } = answer;
    return { kind: "acquired", lease: new Lease({ call, resource, leaseId, token: BigInt(fencingToken), heartbeat }) };
  } catch (error) {
    if (error instanceof OncewardError && error.outcomeUnknown) void abandon(call, { ...message, waitMs: 0 });
    throw error;
  }
}

function busy({ owner, retryAfterMs }: Pick<RpcResponse<"LeaseService/Acquire">, "owner" | "retryAfterMs">) {
  return { kind: "busy", owner, retryAfterMs: Number(retryAfterMs) } as const;
}

async function renew(call: CallRpc, lease: RpcRequest<"LeaseService/Renew">, limits: CallOptions) {
  const { outcome, validityMs } = await call("LeaseService/Renew", lease, limits);
  if (outcome === "RENEWED") return { kind: "renewed", validMs: Number(validityMs) } as const;
  return { kind: "lost", why: "the lease expired or was revoked" } as const;
}

/** The lease may be held for nobody: asks for it once more, and gives it back, rather than let it run out. */
async function abandon(call: CallRpc, message: RpcRequest<"LeaseService/Acquire">): Promise<void> {
  const { namespace, resource } = message;
  try {
    const { outcome, leaseId, fencingToken } = await call("LeaseService/Acquire", message);
    if (outcome === "ACQUIRED") await call("LeaseService/Release", { namespace, resource, leaseId, fencingToken });
  } catch {} // it runs out by itself
}
