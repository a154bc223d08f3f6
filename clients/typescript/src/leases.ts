import { type AcquireOptions, type AcquireOutcome, acquire } from "./acquire.ts";
import type { CallOptions } from "./arguments.ts";
import type { Messages } from "./gen/messages.ts";
import type { Resource } from "./lease.ts";
import { type KindOf, kindOf, toEpochMs } from "./native-values.ts";
import { type CallRpc, type RpcResponse, splitOptions } from "./rpc.ts";

/** A snapshot of a held lease, for display only. It may already be outdated when it arrives. */
export interface LeaseInfo {
  readonly namespace: string;
  readonly resource: string;
  readonly owner: string;
  readonly token: bigint;
  /** The time until the lease expires unless it is renewed, in ms. */
  readonly ttlMs: number;
  /** Unix time in ms, by the store's clock. */
  readonly acquiredAt: number | undefined;
}

export interface ForceReleaseOptions extends CallOptions {
  /** The reason, for the audit log. */
  readonly reason: string;
  /** The person or tool that acts, for the audit log. */
  readonly actor?: string | undefined;
  /** Revokes the lease only if it has this token, and returns `fenced` otherwise. Default: no check. */
  readonly token?: bigint | undefined;
}

/** Exclusive leases on named resources. */
export interface Leases {
  /** Acquires the lease of a resource, and renews it until it is released or lost. */
  acquire(resource: Resource, options?: AcquireOptions): Promise<AcquireOutcome>;
  /** Returns the current lease of a resource, or undefined if it is free. */
  inspect(resource: Resource, options?: CallOptions): Promise<LeaseInfo | undefined>;
  /** Lists the held leases of a namespace. */
  list(options?: CallOptions & { readonly namespace?: string | undefined }): AsyncGenerator<LeaseInfo, void>;
  /** Revokes a lease from its holder. */
  forceRelease(
    resource: Resource,
    options: ForceReleaseOptions,
  ): Promise<{ readonly kind: KindOf<RpcResponse<"LeaseService/ForceRelease">["outcome"]> }>;
  /** Checks whether a token is the resource's latest. Prefer a conditional write in the resource's own database. */
  checkFence(
    resource: Resource,
    options: CallOptions & { readonly token: bigint },
  ): Promise<{ readonly kind: KindOf<RpcResponse<"LeaseService/CheckFence">["outcome"]> }>;
}

export function leasesOver(call: CallRpc): Leases {
  return {
    acquire: (resource, options = {}) => acquire(call, resource, options),
    async inspect(resource, options) {
      const { lease } = await call("LeaseService/Inspect", resource, options);
      return lease === undefined ? undefined : infoOf(lease);
    },
    async *list(options = {}) {
      const { limits, fields } = splitOptions(options);
      let pageToken = "";
      do {
        const page = await call("LeaseService/List", { ...fields, pageToken }, limits);
        yield* page.leases.map(infoOf);
        pageToken = page.nextPageToken;
      } while (pageToken !== "");
    },
    async forceRelease(resource, { token, ...options }) {
      const { limits, fields } = splitOptions(options);
      const message = { ...resource, ...fields, fencingToken: token };
      return { kind: kindOf((await call("LeaseService/ForceRelease", message, limits)).outcome) };
    },
    async checkFence(resource, { token, ...options }) {
      const { limits, fields } = splitOptions(options);
      const message = { ...resource, ...fields, fencingToken: token };
      return { kind: kindOf((await call("LeaseService/CheckFence", message, limits)).outcome) };
    },
  };
}

function infoOf({ fencingToken, ttlMs, acquiredAt, ...lease }: Messages["Lease"]): LeaseInfo {
  return { ...lease, token: BigInt(fencingToken), ttlMs: Number(ttlMs), acquiredAt: toEpochMs(acquiredAt) };
}
