/**
 * Kills workers in the middle of charges: 5 times at each step, or as often as `DRILL_KILLS` says, as in
 * `DRILL_KILLS=300 npx vitest run test/clients/java/drill.ci.test.ts`.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { seeded } from "../../../bench/random.ts";
import { SEED } from "../../support/seeded.ts";
import { openSql } from "../../support/sql.ts";
import { build, HAS_JAVA, JAVA_MS_MAX, startJava, TARGET } from "./java.ts";
import { startServers } from "./servers.ts";

/** How often a charge is killed at each step. */
const KILLS = Number(process.env.DRILL_KILLS ?? 5);
/** At most this many charges are at each step when their process is killed, because starting a JVM takes seconds. */
const TOGETHER = 12;
const DRILL_MS_MAX = JAVA_MS_MAX + KILLS * 10_000;
const random = seeded(SEED);
const ANY = "at any moment";
const STEPS = ["begun", "in the transaction", "row written", "charged", "committed", "completed"];

/** Names each account, and the step at which its charge was killed. */
const LOG = join(TARGET, "drill.log");

let servers: Awaited<ReturnType<typeof startServers>>;
beforeAll(async () => {
  if (!HAS_JAVA) return;
  await build();
  servers = await startServers();
}, JAVA_MS_MAX);
afterAll(() => servers?.stop());

/** Lets a worker make charges, and resolves once it has printed a line for each that matters. */
async function startWorker(orders: readonly string[]) {
  const child = startJava(servers.env, "Drill");
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const order = (line: string) => child.stdin.write(`${line}\n`);
  for (const line of orders) order(line);
  const printed: string[] = [];
  while (printed.length < orders.length) printed.push((await lines.next()).value ?? "the worker has ended");
  return { child, order, printed: printed.sort() };
}

describe.skipIf(!HAS_JAVA)("workers in Java that are killed (skipped where a JDK or Maven is not installed)", () => {
  it("charge each account once, at whatever step they die", { timeout: DRILL_MS_MAX }, async () => {
    const sql = openSql(servers.postgres);
    await sql.run("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT);");
    const accounts = KILLS * (STEPS.length + 1);
    await sql.run(`INSERT INTO accounts SELECT id, 1000 FROM generate_series(1, ${accounts}) id;`);
    const killed: string[] = [];
    while (killed.length < accounts) {
      const together = Math.min(TOGETHER, KILLS - killed.length / (STEPS.length + 1));
      const charges = [...STEPS, ANY].flatMap((step) => Array.from({ length: together }, () => step));
      const orders = charges.map((step, index) => `${killed.length + index + 1} ${step}`);
      const stopped = orders.filter((order) => !order.endsWith(ANY));
      const worker = await startWorker(stopped);
      expect(worker.printed).toEqual(stopped.sort());
      for (const order of orders.filter((one) => one.endsWith(ANY))) worker.order(order);
      await sleep(random() * 50);
      worker.child.kill("SIGKILL");
      killed.push(...orders);
    }
    writeFileSync(LOG, `${killed.join("\n")}\n`);
    const last = await startWorker(killed.map((order) => `${order.split(" ")[0]} never`));
    last.child.stdin.end();
    expect(last.printed.filter((line) => !line.endsWith(" done"))).toEqual([]);
    const wrong = await sql.run("SELECT id FROM accounts WHERE balance <> 900;");
    expect(wrong.rows.map((id) => killed[Number(id) - 1])).toEqual([]);
    sql.close();
  });
});
