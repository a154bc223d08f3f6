/** Acquires a lease on a majority of the lease nodes. A vote is one node's reply to the request for the lock. */
import { monotonicMs } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { uniqueId } from "../../base/random.ts";
import { durationMs } from "../../base/units.ts";
import { sleep } from "../../base/wait.ts";
import { type AcquireCommand, type AcquireOutcome, validityOf } from "../../domain/lease.ts";
import { RETRY_AFTER_MS } from "../redis-client/connection.ts";
import { propose } from "./propose.ts";
import type { Deadline, Quorum, VoteCount } from "./quorum.ts";
import type { LeaseKeys } from "./scripts/keys.ts";
import { atLeastOne } from "./scripts/replies.ts";
import { type AcquireTry, findHolder, findResumed, firstToken, undoVote, type Vote, voteCount } from "./vote.ts";

/** Maximum number of tries while contenders split the votes. With doubling jitter, few splits last more than three. */
const TRIES_MAX = 6;
/** Maximum number of tries that fail because this process stalled. */
const LATE_TRIES_MAX = 3;
/** The upper bound of the random pause between tries is this, ms, doubled for each try so far. */
const JITTER_MS = 8;

type TryOutcome =
  | AcquireOutcome
  /** No contender got a majority. `busy` is the outcome to report if that persists; undefined if it is unknown. */
  | { readonly kind: "split"; readonly busy: AcquireOutcome | undefined }
  /** This process stalled during the try, and has released the locks that it took. */
  | { readonly kind: "late" };

/**
 * Acquires a lease by Redlock with a fencing token: takes the lock on a majority, then has a majority accept a token.
 * The locks of a failed try are released before the next. The outcome is `busy` if one holder has a majority, or if
 * every node has responded and contenders block each other. While a node does not respond, a lock on a minority does
 * not prove that anyone holds the lease.
 */
export async function acquire(quorum: Quorum, keys: LeaseKeys, command: AcquireCommand): Promise<AcquireOutcome> {
  let deadline = quorum.deadline();
  let late = 0;
  for (let tried = 1; ; tried++) {
    const outcome = await tryOnce(quorum, { keys, command, nonce: uniqueId() }, deadline);
    if (outcome.kind === "late") {
      late += 1;
      if (late === LATE_TRIES_MAX) throw overloaded();
      deadline = quorum.deadline();
      continue;
    }
    if (outcome.kind !== "split") return outcome;
    if (tried === TRIES_MAX || deadline.isNear) {
      if (outcome.busy !== undefined) return outcome.busy;
      throw quorum.unavailable("other clients hold the lease on some nodes, and too few nodes responded");
    }
    await sleep(quorum.random() * JITTER_MS * 2 ** tried);
  }
}

function overloaded(): OncewardError {
  const message = "this sidecar is too busy to acquire a lease in time; no lease was acquired";
  return new OncewardError("OVERLOADED", message, { retryAfterMs: RETRY_AFTER_MS });
}

async function tryOnce(quorum: Quorum, attempt: AcquireTry, deadline: Deadline): Promise<TryOutcome> {
  const { ttlMs, owner } = attempt.command;
  const sentAt = monotonicMs();
  const count = await voteCount(quorum, attempt);
  if (!count.won) return outcomeOfLostVote(quorum, count);
  const resumed = await findEarlierAcquisition(quorum, count);
  if (resumed !== undefined) {
    const validity = validityOf(resumed.leftMs, monotonicMs() - sentAt);
    if (validity > 0) return { kind: "acquired", token: resumed.token, validityMs: durationMs(validity) };
    return { kind: "busy", owner, leftMs: atLeastOne(resumed.leftMs) }; // too little of our own lease is left
  }
  const first = firstToken(count.replies.values(), quorum.clockFloor);
  const proposed = await propose(quorum, { ...attempt, votes: count.replies, first, deadline });
  const validity = validityOf(ttlMs, monotonicMs() - sentAt);
  if (proposed.kind === "accepted" && validity > 0) {
    return { kind: "acquired", token: proposed.token, validityMs: durationMs(validity) };
  }
  await quorum.count({ request: (node) => undoVote(node, attempt), isFor: () => true });
  switch (proposed.kind) {
    case "lost":
      return { kind: "split", busy: proposed.busy };
    case "late":
      return proposed;
    case "unanswered":
      throw quorum.unavailable(proposed.why);
    default:
      throw quorum.unavailable(`acquiring the lease took longer than its ${ttlMs} ms`);
  }
}

/** Finds this lease if an earlier call acquired it. Waits for the remaining votes only if some node has its token. */
async function findEarlierAcquisition(quorum: Quorum, { replies, all }: VoteCount<Vote>) {
  const now = findResumed(replies.values(), quorum.majority);
  const isKnown = [...replies.values()].some((vote) => vote.kind === "granted" && vote.token > 0n);
  if (now !== undefined || !isKnown) return now;
  await all;
  return findResumed(replies.values(), quorum.majority);
}

/** After too few nodes granted the lock: `busy` if another lease has a majority, otherwise `split`. */
async function outcomeOfLostVote(quorum: Quorum, { replies, all }: VoteCount<Vote>): Promise<TryOutcome> {
  const early = findHolder(replies.values(), quorum.majority);
  if (early?.isSettled === true) return early.busy;
  await all;
  quorum.assertMajority(replies);
  const holder = findHolder(replies.values(), quorum.majority);
  if (holder === undefined) throw quorum.unavailable("too few nodes could grant it"); // a node failed meanwhile
  if (holder.isSettled) return holder.busy;
  return { kind: "split", busy: replies.size === quorum.nodes.length ? holder.busy : undefined };
}
