/** A real Redis Cluster on loopback. Kill, restart and freeze its nodes with the methods of `RedisServer`. */

import type { Redis } from "ioredis";
import { eventually } from "./eventually.ts";
import { reservePort } from "./ports.ts";
import { FAIL_AFTER_MS_DEFAULT, type GroupOptions, responsive, ServerGroup } from "./redis-group.ts";
import { type RedisServer, TESTED_VERSION } from "./redis-server.ts";

export interface ClusterOptions extends GroupOptions {
  /** Default 3. */
  readonly masters?: number;
  /** Replicas per master; default 0. */
  readonly replicas?: number;
}

const CLUSTER_SLOTS = 16_384;
/** Redis 6.2 has no `cluster-port` and always uses this offset for its bus. */
const BUS_PORT_OFFSET = 10_000;
const KEYS_PER_MIGRATE = 1000;
const MIGRATE_TIMEOUT_MS = 30_000;

type SlotRange = [first: number, last: number, ...nodes: [host: string, port: number, id: string][]];

export class RedisCluster {
  readonly group: ServerGroup;
  /** In the order of creation: the first masters, then their replicas, then added nodes. */
  readonly nodes: RedisServer[] = [];
  readonly #ids = new Map<RedisServer, string>();
  readonly #busPorts = new Map<RedisServer, number>();

  private constructor(group: ServerGroup) {
    this.group = group;
  }

  /** Resolves when all slots are served, in equal ranges, and all replicas are in sync. */
  static async start(options: ClusterOptions = {}): Promise<RedisCluster> {
    const cluster = new RedisCluster(await ServerGroup.create(options));
    try {
      await cluster.#create(options.masters ?? 3, options.replicas ?? 0);
    } catch (error) {
      await cluster.remove();
      throw error;
    }
    return cluster;
  }

  /** The store URL, with credentials. */
  url(seeds: readonly RedisServer[] = this.nodes.slice(0, 3)): string {
    return this.group.urlStart("cluster") + seeds.map(({ port }) => `127.0.0.1:${port}`).join(",");
  }

  /** An administrator's connection to one node. It does not follow redirects. */
  client(node: RedisServer): Redis {
    return this.group.client(node);
  }

