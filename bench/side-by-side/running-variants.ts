import { join } from "node:path";
import type { PostgresServer } from "../../test/support/postgres-server.ts";
import { untilReady } from "../../test/support/ready.ts";
import type { Workload } from "../load/protocol.ts";
import type { Options } from "../options.ts";
import { Loader } from "../support/loader.ts";
import {
  ensureRedis,
  guardVariables,
  type Server,
  startProgram,
  startRedis,
  startSidecar,
} from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";
import { growTables } from "./steady-redis.ts";
import { storeOf, type Variant } from "./variants.ts";

type Client = Workload["client"];

/** A variant that is up, and the processes whose CPU its calls cost. */
export interface RunningVariant {
  readonly variant: Variant;
  readonly loader: Loader;
  readonly server: number;
  /** Undefined if the variant does not use Redis. */
  readonly redis: number | undefined;
}

export interface RunningVariants {
  readonly runningVariants: readonly RunningVariant[];
  /** Undefined when none of the variants needs it. */
  readonly redisVersion: string | undefined;
}

/** Starts every server and load process, all at once, and prepares what each variant builds on. */
export async function startVariants(
  workspace: Workspace,
  variants: readonly Variant[],
  { profileDirectory, size: { redisRoom } }: Pick<Options, "profileDirectory" | "size">,
  postgres?: PostgresServer,
): Promise<RunningVariants> {
  let redis: (Server & { readonly version: string }) | undefined;
  if (variants.some(usesRedis)) {
    ensureRedis();
    redis = await startRedis(workspace, "redis");
    for (const database of new Set(variants.map((one) => one.database))) {
      await growTables(redis.address, redisRoom, database);
    }
  }
  const synced = variants.some(({ isSynced }) => isSynced)
    ? await startRedis(workspace, "synced-redis", { directory: workspace.directory, appendfsync: "always" })
    : undefined;
  // One process calls all servers of a protocol, so that its own speed affects them equally.
  const loaders = new Map<Client, Promise<Loader>>();
  const loaderOf = (client: Client) => {
    const loader = loaders.get(client) ?? Loader.start(workspace, `the load process (${client})`);
    loaders.set(client, loader);
    return loader;
  };
  const servers = new Map<string, ReturnType<typeof startServer>>();
  const serverOf = (variant: Variant, around: ServerContext) => {
    const name = serverName(variant);
    const server = servers.get(name) ?? startServer(workspace, variant, around);
    servers.set(name, server);
    return server;
  };
  const starting = variants.map(async (variant): Promise<{ runningVariant: RunningVariant; workload: Workload }> => {
    const ownRedis = variant.isSynced ? synced : usesRedis(variant) ? redis : undefined;
    const server = await serverOf(variant, { redis: ownRedis, postgres, profileDirectory });
    const workload = workloadOf(variant, server);
    const loader = await loaderOf(workload.client);
    const runningVariant = { variant, loader, server: server.pid, redis: ownRedis?.pid };
    return { runningVariant, workload };
  });
  const runningVariants: RunningVariant[] = [];
  // One after the other: all at once they would wait for a Redis longer than a sidecar waits for it.
  for (const { runningVariant, workload } of await Promise.all(starting)) {
    await runningVariant.loader.prepare(runningVariant.variant.name, workload);
    runningVariants.push(runningVariant);
  }
  return { runningVariants, redisVersion: redis?.version };
}

function usesRedis(variant: Variant): boolean {
  return storeOf(variant) === "redis";
}

function serverName({ shared, name }: Variant): string {
  return shared ?? name;
}

interface ServerContext {
  readonly redis: Server | undefined;
  readonly postgres: PostgresServer | undefined;
  readonly profileDirectory: string | undefined;
}

async function startServer(workspace: Workspace, variant: Variant, context: ServerContext): Promise<Server> {
  const { redis, profileDirectory } = context;
  const name = serverName(variant);
  const sidecar = async (env: Readonly<Record<string, string>> = {}) => {
    const store = await storeUrl(workspace, variant, context);
    const options = { store, env: { ...env, ...variant.env }, profileDirectory, program: variant.program };
    const started = await startSidecar(workspace, name, options);
    await untilReady(started.ops);
    return started;
  };
  switch (variant.serves) {
    case "embedded":
    case "postgres":
    case "redis":
    case "library":
      return sidecar();
    case "service":
    case "service-idempotency":
      return startProgram(workspace, "service", "server", ...(redis ? [redis.address] : []));
    case "proxy":
      return startProgram(workspace, "proxy", "server", (await startProgram(workspace, "service", "caller")).address);
    case "guard": {
      const upstream = await startProgram(workspace, "service", "caller");
      const { pid, http } = await sidecar(guardVariables(upstream.address));
      if (http === undefined) throw new Error(`${name} has no HTTP listener`);
      return { pid, address: http };
    }
  }
}

async function storeUrl(workspace: Workspace, variant: Variant, { redis, postgres }: ServerContext): Promise<string> {
  if (usesRedis(variant)) return `redis+unix://${redis?.address}?db=${variant.database ?? 0}`;
  if (storeOf(variant) === "embedded") return `embedded:${join(workspace.directory, serverName(variant))}`;
  if (postgres === undefined) throw new Error(`${variant.name} needs a PostgreSQL server`);
  return postgres.url(await postgres.newDatabase());
}

function workloadOf(variant: Variant, { address }: Server): Workload {
  switch (variant.serves) {
    case "library":
      return { client: variant.serves, address, calls: variant.calls, resultBytes: variant.resultBytes };
    case "guard":
    case "proxy":
    case "service":
    case "service-idempotency":
      return { client: "http", address, calls: variant.calls };
    default:
      return { client: "grpc", address, calls: variant.calls, isOrdered: variant.isOrdered ?? false };
  }
}
