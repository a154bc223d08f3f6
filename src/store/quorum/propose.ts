/**
 * Gets a fencing token accepted, after a majority of the nodes has granted the lock. Each node has 1,024 token counters
 * in the hash at `FENCE_KEY`. A resource shares the counter numbered `bucket` with other resources.
 */
import { type FencingToken, fencingToken } from "../../base/units.ts";
import { type AcquireOutcome, LAST_TOKEN_RETENTION_MS } from "../../domain/lease.ts";
import type { LeaseNode } from "./node.ts";
import type { Deadline, Quorum } from "./quorum.ts";
import { FENCE_KEY } from "./scripts/keys.ts";
import { atLeastOne, highest, leftOf, nodeReplyTag, textOf, tokenOf } from "./scripts/replies.ts";
import type { AcquireTry, Vote } from "./vote.ts";

/**
 * Maximum number of proposed tokens per try. One fails only against a concurrent acquisition that shares its counter.
 */
const PROPOSALS_MAX = 8;

export interface Proposal extends AcquireTry {
  readonly votes: ReadonlyMap<LeaseNode, Vote>;
  /** The first token to propose. */
  readonly first: FencingToken;
  readonly deadline: Deadline;
}

export type ProposalResult =
  | { readonly kind: "accepted"; readonly token: FencingToken }
  /**
   * Another lease has taken the lock, or another try of this lease has set a token. `busy` is undefined if only a
   * minority reports that and other nodes do not respond.
   */
  | { readonly kind: "lost"; readonly busy: AcquireOutcome | undefined }
  | { readonly kind: "unanswered"; readonly why: string }
  /** The time ran out although every node responded in time, so this process stalled. */
  | { readonly kind: "late" };

/**
 * `taken`: another try of this lease has already set a token. `behind`: the token is not above the node's counter.
 * `lost`: the node's lock does not belong to this lease.
 */
type Reply = { readonly kind: "accepted" | "taken" } | Behind | Lost;

interface Behind {
  readonly kind: "behind";
  readonly counter: FencingToken;
}

interface Lost {
  readonly kind: "lost";
  /** The id of the lease that has the lock; empty if the lock is free. */
  readonly id: string;
  readonly owner: string;
  readonly leftMs: number;
}

/**
 * Finds a token that a majority accepts. A node accepts only a number above all that it accepted before. Any two
 * majorities share a node, so no two leases get the same token, and a later lease gets a higher one.
 *
 * This is the write phase of ABD (Attiya, Bar-Noy, Dolev) with a strict comparison. It needs neither locks nor clocks,
 * and abandoned numbers leave gaps. It supplies the fencing token that Redlock lacks (Kleppmann, "How to do distributed
 * locking").
 */
export async function propose(
  quorum: Quorum,
  { votes, first, deadline, ...attempt }: Proposal,
): Promise<ProposalResult> {
  let token = first;
  for (let round = 0; round < PROPOSALS_MAX && !deadline.isNear; round++) {
    const count = await quorum.count({
      request: (node) => proposeOn(node, attempt, { token, seen: existingToken(votes.get(node)) }),
      isFor: (reply) => reply.kind === "accepted",
    });
    if (count.won) return { kind: "accepted", token };
    await count.all;
    const replies = [...count.replies.values()];
    const lost = replies.find((reply) => reply.kind === "taken" || (reply.kind === "lost" && reply.id !== ""));
    const withLock = replies.filter(({ kind }) => kind === "accepted" || kind === "behind").length;
    if (withLock < quorum.majority) {
      if (lost !== undefined) return { kind: "lost", busy: busyFrom(replies, quorum, attempt.command.owner) };
      return { kind: "unanswered", why: `${withLock} of ${quorum.nodes.length} could accept a token` };
    }
    const reached = replies.map((reply) => (reply.kind === "behind" ? reply.counter : token));
    token = fencingToken(highest(reached) + 1n);
  }
  return deadline.isNear ? { kind: "late" } : { kind: "unanswered", why: "competing tokens were always higher" };
}

/** Returns the outcome if one holder has a majority, or if every node has responded; otherwise undefined. */
function busyFrom(replies: readonly Reply[], quorum: Quorum, own: string): AcquireOutcome | undefined {
  const lost = replies.filter((reply): reply is Lost => reply.kind === "lost" && reply.id !== "");
  const [largestGroup = []] = [...Map.groupBy(lost, ({ id }) => id).values()].sort((a, b) => b.length - a.length);
  if (largestGroup.length < quorum.majority && replies.length < quorum.nodes.length) return undefined;
  const [one] = largestGroup;
  return { kind: "busy", owner: one?.owner ?? own, leftMs: atLeastOne(one?.leftMs ?? 1) };
}

/** The token that the node's lock already had when it voted, which this try may replace; empty if it had none. */
function existingToken(vote: Vote | undefined): string {
  return vote?.kind === "granted" && vote.token > 0n ? String(vote.token) : "";
}

async function proposeOn(
  node: LeaseNode,
  { keys, command, nonce }: AcquireTry,
  { token, seen }: { readonly token: FencingToken; readonly seen: string },
): Promise<Reply> {
  const args = [command.leaseId, nonce, command.ttlMs, keys.bucket, String(token), seen, LAST_TOKEN_RETENTION_MS];
  const reply = await node.request("propose", [keys.lock, FENCE_KEY, keys.last], args);
  switch (nodeReplyTag(reply)) {
    case "accepted":
      return { kind: "accepted" };
    case "taken":
      return { kind: "taken" };
    case "behind":
      return { kind: "behind", counter: tokenOf(reply[1]) };
    default:
      return { kind: "lost", id: textOf(reply[1]), owner: textOf(reply[2]), leftMs: leftOf(reply[3]) };
  }
}
