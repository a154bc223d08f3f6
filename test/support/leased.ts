/** What leases are of in a test. */

import { uniqueId } from "../../src/base/random.ts";
import { durationMs, fencingToken } from "../../src/base/units.ts";
import type { LeaseAddress } from "../../src/domain/lease.ts";
import type { LeaseStore } from "../../src/store/port.ts";
import { SECOND } from "./commands.ts";
import { narrow } from "./subject.ts";

/** Longer than any case takes, ms. */
export const LONG = 60 * SECOND;

export type On = () => LeaseHarness;

/** A resource nobody else uses, and every call one can make about it. */
export function resourceOf(on: On, parts: Partial<LeaseAddress> = {}) {
  const at = { namespace: "default", resource: uniqueId(), ...parts };
  const acquire = (given: { leaseId?: string; ttlMs?: number; owner?: string } = {}) => {
    const { leaseId = uniqueId(), ttlMs = LONG, owner = "worker-1" } = given;
    return on().leases.acquire(at, { leaseId, owner, ttlMs: durationMs(ttlMs) });
  };
  return {
    at,
    acquire,
    hold: async (given: { leaseId?: string; ttlMs?: number; owner?: string } = {}) => {
      const leaseId = given.leaseId ?? uniqueId();
      const { token, validityMs } = narrow("acquired", await acquire({ ...given, leaseId }));
      return { leaseId, token, validityMs };
    },
    resume: (leaseId: string) => on().leases.resume(at, leaseId),
    force: (token = 0n) => on().leases.forceRelease(at, fencingToken(token)),
    renew: (proof: { leaseId: string; token: bigint }, ttlMs = LONG) =>
      on().leases.renew(at, { ...proof, token: fencingToken(proof.token), ttlMs: durationMs(ttlMs) }),
    release: (proof: { leaseId: string; token: bigint }) =>
      on().leases.release(at, { ...proof, token: fencingToken(proof.token) }),
    check: (token: bigint) => on().leases.checkFence(at, fencingToken(token)),
  };
}

export interface LeaseHarness {
  readonly leases: LeaseStore;
  /** Lets so much time pass for leases, ms: by moving the store's clock, or by waiting. */
  pass(ms: number): Promise<void>;
  close(): Promise<void>;
}
