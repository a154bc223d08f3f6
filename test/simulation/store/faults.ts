/** A Sentinel group or a Redis Cluster, and the faults that can be injected into it. */
import { setTimeout as sleep } from "node:timers/promises";
import { LANES } from "../../../src/store/redis/cluster/lanes.ts";
import { RedisCluster } from "../../support/redis-cluster.ts";
import type { GroupOptions, ServerGroup } from "../../support/redis-group.ts";
import { RedisSentinel } from "../../support/redis-sentinel.ts";
import type { RedisServer } from "../../support/redis-server.ts";

/** Each master has one replica. In `sentinel-spare` it has two, so a replaced master can still confirm writes. */
export const STORE_KINDS = ["sentinel", "sentinel-spare", "cluster", "postgres"] as const;
export type StoreKind = (typeof STORE_KINDS)[number];

export const FAULTS = {
  kill: "a master is killed, and restarted after the failover",
  restart: "a master is killed and restarted immediately",
  isolate: "a master loses its replica, and is killed a second later",
  freeze: "a master is frozen until after the failover",
  failover: "a planned failover, such as a plain SENTINEL FAILOVER",
  move: "slots move to a new node and back (cluster only)",
  cut: "all responses are dropped, and then the connections are cut (postgres only)",
  lose: "the responses to some commits are lost (postgres only)",
  sidecar: "a sidecar is killed and restarted, once alone and once with the primary (postgres only)",
} as const;
export type Fault = keyof typeof FAULTS;

const MASTER_FAULTS: readonly Fault[] = ["kill", "restart", "isolate", "freeze", "failover"];

/** Lanes by number. Without a cluster a lane is just a 64th of the keys, and all have the same master. */
export const ALL_LANES: readonly number[] = LANES.map(({ index }) => index);

export interface FaultContext {
  readonly random: () => number;
  /** Called while the fault is in effect, with the lanes that it may stop. The fault lasts until this resolves. */
  readonly during: (affected: readonly number[]) => Promise<void>;
}

const SERVERS: GroupOptions = { aof: "always", failAfterMs: 2000 };
const ISOLATED_MS = 1000;
const LANES_MOVED = 3;

/** What a campaign needs of any kind of store. */
export type ChaosStore = Pick<FaultyStore, "url" | "faults" | "settled" | "inject" | "remove">;

export abstract class FaultyStore {
  abstract readonly url: string;
  abstract readonly faults: readonly Fault[];
  protected abstract readonly group: ServerGroup;

  static async start(kind: Exclude<StoreKind, "postgres">, options: GroupOptions = {}): Promise<FaultyStore> {
    const all = { ...SERVERS, ...options, replicas: kind === "sentinel-spare" ? 2 : 1 };
    return kind === "cluster"
      ? new FaultyCluster(await RedisCluster.start(all))
      : new FaultySentinel(await RedisSentinel.start(all));
  }

  /** Injects a fault and repairs it. Resolves as soon as every lane has a master and its replica again. */
  async inject(fault: Fault, context: FaultContext): Promise<void> {
    const owners = await Promise.all(ALL_LANES.map((lane) => this.masterOf(lane)));
    const master = owners[Math.floor(context.random() * owners.length)] as RedisServer; // an index of the list
    const lanes = ALL_LANES.filter((lane) => owners[lane] === master);
    if (fault === "move") await this.move(lanes, master, context);
    else await this.#fail(fault, master, () => context.during(lanes));
    for (const current of await this.masters()) await this.group.replicated(current, 1);
  }

  remove(): Promise<void> {
    return this.group.remove();
  }

  /** Waits until another failover is possible. */
  abstract settled(): Promise<void>;
  /** Waits until all lanes have a responsive master, and returns the masters. */
  protected abstract masters(): Promise<readonly RedisServer[]>;
  protected abstract masterOf(lane: number): Promise<RedisServer>;
  protected abstract failover(master: RedisServer): Promise<unknown>;
  protected abstract rejoin(node: RedisServer): Promise<void>;
  protected abstract move(lanes: readonly number[], from: RedisServer, context: FaultContext): Promise<void>;

  async #fail(fault: Exclude<Fault, "move">, master: RedisServer, during: () => Promise<void>): Promise<void> {
    if (fault === "restart") return master.restart().then(during);
    if (fault === "failover") return this.failover(master).then(during);
    if (fault === "isolate") {
      await this.group.client(master).call("acl", "setuser", "default", "-psync", "-sync");
      await this.group.client(master).call("client", "kill", "type", "replica");
      await sleep(ISOLATED_MS);
    }
    if (fault === "freeze") master.hold();
    else await master.kill();
    await Promise.all([during(), this.masters()]);
    if (fault === "freeze") master.letGo();
    else await (fault === "isolate" ? this.rejoin(master) : master.restart());
  }
}

class FaultySentinel extends FaultyStore {
  readonly url: string;
  readonly faults: readonly Fault[];
  protected readonly group: ServerGroup;
  readonly #sentinel: RedisSentinel;

  constructor(sentinel: RedisSentinel) {
    super();
    this.#sentinel = sentinel;
    this.url = sentinel.url();
    this.group = sentinel.group;
    this.faults = sentinel.nodes.length > 2 ? ["failover"] : MASTER_FAULTS;
  }

  settled = () => this.#sentinel.settled(this.#sentinel.nodes.length - 1);
  protected masters = async () => [await this.#sentinel.master()];
  protected masterOf = () => this.#sentinel.master();
  protected failover = () => this.#sentinel.failover();
  protected rejoin = (node: RedisServer) => this.#sentinel.rejoin(node);
  protected move = () => Promise.reject(new TypeError("slots can only move in a cluster"));
}

export class FaultyCluster extends FaultyStore {
  readonly url: string;
  readonly faults: readonly Fault[] = [...MASTER_FAULTS, "move"];
  protected readonly group: ServerGroup;
  readonly #cluster: RedisCluster;
  /** A master without slots, which has a replica. */
  #spare: RedisServer | undefined;

  constructor(cluster: RedisCluster) {
    super();
    this.#cluster = cluster;
    this.url = cluster.url();
    this.group = cluster.group;
  }

  settled = () => this.#cluster.settled(1);
  protected masters = () => this.#cluster.settled().then(() => this.#cluster.masters());
  protected masterOf = (lane: number) => this.#cluster.masterOf(slotOf(lane));
  protected failover = (master: RedisServer) => this.#cluster.failover(master);
  protected rejoin = (node: RedisServer) => node.restart();

  protected async move(lanes: readonly number[], from: RedisServer, { random, during }: FaultContext): Promise<void> {
    if (this.#spare === undefined) {
      this.#spare = await this.#cluster.addNode();
      await this.#cluster.addNode(this.#spare);
      await this.group.replicated(this.#spare, 1);
    }
    const first = Math.floor(random() * (lanes.length - LANES_MOVED));
    const moved = lanes.slice(first, first + LANES_MOVED);
    let checked: Promise<void> | undefined;
    await this.#cluster.moveSlots(moved.map(slotOf), this.#spare, () => (checked ??= during(moved)));
    await during([]); // the new node must serve the moved lanes too
    await this.#cluster.moveSlots(moved.map(slotOf), from);
  }
}

function slotOf(lane: number): number {
  return LANES[lane]?.clusterSlot ?? -1;
}
