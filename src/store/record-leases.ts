import { assertNever, invariant } from "../base/assert.ts";
import { monotonicMs } from "../base/clock.ts";
import { OncewardError } from "../base/errors.ts";
import { type DurationMs, durationMs, type FencingToken, fencingToken, timeLeft } from "../base/units.ts";
import { locationOf, type RecordAddress } from "../domain/address.ts";
import type { BeginCommand, BeginOutcome } from "../domain/begin.ts";
import {
  type AcquireCommand,
  type Acquired,
  type AcquireOutcome,
  type CheckFenceOutcome,
  type ForceReleaseOutcome,
  type HeldLease,
  LAST_TOKEN_RETENTION_MS,
  LEASE_NAMESPACE_PREFIX,
  type LeaseAddress,
  type LeaseHandle,
  type LeaseReleaseOutcome,
  type LeaseRenewCommand,
  type LeaseRenewOutcome,
  leaseRecordAddress,
  validityOf,
} from "../domain/lease.ts";
import type { AuditWrite } from "../domain/operator/audit.ts";
import { isLive, type RecordAsOf, type RunningRecord, type StoredRecord } from "../domain/record.ts";
import type { IdempotencyStore, LeaseQuery, LeaseStore, LeaseStoreStatus, LeaseWatch } from "./port.ts";

/** How long the record of a lease is kept after the lease has ended. */
const RETENTION = {
  result: LAST_TOKEN_RETENTION_MS,
  tombstone: LAST_TOKEN_RETENTION_MS,
  unfinished: LAST_TOKEN_RETENTION_MS,
  unresolved: LAST_TOKEN_RETENTION_MS,
};
/**
 * The limit on all renewals together: 100 years, so none in practice. Added to any start time, it still fits the 48
 * bits of a stored timestamp.
 */
const LEASE_TOTAL_MS = durationMs(36_500 * 86_400_000);

/** Matches any lease. */
const ANY_TOKEN = fencingToken(0n);

/** Length of the renewal that `#checkAfterForcedRelease` sends to test a token, ms. */
const PROBE_LEASE_MS = durationMs(1);

/** Describes for operators, by kind of store, what keeps the fencing tokens increasing. */
const FENCE_TEXT = {
  embedded: "one node, the store on this disk; tokens repeat only if the disk loses data and its clock is set back",
  postgres:
    "one node, the record store; a failover to an asynchronous replica may grant a held " +
    "lease again, under a higher token unless the new primary's clock is behind by more than the outage",
  redis:
    "one node, the record store; a failover to a replica that lacks the last writes may grant a held " +
    "lease again, under a higher token unless the new primary's clock is behind by more than the outage",
} as const;

/**
 * Stores leases in the record store. A lease is an attempt that is never completed, so holders exclude each other as
 * attempts do, and the lease's fencing token is the attempt's.
 *
 * Renew and release check the lease id in a separate read before their atomic call. That is safe because the atomic
 * call checks the token, and a token is never given to a second lease id.
 */
export class RecordLeases implements LeaseStore {
  readonly #store: IdempotencyStore;
  /**
   * The number of watchers per resource, by record id. The store is asked for notifications only while there are any.
   */
  readonly #watchers = new Map<string, number>();

  constructor(store: IdempotencyStore) {
    this.#store = store;
  }

