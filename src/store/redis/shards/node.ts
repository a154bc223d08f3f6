import type { Clock } from "../../../base/clock.ts";
import { runEvery } from "../../../base/wait.ts";
import type { Durability } from "../../../config/redis/durability.ts";
import type { Logger } from "../../../telemetry/logger.ts";
import { Connection, type ConnectionDeps } from "../../redis-client/connection.ts";
import type { DriverDeps } from "../../redis-client/driver.ts";
import { needlessLogin } from "../../redis-client/login.ts";
import type { Refusal } from "../../redis-client/refusal.ts";
import type { FailoverListener } from "../../redis-client/url.ts";
import type { StoreScripts } from "../scripts/load.ts";
import type { DurableMode } from "./durability/mode.ts";
import { Flusher } from "./flusher.ts";
import { inspectNode, type NodeReport } from "./inspect-node.ts";
import { DURABILITY, hasEvictionPolicy, type ServerFacts } from "./server-info.ts";
import { Subscriber } from "./subscriber.ts";

/** The setting that has the URLs, named in errors and logs. */
export const STORE_SETTING = "ONCEWARD_STORE";

/** How often the server's settings and its shards' markers (keys that reveal data loss) are read again, ms. */
export const INSPECT_EVERY_MS = 60_000;
/** The same for a server that may evict keys: a restart or a failover resets its count of evictions. */
const EVICTING_EVERY_MS = 5000;

export interface NodeDeps
  extends Omit<DriverDeps, "onReady" | "onDown" | "onNeedlessLogin">,
    Pick<ConnectionDeps, "onError"> {
  /** For errors and logs: the name of the server's only shard, or the address of a cluster node. */
  readonly name: string;
  readonly scripts: StoreScripts;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly durability?: Durability | undefined;
  /** Absent if ONCEWARD_DURABILITY is none. */
  readonly durable?: DurableMode | undefined;
  /** A subscriber that is shared within a cluster. If absent, the server gets its own. */
  readonly subscriber?: Subscriber;
}

/** A shard or lane on the server. */
export interface NodeListener {
  connected(): void;
  disconnected(why: Refusal): void;
  /** Called every minute, or every few seconds while the server may evict keys. */
  inspect(): void;
}

/** One Redis server, and everything that its shards or lanes share: connections, scripts, flushes and settings. */
export class RedisNode {
  readonly connection: Connection;
  readonly flusher: Flusher;
  readonly subscriber: Subscriber;
  readonly #deps: NodeDeps;
  readonly #listeners = new Set<NodeListener>();
  readonly #stopInspecting: () => void;
  /** True while connected, or else the reason why not; undefined until the first attempt has ended. */
  #link: Refusal | true | undefined;
  #connectedTo = "";
  #inspection: Promise<NodeReport> | undefined;
  #mayEvict = false;

  constructor(deps: NodeDeps) {
    this.#deps = deps;
    this.connection = new Connection({
      ...deps,
      setting: STORE_SETTING,
      onNeedlessLogin: needlessLogin(deps.logger, { shard: deps.name, setting: STORE_SETTING }),
      onReady: () => {
        this.#link = true;
        this.#connectedTo = deps.endpoint.address;
        this.#inspection = undefined;
        for (const listener of this.#listeners) listener.connected();
      },
      onDown: (why) => {
        this.#link = why;
        this.flusher.barrier?.disconnected();
        for (const listener of this.#listeners) listener.disconnected(why);
      },
    });
    this.flusher = new Flusher(this.connection, deps.durable?.barrierFor(deps, this.connection));
    this.subscriber = deps.subscriber ?? new Subscriber(deps);
    let elapsedMs = 0;
    this.#stopInspecting = runEvery(EVICTING_EVERY_MS, () => {
      elapsedMs += EVICTING_EVERY_MS;
      if (!this.#mayEvict && elapsedMs % INSPECT_EVERY_MS !== 0) return;
      for (const listener of this.#listeners) listener.inspect();
    });
  }

  /** Host and port, or the socket's path. After a failover, it changes only once the old connection has closed. */
  get address(): string {
    return this.isConnected ? this.#connectedTo : this.#deps.endpoint.address;
  }

  /** Undefined unless the server is found through Sentinel. */
  get masterName(): string | undefined {
    return this.#deps.endpoint.discovery?.masterName;
  }

  /** Reports Sentinel's failovers, if ONCEWARD_DURABILITY promises that writes survive them. */
  watchFailovers(listener: FailoverListener): void {
    if (this.#deps.durable?.waitsForReplicas) this.#deps.endpoint.discovery?.watchFailovers(listener);
  }

  /** Why a failover can lose confirmed writes. After a promotion, only a spare replica confirms the old master's. */
  unheardFailover(replicas: number): string | undefined {
    const required = this.#deps.durability?.replicas ?? 0;
    return required > 0 && replicas > required ? this.#deps.endpoint.discovery?.unheard : undefined;
  }

  /** What an acknowledged write survives on this server, for an operator. */
  describeDurability(facts: ServerFacts | undefined): string {
    const persistence = facts && DURABILITY[facts.persistence];
    return this.#deps.durable?.describe(persistence) ?? persistence ?? "not known yet";
  }

  get isConnected(): boolean {
    return this.#link === true;
  }

  /** Adds the listener, and immediately reports to it whether the server is connected, if that is known. */
  attach(listener: NodeListener): void {
    this.#listeners.add(listener);
    if (this.#link === true) listener.connected();
    else if (this.#link !== undefined) listener.disconnected(this.#link);
  }

  detach(listener: NodeListener): void {
    this.#listeners.delete(listener);
  }

  /** Reads the server's clock and settings. Concurrent callers share one read. */
  inspect(): Promise<NodeReport> {
    if (this.#inspection !== undefined) return this.#inspection;
    const noteFacts = (report: NodeReport) => {
      this.#mayEvict = hasEvictionPolicy(report.facts);
      return report;
    };
    const inspection = inspectNode(this.connection, this.#deps)
      .then(noteFacts)
      .finally(() => {
        if (this.#inspection === inspection) this.#inspection = undefined;
      });
    this.#inspection = inspection;
    return inspection;
  }

  /** Loads the scripts, once per connection. Call it after a probe: Redis rejects large commands before login. */
  loadScripts(): void {
    // No call waits for these two, and most connections never need them.
    const { keep: _keep, "keep-result": _keepResult, ...usual } = this.#deps.scripts;
    this.connection.preload(Object.values(usual));
  }

  close(): void {
    this.#stopInspecting();
    if (this.#deps.subscriber === undefined) this.subscriber.close();
    this.connection.close();
  }
}
