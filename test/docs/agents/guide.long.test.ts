/** Runs the code of docs/agents.md in LangGraph and on a Temporal server. The cases are in the Python files here. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ensureTemporal } from "../../../scripts/support/temporal.ts";
import { testFilesIn } from "../../clients/python/files.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonFor } from "../../clients/python/python.ts";
import { eventually } from "../../support/eventually.ts";
import { reserveAddress, reservePort } from "../../support/ports.ts";
import { COMPILE_CACHE, MAIN } from "../../support/program.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../../support/sidecar.ts";
import { blockOf, page } from "../followed.ts";

const PAGE = page("docs/agents.md");
const FILES = ["effects.py", "provider.py", "agent.py", "refunds.py"];
const REQUIREMENTS = readFileSync(join(import.meta.dirname, "requirements.txt"), "utf8").match(/^\w\S+/gm) ?? [];
const NO_TELEMETRY = {
  LANGSMITH_TRACING: "false",
  LANGCHAIN_TRACING_V2: "false",
  LANGSMITH_API_KEY: "unused",
  TEMPORAL_VERSION_CHECK_DISABLED: "1",
};

const folder = freshFolder();
let python = "";
let env: Record<string, string> = {};

/** The tests end each lease themselves, and move the sidecar's clock by writing to `clockFile`. */
async function startSidecar(clockFile: string): Promise<string> {
  writeFileSync(clockFile, "0");
  const clock = JSON.stringify(join(import.meta.dirname, "../receiver/shared-clock.cjs"));
  const { ready } = await startProcess({
    ONCEWARD_STORE: `embedded:${join(folder.path, "store")}`,
    ONCEWARD_LEASE: "30m",
    NODE_OPTIONS: `${COMPILE_CACHE.NODE_OPTIONS} --require=${clock}`,
    CLOCK_FILE: clockFile,
  });
  return ready.listen;
}

async function startTemporal(program: string): Promise<string> {
  const port = await reservePort();
  const address = `127.0.0.1:${port}`;
  const ports = [`--port=${port}`, `--http-port=${await reservePort()}`, `--metrics-port=${await reservePort()}`];
  const flags = ["--headless", "--disable-config-file", "--ip=127.0.0.1", ...ports];
  const server = spawnSidecar(NO_TELEMETRY, [program, "server", "start-dev", ...flags]);
  await eventually(() => expect(server.stdout(), server.stderr()).toContain(`:${port}`));
  return address;
}

beforeAll(async () => {
  python = await pythonFor(...REQUIREMENTS);
  const temporal = await ensureTemporal();
  const clockFile = join(folder.path, "clock");
  const closed = await reserveAddress();
  for (const name of [...FILES, "inspect", "resolve", "forget"])
    writeFileSync(join(folder.path, name), blockOf(PAGE, name));
  env = {
    ...CLIENT,
    ...NO_TELEMETRY,
    LANGSMITH_ENDPOINT: `http://${closed}`,
    PYTHONDONTWRITEBYTECODE: "1",
    ONCEWARD_ADDRESS: await startSidecar(clockFile),
    TEST_BLOCKS: folder.path,
    TEST_CLOCK_FILE: clockFile,
    TEST_CLOSED_ADDRESS: closed,
    TEST_NODE: process.execPath,
    TEST_ONCEWARD: MAIN,
    TEST_TEMPORAL: temporal,
    TEST_TEMPORAL_ADDRESS: await startTemporal(temporal),
  };
}, 2 * PYTHON_MS_MAX);

afterAll(async () => {
  await killAll();
  folder.remove();
});

describe("the guide for agent tools and workflow activities", { timeout: PYTHON_MS_MAX }, () => {
  it.each(testFilesIn(import.meta.dirname))("passes %s", async (file) => {
    // Unlike `execute`, this passes on none of the machine's variables, such as a proxy or a tracing key.
    const options = [`--basetemp=${join(folder.path, "pytest")}`, "--tb=short"];
    const pytest = spawnSidecar(env, [python, "-m", "pytest", ...options, join(import.meta.dirname, file)]);
    const { code } = await pytest.exited;
    expect(code, pytest.stdout() + pytest.stderr()).toBe(0);
    expect(pytest.stdout()).toMatch(/= \d+ passed in /);
  });

  it("has code that passes ruff", async () => {
    const args = [
      "--no-cache",
      "--config=clients/python/pyproject.toml",
      ...FILES.map((name) => join(folder.path, name)),
    ];
    await execute({}, python, "-m", "ruff", "format", "--diff", ...args);
    await execute({}, python, "-m", "ruff", "check", ...args);
  });

  it("names the versions that are tested", () => {
    for (const pin of REQUIREMENTS.slice(0, 3)) expect(PAGE.toLowerCase()).toContain(pin.replace("==", " "));
  });
});
