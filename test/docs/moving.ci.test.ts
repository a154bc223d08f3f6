/** Deploys the steps of docs/reference/moving.md and rolls them back, with two versions running at the same time. */
import { Redis } from "ioredis";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { DATABASE, type RunningDatabase, startDatabase } from "../support/database.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { evaluate, recipeOf } from "./recipes/blocks.ts";

type Pay = (payment: { readonly id: string; readonly cents: number }) => Promise<unknown>;
/** A version of the service: what it calls its check, and the steps of the page after it. */
interface Versions {
  readonly old: Pay;
  readonly first: Pay;
  readonly second: Pay;
}

const folder = freshFolder();
let onceward: ReturnType<typeof openOnceward>;
let server: RedisServer;
let redis: Redis;
let database: RunningDatabase;
let pool: pg.Pool;
beforeAll(async () => {
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  onceward = openOnceward({ address: ready.listen });
  server = await RedisServer.start();
  redis = new Redis({ path: server.socket });
  database = await startDatabase("postgres");
  pool = new pg.Pool({ host: database.place.path, user: "test", database: DATABASE });
});
afterAll(async () => {
  onceward.close();
  redis.disconnect();
  await pool.end();
  await database.stop();
  await server.remove();
  await killAll();
  folder.remove();
});

/** Step 2 replaces the call of the function `check` with `charge`. */
function stepsOf(name: string, check: string, scope: object): Omit<Versions, "old"> {
  const code = recipeOf(name);
  const second = code.replace(`=> ${check}(`, "=> charge(");
  expect(second).not.toBe(code);
  return { first: evaluate(code, "pay", scope), second: evaluate(second, "pay", scope) };
}

/** What a caller does who gets no answer: asks again. */
async function insist(pay: Pay, id: string): Promise<unknown> {
  for (;;) {
    try {
      return await pay({ id, cents: 100 });
    } catch (error) {
      if (!/Retryable|NotRun/.test((error as Error).name)) throw error;
    }
  }
}

/** Those versions that run side by side, one deployment after the other, and back. */
const stagesOf = ({ old, first, second }: Versions): readonly (readonly Pay[])[] => [
  [old],
  [old, first],
  [first],
  [first, second],
  [second],
  [second, first],
  [first],
  [first, old],
  [old],
];

/** Each order is asked for by every version of its stage, twice, and again in the stage after. */
async function deploy(kind: string, versions: Versions): Promise<readonly (readonly unknown[])[]> {
  const answers = new Map<string, unknown[]>();
  const ask = async (pay: Pay, id: string) => {
    const answer = await insist(pay, id);
    answers.set(id, [...(answers.get(id) ?? []), answer]);
  };
  for (const [stage, running] of stagesOf(versions).entries()) {
    const orders = [stage - 1, stage]
      .filter((one) => one >= 0)
      .flatMap((one) => [`${kind}-${one}-a`, `${kind}-${one}-b`]);
    await Promise.all(orders.flatMap((id) => [...running, ...running].map((pay) => ask(pay, id))));
  }
  return [...answers.values()];
}

function expectOnce(charges: readonly string[], answers: readonly (readonly unknown[])[]): void {
  expect(charges.toSorted()).toEqual([...new Set(charges)].toSorted());
  expect(charges).toHaveLength(answers.length);
  for (const given of answers) expect(new Set(given.map((answer) => JSON.stringify(answer))).size).toBe(1);
}

describe("moving to onceward, and back", () => {
  it("from a table charges each payment once", async () => {
    await pool.query(`${SCHEMA}; CREATE TABLE processed (id TEXT PRIMARY KEY); CREATE TABLE charges (id TEXT)`);
    const charge = async (tx: pg.PoolClient, { id }: { id: string }) => {
      await tx.query("INSERT INTO charges VALUES ($1)", [id]);
    };
    const scope = { pool, charge, onceward };
    const old: Pay = async (payment) => {
      const tx = await pool.connect();
      await tx.query("BEGIN");
      await evaluate(recipeOf("from-table"), "chargeWithTable", scope)(tx, payment);
      await tx.query("COMMIT");
      tx.release();
    };
    const answers = await deploy("table", { old, ...stepsOf("from-table", "chargeWithTable", scope) });
    const { rows } = await pool.query("SELECT id FROM charges");
    expectOnce(
      rows.map(({ id }) => id),
      answers,
    );
  });

  it("from keys in Redis charges each payment once", async () => {
    const charges: string[] = [];
    const charge = async ({ id }: { readonly id: string }) => ({ payment: id, number: charges.push(id) });
    const scope = { redis, charge, onceward };
    const old = evaluate(recipeOf("from-redis"), "chargeWithKey", scope);
    expectOnce(charges, await deploy("redis", { old, ...stepsOf("from-redis", "chargeWithKey", scope) }));
  });
});
