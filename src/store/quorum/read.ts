/**
 * Reads leases from the lease nodes. Each node has 1,024 token counters in the hash at `FENCE_KEY`. A resource shares
 * the counter numbered `bucket` with other resources.
 *
 * A lease is acquired in two steps: the caller locks a majority of the nodes, and then proposes a token to them. So a
 * node can have a lock that has no token yet.
 */
import { monotonicMs } from "../../base/clock.ts";
import { durationMs, epochMs, type FencingToken } from "../../base/units.ts";
import type { CheckFenceOutcome, HeldLease } from "../../domain/lease.ts";
import { type Acquired, validityOf } from "../../domain/lease.ts";
import type { LeaseNode } from "./node.ts";
import type { Quorum } from "./quorum.ts";
import { FENCE_KEY, FORGOTTEN_KEY, type LeaseKeys } from "./scripts/keys.ts";
import { atLeastOne, highest, leftOf, leftOnMajority, textOf, tokenOf } from "./scripts/replies.ts";

/** What one node knows of a resource. Tokens that it does not know are 0. */
export interface NodeLease {
  /** The highest token that the node accepted for any resource that shares this one's counter. */
  readonly counter: FencingToken;
  /** Last token that it accepted for this resource. */
  readonly last: FencingToken;
  /** True if the node has lost no data since it accepted `last`. Otherwise it may have lost a later token. */
  readonly isLastSure: boolean;
  /** The node's counter when it last recovered from a loss of data. It may have lost tokens up to this one. */
  readonly forgottenTo: FencingToken;
  /** The id of the lease that has the lock on this node; empty if the lock is free. */
  readonly id: string;
  readonly owner: string;
  readonly token: FencingToken;
  readonly acquiredAt: string;
  readonly leftMs: number;
}

/** Reads a resource's state from all nodes. @throws STORE_UNAVAILABLE unless a majority responds. */
export async function readAll(quorum: Quorum, keys: LeaseKeys): Promise<readonly NodeLease[]> {
  const { replies } = await quorum.countAll({ request: (node) => readOn(node, keys), isFor: () => true });
  quorum.assertMajority(replies);
  return [...replies.values()];
}

async function readOn(node: LeaseNode, { lock, last, bucket }: LeaseKeys): Promise<NodeLease> {
  const reply = await node.request("read", [lock, FENCE_KEY, last, FORGOTTEN_KEY], [bucket]);
  return {
    counter: tokenOf(reply[1]),
    last: tokenOf(reply[2]),
    isLastSure: reply[3] === 1,
    forgottenTo: tokenOf(reply[4]),
    id: textOf(reply[5]),
    owner: textOf(reply[6]),
    token: tokenOf(reply[7]),
    acquiredAt: textOf(reply[8]),
    leftMs: leftOf(reply[9]),
  };
}

type Lock = Pick<NodeLease, "id" | "owner" | "token" | "acquiredAt" | "leftMs">;

/** Returns the lease whose lock is on a majority of the nodes. Undefined if there is none, or it has no token yet. */
export function findLease(locks: readonly Lock[], keys: Pick<LeaseKeys, "namespace" | "resource">, majority: number) {
  for (const [id, same] of Map.groupBy(locks, (lock) => lock.id)) {
    const token = highest(same.map((lock) => lock.token));
    const from = same.find((lock) => lock.token === token);
    if (id === "" || same.length < majority || token === 0n || from === undefined) continue;
    const { namespace, resource } = keys;
    const lefts = same.map(({ leftMs }) => leftMs);
    const lease: HeldLease = {
      namespace,
      resource,
      owner: from.owner,
      token,
      leftMs: atLeastOne(leftOnMajority(lefts, majority)),
      acquiredAt: epochMs(Number(from.acquiredAt)),
    };
    return lease;
  }
  return undefined;
}

/** @throws STORE_UNAVAILABLE if a lease could have a majority together with the nodes that did not respond. */
export async function inspectLease(quorum: Quorum, keys: LeaseKeys): Promise<HeldLease | undefined> {
  const known = await readAll(quorum, keys);
  const lease = findLease(known, keys, quorum.majority);
  if (lease !== undefined) return lease;
  const unresponsive = quorum.nodes.length - known.length;
  const mayBeHeld = [...Map.groupBy(known, ({ id }) => id)].some(
    ([id, same]) => id !== "" && same.length + unresponsive >= quorum.majority && same.some(({ token }) => token > 0n),
  );
  if (mayBeHeld) throw quorum.unavailable("too few nodes responded to determine whether the lease is held");
  return undefined;
}

/**
 * Decides whether a token is the resource's latest.
 *
 * The token is stale if any node has a later token. One node is enough, because the later caller had locked a majority
 * before it proposed its token. Nodes keep a resource's last token for a day. If no node has one, every lease of the
 * resource ended long ago, so any token up to the counter is stale.
 *
 * The token is current if a majority confirms that it accepted no later token. A node that may have lost a later token
 * cannot confirm that.
 * @throws STORE_UNAVAILABLE in all other cases. A token above all known ones was either lost by the nodes, or never
 * issued here.
 */
export async function checkFence(quorum: Quorum, keys: LeaseKeys, token: FencingToken): Promise<CheckFenceOutcome> {
  const known = await readAll(quorum, keys);
  const latest = highest(known.flatMap((one) => [one.last, one.token]));
  if (token < latest || (latest === 0n && token <= highest(known.map(({ counter }) => counter)))) {
    return { kind: "stale" };
  }
  if (token > latest) throw quorum.unavailable("the token is higher than any known token of the resource");
  const confirming = known.filter((one) => (one.isLastSure && one.last === token) || token >= one.forgottenTo).length;
  if (confirming >= quorum.majority) return { kind: "current" };
  throw quorum.unavailable("nodes may have lost a later token of the resource");
}

/**
 * For a retried Acquire: returns the lease with this id, if a majority has it with the same token. It only reads, so a
 * free lock stays free.
 * @throws STORE_UNAVAILABLE if the lease could have a majority together with the nodes that did not respond.
 */
export async function findOwnLease(quorum: Quorum, keys: LeaseKeys, leaseId: string): Promise<Acquired | undefined> {
  const sentAt = monotonicMs();
  const known = await readAll(quorum, keys);
  const own = known.filter(({ id, token }) => id === leaseId && token > 0n);
  const [same = []] = [...Map.groupBy(own, ({ token }) => token).values()].sort((a, b) => b.length - a.length);
  const [one] = same;
  if (one === undefined) return undefined;
  if (same.length < quorum.majority) {
    const unresponsive = quorum.nodes.length - known.length;
    if (same.length + unresponsive < quorum.majority) return undefined;
    throw quorum.unavailable("too few nodes responded to determine whether the caller holds the lease");
  }
  const left = leftOnMajority(
    same.map((lock) => lock.leftMs),
    quorum.majority,
  );
  const validity = validityOf(left, monotonicMs() - sentAt);
  return validity > 0 ? { kind: "acquired", token: one.token, validityMs: durationMs(validity) } : undefined;
}
