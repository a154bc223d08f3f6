import { invariant } from "../../../base/assert.ts";
import { OncewardError } from "../../../base/errors.ts";
import { runAfter } from "../../../base/wait.ts";
import type { Refusal } from "../../redis-client/refusal.ts";
import type { ProbeDeps } from "../shards/probe.ts";
import { Shard } from "../shards/shard.ts";
import type { LaneRoute, ShardDeps } from "../shards/shard-deps.ts";
import { inspectLane, type LaneServer, probeLane } from "./lane-probe.ts";
import type { LanePlace } from "./lanes.ts";
import type { Master } from "./master.ts";
import type { Routed } from "./router.ts";

export interface LaneDeps extends Omit<ShardDeps, "name" | "keys" | "lane">, Pick<LaneServer, "isMasterRun"> {
  readonly place: LanePlace;
}

/** A shard that follows its cluster slot from master to master, and holds its calls while it is checked there. */
export class Lane implements LaneRoute, Routed {
  readonly shard: Shard;
  readonly place: LanePlace;
  readonly #deps: LaneDeps;
  #master: Master | undefined;
  /** How often the lane has changed its master. */
  #moves = 0;
  /** The calls that wait for the lane to be served by its new master; undefined = calls do not wait. */
  #held: (() => void)[] | undefined;
  #cancelHoldTimer = () => {};

  constructor(deps: LaneDeps) {
    this.#deps = deps;
    this.place = deps.place;
    const { name, keys } = deps.place;
    const peers = {
      identitiesBeside: () => deps.peers.identitiesBeside(name),
      shardChanged: () => {
        deps.peers.shardChanged();
        const isCheckOver = ["serving", "refused", "down"].includes(this.shard.monitor.state.kind);
        if (isCheckOver) this.release();
      },
    };
    this.shard = new Shard({ ...deps, name, keys, peers, lane: this });
  }

  get clusterSlot(): number {
    return this.place.clusterSlot;
  }

  get master(): Master | undefined {
    return this.#master;
  }

  get isServed(): boolean {
    return this.shard.monitor.isServed;
  }

  get moves(): number {
    return this.#moves;
  }

  moveTo(master: Master): void {
    if (master === this.#master) return;
    this.#startHolding();
    this.#master = master;
    this.#moves += 1;
    this.shard.monitor.moveTo(master.node);
  }

  unrouted(why: Refusal): void {
    this.shard.monitor.disconnected(why);
  }

  probe(deps: ProbeDeps, lastWrite: number) {
    return probeLane(this.#server(), deps, lastWrite);
  }

  inspect() {
    return inspectLane(this.#server(), this.place.keys);
  }

  /** Returns false if calls do not wait now. Otherwise {@link release} calls `resume`. */
  hold(resume: () => void): boolean {
    if (this.#held === undefined) return false;
    this.#held.push(resume);
    return true;
  }

  /** Returns true if the command was redirected, so that it did not run and may be sent again. */
  noteError(error: unknown, movesWhenSent: number): boolean {
    if (!(error instanceof OncewardError) || error.refusal === undefined) return false;
    const isRedirect = error.refusal === "MOVED";
    // An error from an earlier master says nothing about the current one.
    if (movesWhenSent !== this.#moves) return isRedirect;
    if (isRedirect) this.#startHolding();
    this.#master?.noteRejection(error);
    this.shard.monitor.noteRefusal(error);
    return isRedirect;
  }

  /** Lets the held calls go on. They fail unless the lane is served. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.#cancelHoldTimer();
    for (const resume of held) resume();
  }

  /** Call it before the lane stops being served. The calls of a lane that was already down keep failing at once. */
  #startHolding(): void {
    if (!this.isServed || this.#held !== undefined) return;
    this.#held = [];
    this.#cancelHoldTimer = runAfter(this.#deps.commandTimeout, () => this.release());
  }

  #server(): LaneServer {
    invariant(this.#master !== undefined, "only a lane with a master is probed");
    return { master: this.#master, isMasterRun: this.#deps.isMasterRun };
  }
}
