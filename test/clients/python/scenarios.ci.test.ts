import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { ROOT } from "../../../scripts/support/run.ts";
import { CLIENT, PYTHON_MS_MAX, pythonWithTools } from "./python.ts";

let python: string;
beforeAll(async () => {
  python = await pythonWithTools();
}, PYTHON_MS_MAX);

describe.concurrent.each([
  ["AsyncClient", "aio"],
  ["Client", "threads"],
])("Python's %s", (_name, twin) => {
  it.each(readScenarios([...KINDS, "lease"], "python"))("$name", async (scenario) => {
    const driver = [
      "env",
      `PYTHONPATH=${CLIENT.PYTHONPATH}`,
      python,
      join(ROOT, "clients/python/conformance.py"),
      twin,
    ];
    expect(await play(scenario, driver)).toEqual([]);
  });
});
