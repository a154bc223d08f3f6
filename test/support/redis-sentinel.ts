/** A real master with replicas and three sentinels on loopback. Kill, restart and freeze them through `RedisServer`. */

import type { Redis } from "ioredis";
import { eventually } from "./eventually.ts";
import { reservePort } from "./ports.ts";
import { FAIL_AFTER_MS_DEFAULT, type GroupOptions, responsive, ServerGroup } from "./redis-group.ts";
import type { RedisServer } from "./redis-server.ts";

export interface SentinelOptions extends GroupOptions {
  /** Default 1. */
  readonly replicas?: number;
  /** Password of the sentinels' default user. */
  readonly sentinelPassword?: string;
  /** More lines for the configuration file of each sentinel. */
  readonly sentinelConfig?: readonly string[];
}

const MASTER_NAME = "payments";
const SENTINELS = 3;
const QUORUM = 2;
/** A failed election is repeated after twice this time, ms. */
const FAILOVER_TIMEOUT_MS = 3000;

export class RedisSentinel {
  readonly group: ServerGroup;
  /** The first master, then its replicas. */
  readonly nodes: RedisServer[] = [];
  readonly sentinels: RedisServer[] = [];

  private constructor(group: ServerGroup) {
    this.group = group;
  }

  /** Resolves when the replicas are in sync and the sentinels can fail over. */
  static async start(options: SentinelOptions = {}): Promise<RedisSentinel> {
    const sentinel = new RedisSentinel(await ServerGroup.create(options));
    try {
      await sentinel.#create(options);
    } catch (error) {
      await sentinel.remove();
      throw error;
    }
    return sentinel;
  }

  /** The store URL, with the master's credentials. */
  url(db = 0, name = MASTER_NAME): string {
    const hosts = this.sentinels.map(({ port }) => `127.0.0.1:${port}`).join(",");
    return `${this.group.urlStart("sentinel")}${hosts}/${name}${db === 0 ? "" : `/${db}`}`;
  }

  /** An administrator's connection to a data node or a sentinel. */
  client(server: RedisServer): Redis {
    return this.group.client(server);
  }

  /** Waits until all responsive sentinels name the same responsive master, and returns it. */
  master(): Promise<RedisServer> {
    return eventually(async () => {
      const asked = responsive(this.sentinels).map((one) => this.#ask(one, "get-master-addr-by-name"));
      const ports = (await Promise.all(asked)).map((address) => Number((address as string[])[1])); // host and port
      const master = responsive(this.nodes).find((node) => ports.every((port) => port === node.port));
      return master !== undefined && (await this.group.info(master)).role === "master" && master;
    });
  }

  /** Waits until the master has `replicas` replicas in sync, and every sentinel could promote them. */
  async settled(replicas = 0): Promise<void> {
    await this.group.replicated(await this.master(), replicas);
    await eventually(async () => {
      const lists = await Promise.all(responsive(this.sentinels).map((one) => this.#ask(one, "replicas")));
      return lists.every((list) => (list as string[][]).filter(isPromotable).length >= replicas); // field lists
    });
  }

  /** Planned failover (SENTINEL FAILOVER). Returns the new master. */
  async failover(): Promise<RedisServer> {
    const old = await this.master();
    await eventually(() => this.#ask(responsive(this.sentinels)[0], "failover"));
    return eventually(async () => {
      const master = await this.master();
      return master !== old && master;
    });
  }

  /** Restarts a node as a replica of the current master. After a plain restart the sentinels take 8 s to demote it. */
  async rejoin(node: RedisServer): Promise<void> {
    await node.restart(["--replicaof", "127.0.0.1", String((await this.master()).port)]);
  }

  remove(): Promise<void> {
    return this.group.remove();
  }

  async #create(options: SentinelOptions): Promise<void> {
    const { replicas = 1, failAfterMs = FAIL_AFTER_MS_DEFAULT, password, sentinelPassword } = options;
    const { group } = this;
    const master = await group.startNode(await reservePort(), []);
    this.nodes.push(master);
    for (let n = 0; n < replicas; n++) {
      this.nodes.push(await group.startNode(await reservePort(), [`replicaof 127.0.0.1 ${master.port}`]));
    }
    await group.replicated(master, replicas); // a sentinel looks for new replicas only every 10 s
    // After its first sync, a replica can be online for a second before it gets writes. `settled` waits for this one.
    await this.client(master).publish("replicated", "");
    const peers: { id: string; port: number }[] = [];
    for (let n = 1; n <= SENTINELS; n++) peers.push({ id: String(n).repeat(40), port: await reservePort() });
    for (const self of peers) {
      const others = peers.filter((peer) => peer !== self);
      const lines = [
        `sentinel myid ${self.id}`,
        `sentinel monitor ${MASTER_NAME} 127.0.0.1 ${master.port} ${QUORUM}`,
        `sentinel down-after-milliseconds ${MASTER_NAME} ${failAfterMs}`,
        `sentinel failover-timeout ${MASTER_NAME} ${FAILOVER_TIMEOUT_MS}`,
        ...others.map(({ id, port }) => `sentinel known-sentinel ${MASTER_NAME} 127.0.0.1 ${port} ${id}`),
        ...(password === undefined ? [] : [`sentinel auth-pass ${MASTER_NAME} "${password}"`]),
        ...(sentinelPassword === undefined ? [] : [`requirepass "${sentinelPassword}"`]),
        ...(options.sentinelConfig ?? []),
      ];
      this.sentinels.push(await group.start(self.port, sentinelPassword, lines, ["--sentinel"]));
    }
    // Redis 6.2 lacks this command, and notices a changed replica only every 10 s.
    await Promise.allSettled(
      this.sentinels.map((one) => this.client(one).call("sentinel", "debug", "info-period", 500)),
    );
    await this.settled(replicas);
  }

  async #ask(sentinel: RedisServer | undefined, command: string): Promise<unknown> {
    if (sentinel === undefined) throw new Error("no sentinel is running");
    return this.client(sentinel).call("sentinel", command, MASTER_NAME);
  }
}

/** `fields` are the names and values of one entry of SENTINEL REPLICAS. */
function isPromotable(fields: readonly string[]): boolean {
  const field = (name: string) => fields[fields.indexOf(name) + 1];
  return field("flags") === "slave" && field("master-link-status") === "ok";
}
