import pg from "pg";
import { afterAll, beforeAll } from "vitest";
import { type Beside, startBeside } from "../cli/process.ts";
import { linesOf, page, ROOT, run } from "../docs/followed.ts";
import { DATABASE, type RunningDatabase, startDatabase } from "../support/database.ts";
import { reservePort } from "../support/ports.ts";
import { COMPILE_CACHE } from "../support/program.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { PATIENT } from "./run.ts";

export const DRILL_MS_MAX = 400_000;
export const ALL = ["retry", "concurrent", "disconnect", "changed-body", "restart", "crash", "lost-reply"];
export const PAGE = page("docs/drill.md") + page("docs/reference/drill.md");

export const folder = freshFolder();
let database: RunningDatabase;
export let redis: RedisServer;
export let sidecar: Beside;
export let pool: pg.Pool;
export let env: Record<string, string> & { PGPORT: string };

beforeAll(async () => {
  const port = await reservePort();
  database = await startDatabase("postgres", port);
  redis = await RedisServer.start({ tcp: true });
  sidecar = await startBeside();
  env = { PGHOST: "127.0.0.1", PGPORT: String(port), PGUSER: "test", PGDATABASE: DATABASE, ...COMPILE_CACHE };
  pool = new pg.Pool({ host: "127.0.0.1", port, user: "test", database: DATABASE });
  await pool.query(`ALTER SYSTEM SET synchronous_commit = off`);
  await pool.query(`SELECT pg_reload_conf();
    CREATE TABLE drill_payments (order_id TEXT NOT NULL, cents INT NOT NULL);
    CREATE TABLE drill_keys (key TEXT PRIMARY KEY);
    CREATE TABLE unique_payments (order_id TEXT PRIMARY KEY);
    CREATE TABLE events (id TEXT PRIMARY KEY, order_id TEXT);
    CREATE TABLE orders (id TEXT PRIMARY KEY, version INT, status TEXT)`);
});
afterAll(async () => {
  await pool?.end();
  await Promise.all([database?.stop(), redis?.remove(), sidecar?.stop()]);
  folder.remove();
});

/** Runs a block of docs/drill.md with the test's own ports, and returns its output and exit status. */
export function follow(name: string, port: number, where = ROOT, options = ""): Promise<string> {
  const addresses: Record<string, string> = { 3000: String(port), 5432: env.PGPORT, "127.0.0.1:7600": sidecar.address };
  const block = linesOf(PAGE, name)
    .join("\n")
    .replace(/3000|5432|127\.0\.0\.1:7600/g, (found) => addresses[found] ?? "");
  return run("sh", ["-c", `cd "${where}"\n${block} ${PATIENT.join(" ")} ${options}\necho "status $?"`], {
    ...env,
    PORT: String(port),
  });
}
