/**
 * Writers commit out of order and roll back, while sidecars, the database and Redis crash. Everything goes through
 * PgBouncer. ONCEWARD_SEED selects other writes and victims.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "pg";
import { expect, onTestFinished } from "vitest";
import { seeded } from "../../bench/random.ts";
import { openReceiver, QUICK } from "../proxy/inbox/lab.ts";
import { eventually } from "../support/eventually.ts";
import { PostgresServer, ROLE, startPooler } from "../support/postgres-server.ts";
import { RedisServer } from "../support/redis-server.ts";
import { SEED } from "../support/seeded.ts";
import { freshFolder, startProcess } from "../support/sidecar.ts";
import { SCRIPT } from "./lab.ts";

export const STORES = ["embedded", "Redis", "PostgreSQL"];
const STREAMS = 6;
/** More than one batch, so that a second sidecar could overtake the first. */
const BURST = 260;
const PATIENCE = { timeout: 240_000, interval: 100 };
const SHOP = `${SCRIPT}
  CREATE TABLE accounts AS SELECT id, 0 AS version FROM generate_series(1, ${STREAMS}) id;
  GRANT ALL ON accounts TO ${ROLE}; GRANT INSERT ON onceward_outbox TO ${ROLE}`;
/** Locks the account before it inserts. Each version of an account is one event. */
const WRITE = `WITH account AS (UPDATE accounts SET version = version + $2 WHERE id = $1 RETURNING *)
  INSERT INTO onceward_outbox (topic, stream, body)
  SELECT 'orders', id, id || ' ' || n || $3 FROM account, generate_series(version - $2 + 1, version) n ORDER BY n`;

async function openShop(kind: string, programs: readonly string[]) {
  const postgres = await PostgresServer.start({ settings: ["fsync = off"] });
  const pooler = await startPooler(postgres);
  const redis = kind === "Redis" ? await RedisServer.start() : undefined;
  const folder = freshFolder();
  onTestFinished(() => Promise.all([pooler.remove(), postgres.remove(), redis?.remove()]).then(folder.remove));
  await postgres.sql(SHOP);
  const target = await openReceiver({ onTestFinished });
  const store = kind === "PostgreSQL" ? pooler.url(await postgres.newDatabase()) : redis?.url();
  const file = join(folder.path, "onceward.yaml");
  const settings = {
    store: store ?? `embedded:${folder.path}/store`,
    topics: [{ name: "orders", namespace: "default", targets: ["a"] }],
    targets: { a: { url: target.url, sign: "none", ...QUICK, max_attempts: 0 } },
    outbox: { url: "env:SHOP_URL", topics: ["orders"], poll: "10ms" },
  };
  writeFileSync(file, JSON.stringify(settings));
  const url = pooler.url("postgres");
  const start = (n: number) => {
    const program = programs[n % programs.length] ?? "";
    return startProcess({ ONCEWARD_CONFIG: file, SHOP_URL: url }, [process.execPath, program, "serve"]);
  };
  const sidecars = await Promise.all(Array.from({ length: store ? 3 : 1 }, (_, n) => start(n)));
  const none = async (where: string) => (await postgres.sql(`SELECT FROM onceward_outbox WHERE ${where}`)).length === 0;
  return { postgres, redis, target, url, start, sidecars, none };
}

/** The database decides what was committed, so an error is ignored. */
async function transact(url: string, random: () => number, { rows = 1, mayAbort = true } = {}) {
  const [account, pauseMs, aborts] = [Math.ceil(random() * STREAMS), random() * 60, random() < 0.2 && mayAbort];
  const client = new Client({ connectionString: url, ssl: false }).on("error", () => {});
  try {
    await client.connect();
    await client.query("BEGIN");
    await client.query(WRITE, [account, rows, aborts ? " rolled back" : ""]);
    await sleep(pauseMs);
    await client.query(aborts ? "ROLLBACK" : "COMMIT");
    return true;
  } catch {
    return false;
  } finally {
    await client.end();
  }
}

type Shop = Awaited<ReturnType<typeof openShop>>;

/** Waits until each committed event has arrived, and returns those events in order. */
async function expectAllDelivered({ postgres, none }: Shop, delivered: readonly string[]) {
  const sql = "SELECT id || ' ' || n AS body FROM accounts, generate_series(1, version) n ORDER BY id, n";
  const committed = (await postgres.sql<{ body: string }>(sql)).map(({ body }) => body);
  await expect.poll(() => new Set(committed).difference(new Set(delivered)).size, PATIENCE).toBe(0);
  expect(new Set(delivered).size).toBe(committed.length);
  const check = () => postgres.sql("UPDATE onceward_outbox SET check_at = now() WHERE check_at > now()");
  await eventually(() => check().then(() => none("true")), PATIENCE);
  return committed;
}

/** Sidecars of a shared store run `programs` side by side. On the embedded store, they take turns at each crash. */
export async function crashTrial(kind: string, programs: readonly string[]): Promise<void> {
  const shop = await openShop(kind, programs);
  const { postgres, redis, target, url, sidecars } = shop;
  const random = seeded(SEED);
  const commit = (rows: number) => eventually(() => transact(url, random, { rows, mayAbort: false }), PATIENCE);
  const delivered: string[] = [];
  let isTargetUp = true;
  target.respond = ({ body }) => (isTargetUp && delivered.push(body.toString()) ? 200 : 503);
  let restarts = 0;
  const killOne = async () => {
    const n = Math.floor(random() * sidecars.length);
    const victim = sidecars[n];
    victim?.signal("SIGKILL");
    await victim?.exited;
    sidecars[n] = await shop.start(sidecars.length > 1 ? n : ++restarts);
  };
  const restartDatabase = () => postgres.stop().then(() => postgres.resume());
  for (const fault of [killOne, restartDatabase, killOne]) {
    const writers = Array.from({ length: 3 }, async () => {
      const own = seeded(random() * 2 ** 31);
      for (let n = 0; n < 12; n++) await transact(url, own);
    });
    await commit(BURST);
    await sleep(random() * 300);
    await Promise.all([fault(), ...writers]);
  }
  const committed = await expectAllDelivered(shop, delivered);
  const byStream = delivered.toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  // A crash can repeat the delivery that it interrupts, but no earlier one.
  expect(byStream.filter((body, n) => body !== byStream[n - 1])).toEqual(committed);
  if (redis === undefined) return;

  isTargetUp = false;
  await commit(50);
  await eventually(() => shop.none("check_at IS NULL"), PATIENCE);
  await redis.kill();
  await commit(50);
  await redis.restart();
  isTargetUp = true;
  await expectAllDelivered(shop, delivered);
}
