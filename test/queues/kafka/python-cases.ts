/** The Python adapter's in-process tests. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { testFilesIn } from "../../clients/python/files.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../../clients/python/python.ts";
import { unpackSnapshot } from "../../contract/snapshots.ts";
import { startProcess } from "../../support/sidecar.ts";
import { kill, openLab } from "../lab.ts";
import type { Broker } from "./broker.ts";

const SUPPORT = join(import.meta.dirname, "../../clients/python");

export function pythonCases(brokerOf: () => Broker): void {
  it("passes its pytest files", { timeout: PYTHON_MS_MAX }, async () => {
    const python = await pythonWithTools();
    const lab = await openLab();
    const recorded = unpackSnapshot("0.1.0-295178a", "kafka-python");
    const upgraded = await startProcess(recorded.settings);
    try {
      const env = {
        PYTHONPATH: `${CLIENT.PYTHONPATH}:${SUPPORT}`,
        KAFKA_BROKERS: brokerOf().address,
        ONCEWARD_ADDRESS: lab.address,
        DATABASE_URL: `postgresql://${lab.sql.user}@/${lab.sql.database}?host=${lab.sql.host}`,
        TEST_NODE: process.execPath,
        TEST_RECORDED_ADDRESS: upgraded.ready.listen,
        TEST_RECORDED_NOTES: JSON.stringify(recorded.notes),
      };
      const args = ["-m", "pytest", "-q", "-c", join(SUPPORT, "pytest.ini"), ...testFilesIn(import.meta.dirname)];
      expect(await execute({ cwd: import.meta.dirname, env }, python, ...args)).toMatch(/^\d+ passed/m);
    } finally {
      await Promise.all([lab.stop(), kill(upgraded)]);
      recorded.remove();
    }
  });
}
