/**
 * Ends a lease for an operator. Each node has 1,024 token counters in the hash at `FENCE_KEY`. A resource shares the
 * counter numbered `bucket` with other resources.
 */
import { type FencingToken, fencingToken } from "../../base/units.ts";
import { type ForceReleaseOutcome, LAST_TOKEN_RETENTION_MS, type LeaseHandle } from "../../domain/lease.ts";
import type { LeaseNode } from "./node.ts";
import type { Quorum } from "./quorum.ts";
import { findLease, readAll } from "./read.ts";
import { FENCE_KEY, type LeaseKeys } from "./scripts/keys.ts";
import { highest, nodeReplyTag, tokenOf } from "./scripts/replies.ts";

/** Maximum number of proposed tokens. One fails only against a concurrent acquisition that shares its counter. */
const PROPOSALS_MAX = 8;

interface Reply {
  /** The node's counter if the proposed token is not above it; undefined if the node has accepted the token. */
  readonly behind?: FencingToken;
  readonly wasHeld: boolean;
}

/**
 * Ends the current lease, regardless of its holder, and raises the token counter above its token. Each node does
 * both atomically, and a majority must succeed. A lease that is acquired meanwhile is ended too, or gets a higher
 * token. The counter is raised even if there was no lease.
 */
export async function forceRelease(quorum: Quorum, keys: LeaseKeys): Promise<ForceReleaseOutcome> {
  const deadline = quorum.deadline();
  const known = await readAll(quorum, keys);
  let wasHeld = false;
  let highestCounter = highest(known.map(({ counter }) => counter));
  for (let round = 0; round < PROPOSALS_MAX && !deadline.isNear; round++) {
    const token = fencingToken(highestCounter + 1n);
    const count = await quorum.countAll({
      request: (node) => forceReleaseOn(node, keys, token),
      isFor: ({ behind }) => behind === undefined,
    });
    const replies = [...count.replies.values()];
    wasHeld ||= replies.some((reply) => reply.wasHeld);
    if (count.won && !deadline.isOver) return { kind: wasHeld ? "released" : "not_held" };
    quorum.assertMajority(count.replies);
    highestCounter = highest([token, ...replies.map(({ behind }) => behind ?? token)]);
  }
  throw quorum.unavailable("the fence could not be raised in time");
}

async function forceReleaseOn(node: LeaseNode, keys: LeaseKeys, token: FencingToken): Promise<Reply> {
  const { lock, index, ends, last, bucket, resource } = keys;
  const scriptKeys = [lock, FENCE_KEY, index, ends, last];
  const reply = await node.request("force-release", scriptKeys, [
    bucket,
    String(token),
    resource,
    LAST_TOKEN_RETENTION_MS,
  ]);
  if (nodeReplyTag(reply) === "behind") return { behind: tokenOf(reply[1]), wasHeld: false };
  return { wasHeld: reply[1] === 1 };
}

/**
 * Ends only the lease with this token. The counter is raised to the next number, which does not exceed the token of any
 * later lease, so a later lease neither ends nor becomes stale.
 */
export async function endLease(quorum: Quorum, keys: LeaseKeys, token: FencingToken): Promise<ForceReleaseOutcome> {
  const known = await readAll(quorum, keys);
  const current = findLease(known, keys, quorum.majority);
  if (current !== undefined && current.token !== token) return { kind: "fenced" };
  // A token above every counter was never issued. Raising the counter above it could block all future leases.
  if (token > highest(known.map(({ counter }) => counter))) return { kind: "not_held" };
  const leaseId = known.find((one) => one.token === token)?.id ?? "";
  const count = await quorum.countAll({
    request: (node) => endLeaseOn(node, keys, { leaseId, token }),
    isFor: (reply) => reply !== "other",
  });
  quorum.assertMajority(count.replies);
  const replies = [...count.replies.values()];
  const others = replies.filter((reply) => reply === "other").length;
  if (others < quorum.majority && replies.includes("ended")) return { kind: "released" };
  return { kind: others === 0 ? "not_held" : "fenced" };
}

async function endLeaseOn(node: LeaseNode, keys: LeaseKeys, { leaseId, token }: LeaseHandle): Promise<string> {
  const { lock, index, ends, last, bucket, resource } = keys;
  const leaseArgs = [leaseId, String(token), String(token + 1n)];
  return nodeReplyTag(
    await node.request(
      "end-lease",
      [lock, FENCE_KEY, index, ends, last],
      [bucket, ...leaseArgs, resource, LAST_TOKEN_RETENTION_MS],
    ),
  );
}
