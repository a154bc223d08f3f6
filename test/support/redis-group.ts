/** What a test Redis Cluster and a test Sentinel group have in common: their servers, credentials and certificates. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import type { RedisVersion } from "../../scripts/support/redis-versions.ts";
import { authority } from "./certificates.ts";
import { eventually } from "./eventually.ts";
import { RedisServer } from "./redis-server.ts";

export interface GroupOptions {
  /** Password of the default user on the data nodes. */
  readonly password?: string;
  /** ACL rules such as `~onceward:* +get` for the user {@link ACL_USER}, which `url()` then logs in as. */
  readonly acl?: string;
  /** TLS on every port. `names` are the certificate's; by default `localhost` and 127.0.0.1. */
  readonly tls?: boolean | { readonly names: readonly string[] };
  /** The `appendfsync`; by default `no`. */
  readonly aof?: "always" | "everysec";
  /** How long a node may be silent before it counts as failed, ms. The default avoids failovers on a busy machine. */
  readonly failAfterMs?: number;
  /** More lines for the configuration file of each data node. */
  readonly config?: readonly string[];
  readonly version?: RedisVersion | undefined;
}

export const ACL_USER = { username: "onceward", password: "acl-user-secret" } as const;
export const FAIL_AFTER_MS_DEFAULT = 15_000;

/** Starts servers with the same options, and sends them commands as an administrator. */
export class ServerGroup {
  readonly options: GroupOptions;
  readonly #directory: string;
  readonly #passwords = new Map<RedisServer, string | undefined>();
  readonly #clients = new Map<RedisServer, Redis>();

  private constructor(options: GroupOptions, directory: string) {
    this.options = options;
    this.#directory = directory;
  }

  static async create(options: GroupOptions): Promise<ServerGroup> {
    const group = new ServerGroup(options, await mkdtemp(join(tmpdir(), "onceward-group-")));
    if (options.tls) {
      const ca = authority("test CA");
      const names = options.tls === true ? ["localhost", "127.0.0.1"] : options.tls.names;
      const { certificate, privateKey } = ca.issue("redis", { names });
      await writeFile(group.caFile, ca.certificate);
      await writeFile(group.file("server.pem"), certificate);
      await writeFile(group.file("server.key"), privateKey);
    }
    return group;
  }

  /** A path in a directory that is removed with the group. */
  file(name: string): string {
    return join(this.#directory, name);
  }

  /** With `tls`, the value for ONCEWARD_REDIS_CA. */
  get caFile(): string {
    return this.file("ca.pem");
  }

  /** The start of a store URL, up to the hosts: `rediss-cluster://user:password@`. */
  urlStart(kind: "cluster" | "sentinel"): string {
    const { acl, password, tls } = this.options;
    const defaultLogin = password === undefined ? "" : `:${encodeURIComponent(password)}@`;
    const login = acl === undefined ? defaultLogin : `${ACL_USER.username}:${ACL_USER.password}@`;
    return `${tls ? "rediss" : "redis"}-${kind}://${login}`;
  }

  /** Starts a master or replica. */
  startNode(port: number, lines: readonly string[]): Promise<RedisServer> {
    const { password, acl, aof, config = [] } = this.options;
    return this.start(port, password, [
      "repl-diskless-sync-delay 0",
      ...(password === undefined ? [] : [`requirepass "${password}"`, `masterauth "${password}"`]),
      ...(acl === undefined ? [] : [`user ${ACL_USER.username} on >${ACL_USER.password} ${acl}`]),
      ...(aof === undefined ? [] : [`appendfsync ${aof}`]),
      ...lines,
      ...config,
    ]);
  }

  /** Starts any server. `password` is its default user's. */
  async start(port: number, password: string | undefined, lines: readonly string[], args: readonly string[] = []) {
    const { tls, version } = this.options;
    const tlsLines = [
      `tls-cert-file ${this.file("server.pem")}`,
      `tls-key-file ${this.file("server.key")}`,
      `tls-ca-cert-file ${this.caFile}`,
      "tls-auth-clients no",
      "tls-replication yes",
      "tls-cluster yes",
    ];
    const server = await RedisServer.start({
      port,
      version,
      config: [...(tls ? tlsLines : []), ...lines],
      tls: Boolean(tls),
      args,
    });
    this.#passwords.set(server, password);
    return server;
  }

  /** An administrator's connection over the server's Unix socket. Commands fail while the server is down. */
  client(server: RedisServer): Redis {
    const known = this.#clients.get(server);
    if (known !== undefined && known.status !== "end") return known;
    const password = this.#passwords.get(server);
    const client = new Redis({
      path: server.socket,
      ...(password === undefined ? {} : { password }),
      protocol: 2,
      enableReadyCheck: false,
      disableClientInfo: true,
      retryStrategy: () => null,
    });
    client.on("error", () => {}); // tests kill servers
    this.#clients.set(server, client);
    return client;
  }

  /** Returns the fields of INFO, or of another command with the same format. */
  async info(server: RedisServer, command = "info", argument = "replication"): Promise<Record<string, string>> {
    const text = String(await this.client(server).call(command, argument));
    return Object.fromEntries([...text.matchAll(/^(\w+):(.*?)\r?$/gm)].map(([, name, value]) => [name, value]));
  }

  /** Waits until `count` replicas have acknowledged everything that the master has sent so far. */
  async replicated(master: RedisServer, count: number): Promise<void> {
    if (count === 0) return;
    const sent = Number((await this.info(master)).master_repl_offset);
    const hasAll = (field: string) => Number(/state=online,offset=(\d+)/.exec(field)?.[1]) >= sent;
    await eventually(
      async () => {
        // WAIT only prompts the replicas. Since Redis 7.2, its result covers no writes of other connections.
        await this.client(master).wait(count, 100);
        return Object.values(await this.info(master)).filter(hasAll).length >= count;
      },
      { what: `${count} replicas of port ${master.port}` },
    );
  }

  async remove(): Promise<void> {
    for (const client of this.#clients.values()) client.disconnect();
    await Promise.all([...this.#passwords.keys()].map((server) => server.remove()));
    await rm(this.#directory, { recursive: true, force: true });
  }
}

/** The servers that are neither stopped nor frozen. */
export function responsive(servers: readonly RedisServer[]): RedisServer[] {
  return servers.filter((server) => server.isRunning && !server.isHeld);
}