  async acquire(at: LeaseAddress, command: AcquireCommand): Promise<AcquireOutcome> {
    const calledAt = monotonicMs();
    const address = leaseRecordAddress(at);
    // With `isRepeat`, failed tries to take a lease are not counted as duplicates. That count is never shown for
    // leases.
    const options = { notifyWhenEnded: this.#watchers.has(locationOf(address).id), isRepeat: true };
    const outcome = await this.#store.begin(address, toBeginCommand(command), options);
    switch (outcome.kind) {
      case "started":
        return toAcquired(outcome, calledAt);
      case "in_progress": {
        const { record, now } = outcome;
        return { kind: "busy", owner: record.owner, leftMs: durationMs(Math.max(1, timeLeft(record.leaseUntil, now))) };
      }
      case "replay":
      case "backing_off":
      case "unresolved":
      case "mismatch":
      case "stale":
      case "gap":
      case "conflict":
      case "stream_busy":
        return unexpectedOutcome(outcome);
      default:
        return assertNever(outcome);
    }
  }

  async resume(at: LeaseAddress, leaseId: string): Promise<Acquired | undefined> {
    const calledAt = monotonicMs();
    const held = await this.#findHeld(leaseRecordAddress(at));
    return held?.record.attemptId === leaseId ? toAcquired(held, calledAt) : undefined;
  }

  async renew(at: LeaseAddress, command: LeaseRenewCommand): Promise<LeaseRenewOutcome> {
    const calledAt = monotonicMs();
    const address = leaseRecordAddress(at);
    const held = await this.#findHeld(address);
    if (held === undefined || !matchesHandle(held.record, command)) return { kind: "lost" };
    const { token, ttlMs: leaseMs } = command;
    const outcome = await this.#store.renew(address, {
      token,
      leaseMs,
      leaseTotalMs: LEASE_TOTAL_MS,
      retention: RETENTION,
    });
    if (outcome.kind !== "renewed") return { kind: "lost" };
    return { kind: "renewed", validityMs: remainingValidity(outcome.leaseLeftMs, calledAt) };
  }

  async release(at: LeaseAddress, handle: LeaseHandle): Promise<LeaseReleaseOutcome> {
    const address = leaseRecordAddress(at);
    const found = await this.#store.get(address);
    // A released record no longer has a lease id. A retried release is then checked by its token, and changes nothing.
    const isOther =
      found.kind === "found" && found.record.state === "in_progress" && !matchesHandle(found.record, handle);
    if (isOther) return { kind: "lost" };
    const { kind } = await this.#store.release(address, { token: handle.token, retention: RETENTION });
    return { kind: kind === "released" ? "released" : "lost" };
  }

  async inspect(at: LeaseAddress): Promise<HeldLease | undefined> {
    const held = await this.#findHeld(leaseRecordAddress(at));
    return held && toHeldLease(held);
  }

  async list({ namespace, limit, cursor }: LeaseQuery) {
    const { records, next } = await this.#store.list({
      namespace: LEASE_NAMESPACE_PREFIX + namespace,
      states: new Set(["in_progress"]),
      olderThan: durationMs(0),
      limit,
      cursor,
    });
    return { leases: records.filter(isHeld).map(toHeldLease), next };
  }

  /**
   * Checks the lease and revokes it in one atomic call. With two calls, a lease acquired in between could be revoked
   * although the outcome is `not_held`.
   */
  async forceRelease(at: LeaseAddress, token = ANY_TOKEN, audit?: AuditWrite): Promise<ForceReleaseOutcome> {
    const command = { fenceMs: LAST_TOKEN_RETENTION_MS, token, reportWasLive: true, audit };
    const outcome = await this.#store.forget(leaseRecordAddress(at), command);
    if (outcome.kind === "fenced" && isHeld(outcome)) return { kind: "fenced" };
    return { kind: outcome.kind === "forgotten" && outcome.wasLive ? "released" : "not_held" };
  }

  async checkFence(at: LeaseAddress, token: FencingToken): Promise<CheckFenceOutcome> {
    const address = leaseRecordAddress(at);
    const found = await this.#store.get(address);
    if (found.kind === "not_found") return this.#checkAfterForcedRelease(address, token);
    const known = found.record.token;
    if (token > known) throw unknownToken();
    return { kind: token === known ? "current" : "stale" };
  }

  /**
   * Checks a token when Get finds no record. A forced release uses Forget, which leaves a record that Get hides. Renew
   * does see that record, and reports an earlier token as `fenced`, so a renewal is used to read it. This cannot extend
   * a lease that was acquired meanwhile: that lease has a new token, and even if the caller guessed it, the renewal is
   * for 1 ms.
   */
  async #checkAfterForcedRelease(address: RecordAddress, token: FencingToken): Promise<CheckFenceOutcome> {
    const probe = { token, leaseMs: PROBE_LEASE_MS, leaseTotalMs: LEASE_TOTAL_MS, retention: RETENTION };
    const { kind } = await this.#store.renew(address, probe);
    switch (kind) {
      case "fenced":
        return { kind: "stale" };
      case "renewed":
      case "finished":
        return { kind: "current" };
      case "not_found":
        throw unknownToken();
      default:
        return assertNever(kind);
    }
  }

  watch(at: LeaseAddress, wake: () => void): LeaseWatch {
    const address = leaseRecordAddress(at);
    const { id } = locationOf(address);
    const watch = this.#store.watch(address, wake);
    this.#watchers.set(id, (this.#watchers.get(id) ?? 0) + 1);
    let open = true;
    return {
      notifies: true,
      close: () => {
        watch.close();
        const left = (this.#watchers.get(id) ?? 0) - (open ? 1 : 0);
        open = false;
        if (left > 0) this.#watchers.set(id, left);
        else this.#watchers.delete(id);
      },
    };
  }

  status(): LeaseStoreStatus {
    const { kind, serving, reason } = this.#store.status();
    // The store reports its warnings itself.
    return { kind: "store", serving, reason, nodes: [], fence: FENCE_TEXT[kind], warnings: [] };
  }

  /** Does nothing, because the store is closed by its owner. */
  async close(): Promise<void> {}

  async #findHeld(address: RecordAddress): Promise<RecordAsOf<RunningRecord> | undefined> {
    const found = await this.#store.get(address);
    return found.kind === "found" && isHeld(found) ? found : undefined;
  }
}

