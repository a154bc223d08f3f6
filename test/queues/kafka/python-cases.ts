/** What only the Python adapter is tested for: its in-process tests, and the kill drill in batches. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../../clients/python/python.ts";
import { treeOf } from "../../contract/tree.ts";
import { DRILL_MS_MAX, IS_FULL_DRILL, inWaves, PASSED, runKillDrill } from "../drill.ts";
import { openLab } from "../lab.ts";
import { type Broker, drillQueue } from "./broker.ts";
import { PYTHON_BATCHED } from "./programs.ts";

const SUPPORT = join(import.meta.dirname, "../../clients/python");

export function pythonCases(brokerOf: () => Broker): void {
  it("passes the kill drill with consume_in_tx", { timeout: PYTHON_MS_MAX + DRILL_MS_MAX }, async () => {
    const queue = inWaves(await drillQueue(brokerOf(), "drill-python-batched"));
    expect(await runKillDrill(queue, await PYTHON_BATCHED())).toEqual(PASSED);
  });

  it.skipIf(IS_FULL_DRILL)("passes its pytest files", { timeout: PYTHON_MS_MAX }, async () => {
    const python = await pythonWithTools();
    const lab = await openLab();
    const tree = treeOf({ commit: "295178a" });
    try {
      const env = {
        PYTHONPATH: `${CLIENT.PYTHONPATH}:${SUPPORT}`,
        KAFKA_BROKERS: brokerOf().address,
        ONCEWARD_ADDRESS: lab.address,
        DATABASE_URL: `postgresql://${lab.sql.user}@/${lab.sql.database}?host=${lab.sql.host}`,
        TEST_NODE: process.execPath,
        ...(tree && { TEST_RELEASED: join(tree.path, "clients/python/src") }),
      };
      const args = [
        "-m",
        "pytest",
        "-q",
        "-c",
        join(SUPPORT, "pytest.ini"),
        "test_python.py",
        "test_python_batches.py",
      ];
      expect(await execute({ cwd: import.meta.dirname, env }, python, ...args)).toMatch(/^\d+ passed/m);
    } finally {
      await lab.stop();
    }
  });
}
