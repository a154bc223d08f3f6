import { join } from "node:path";
import { Redis } from "ioredis";
import { reservePort } from "../../test/support/ports.ts";
import { CLUSTER_SLOTS } from "../../test/support/redis-cluster.ts";
import { waitFor } from "../../test/support/redis-group.ts";
import { type RedisServer, startRedis } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";

const NAMES = ["a", "b", "c"];

/** Three Redis processes on TCP, and the value of ONCEWARD_STORE for them. */
export interface ThreeServers {
  readonly store: string;
  readonly servers: readonly RedisServer[];
}

export async function startShards(workspace: Workspace, name: string): Promise<ThreeServers> {
  const [servers, urls]: [RedisServer[], string[]] = [[], []];
  for (const shard of NAMES) {
    const port = await reservePort();
    servers.push(await startRedis(workspace, `${name}-${shard}`, { port }));
    urls.push(`${shard}=redis://127.0.0.1:${port}`);
  }
  return { store: urls.join(), servers };
}

export async function startCluster(workspace: Workspace, name: string): Promise<ThreeServers> {
  const nodes: { readonly server: RedisServer; readonly port: number; readonly busPort: number }[] = [];
  for (const node of NAMES) {
    const [port, busPort] = [await reservePort(), await reservePort()];
    const file = join(workspace.directory, `${name}-${node}-${port}.conf`);
    const more = ["--cluster-enabled", "yes", "--cluster-port", String(busPort), "--cluster-config-file", file];
    nodes.push({ server: await startRedis(workspace, `${name}-${node}`, { port, more }), port, busPort });
  }
  const servers = nodes.map(({ server }) => server);
  await withClients(servers, async (clients) => {
    const bound = (n: number) => Math.round((n * CLUSTER_SLOTS) / clients.length);
    for (const [n, client] of clients.entries()) {
      await client.call("cluster", "set-config-epoch", n + 1);
      await client.call("cluster", "addslotsrange", bound(n), bound(n + 1) - 1);
      for (const { port, busPort } of nodes.slice(0, n))
        await client.call("cluster", "meet", "127.0.0.1", port, busPort);
    }
    await waitFor("the cluster", async () => {
      const infos = await Promise.all(clients.map((client) => client.call("cluster", "info")));
      return infos.every((info) => String(info).includes("cluster_state:ok"));
    });
  });
  return { store: `redis-cluster://127.0.0.1:${nodes[0]?.port}`, servers };
}

export async function withClients<T>(servers: readonly RedisServer[], use: (clients: Redis[]) => Promise<T>) {
  const clients = servers.map(({ address }) => new Redis({ path: address }));
  try {
    return await use(clients);
  } finally {
    for (const client of clients) client.disconnect();
  }
}
