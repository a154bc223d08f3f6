import { beforeAll, describe, expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { cleanupCases } from "../cleanup.ts";
import type { LineDriver } from "../line-driver.ts";
import { stallCases } from "../stalls.ts";
import { build, HAS_JAVA, JAVA_MS_MAX, runtimes, startDriver } from "./java.ts";

/** @param select chooses from the machine's Java runtimes, which are listed with the newest first */
export function scenarioCases(select: (all: readonly string[]) => readonly string[]): void {
  describe.skipIf(!HAS_JAVA).each(HAS_JAVA ? select(runtimes()) : ["java"])("Java's client on %s", (java) => {
    let driver: LineDriver;
    beforeAll(async () => {
      await build();
      driver = startDriver(java);
      return driver.stop;
    }, JAVA_MS_MAX);

    it.each(readScenarios([...KINDS, "group", "lease", "consume"], "java"))("$name", async (scenario) => {
      expect(await play(scenario, driver.drive)).toEqual([]);
    });

    stallCases(() => driver);
    cleanupCases(() => driver);
  });
}
