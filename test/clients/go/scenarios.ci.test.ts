import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { cleanupCases } from "../cleanup.ts";
import { journalCases } from "../journal.ts";
import { commandDriver, stallCases } from "../stalls.ts";
import { execute, GO_MS_MAX, HAS_GO } from "./go.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

describe.skipIf(!HAS_GO)("Go's client (skipped where Go is not installed)", () => {
  const driver = join(folder.path, "driver");
  beforeAll(() => execute({ folder: "clients/go" }, "go", "build", "-o", driver, "./internal/conformance"), GO_MS_MAX);

  it.each(readScenarios([...KINDS, "group", "lease"], "go"))("$name", async (scenario) => {
    expect(await play(scenario, [driver])).toEqual([]);
  });

  describe("with echo 5", () => {
    const echo = join(folder.path, "echo");
    const place = { folder: "clients/go/oncewardecho5" };
    beforeAll(() => execute(place, "go", "build", "-o", echo, "./internal/conformance"), GO_MS_MAX);

    it.each(readScenarios(["http"], "go"))("$name", async (scenario) => {
      expect(await play(scenario, [echo])).toEqual([]);
    });
  });

  stallCases(() => commandDriver(driver));
  cleanupCases(() => commandDriver(driver));
  journalCases(() => commandDriver(driver));
});

describe("whoever plays the scenarios", () => {
  const [scenario] = readScenarios();

  it("names what a client has not asked, and what it should have come to", async () => {
    const driver = [process.execPath, "-e", 'console.log(`[{ "returns": "another", "effect_runs": 1 }]`)'];
    expect(await play(scenario!, driver)).toEqual([
      "begin was expected and never came",
      "complete was expected and never came",
      'result 1: returns is "another" rather than "receipt" in {"returns":"another","effect_runs":1}',
    ]);
  });
});
