/** Exclusive leases on resources: the types that every lease store shares. */
import { type DurationMs, durationMs, type EpochMs, type FencingToken } from "../base/units.ts";
import type { RecordAddress } from "./address.ts";

/**
 * How long a resource's last fencing token is kept after its lease has ended, for CheckFence and late renewals. It is a
 * day, so that a nightly job's token can still be checked, plus twice the maximum lease length of one hour.
 */
export const LAST_TOKEN_RETENTION_MS = durationMs(26 * 3_600_000);

/**
 * The holder's clock may run slower than the store's, so 1% of a lease plus 2 ms is deducted from its validity, as in
 * Redlock. Hardware clocks differ by less than 0.1%; the rest covers adjustment by NTP.
 */
const DRIFT_SHARE = 0.01;
const DRIFT_MS = 2;

/** The resource that a lease is on. */
export interface LeaseAddress {
  readonly namespace: string;
  readonly resource: string;
}

/** Namespace prefix of the records that store leases. Callers cannot use it, because their namespaces have no colon. */
export const LEASE_NAMESPACE_PREFIX = "lease:";

/** The address of the record that stores a resource's lease. */
export function leaseRecordAddress({ namespace, resource }: LeaseAddress): RecordAddress {
  return { namespace: LEASE_NAMESPACE_PREFIX + namespace, operation: "", stream: "", key: resource };
}

/**
 * Proves that a caller holds a lease. The holder keeps the id secret, and sends the token with its writes to the
 * resource, so that the resource can reject an earlier holder.
 */
export interface LeaseHandle {
  readonly leaseId: string;
  readonly token: FencingToken;
}

export interface AcquireCommand {
  /** A unique id that the holder chooses. It becomes the id of the lease, and is never empty here. */
  readonly leaseId: string;
  readonly owner: string;
  readonly ttlMs: DurationMs;
}

export interface Acquired {
  readonly kind: "acquired";
  readonly token: FencingToken;
  /**
   * How long the holder may rely on the lease from now, ms, after deducting the call's duration and clock drift. It is
   * positive.
   */
  readonly validityMs: DurationMs;
}

export type AcquireOutcome =
  | Acquired
  /** Another holder has the lease for another `leftMs`, at least 1 ms. `owner` is empty if the holder is not known. */
  | { readonly kind: "busy"; readonly owner: string; readonly leftMs: DurationMs };

export interface LeaseRenewCommand extends LeaseHandle {
  readonly ttlMs: DurationMs;
}

export type LeaseRenewOutcome =
  { readonly kind: "renewed"; readonly validityMs: DurationMs } | { readonly kind: "lost" };

export type LeaseReleaseOutcome = { readonly kind: "released" | "lost" };

/** A lease that is held, as operators see it. */
export interface HeldLease extends LeaseAddress {
  readonly owner: string;
  readonly token: FencingToken;
  readonly leftMs: DurationMs;
  /** When the lease was acquired; undefined if that is unknown. */
  readonly acquiredAt: EpochMs | undefined;
}

/** The outcome of a forced release. `fenced` means that a lease with another token is held, and was not released. */
export type ForceReleaseOutcome = { readonly kind: "released" | "fenced" | "not_held" };
/** `current`: the token is the resource's latest. `stale`: a later lease or a forced release has replaced it. */
export type CheckFenceOutcome = { readonly kind: "current" | "stale" };

/**
 * How long a lease may still be relied on, in whole ms. The store was called `elapsedMs` ago, and granted `leaseMs` at
 * some time since. A result of 0 or less means that the lease is not valid.
 */
export function validityOf(leaseMs: number, elapsedMs: number): number {
  return Math.floor(leaseMs - elapsedMs - (leaseMs * DRIFT_SHARE + DRIFT_MS));
}
