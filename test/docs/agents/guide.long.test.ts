/** Runs the code of docs/agents.md in LangGraph and on a Temporal server. The cases are in the Python files here. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ensureTemporal } from "../../../scripts/support/temporal.ts";
import { testFilesIn } from "../../clients/python/files.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonFor } from "../../clients/python/python.ts";
import { unpackSnapshot } from "../../contract/snapshots.ts";
import { eventually } from "../../support/eventually.ts";
import { reserveAddress, reservePort } from "../../support/ports.ts";
import { COMPILE_CACHE, MAIN } from "../../support/program.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../../support/sidecar.ts";
import { blockOf, page } from "../followed.ts";

const PAGE = page("docs/agents.md");
const FILES = ["effects.py", "agent.py", "refunds.py"];
const COMMANDS = ["inspect", "resolve", "forget"];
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

/** Returns a new folder with these files of the page, and its commands. */
function writeBlocks(name: string, text: string, files: readonly string[]): string {
  const path = join(folder.path, name);
  mkdirSync(path);
  for (const block of [...files, ...COMMANDS]) writeFileSync(join(path, block), blockOf(text, block));
  return path;
}

/** Unlike `execute`, this passes on none of the machine's variables, such as a proxy or a tracing key. */
async function runPytest(file: string, others: Record<string, string> = {}) {
  const options = [`--basetemp=${join(folder.path, "pytest")}`, "--tb=short"];
  const pytest = spawnSidecar({ ...env, ...others }, [python, "-m", "pytest", ...options, file]);
  const { code } = await pytest.exited;
  return { code, output: pytest.stdout() + pytest.stderr() };
}

beforeAll(async () => {
  python = await pythonFor(...REQUIREMENTS);
  const temporal = await ensureTemporal();
  const clockFile = join(folder.path, "clock");
  const closed = await reserveAddress();
  env = {
    ...CLIENT,
    ...NO_TELEMETRY,
    LANGSMITH_ENDPOINT: `http://${closed}`,
    PYTHONDONTWRITEBYTECODE: "1",
    ONCEWARD_ADDRESS: await startSidecar(clockFile),
    TEST_BLOCKS: writeBlocks("today", PAGE, FILES),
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
    const { code, output } = await runPytest(join(import.meta.dirname, file));
    expect(code, output).toBe(0);
    expect(output).toMatch(/= \d+ passed in /);
  });

  it("has code that passes ruff", async () => {
    const args = [
      "--no-cache",
      "--config=clients/python/pyproject.toml",
      ...FILES.map((name) => join(folder.path, "today", name)),
    ];
    await execute({}, python, "-m", "ruff", "format", "--diff", ...args);
    await execute({}, python, "-m", "ruff", "check", ...args);
  });

  it("names the versions that are tested", () => {
    for (const pin of REQUIREMENTS.slice(0, 3)) expect(PAGE.toLowerCase()).toContain(pin.replace("==", " "));
  });
});

// That guide had its own `run_once` and `key_of`, which users have copied.
it("replays what the 0.10.0 guide's code stored, so switching refunds nothing again", {
  timeout: PYTHON_MS_MAX,
}, async () => {
  const { settings, remove } = unpackSnapshot("0.10.0-df2405b", "agents-guide");
  onTestFinished(remove);
  const { ready } = await startProcess(settings);
  const { code, output } = await runPytest(join(import.meta.dirname, "switching.py"), {
    ONCEWARD_ADDRESS: ready.listen,
  });
  expect(code, output).toBe(0);
  expect(output).toMatch(/= \d+ passed in /);
});
