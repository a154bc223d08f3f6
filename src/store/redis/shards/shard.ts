/** The shard table is the list of shard names. */
import { monotonicMs } from "../../../base/clock.ts";
import { LOSS_CHECK_MS } from "../../losses.ts";
import type { ShardStatus } from "../../port.ts";
import { type Argument, encodeScript } from "../../redis-client/encoded.ts";
import type { Script } from "../../redis-client/script.ts";
import { type ShardKeys, TOKEN_BYTES } from "../scripts/keys.ts";
import type { StoreScriptName } from "../scripts/load.ts";
import { Batcher } from "./batcher.ts";
import { HAS_ENDED } from "./last-writes.ts";
import { ShardMonitor } from "./monitor.ts";
import type { RedisNode } from "./node.ts";
import type { ShardDeps } from "./shard-deps.ts";
import { laneMoved } from "./state.ts";

/** One Redis of the shard table, or one lane of a cluster. It serves calls while its monitor allows that. */
export class Shard {
  readonly keys: ShardKeys;
  readonly monitor: ShardMonitor;
  readonly batcher: Batcher;
  readonly #deps: ShardDeps;
  #closed: Promise<void> | undefined;

  constructor(deps: ShardDeps) {
    this.#deps = deps;
    this.keys = deps.keys;
    this.monitor = new ShardMonitor(deps);
    this.batcher = new Batcher({ ...deps, stamp: deps.table.stamp, monitor: this.monitor });
  }

  get name(): string {
    return this.#deps.name;
  }

  status(): ShardStatus {
    const { name, table } = this.#deps;
    const { kind, reason } = this.monitor.pause.keepsReady ? { kind: "serving", reason: "" } : this.monitor.state;
    const about = { name, address: this.monitor.node.address, slots: table.slotsOf(name).length };
    // A serving shard has a reason only while Redis rejects its writes.
    const isRefused = kind === "refused" || (kind === "serving" && reason !== "");
    const state = isRefused ? "refused" : kind === "serving" ? "serving" : "unavailable";
    const removed = this.monitor.facts?.removed;
    const { masterName } = this.monitor.node;
    const unheardFailover = this.monitor.node.unheardFailover(this.monitor.facts?.replicas ?? 0);
    const ofSentinel = { ...(masterName && { masterName }), ...(unheardFailover && { unheardFailover }) };
    return { ...about, state, reason, ...(removed && { removed }), ...ofSentinel };
  }

  /** Runs a script outside of a batch. @throws STORE_UNAVAILABLE unless the shard is served. */
  run(script: StoreScriptName, keys: readonly string[], args: readonly Argument[]): Promise<unknown> {
    return this.use(({ connection }) => connection.run(this.#deps.scripts[script], keys, args));
  }

  /** Like {@link run}, for a script whose effect a caller relies on: it also waits until the write is durable. */
  runDurably(script: Script, keys: readonly string[], args: readonly Argument[]): Promise<unknown> {
    return this.use(({ flusher }) => {
      const rejection = flusher.barrier?.rejection();
      if (rejection !== undefined) throw rejection;
      return flusher.run(this.keys, script, encodeScript(script, keys, args));
    });
  }

  /** Sends one command. @throws STORE_UNAVAILABLE unless the shard is served. */
  send(command: string, ...args: readonly Argument[]): Promise<unknown> {
    return this.use(({ connection }) => connection.send(command, ...args));
  }

  /**
   * False if the shard no longer has the data that was served, as after a flush. The next command then waits until a
   * probe has stopped the shard or recorded the loss. @throws STORE_UNAVAILABLE unless the shard is served.
   */
  async checkData(): Promise<boolean> {
    const marker = await this.send("get", this.keys.generation);
    const isSame = Buffer.isBuffer(marker) && marker.includes(this.monitor.lastServed.generation);
    if (!isSame) this.monitor.noteMissingWrite();
    return isSame;
  }

  /**
   * Lets `request` send one command to the shard's server. If a lane is redirected, `request` is retried once on the
   * new server. @throws STORE_UNAVAILABLE unless the shard is served.
   */
  async use<T>(request: (node: RedisNode) => Promise<T>): Promise<T> {
    const { monitor } = this;
    const { lane } = this.#deps;
    for (let isFirst = true; ; isFirst = false) {
      if (monitor.recheck !== undefined) await monitor.recheck;
      while (monitor.pause.waitFor() !== undefined) await monitor.pause.waitFor();
      if (lane !== undefined && !monitor.isServed) await new Promise<void>((resume) => lane.hold(resume) || resume());
      if (!monitor.isServed) throw monitor.notServed();
      if (lane === undefined) return request(monitor.node);
      const { moves } = lane;
      try {
        const reply = await request(monitor.node);
        if (lane.moves !== moves) throw laneMoved(this.name);
        return reply;
      } catch (error) {
        if (!lane.noteError(error, moves) || !isFirst) throw error;
      }
    }
  }

  /**
   * Records a clean shutdown, and then closes. Without that record, other sidecars must assume after a restart of Redis
   * that this process's last writes may be lost. No other sidecar can check those writes, so they are checked here.
   */
  close(): Promise<void> {
    this.#closed ??= this.#checkAndClose();
    return this.#closed;
  }

  async #checkAndClose(): Promise<void> {
    await this.batcher.close(); // a later batch would overwrite the record
    const deadline = monotonicMs() + LOSS_CHECK_MS;
    const { sidecarIndex, lastServed } = this.monitor;
    if (lastServed.lastWrite > 0) {
      const [check] = await Promise.allSettled([
        this.monitor.checkLastWrite(),
        this.send("setrange", this.keys.tokens, sidecarIndex * TOKEN_BYTES, HAS_ENDED),
      ]);
      // A command can fail before the monitor learns that the connection has closed.
      if (check.status === "rejected") this.monitor.noteMissingWrite();
    }
    await this.monitor.finishLossCheck(deadline);
    this.monitor.close();
  }
}
