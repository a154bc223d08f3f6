/** Exclusive leases on resources: the types that every lease store shares. */
import { type DurationMs, durationMs, type EpochMs, type FencingToken } from "../base/units.ts";
import type { RecordAddress } from "./address.ts";

/**
 * How long a resource's last token is kept after its lease was last seen, for CheckFence and late renewals. It is a
 * day, so that a nightly job can still be checked, plus twice the longest lease of an hour.
 */
export const LAST_TOKEN_RETENTION_MS = durationMs(26 * 3_600_000);

/**
 * A share of the lease, and a fixed time in ms, are deducted because the holder's clock may run slower than the
 * store's: 1% and 2 ms, as in Redlock. Hardware clocks differ by less than 0.1%; the rest covers adjustment by NTP.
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

/** Proves that a caller holds a lease. The id is the holder's secret; the token is passed on with each write. */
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
  /** Another holder has the lease for `leftMs` more, at least 1. `owner` is empty if it is unknown. */
  | { readonly kind: "busy"; readonly owner: string; readonly leftMs: DurationMs };

export interface LeaseRenewCommand extends LeaseHandle {
  readonly ttlMs: DurationMs;
}

export type LeaseRenewOutcome =
  | { readonly kind: "renewed"; readonly validityMs: DurationMs }
  | { readonly kind: "lost" };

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
export type CheckFenceOutcome = { readonly kind: "current" | "stale" };

/**
 * How long a lease may still be relied on, in whole ms. The store was called `elapsedMs` ago, and granted `leaseMs` at
 * some time since. A result of 0 or less means that the lease is not valid.
 */
export function validityOf(leaseMs: number, elapsedMs: number): number {
  return Math.floor(leaseMs - elapsedMs - (leaseMs * DRIFT_SHARE + DRIFT_MS));
}