  /** The masters that own slots, in the order of their slots. */
  async masters(): Promise<RedisServer[]> {
    return [...new Set((await this.#ranges()).map(([, , master]) => this.#nodeWith(master?.[2])))];
  }

  /** The master of a slot, or of a key's slot. */
  async masterOf(slotOrKey: number | string): Promise<RedisServer> {
    const slot = typeof slotOrKey === "number" ? slotOrKey : await this.slotOf(slotOrKey);
    const range = (await this.#ranges()).find(([first, last]) => first <= slot && slot <= last);
    return this.#nodeWith(range?.[2]?.[2]);
  }

  async slotOf(key: string): Promise<number> {
    return Number(await this.#ask("keyslot", key));
  }

  /** The responsive nodes that replicate this master. */
  async replicasOf(master: RedisServer): Promise<RedisServer[]> {
    const nodes = responsive(this.nodes);
    const infos = await Promise.all(nodes.map((node) => this.group.info(node)));
    return nodes.filter((_, n) => infos[n]?.master_port === String(master.port));
  }

  /** Waits until all responsive nodes agree on responsive masters, and each master has `replicas` replicas in sync. */
  async settled(replicas = 0): Promise<void> {
    await eventually(async () => {
      const nodes = responsive(this.nodes);
      const views = await Promise.all(nodes.map((node) => this.#viewOf(node)));
      const agree = views.every((view) => view !== undefined && view === views[0]);
      return agree && (await this.masters()).every((master) => nodes.includes(master));
    });
    for (const master of await this.masters()) await this.group.replicated(master, replicas);
  }

  /** Planned failover (CLUSTER FAILOVER). Returns the new master. */
  async failover(master: RedisServer): Promise<RedisServer> {
    await this.group.replicated(master, 1);
    const replica = await eventually(async () => (await this.replicasOf(master))[0] ?? false);
    await eventually(async () => {
      if ((await this.group.info(replica)).role === "master") return true;
      await this.#call(replica, "failover"); // an attempt expires after 5 s
      return becomesMaster(this.group, replica);
    });
    await this.settled();
    return replica;
  }

  /** Adds a master without slots, or a replica of `master`. */
  async addNode(master?: RedisServer): Promise<RedisServer> {
    const node = await this.#startNode();
    await this.#meet();
    if (master !== undefined) await this.#replicate(node, master);
    await this.settled();
    return node;
  }

  /** Moves slots key by key, as `redis-cli --cluster reshard` does. `midway` runs after each step of keys. */
  async moveSlots(slots: readonly number[], to: RedisServer, midway?: () => Promise<unknown>): Promise<void> {
    const { password } = this.group.options;
    const login = password === undefined ? [] : ["AUTH", password];
    for (const slot of slots) {
      const from = await this.masterOf(slot);
      if (from === to) continue;
      await this.#call(to, "setslot", slot, "importing", this.#idOf(from));
      await this.#call(from, "setslot", slot, "migrating", this.#idOf(to));
      for (;;) {
        const keys = (await this.#call(from, "getkeysinslot", slot, KEYS_PER_MIGRATE)) as Buffer[]; // by the command
        if (keys.length === 0) break;
        const target = ["127.0.0.1", String(to.port), "", 0, MIGRATE_TIMEOUT_MS];
        await this.client(from).call("migrate", ...target, ...login, "KEYS", ...keys);
        await midway?.();
      }
      await this.#call(to, "setslot", slot, "node", this.#idOf(to));
      await this.#call(from, "setslot", slot, "node", this.#idOf(to));
      await this.settled(); // the next move needs an epoch above this one
    }
  }

  remove(): Promise<void> {
    return this.group.remove();
  }

  async #create(masterCount: number, replicas: number): Promise<void> {
    for (let n = 0; n < masterCount * (1 + replicas); n++) await this.#startNode();
    const masters = this.nodes.slice(0, masterCount);
    for (const [n, node] of this.nodes.entries()) await this.#call(node, "set-config-epoch", n + 1);
    for (const [n, master] of masters.entries()) {
      const bound = (index: number) => Math.round((index * CLUSTER_SLOTS) / masterCount);
      const slots = Array.from({ length: bound(n + 1) - bound(n) }, (_, offset) => bound(n) + offset);
      await this.#call(master, "addslots", ...slots);
    }
    await this.#meet();
    const others = this.nodes.slice(masterCount);
    await Promise.all(others.map((node, n) => this.#replicate(node, masters[n % masterCount] ?? node)));
    await this.settled(replicas);
  }

  async #startNode(): Promise<RedisServer> {
    const { failAfterMs = FAIL_AFTER_MS_DEFAULT, version = TESTED_VERSION } = this.group.options;
    const hasFixedBus = version === "redis-6.2";
    const port = await reservePort();
    const busPort = hasFixedBus ? port + BUS_PORT_OFFSET : await reservePort();
    const node = await this.group.startNode(port, [
      "cluster-enabled yes",
      ...(hasFixedBus ? [] : [`cluster-port ${busPort}`]),
      `cluster-node-timeout ${failAfterMs}`,
      "cluster-require-full-coverage no",
      "cluster-allow-replica-migration no",
      "cluster-replica-validity-factor 0",
      "repl-ping-replica-period 1", // CLUSTER SLOTS omits a replica until it has received something
    ]);
    this.nodes.push(node);
    this.#busPorts.set(node, busPort);
    this.#ids.set(node, String(await this.#call(node, "myid")));
    return node;
  }

  /** Introduces every pair of nodes, which is faster than gossip. */
  async #meet(): Promise<void> {
    const nodes = responsive(this.nodes);
    for (const [n, node] of nodes.entries()) {
      for (const other of nodes.slice(0, n)) {
        await this.#call(node, "meet", "127.0.0.1", String(other.port), String(this.#busPorts.get(other)));
      }
    }
    await eventually(async () => {
      const lists = await Promise.all(nodes.map(async (node) => String(await this.#call(node, "nodes"))));
      return lists.every((list) => nodes.every((node) => list.includes(this.#idOf(node))));
    });
  }

  /** A replica can only be elected by masters that know its role, so this waits until every node does. */
  async #replicate(node: RedisServer, master: RedisServer): Promise<void> {
    await this.#call(node, "replicate", this.#idOf(master));
    await eventually(async () => {
      const lists = responsive(this.nodes).map((other) => this.#call(other, "replicas", this.#idOf(master)));
      return (await Promise.all(lists)).every((list) => String(list).includes(`${this.#idOf(node)} `));
    });
  }

  /** A node's slot map as text; undefined while it considers the cluster down. */
  async #viewOf(node: RedisServer): Promise<string | undefined> {
    if ((await this.group.info(node, "cluster", "info")).cluster_state !== "ok") return undefined;
    return (await this.#ranges(node)).map(([first, last, master]) => `${first}-${last}:${master?.[2]}`).join();
  }

  async #ranges(node = this.#anyNode()): Promise<SlotRange[]> {
    const ranges = (await this.client(node).call("cluster", "slots")) as SlotRange[]; // by the command
    return ranges.sort(([a], [b]) => a - b);
  }

  #ask(...args: readonly string[]): Promise<unknown> {
    return this.#call(this.#anyNode(), ...args);
  }

  #call(node: RedisServer, ...args: ReadonlyArray<string | number>): Promise<unknown> {
    return this.client(node).callBuffer("cluster", [...args]);
  }

  #anyNode(): RedisServer {
    const [node] = responsive(this.nodes);
    if (node === undefined) throw new Error("no node of the cluster is running");
    return node;
  }

  #idOf(node: RedisServer): string {
    return this.#ids.get(node) ?? "";
  }

  #nodeWith(id: string | undefined): RedisServer {
    const node = this.nodes.find((one) => this.#idOf(one) === id);
    if (node === undefined) throw new Error(`no node of the cluster has the id ${id}`);
    return node;
  }
}

const FAILOVER_ATTEMPT_MS = 6000;

/** Returns false if the node is still a replica after one failover attempt. */
async function becomesMaster(group: ServerGroup, node: RedisServer): Promise<boolean> {
  const deadline = performance.now() + FAILOVER_ATTEMPT_MS;
  const isMaster = async () => (await group.info(node)).role === "master";
  await eventually(async () => (await isMaster()) || performance.now() > deadline);
  return isMaster();
}
