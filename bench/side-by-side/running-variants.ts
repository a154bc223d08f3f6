import { join } from "node:path";
import type { Workload } from "../load/protocol.ts";
import type { Options } from "../options.ts";
import { Loader } from "../support/loader.ts";
import {
  ensureRedis,
  type RedisServer,
  type Server,
  startProgram,
  startRedis,
  startSidecar,
  untilServed,
} from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";
import { SteadyRedis } from "./steady-redis.ts";
import type { Variant } from "./variants.ts";

type Client = Workload["client"];

/** Names of the shards of the store that has three. */
const SHARDS = ["a", "b", "c"];

/** A variant that is up, and the processes whose CPU its calls cost. */
export interface RunningVariant {
  readonly variant: Variant;
  readonly loader: Loader;
  /** Undefined when there is no server but Redis. */
  readonly server: number | undefined;
  /** None when Redis has no part in it. */
  readonly redis: readonly number[];
  /** Makes room for the next burst after one of so many calls, at nobody's expense. */
  readonly cleanUp: (calls: number) => Promise<void>;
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
): Promise<RunningVariants> {
  if (variants.some((variant) => redisOf(variant) !== "none")) ensureRedis();
  const start = async (name: string, wanted: boolean) => (wanted ? startRedis(workspace, name) : undefined);
  const needs = (which: ReturnType<typeof redisOf>) => variants.some((variant) => redisOf(variant) === which);
  const pairs = await start("redis", needs("pairs"));
  const begins = await start("redis-begins", needs("begins"));
  for (const database of new Set(variants.map((variant) => variant.database)))
    if (pairs !== undefined) await SteadyRedis.start(pairs.address, redisRoom, database);
  const steady = begins && (await SteadyRedis.start(begins.address, redisRoom));
  const three = await Promise.all(SHARDS.map((name) => start(`redis-${name}`, needs("three"))));
  const redis: Redises = { pairs, begins, three: three.filter((server) => server !== undefined) };
  // One process calls every gRPC server, so that how it feels today is the same for all; others call Redis.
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
    const redisServers = { none: [], pairs: [redis.pairs], begins: [redis.begins], three: redis.three }[
      redisOf(variant)
    ];
    const own = await serverOf(variant, { redis: redisServers, profileDirectory });
    const workload = workloadOf(variant, own ?? redisServers[0]);
    const loader = await loaderOf(workload.client);
    const cleanUp = async (calls: number) => {
      if (redisOf(variant) === "begins") await steady?.cleanUp(calls);
    };
    const redisPids = redisServers.map((server) => server?.pid ?? 0);
    const runningVariant = { variant, loader, server: own?.pid, redis: redisPids, cleanUp };
    return { runningVariant, workload };
  });
  const runningVariants: RunningVariant[] = [];
  // One after the other: all at once they would wait for a Redis longer than a sidecar waits for it.
  for (const { runningVariant, workload } of await Promise.all(starting)) {
    await runningVariant.loader.prepare(runningVariant.variant.name, workload);
    runningVariants.push(runningVariant);
  }
  return { runningVariants, redisVersion: (pairs ?? begins ?? redis.three[0])?.version };
}

interface Redises {
  readonly pairs: RedisServer | undefined;
  /**
   * The Redis of variants that only begin. It is kept steady, and apart from pairs: unfinished records make the index
   * long, which would make pairs dearer.
   */
  readonly begins: RedisServer | undefined;
  /** The shards of one store; empty when no variant needs them. */
  readonly three: readonly RedisServer[];
}

/** Which Redis, or which three, a variant's calls end at. */
export function redisOf({ serves, calls }: Variant): "none" | keyof Redises {
  if (["echo", "embedded", "proxy", "service"].includes(serves)) return "none";
  if (serves === "redis-3") return "three";
  return calls === "begins" || calls === "begins-100" ? "begins" : "pairs";
}

function serverName({ shared, name }: Variant): string {
  return shared ?? name;
}

interface ServerContext {
  /** Those that the variant's store has. */
  readonly redis: readonly (Server | undefined)[];
  readonly profileDirectory: string | undefined;
}

async function startServer(workspace: Workspace, variant: Variant, { redis, profileDirectory }: ServerContext) {
  const name = serverName(variant);
  const sidecar = async (store: string, env: Readonly<Record<string, string>> = {}) => {
    const started = await startSidecar(workspace, name, { store, env, profileDirectory, program: variant.program });
    await untilServed(name, started.ops);
    return started;
  };
  switch (variant.serves) {
    case "echo":
      return startProgram(workspace, "echo", "server");
    case "embedded":
      return sidecar(`embedded:${join(workspace.directory, name)}`);
    case "redis":
    case "session":
    case "library":
      return sidecar(urlOf(redis[0], variant.database));
    case "service":
    case "service-idempotency":
      return startProgram(workspace, "service", "server", ...redis.flatMap((server) => server?.address ?? []));
    case "proxy":
      return startProgram(workspace, "proxy", "server", (await startProgram(workspace, "service", "caller")).address);
    case "guard": {
      const upstream = await startProgram(workspace, "service", "caller");
      const env = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: upstream.address };
      const { pid, http } = await sidecar(urlOf(redis[0], variant.database), env);
      return http === undefined ? undefined : { pid, address: http };
    }
    case "redis-3":
      return sidecar(redis.map((server, index) => `${SHARDS[index]}=${urlOf(server)}`).join());
    case "script":
    case "packed":
    case "store":
    case "powertools":
    case "node-idempotency":
      return undefined;
  }
}

function urlOf(redis: Server | undefined, database = 0): string {
  return `redis+unix://${redis?.address}?db=${database}`;
}

function workloadOf(variant: Variant, server: Server | undefined): Workload {
  if (server === undefined) throw new Error(`${variant.name} has no server`);
  const { address } = server;
  switch (variant.serves) {
    case "store":
      return { client: "store", store: urlOf(server), calls: variant.calls };
    case "packed":
      return { client: "packed", socket: address, keys: variant.keys, calls: variant.calls };
    case "script":
    case "powertools":
    case "node-idempotency":
      return { client: variant.serves, socket: address, calls: variant.calls };
    case "session":
    case "library":
      return { client: variant.serves, address, calls: variant.calls };
    case "guard":
    case "proxy":
    case "service":
    case "service-idempotency":
      return { client: "http", address, calls: variant.calls };
    default:
      return { client: "grpc", address, calls: variant.calls };
  }
}
