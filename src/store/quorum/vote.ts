/**
 * The first phase of acquiring a lease: each node votes, by granting its lock or reporting the holder. Every vote also
 * carries the node's token counter and time (`Fence`), from which the first token is chosen.
 */
import { type FencingToken, fencingToken } from "../../base/units.ts";
import type { AcquireCommand, AcquireOutcome } from "../../domain/lease.ts";
import type { LeaseNode } from "./node.ts";
import type { Quorum, VoteCount } from "./quorum.ts";
import { FENCE_KEY, type LeaseKeys } from "./scripts/keys.ts";
import { atLeastOne, leftOf, leftOnMajority, nodeReplyTag, textOf, tokenOf } from "./scripts/replies.ts";

/** One try to take a lease. */
export interface AcquireTry {
  readonly keys: LeaseKeys;
  readonly command: AcquireCommand;
  /** Unique to this try: marks the locks that it has set and may undo. */
  readonly nonce: string;
}

interface Fence {
  readonly counter: FencingToken;
  readonly nowUs: FencingToken;
}

export type Vote =
  /** `token` is that of this lease if it was acquired before; otherwise 0. */
  | (Fence & { readonly kind: "granted"; readonly token: FencingToken; readonly leftMs: number })
  | (Fence & { readonly kind: "held"; readonly id: string; readonly owner: string; readonly leftMs: number });

/** Requests the lock from every node. Without a majority, the locks that were granted are released again. */
export function voteCount(quorum: Quorum, attempt: AcquireTry): Promise<VoteCount<Vote>> {
  return quorum.count({
    request: (node) => voteOn(node, attempt),
    isFor: (vote) => vote.kind === "granted",
    undo: (node) => undoVote(node, attempt),
  });
}

async function voteOn(node: LeaseNode, { keys, command, nonce }: AcquireTry): Promise<Vote> {
  const { leaseId, owner, ttlMs } = command;
  const { lock, index, ends, bucket, namespace, resource } = keys;
  const args = [leaseId, nonce, ttlMs, bucket, owner, namespace, resource];
  const reply = await node.request("vote", [lock, FENCE_KEY, index, ends], args);
  const fence = { counter: tokenOf(reply[1]), nowUs: tokenOf(reply[2]) };
  if (nodeReplyTag(reply) === "granted") {
    return { kind: "granted", ...fence, token: tokenOf(reply[3]), leftMs: leftOf(reply[4]) };
  }
  return { kind: "held", ...fence, id: textOf(reply[3]), owner: textOf(reply[4]), leftMs: leftOf(reply[5]) };
}

export function undoVote(node: LeaseNode, { keys, command, nonce }: AcquireTry): Promise<unknown> {
  return node.request("undo", [keys.lock, keys.index, keys.ends], [command.leaseId, nonce, keys.resource]);
}

/** Returns the first token to propose, which is above every token that the voters have accepted. */
export function firstToken(votes: Iterable<Vote>, clockFloor: boolean): FencingToken {
  let token = 0n;
  for (const { counter, nowUs } of votes) {
    if (counter >= token) token = counter + 1n;
    if (clockFloor && nowUs > token) token = nowUs;
  }
  return fencingToken(token);
}

/** A lease that a majority already has. */
export interface ResumedLease {
  readonly token: FencingToken;
  readonly leftMs: number;
}

/** Returns this lease if a majority has it with one token; otherwise undefined. */
export function findResumed(votes: Iterable<Vote>, majority: number): ResumedLease | undefined {
  const lefts = Map.groupBy(
    [...votes].filter((vote) => vote.kind === "granted" && vote.token > 0n),
    (vote) => (vote.kind === "granted" ? vote.token : 0n),
  );
  for (const [token, same] of lefts) {
    const ms = same.map(({ leftMs }) => leftMs);
    if (ms.length >= majority) return { token: fencingToken(token), leftMs: leftOnMajority(ms, majority) };
  }
  return undefined;
}

/** Returns the other lease that has the lock on the most nodes. `isSettled` is true if that is a majority. */
export function findHolder(
  votes: Iterable<Vote>,
  majority: number,
): { readonly isSettled: boolean; readonly busy: AcquireOutcome } | undefined {
  const held = [...votes].filter((vote) => vote.kind === "held");
  const [first, ...rest] = Map.groupBy(held, ({ id }) => id).values();
  if (first === undefined) return undefined;
  const largestGroup = rest.reduce((best, one) => (one.length > best.length ? one : best), first);
  const lefts = largestGroup.map(({ leftMs }) => leftMs);
  const leftMs = leftOnMajority(lefts, Math.min(majority, lefts.length));
  const busy = { kind: "busy", owner: largestGroup[0]?.owner ?? "", leftMs: atLeastOne(leftMs) } as const;
  return { isSettled: largestGroup.length >= majority, busy };
}
