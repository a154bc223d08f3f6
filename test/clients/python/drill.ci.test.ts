/**
 * Kills workers in the middle of charges: 5 times at each step, or as often as `DRILL_KILLS` says, as in
 * `DRILL_KILLS=300 npx vitest run test/clients/python/drill.ci.test.ts`.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type RunningDatabase, startDatabase } from "../../support/database.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonFor } from "./python.ts";

const KILLS = Number(process.env.DRILL_KILLS ?? 5);

const folder = freshFolder();
let python: string;
let database: RunningDatabase;
beforeAll(async () => {
  python = await pythonFor("psycopg[binary]==3.3.11");
  database = await startDatabase("postgres");
}, PYTHON_MS_MAX);
afterAll(async () => {
  await database.stop();
  await killAll();
  folder.remove();
});

describe("workers in Python that are killed", () => {
  it("leave an exact balance, wherever they were", { timeout: PYTHON_MS_MAX }, async () => {
    const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
    const env = { ...CLIENT, ONCEWARD_ADDRESS: ready.listen, TEST_POSTGRES: database.place.path };
    const printed = await execute({ env }, python, "test/clients/python/drill.py", String(KILLS));
    for (const step of ["begun", "in the transaction", "row written", "charged", "committed", "completed"]) {
      const killed = printed.split("\n").filter((line) => line.endsWith(`${step}: killed at '${step}'`));
      expect(killed, step).toHaveLength(KILLS);
    }
    expect(printed).toContain(`${7 * KILLS} charges for ${7 * KILLS} orders`);
  });
});