function toBeginCommand({ leaseId, owner, ttlMs }: AcquireCommand): BeginCommand {
  return {
    fingerprints: [],
    attemptId: leaseId,
    owner,
    leaseMs: ttlMs,
    retentionMs: durationMs(0),
    lapsePolicy: "take_over",
    maxAttempts: 0,
    retryWindowMs: durationMs(0),
    traceparent: "",
    ordering: undefined,
    retention: RETENTION,
  };
}

/**
 * Fails for outcomes that the record of a lease cannot have: it is never completed, never waits for an operator, and
 * has neither an ordering nor a fingerprint.
 */
function unexpectedOutcome({ kind }: BeginOutcome): never {
  invariant(false, `the record of a lease is running or released, and its Begin is never ${kind}`);
}

function isHeld(found: RecordAsOf<StoredRecord>): found is RecordAsOf<RunningRecord> {
  return found.record.state === "in_progress" && isLive(found.record, found.now);
}

function toAcquired({ record, now }: RecordAsOf<RunningRecord>, calledAt: number): Acquired {
  return {
    kind: "acquired",
    token: record.token,
    validityMs: remainingValidity(timeLeft(record.leaseUntil, now), calledAt),
  };
}

function matchesHandle(record: RunningRecord, { leaseId, token }: LeaseHandle): boolean {
  return record.attemptId === leaseId && record.token === token;
}

function toHeldLease({ record, now }: RecordAsOf<RunningRecord>): HeldLease {
  const { address, owner, token, startedAt, leaseUntil } = record;
  return {
    namespace: address.namespace.slice(LEASE_NAMESPACE_PREFIX.length),
    resource: address.key,
    owner,
    token,
    leftMs: timeLeft(leaseUntil, now),
    acquiredAt: startedAt,
  };
}

/**
 * How long a lease may still be relied on. The store measured `left` at some time after the call began.
 * @throws {OncewardError} STORE_UNAVAILABLE if the call took longer than that.
 */
function remainingValidity(left: DurationMs, calledAt: number): DurationMs {
  const validity = validityOf(left, monotonicMs() - calledAt);
  if (validity > 0) return durationMs(validity);
  throw new OncewardError("STORE_UNAVAILABLE", "the lease expired before the store responded");
}

function unknownToken(): OncewardError {
  const known =
    "the token is higher than any known for this resource: the store has lost data, or the token is another resource's";
  return new OncewardError("STORE_UNAVAILABLE", known);
}
