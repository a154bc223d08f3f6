import { beforeAll, describe, expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { cleanupCases } from "../cleanup.ts";
import { journalCases } from "../journal.ts";
import type { LineDriver } from "../line-driver.ts";
import { stallCases } from "../stalls.ts";
import { PYTHON_MS_MAX, startDriver } from "./python.ts";

describe.each([
  ["AsyncClient", "aio"],
  ["Client", "threads"],
] as const)("Python's %s", (_name, client) => {
  let driver: LineDriver;
  beforeAll(async () => {
    driver = await startDriver(client);
    return driver.stop;
  }, PYTHON_MS_MAX);

  it.each(readScenarios([...KINDS, "group", "lease", "consume"], "python"))("$name", async (scenario) => {
    expect(await play(scenario, driver.drive)).toEqual([]);
  });

  stallCases(() => driver);
  cleanupCases(() => driver);
  journalCases(() => driver);
});
