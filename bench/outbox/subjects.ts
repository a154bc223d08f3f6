/** The processes that turn rows into HTTP requests: a sidecar with an outbox, and Graphile Worker. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type PostgresServer, ROLE } from "../../test/support/postgres-server.ts";
import { untilReady } from "../../test/support/ready.ts";
import type { STORES } from "../options.ts";
import { limitFlags } from "../overload/memory-limit.ts";
import { NODE_FLAGS, startRedis, startSidecar } from "../support/servers.ts";
import { lineOf, type Workspace } from "../support/workspace.ts";

export const CONCURRENCY = 16;
/** The charts' default. */
export const LIMIT_MIB = 512;

export interface Subject {
  readonly name: string;
  readonly pid: number;
  readonly redisPid?: number | undefined;
  readonly database: string;
  /** SQL that publishes the relation `events`, which has `id`, `body` and `stream`. */
  readonly publish: string;
  /** Whether to measure one stream and the large backlog. */
  readonly measuresAll: boolean;
  /** SQL to run after a backlog is published. */
  readonly prepare?: string;
  /** SQL that makes any cleanup due, and returns the `count` of the remaining rows. */
  readonly cleanUp: string;
}

interface Setup {
  readonly workspace: Workspace;
  readonly server: PostgresServer;
  readonly targetUrl: string;
}

interface OutboxOptions {
  readonly name: string;
  readonly store: (typeof STORES)[number];
  readonly program: string;
  /** The rows are spread evenly over this many topics, which share the target. */
  readonly topics: number;
  readonly profileDirectory: string | undefined;
}

export async function startGraphile({ workspace, server, targetUrl }: Setup): Promise<Subject> {
  const name = "Graphile Worker";
  const database = await server.newDatabase();
  const program = fileURLToPath(new URL("../servers/graphile.ts", import.meta.url));
  const args = [...NODE_FLAGS, program, server.url(database), targetUrl, String(CONCURRENCY)];
  // A sidecar does not log each delivery either.
  const started = await workspace.start(name, process.execPath, args, { role: "server", env: { NO_LOG_SUCCESS: "1" } });
  await lineOf(started, (line) => line === "ready" || undefined);
  return {
    name,
    pid: started.pid,
    database,
    publish: `SELECT count(*) FROM graphile_worker.add_jobs(ARRAY(
      SELECT ('post', body, NULL, NULL, NULL, NULL, NULL, NULL)::graphile_worker.job_spec FROM events))`,
    // With its default settings, a named queue ran 3 jobs a second, which would take most of the run.
    measuresAll: false,
    // Statistics from between two rounds describe an empty table, which would put it at a disadvantage.
    prepare: "ANALYZE graphile_worker._private_jobs",
    cleanUp: "SELECT count(*) FROM graphile_worker.jobs",
  };
}

export async function startOutbox({ workspace, server, targetUrl }: Setup, options: OutboxOptions): Promise<Subject> {
  const { name, program } = options;
  const database = await server.newDatabase();
  await server.sql(String(execFileSync(process.execPath, [program, "schema", "--outbox", "--role", ROLE])), database);
  const topics = Array.from({ length: options.topics }, (_, n) => `orders-${n}`);
  const settings = {
    outbox: { url: "env:SHOP_URL", topics },
    topics: topics.map((topic) => ({ name: topic, namespace: "default", targets: ["counter"] })),
    targets: { counter: { url: targetUrl, sign: "none", concurrency: CONCURRENCY } },
  };
  const file = join(workspace.directory, `${database}.yaml`);
  writeFileSync(file, JSON.stringify(settings));
  const redis = options.store === "redis" ? await startRedis(workspace, database) : undefined;
  const stores = {
    embedded: async () => `embedded:${join(workspace.directory, database)}`,
    redis: async () => `redis+unix://${redis?.address}`,
    postgres: async () => server.url(await server.newDatabase()),
  };
  const { pid, ops } = await startSidecar(workspace, name, {
    ...options,
    store: await stores[options.store](),
    flags: limitFlags(LIMIT_MIB),
    env: { ONCEWARD_CONFIG: file, ONCEWARD_POSTGRES_TIMEOUT: "10s", SHOP_URL: server.url(database) },
  });
  await untilReady(ops);
  return {
    name,
    pid,
    redisPid: redis?.pid,
    database,
    publish: `INSERT INTO onceward_outbox (topic, stream, body)
      SELECT 'orders-' || id % ${topics.length}, stream, body FROM events`,
    measuresAll: topics.length === 1,
    cleanUp: "UPDATE onceward_outbox SET check_at = now() WHERE check_at > now(); SELECT count(*) FROM onceward_outbox",
  };
}
