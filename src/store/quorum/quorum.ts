import type { Redis } from "ioredis";
import Redlock, { ExecutionError, Lock } from "redlock";
import { monotonicMs } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { type Random, uniqueId } from "../../base/random.ts";
import type { DurationMs } from "../../base/units.ts";
import { RETRY_AFTER_MS } from "../redis-client/connection.ts";
import type { LeaseNode } from "./node.ts";

/**
 * Longest that an operation takes, in node timeouts: a vote and its undoing, two proposals with their repairs, and some
 * for the last step. A node that lost its data waits at least as long, so that no operation counts its old votes.
 */
const OPERATION_NODE_TIMEOUTS = 8;
/** Time that must be left for one more step, in node timeouts: the step, and its undoing. */
const STEP_NODE_TIMEOUTS = 2;

export interface Ballot<Answer> {
  /** Asks for one vote. Rejects within the node timeout if the node gives none. */
  readonly ask: (node: LeaseNode) => Promise<Answer>;
  readonly isFor: (answer: Answer) => boolean;
  /** Called for every node if there is no majority. */
  readonly undo?: (node: LeaseNode) => Promise<unknown>;
}

export interface VoteCount<Answer> {
  /** True if a majority was for it, of all nodes and not only of those that answered. */
  readonly won: boolean;
  /** Answers so far; more may come until `all` resolves. */
  readonly answers: ReadonlyMap<LeaseNode, Answer>;
  /** Resolves once every node has answered or has run out of time. */
  readonly all: Promise<void>;
}

interface Box {
  readonly vote: (node: LeaseNode) => Promise<boolean>;
  readonly undo: (node: LeaseNode) => Promise<unknown>;
}

export interface Deadline {
  /** True if there is no time for another step. */
  readonly isNear: boolean;
  readonly isOver: boolean;
}

/**
 * Asks all nodes for a vote and counts until a majority has decided. The package `redlock` counts: each of its clients
 * is an adapter that gets the name of a ballot instead of a key, and answers 1 for a vote in favour. Its retries, its
 * scripts and its clock are not used; its undoing of a failed acquisition is.
 */
export class Quorum {
  readonly nodes: readonly LeaseNode[];
  readonly majority: number;
  readonly clockFloor: boolean;
  readonly random: Random;
  readonly operationMs: number;
  readonly #stepMs: number;
  readonly #redlock: Redlock;
  readonly #boxes = new Map<string, Box>();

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
      // The package calls its scripts by name only.
      eval: () => Promise.reject(new Error("not a script")),
      evalsha: (sha: string, _keys: number, [name]: readonly string[]) => this.#answer(node, sha, name ?? ""),
    }));
    // The package asks for whole clients, but uses these two members only.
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

  async count<Answer>({ ask, isFor, undo }: Ballot<Answer>): Promise<VoteCount<Answer>> {
    const name = uniqueId();
    const answers = new Map<LeaseNode, Answer>();
    const vote = async (node: LeaseNode) => {
      const answer = await ask(node);
      answers.set(node, answer);
      return isFor(answer);
    };
    this.#boxes.set(name, { vote, undo: undo ?? (() => Promise.resolve()) });
    const { won, attempts } = await this.#decide(name, undo !== undefined);
    const all = Promise.all(attempts).then(() => void this.#boxes.delete(name));
    return { won, answers, all };
  }

  /** Like {@link count}, but resolves once every node has answered or has run out of time. */
  async countAll<Answer>(ballot: Ballot<Answer>): Promise<VoteCount<Answer>> {
    const count = await this.count(ballot);
    await count.all;
    return count;
  }

  /** The fault of an operation whose outcome is not known because answers are missing. */
  unavailable(why: string): OncewardError {
    const troubled = this.nodes.filter(({ trouble }) => trouble !== "");
    const reasons = inOneSentence(troubled.map(({ address, trouble }) => ({ address, reason: trouble })));
    const message = `lease nodes: ${why}${reasons && `: ${reasons}`}`;
    const [refusal, ...others] = new Set(troubled.map((node) => node.refusal));
    const details = { shard: "lease nodes", retryAfterMs: RETRY_AFTER_MS };
    return new OncewardError("STORE_UNAVAILABLE", message, { ...details, ...(others.length === 0 && { refusal }) });
  }

  /** @throws STORE_UNAVAILABLE unless a majority has answered. */
  assertMajority(answers: ReadonlyMap<LeaseNode, unknown>): void {
    if (answers.size >= this.majority) return;
    const { voting, majority, nodes } = this;
    const had =
      voting < majority ? `${voting} of ${nodes.length} vote` : `${answers.size} of ${nodes.length} responded`;
    throw this.unavailable(`${had}, ${majority} are needed`);
  }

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

  async #answer(node: LeaseNode, sha: string, name: string): Promise<number> {
    const box = this.#boxes.get(name);
    if (box === undefined) throw new Error("an unknown ballot");
    if (sha !== this.#redlock.scripts.releaseScript.hash) return (await box.vote(node)) ? 1 : 0;
    await box.undo(node);
    return 1;
  }
}

/** Lists the nodes with their reasons. A reason that several have is given once, with the wait of the first. */
export function inOneSentence(nodes: ReadonlyArray<{ readonly address: string; readonly reason: string }>): string {
  const alike = Map.groupBy(nodes, ({ reason }) => reason.replace(/\d+ s\b/, ""));
  const said = [...alike.values()].map((same) => {
    return `${same.map(({ address }) => address).join(", ")}: ${same[0]?.reason}`;
  });
  return said.join("; ");
}

/** Returns the longest time that an operation takes, ms. */
export function operationMsOf(nodeTimeout: DurationMs): number {
  return nodeTimeout * OPERATION_NODE_TIMEOUTS;
}
