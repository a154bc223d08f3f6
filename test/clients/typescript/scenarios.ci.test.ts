import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";

const DRIVER = fileURLToPath(new URL("driver.ts", import.meta.url));

it.each(readScenarios(KINDS, "typescript"))("$name", async (scenario) => {
  expect(await play(scenario, [process.execPath, DRIVER])).toEqual([]);
});
