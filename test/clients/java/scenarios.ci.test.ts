import { beforeAll, describe, expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { cleanupCases } from "../cleanup.ts";
import { journalCases } from "../journal.ts";
import type { LineDriver } from "../line-driver.ts";
import { stallCases } from "../stalls.ts";
import { build, HAS_JAVA, JAVA_MS_MAX, startDriver } from "./java.ts";

describe.skipIf(!HAS_JAVA)("Java's client", () => {
  let driver: LineDriver;
  beforeAll(async () => {
    await build();
    driver = startDriver();
    return driver.stop;
  }, JAVA_MS_MAX);

  it.each(readScenarios([...KINDS, "group", "lease", "consume"], "java"))("$name", async (scenario) => {
    expect(await play(scenario, driver.drive)).toEqual([]);
  });

  stallCases(() => driver);
  cleanupCases(() => driver);
  journalCases(() => driver);
});
