/** Kills workers in the middle of charges: 5 times at each step, or as often as `DRILL_KILLS` says. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Onceward, openOnceward, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { type RunningDatabase, startDatabase } from "../../support/database.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { openSql } from "../../support/sql.ts";
import { hasTool } from "../../support/tools.ts";
import { chargeOrder } from "./drill-worker.ts";

const STEPS = ["begun", "in the transaction", "row written", "charged", "committed", "completed"];
const KILLS = Number(process.env.DRILL_KILLS ?? 5);
const PRICE = 100;
const BEFORE = 1_000_000_000;
/** Workers at once: each starts a Node of its own. */
const AT_ONCE = 4;
const TEST_MS_MAX = 300_000 + KILLS * 10_000;
const WORKER = fileURLToPath(new URL("drill-worker.ts", import.meta.url));

const folder = freshFolder();
let database: RunningDatabase;
let address: string;
let onceward: Onceward;
beforeAll(async () => {
  database = await startDatabase("postgres");
  address = (await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` })).ready.listen;
  onceward = openOnceward({ address });
});
afterAll(async () => {
  onceward.close();
  await database.stop();
  await killAll();
  folder.remove();
});

/** Resolves to how a worker ended, and the last step that it passed. */
async function runWorker(order: string, step: string) {
  const drill = { DRILL_ORDER: order, DRILL_STEP: step, DRILL_DATABASE: database.place.path };
  const env = { ...process.env, ...drill, ONCEWARD_ADDRESS: address };
  const child = spawn(process.execPath, [WORKER], { env, stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "close");
  const passed = (await text(child.stdout)).trim().split("\n").at(-1);
  const [code, signal] = await ended;
  return { ended: signal ?? code, passed };
}

describe.skipIf(!hasTool("postgres"))("workers in TypeScript that are killed", () => {
  it("leave an exact balance, wherever they were", { timeout: TEST_MS_MAX }, async () => {
    const sql = openSql(database.place);
    await sql.run("CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL);");
    await sql.run(`INSERT INTO accounts VALUES (1, ${BEFORE});`);
    await sql.run(`${SCHEMA};`);
    const orders = STEPS.flatMap((step) => Array.from({ length: KILLS }, (_, n) => ({ step, order: `${step} ${n}` })));
    const charged = orders.length;
    const drill = async () => {
      for (let next = orders.pop(); next !== undefined; next = orders.pop()) {
        const { order, step } = next;
        expect(await runWorker(order, step), order).toEqual({ ended: "SIGKILL", passed: step });
        await chargeOrder(order, { onceward, path: database.place.path });
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, drill));
    const { rows } = await sql.run("SELECT balance FROM accounts;");
    sql.close();
    expect(BEFORE - Number(rows[0])).toBe(charged * PRICE);
  });
});
