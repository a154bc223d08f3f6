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

/** Most tries while contenders split the votes. With jitter that doubles, few splits last longer than three. */
const TRIES_MAX = 6;
/** Most tries that fail because this process was held up. */
const LATE_TRIES_MAX = 3;
/** Longest pause before the second try, ms; each one after it may take twice as long. */
const JITTER_MS = 8;

type TryOutcome =
  | AcquireOutcome
  /** Contenders or a proposal are in the way. `busy` is the outcome if that stays so; undefined = it is not known. */
  | { readonly kind: "split"; readonly busy: AcquireOutcome | undefined }
  /** This process was held up during the try, and has released what it took. */
  | { readonly kind: "late" };

/**
 * Acquires a lease by Redlock with a fence: takes the lock on a majority, then has a majority accept a token. Locks of
 * a failed try are released before the next one. The outcome is busy if a majority has the lease of one holder, or if
 * every node has answered and contenders block each other: while a node is silent, a lock on a minority may be
 * nobody's.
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
  const askedAt = monotonicMs();
  const count = await voteCount(quorum, attempt);
  if (!count.won) return refusal(quorum, count);
  const resumed = await resumable(quorum, count);
  if (resumed !== undefined) {
    const validity = validityOf(resumed.leftMs, monotonicMs() - askedAt);
    if (validity > 0) return { kind: "acquired", token: resumed.token, validityMs: durationMs(validity) };
    return { kind: "busy", owner, leftMs: atLeastOne(resumed.leftMs) }; // its own last moments cannot be relied on
  }
  const first = firstToken(count.answers.values(), quorum.clockFloor);
  const proposed = await propose(quorum, { ...attempt, votes: count.answers, first, deadline });
  const validity = validityOf(ttlMs, monotonicMs() - askedAt);
  if (proposed.kind === "accepted" && validity > 0) {
    return { kind: "acquired", token: proposed.token, validityMs: durationMs(validity) };
  }
  await quorum.count({ ask: (node) => undoVote(node, attempt), isFor: () => true });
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

/** Finds this lease if it was acquired before. Waits for the last votes only if some node has a token of it. */
async function resumable(quorum: Quorum, { answers, all }: VoteCount<Vote>) {
  const now = findResumed(answers.values(), quorum.majority);
  const isKnown = [...answers.values()].some((vote) => vote.kind === "granted" && vote.token > 0n);
  if (now !== undefined || !isKnown) return now;
  await all;
  return findResumed(answers.values(), quorum.majority);
}

async function refusal(quorum: Quorum, { answers, all }: VoteCount<Vote>): Promise<TryOutcome> {
  const early = findHolder(answers.values(), quorum.majority);
  if (early?.isSettled === true) return early.busy;
  await all;
  quorum.assertMajority(answers);
  const holder = findHolder(answers.values(), quorum.majority);
  if (holder === undefined) throw quorum.unavailable("too few nodes could grant it"); // a node went away in between
  if (holder.isSettled) return holder.busy;
  return { kind: "split", busy: answers.size === quorum.nodes.length ? holder.busy : undefined };
}
