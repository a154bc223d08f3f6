import { invalidArgument } from "../../base/errors.ts";
import type { DurationMs, FencingToken } from "../../base/units.ts";
import type {
  AcquireCommand,
  Acquired,
  AcquireOutcome,
  CheckFenceOutcome,
  ForceReleaseOutcome,
  HeldLease,
  LeaseAddress,
  LeaseHandle,
  LeaseReleaseOutcome,
  LeaseRenewCommand,
  LeaseRenewOutcome,
} from "../../domain/lease.ts";
import type { LeaseQuery, LeaseStore, LeaseStoreStatus, LeaseWatch } from "../port.ts";
import { acquire } from "./acquire.ts";
import { endLease, forceRelease } from "./force-release.ts";
import { listLeases } from "./list.ts";
import type { NodeMonitor } from "./node-monitor.ts";
import { inOneSentence, type Quorum } from "./quorum.ts";
import { checkFence, findOwnLease, inspectLease } from "./read.ts";
import { release, renew } from "./renew.ts";
import { leaseKeysOf } from "./scripts/keys.ts";

/** Stores leases on a majority of independent Redis nodes. The calls are implemented in the files beside this one. */
export class QuorumLeases implements LeaseStore {
  readonly #quorum: Quorum;
  readonly #monitor: NodeMonitor;
  readonly #ttlMax: DurationMs;
  /** The running acquisitions by lease. A concurrent retry joins one, because two would compete with their tokens. */
  readonly #acquiring = new Map<string, Promise<AcquireOutcome>>();
  /** Repairs in flight by lease. A release waits for them. */
  readonly #repairing = new Map<string, Promise<void>>();

  constructor(deps: { readonly quorum: Quorum; readonly monitor: NodeMonitor; readonly ttlMax: DurationMs }) {
    this.#quorum = deps.quorum;
    this.#ttlMax = deps.ttlMax;
    this.#monitor = deps.monitor;
  }

  async acquire(at: LeaseAddress, command: AcquireCommand): Promise<AcquireOutcome> {
    this.#assertNotTooLong(command.ttlMs);
    const keys = leaseKeysOf(at);
    const key = `${keys.lock} ${command.leaseId}`;
    const running = this.#acquiring.get(key);
    if (running !== undefined) return running;
    const acquiring = acquire(this.#quorum, keys, command).finally(() => this.#acquiring.delete(key));
    this.#acquiring.set(key, acquiring);
    return acquiring;
  }

  resume(at: LeaseAddress, leaseId: string): Promise<Acquired | undefined> {
    return findOwnLease(this.#quorum, leaseKeysOf(at), leaseId);
  }

  async renew(at: LeaseAddress, command: LeaseRenewCommand): Promise<LeaseRenewOutcome> {
    this.#assertNotTooLong(command.ttlMs);
    const { outcome, repair } = await renew(this.#quorum, leaseKeysOf(at), command);
    if (repair !== undefined) {
      const repairing = repair().finally(() => {
        if (this.#repairing.get(command.leaseId) === repairing) this.#repairing.delete(command.leaseId);
      });
      this.#repairing.set(command.leaseId, repairing);
    }
    return outcome;
  }

  async release(at: LeaseAddress, handle: LeaseHandle): Promise<LeaseReleaseOutcome> {
    await this.#repairing.get(handle.leaseId);
    return release(this.#quorum, leaseKeysOf(at), handle);
  }

  inspect(at: LeaseAddress): Promise<HeldLease | undefined> {
    return inspectLease(this.#quorum, leaseKeysOf(at));
  }

  list(query: LeaseQuery): Promise<{ readonly leases: readonly HeldLease[]; readonly next: string }> {
    return listLeases(this.#quorum, query);
  }

  forceRelease(at: LeaseAddress, token?: FencingToken): Promise<ForceReleaseOutcome> {
    return token ? endLease(this.#quorum, leaseKeysOf(at), token) : forceRelease(this.#quorum, leaseKeysOf(at));
  }

  checkFence(at: LeaseAddress, token: FencingToken): Promise<CheckFenceOutcome> {
    return checkFence(this.#quorum, leaseKeysOf(at), token);
  }

  /** Nodes cannot notify of a lease's end, because most leases simply expire on each node separately. */
  watch(): LeaseWatch {
    return { notifies: false, close: () => {} };
  }

  status(): LeaseStoreStatus {
    const { voting, majority, nodes: all, clockFloor } = this.#quorum;
    const nodes = all.map((node) => node.status());
    const serving = voting >= majority;
    const reasons = inOneSentence(nodes.filter(({ reason }) => reason !== ""));
    const reason = `${voting} of ${nodes.length} lease nodes vote, ${majority} are needed; ${reasons}`;
    const fence = `each token is accepted by ${majority} of ${nodes.length} nodes${clockFloor ? CLOCK_FLOOR_TEXT : ""}`;
    return {
      kind: "quorum",
      serving,
      reason: serving ? "" : reason,
      nodes,
      fence,
      warnings: this.#monitor.warnings(),
    };
  }

  close(): Promise<void> {
    this.#monitor.close();
    for (const node of this.#quorum.nodes) node.close();
    return Promise.resolve();
  }

  /** A node that lost its data is kept out for the longest lease, so no lease may be longer. */
  #assertNotTooLong(ttlMs: DurationMs): void {
    if (ttlMs < 1 || ttlMs > this.#ttlMax)
      throw invalidArgument([{ field: "ttl_ms", problem: `must be 1 to ${this.#ttlMax}` }]);
  }
}

const CLOCK_FLOOR_TEXT = ", and is not below their time in µs";
