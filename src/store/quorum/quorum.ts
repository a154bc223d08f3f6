import type { Redis } from "ioredis";
import Redlock, { ExecutionError, Lock } from "redlock";
import { monotonicMs } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { type Random, uniqueId } from "../../base/random.ts";
import type { DurationMs } from "../../base/units.ts";
import { RETRY_AFTER_MS } from "../redis-client/connection.ts";
import type { LeaseNode } from "./node.ts";

/**
 * The time limit of an operation, in node timeouts: a vote and its undo, two proposals with their repairs, and a
 * reserve for the last step. A node that lost its data waits at least as long, so that no operation counts its old
 * votes.
 */
const OPERATION_NODE_TIMEOUTS = 8;
/** The time that must be left for one more step, in node timeouts: one for the step, and one to undo it. */
const STEP_NODE_TIMEOUTS = 2;

/** One request that is sent to every node. `isFor` decides whether a node's reply counts as a vote in favor. */
export interface Ballot<Reply> {
  /** Requests one node's vote. Rejects within the node timeout if the node does not respond. */
  readonly request: (node: LeaseNode) => Promise<Reply>;
  readonly isFor: (reply: Reply) => boolean;
  /** Called for every node if there is no majority. */
  readonly undo?: (node: LeaseNode) => Promise<unknown>;
}

export interface VoteCount<Reply> {
  /** True if a majority of all nodes voted for it, and not only of those that responded. */
  readonly won: boolean;
  /** The replies so far; more may come until `all` resolves. */
  readonly replies: ReadonlyMap<LeaseNode, Reply>;
  /** Resolves once every node has responded or timed out. */
  readonly all: Promise<void>;
}

interface BallotActions {
  readonly vote: (node: LeaseNode) => Promise<boolean>;
  readonly undo: (node: LeaseNode) => Promise<unknown>;
}

export interface Deadline {
  /** True if there is no time for another step. */
  readonly isNear: boolean;
  readonly isOver: boolean;
}

/**
 * Requests a vote from every node, and counts until a majority has decided. The `redlock` package does the counting.
 * Each of its clients is an adapter that gets a ballot's name instead of a key, and returns 1 for a vote in favor. We
 * use its undoing of a failed acquisition, but not its retries, scripts or clock.
 */
export class Quorum {
  readonly nodes: readonly LeaseNode[];
  readonly majority: number;
  readonly clockFloor: boolean;
  readonly random: Random;
  readonly operationMs: number;
  readonly #stepMs: number;
  readonly #redlock: Redlock;
  readonly #ballots = new Map<string, BallotActions>();

  constructor(deps: {
    readonly nodes: readonly LeaseNode[];
    readonly nodeTimeout: DurationMs;
    readonly clockFloor: boolean;
    readonly random: Random;
  }) {
    this.nodes = deps.nodes;
    this.majority = Math.floor(deps.nodes.length / 2) + 1;
    this.clockFloor = deps.clockFloor;
    this.random = deps.random;
    this.operationMs = operationMsOf(deps.nodeTimeout);
    this.#stepMs = deps.nodeTimeout * STEP_NODE_TIMEOUTS;
    const scripts = { acquireScript: "vote", extendScript: "ask", releaseScript: "undo" };
    const adapters = deps.nodes.map((node) => ({
      // The package falls back to `eval` only after NOSCRIPT, and our scripts are loaded by the node.
      eval: () => Promise.reject(new Error("not a script")),
      evalsha: (sha: string, _keys: number, [name]: readonly string[]) => this.#reply(node, sha, name ?? ""),
    }));
    // The package's type requires whole clients, but it uses only these two methods.
    this.#redlock = new Redlock(adapters as unknown as Redis[], { retryCount: 0 }, scripts);
  }

  get voting(): number {
    return this.nodes.filter((node) => node.votes).length;
  }

