import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../../scripts/support/run.ts";
import { type RunningNats, startNats } from "../../support/nats.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { WITH_PLUGIN } from "./files.ts";
import { CLIENT, execute, PLUGIN, PYTHON_MS_MAX, pythonFor, pythonWithTools } from "./python.ts";

const folder = freshFolder();
let address: string;
let nats: RunningNats;
beforeAll(async () => {
  nats = await startNats();
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  address = ready.listen;
});
afterAll(async () => {
  await nats.stop();
  await killAll();
  folder.remove();
});

const PYTEST = ["-m", "pytest", "-q", "-p", "no:cacheprovider", ...PLUGIN];

describe("Python's client", () => {
  it.each(Object.entries(WITH_PLUGIN))("%s: %s", { timeout: PYTHON_MS_MAX }, async (file) => {
    const python = await pythonWithTools();
    const env = { ...CLIENT, ONCEWARD_ADDRESS: address, TEST_NATS: nats.url };
    const printed = await execute({ env }, python, ...PYTEST, join(ROOT, "test/clients/python", file));
    expect(printed).toMatch(/^\d+ passed/m);
  });

  it("tests under freezegun", { timeout: PYTHON_MS_MAX }, async () => {
    const python = await pythonFor("freezegun==1.5.5", "pytest==9.2.0");
    const file = join(ROOT, "test/clients/python/test_freezegun.py");
    expect(await execute({ env: CLIENT }, python, ...PYTEST, "--noconftest", file)).toMatch(/^\d+ passed/m);
  });
});
