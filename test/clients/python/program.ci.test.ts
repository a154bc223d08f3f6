import { globSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../../scripts/support/run.ts";
import { type Servers, startPythonServers } from "../servers.ts";
import { groupsIn } from "./files.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "./python.ts";

let servers: Servers | undefined;
let python = "";
beforeAll(async () => {
  python = await pythonWithTools();
  servers = await startPythonServers();
}, PYTHON_MS_MAX);
afterAll(() => servers?.stop());

describe("Python's client beside a sidecar", () => {
  const groups = groupsIn(import.meta.dirname).map((files) => files.join(" "));

  it.each(groups)("passes %s", { timeout: PYTHON_MS_MAX }, async (files) => {
    const place = { cwd: import.meta.dirname, env: { ...CLIENT, ...servers?.env } };
    const printed = await execute(place, python, "-m", "pytest", ...files.split(" "));
    expect(printed).toMatch(/\d+ passed/);
    // A file may be called test_errors.py.
    expect(printed.replaceAll(/test_\w+\.py/g, "")).not.toMatch(/failed|skipped|error/i);
  });
});

describe("everything in Python", () => {
  const PLACES = [
    "bench/clients/python/offer.py",
    "clients/python",
    "examples/orders",
    "examples/python/payments.py",
    "examples/queues/sqs.py",
    "examples/redrive",
    "test/clients/python/tried_types.py",
    "test/clients/python",
    "test/docs/agents",
    "test/docs/tools-and-jobs",
    "test/queues/kafka",
    ...globSync("test/contract/*.py", { cwd: ROOT }),
  ];
  const config = "--config=clients/python/pyproject.toml";

  it("is formatted, and has nothing to find for ruff", { timeout: PYTHON_MS_MAX }, async () => {
    await execute({}, python, "-m", "ruff", "format", "--check", "--no-cache", config, ...PLACES);
    await execute({}, python, "-m", "ruff", "check", "--no-cache", config, ...PLACES);
  });

  it("has its types in order for mypy", { timeout: PYTHON_MS_MAX }, async () => {
    const args = ["--config-file=clients/python/pyproject.toml", "--cache-dir=/dev/null"];
    await execute({ env: { MYPYPATH: CLIENT.PYTHONPATH } }, python, "-m", "mypy", ...args, ...PLACES.slice(0, 6));
  });
});
