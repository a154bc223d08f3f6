import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { build, HAS_JAVA, JAVA_MS_MAX, runtimes, startDriver } from "./java.ts";

beforeAll(async () => {
  if (HAS_JAVA) await build();
}, JAVA_MS_MAX);

describe.skipIf(!HAS_JAVA).each(HAS_JAVA ? runtimes() : ["java"])(
  "Java's client (skipped where a JDK or Maven is not installed) on %s",
  (java) => {
    let driver: ReturnType<typeof startDriver>;
    beforeAll(() => {
      driver = startDriver(java);
    });
    afterAll(() => driver.stop());

    it.each(readScenarios([...KINDS, "lease"]))("$name", async (scenario) => {
      expect(await play(scenario, driver.drive)).toEqual([]);
    });
  },
);
