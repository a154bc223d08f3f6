import { type FencingToken, fencingToken } from "../../base/units.ts";
import { type AcquireOutcome, LAST_TOKEN_RETENTION_MS } from "../../domain/lease.ts";
import type { LeaseNode } from "./node.ts";
import type { Deadline, Quorum } from "./quorum.ts";
import { FENCE_KEY } from "./scripts/keys.ts";
import { atLeastOne, highest, leftOf, nodeReplyTag, textOf, tokenOf } from "./scripts/replies.ts";
import type { AcquireTry, Vote } from "./vote.ts";

/** Most proposals of one try. Each loses only to another lease in the same bucket that is being acquired. */
const PROPOSALS_MAX = 8;

export interface Proposal extends AcquireTry {
  readonly votes: ReadonlyMap<LeaseNode, Vote>;
  readonly first: FencingToken;
  readonly deadline: Deadline;
}

export type ProposalResult =
  | { readonly kind: "accepted"; readonly token: FencingToken }
  /**
   * Another lease has the lock by now, or another try of this lease has set a token. `busy` is undefined if only a
   * minority says so and other nodes are silent.
   */
  | { readonly kind: "lost"; readonly busy: AcquireOutcome | undefined }
  | { readonly kind: "unanswered"; readonly why: string }
  /** The time is over although every node has answered in time: this process was held up. */
  | { readonly kind: "late" };

type Answer = { readonly kind: "accepted" | "taken" } | Behind | Lost;

interface Behind {
  readonly kind: "behind";
  readonly counter: FencingToken;
}

interface Lost {
  readonly kind: "lost";
  /** Empty = the lock is free. */
  readonly id: string;
  readonly owner: string;
  readonly leftMs: number;
}

/**
 * Finds a token that a majority accepts, each node strictly above all it accepted before. Two majorities share a node,
 * and a node accepts a number once: so no two leases get the same token. A lease that begins after a token was accepted
 * needs a node that has accepted it: so tokens rise in real time. This is the write of ABD (Attiya, Bar-Noy, Dolev)
 * with a strict comparison; neither locks nor clocks are needed for it, and numbers given up on leave gaps. Kleppmann
 * ("How to do distributed locking") asks for just such a number, which Redlock does not have.
 */
export async function propose(
  quorum: Quorum,
  { votes, first, deadline, ...attempt }: Proposal,
): Promise<ProposalResult> {
  let token = first;
  for (let round = 0; round < PROPOSALS_MAX && !deadline.isNear; round++) {
    const count = await quorum.count({
      ask: (node) => proposeOn(node, attempt, { token, seen: seenOn(votes.get(node)) }),
      isFor: (answer) => answer.kind === "accepted",
    });
    if (count.won) return { kind: "accepted", token };
    await count.all;
    const answers = [...count.answers.values()];
    const lost = answers.find((answer) => answer.kind === "taken" || (answer.kind === "lost" && answer.id !== ""));
    const able = answers.filter(({ kind }) => kind === "accepted" || kind === "behind").length;
    if (able < quorum.majority) {
      if (lost !== undefined) return { kind: "lost", busy: busyFrom(answers, quorum, attempt.command.owner) };
      return { kind: "unanswered", why: `${able} of ${quorum.nodes.length} could accept a token` };
    }
    const reached = answers.map((answer) => (answer.kind === "behind" ? answer.counter : token));
    token = fencingToken(highest(reached) + 1n);
  }
  return deadline.isNear ? { kind: "late" } : { kind: "unanswered", why: "competing tokens were always higher" };
}

/** Returns the outcome if one holder has a majority, or if every node has answered; otherwise undefined. */
function busyFrom(answers: readonly Answer[], quorum: Quorum, own: string): AcquireOutcome | undefined {
  const lost = answers.filter((answer): answer is Lost => answer.kind === "lost" && answer.id !== "");
  const [strongest = []] = [...Map.groupBy(lost, ({ id }) => id).values()].sort((a, b) => b.length - a.length);
  if (strongest.length < quorum.majority && answers.length < quorum.nodes.length) return undefined;
  const [one] = strongest;
  return { kind: "busy", owner: one?.owner ?? own, leftMs: atLeastOne(one?.leftMs ?? 1) };
}

function seenOn(vote: Vote | undefined): string {
  return vote?.kind === "granted" && vote.token > 0n ? String(vote.token) : "";
}

async function proposeOn(
  node: LeaseNode,
  { keys, command, nonce }: AcquireTry,
  { token, seen }: { readonly token: FencingToken; readonly seen: string },
): Promise<Answer> {
  const args = [command.leaseId, nonce, command.ttlMs, keys.bucket, String(token), seen, LAST_TOKEN_RETENTION_MS];
  const reply = await node.ask("propose", [keys.lock, FENCE_KEY, keys.last], args);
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