  deadline(): Deadline {
    const end = monotonicMs() + this.operationMs;
    const stepMs = this.#stepMs;
    return {
      get isNear() {
        return monotonicMs() > end - stepMs;
      },
      get isOver() {
        return monotonicMs() > end;
      },
    };
  }

  async count<Reply>({ request, isFor, undo }: Ballot<Reply>): Promise<VoteCount<Reply>> {
    const name = uniqueId();
    const replies = new Map<LeaseNode, Reply>();
    const vote = async (node: LeaseNode) => {
      const reply = await request(node);
      replies.set(node, reply);
      return isFor(reply);
    };
    this.#ballots.set(name, { vote, undo: undo ?? (() => Promise.resolve()) });
    const { won, attempts } = await this.#decide(name, undo !== undefined);
    const all = Promise.all(attempts).then(() => void this.#ballots.delete(name));
    return { won, replies, all };
  }

  /** Like {@link count}, but resolves once every node has responded or timed out. */
  async countAll<Reply>(ballot: Ballot<Reply>): Promise<VoteCount<Reply>> {
    const count = await this.count(ballot);
    await count.all;
    return count;
  }

  /** The error for an operation whose outcome is unknown because too few nodes responded. */
  unavailable(why: string): OncewardError {
    const troubled = this.nodes.filter(({ trouble }) => trouble !== "");
    const reasons = inOneSentence(troubled.map(({ address, trouble }) => ({ address, reason: trouble })));
    const message = `lease nodes: ${why}${reasons && `: ${reasons}`}`;
    const [refusal, ...others] = new Set(troubled.map((node) => node.refusal));
    const details = { shard: "lease nodes", retryAfterMs: RETRY_AFTER_MS };
    return new OncewardError("STORE_UNAVAILABLE", message, { ...details, ...(others.length === 0 && { refusal }) });
  }

  /** @throws STORE_UNAVAILABLE unless a majority has responded. */
  assertMajority(replies: ReadonlyMap<LeaseNode, unknown>): void {
    if (replies.size >= this.majority) return;
    const { voting, majority, nodes } = this;
    const had =
      voting < majority ? `${voting} of ${nodes.length} vote` : `${replies.size} of ${nodes.length} responded`;
    throw this.unavailable(`${had}, ${majority} are needed`);
  }

  /**
   * Runs a ballot through `redlock`. Its `acquire` undoes the votes if there is no majority, and its `extend` does not.
   */
  async #decide(name: string, undoes: boolean) {
    const { POSITIVE_INFINITY } = Number;
    try {
      const lock = undoes
        ? await this.#redlock.acquire([name], 1)
        : await this.#redlock.extend(new Lock(this.#redlock, [name], name, [], POSITIVE_INFINITY), 1);
      return { won: true, attempts: lock.attempts };
    } catch (fault) {
      if (fault instanceof ExecutionError) return { won: false, attempts: fault.attempts };
      throw fault;
    }
  }

  async #reply(node: LeaseNode, sha: string, name: string): Promise<number> {
    const ballot = this.#ballots.get(name);
    if (ballot === undefined) throw new Error("an unknown ballot");
    if (sha !== this.#redlock.scripts.releaseScript.hash) return (await ballot.vote(node)) ? 1 : 0;
    await ballot.undo(node);
    return 1;
  }
}

/** Lists the nodes with their reasons. A reason that several share is given once, with the first node's wait time. */
export function inOneSentence(nodes: ReadonlyArray<{ readonly address: string; readonly reason: string }>): string {
  const alike = Map.groupBy(nodes, ({ reason }) => reason.replace(/\d+ s\b/, ""));
  const parts = [...alike.values()].map((same) => {
    return `${same.map(({ address }) => address).join(", ")}: ${same[0]?.reason}`;
  });
  return parts.join("; ");
}

/** Returns the time limit of an operation, ms. */
export function operationMsOf(nodeTimeout: DurationMs): number {
  return nodeTimeout * OPERATION_NODE_TIMEOUTS;
}
