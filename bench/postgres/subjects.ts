/** The PostgreSQL store and the textbook table, each on a server of its own, and the CPU that their calls take. */
import { readFileSync } from "node:fs";
import pg from "pg";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { openPostgresAt } from "../../test/support/postgres-harness.ts";
import { PostgresServer } from "../../test/support/postgres-server.ts";
import { expectAnswer } from "../load/loops.ts";
import { randomFingerprint, randomResult } from "../load/payloads.ts";
import { beginCommand, completeCommand } from "../load/store-work.ts";
import { cpuUsedUs } from "../support/cpu.ts";

export interface Subject {
  readonly server: PostgresServer;
  readonly database: string;
  effect(key: string): Promise<void>;
  replay(key: string): Promise<void>;
}

/** CPU time, µs. */
export interface Cpu {
  readonly database: number;
  readonly node: number;
}

const FINGERPRINT = randomFingerprint();
const POOL_SIZE = 10;
/** The unit of times in /proc/PID/stat. */
const TICK_US = 10_000;

/** With PostgreSQL's default settings. */
export async function startServer(cleanup: AsyncDisposableStack) {
  const server = await PostgresServer.start({ settings: ["shared_buffers = 128MB"] });
  cleanup.defer(() => server.remove());
  return { server, database: await server.newDatabase() };
}

const addressOf = (key: string) => ({ namespace: "default", operation: "charge", stream: "", key });

export async function runEffect(store: IdempotencyStore, key: string, resultBytes?: number): Promise<void> {
  const begun = await store.begin(addressOf(key), beginCommand(FINGERPRINT));
  if (begun.kind !== "started") throw new Error(`Begin of a new record: ${begun.kind}`);
  const completed = await store.complete(addressOf(key), completeCommand(begun.record.token, undefined, resultBytes));
  expectAnswer("Complete", completed.kind, "stored");
}

export async function openStore(cleanup: AsyncDisposableStack): Promise<Subject> {
  const { server, database } = await startServer(cleanup);
  const store = cleanup.adopt(await openPostgresAt(server.url(database)), (opened) => opened.close());
  return {
    ...{ server, database },
    effect: (key) => runEffect(store, key),
    replay: async (key) => {
      expectAnswer("Begin", (await store.begin(addressOf(key), beginCommand(FINGERPRINT))).kind, "replay");
    },
  };
}

/** It has no leases, fencing or expiry, and its statements are not prepared. */
export async function openBaseline(cleanup: AsyncDisposableStack): Promise<Subject> {
  const { server, database } = await startServer(cleanup);
  const pool = new pg.Pool({ connectionString: server.url(database), max: POOL_SIZE, idleTimeoutMillis: 0 });
  pool.on("error", () => {}); // the server may stop before an idle connection has closed
  cleanup.defer(() => pool.end());
  await pool.query(`CREATE TABLE effects (
    key text PRIMARY KEY, fingerprint bytea NOT NULL, created timestamptz NOT NULL DEFAULT now(), result bytea)`);
  const insert = async (key: string) => {
    const sql = "INSERT INTO effects (key, fingerprint) VALUES ($1, $2) ON CONFLICT DO NOTHING";
    return (await pool.query(sql, [key, FINGERPRINT])).rowCount;
  };
  return {
    ...{ server, database },
    async effect(key) {
      expectAnswer("INSERT", await insert(key), 1);
      const { rowCount } = await pool.query("UPDATE effects SET result = $2 WHERE key = $1", [key, randomResult()]);
      expectAnswer("UPDATE", rowCount, 1);
    },
    async replay(key) {
      expectAnswer("INSERT", await insert(key), 0);
      const { rowCount } = await pool.query("SELECT fingerprint, result FROM effects WHERE key = $1", [key]);
      expectAnswer("SELECT", rowCount, 1);
    },
  };
}

/** Makes one call for each key, and returns the CPU per call. */
export async function measure(
  subject: Subject,
  { call, keys, callers }: { call: "effect" | "replay"; keys: readonly string[]; callers: number },
): Promise<Cpu> {
  const left = keys.values();
  const [databaseBefore, nodeBefore] = [serverCpuUs(subject.server), process.cpuUsage()];
  const caller = async () => {
    for (const key of left) await subject[call](key);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  const { user, system } = process.cpuUsage(nodeBefore);
  return {
    database: (serverCpuUs(subject.server) - databaseBefore) / keys.length,
    node: (user + system) / keys.length,
  };
}

/** Includes the processes that have exited, such as autovacuum workers. */
export function serverCpuUs({ pid, pids }: PostgresServer): number {
  const running = pids.reduce((sum, one) => sum + (cpuUsedUs(one) || 0), 0);
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)?.split(" ") ?? [];
  const [childrenUser, childrenSystem] = [Number(fields[13]), Number(fields[14])];
  return running + (childrenUser + childrenSystem) * TICK_US;
}
