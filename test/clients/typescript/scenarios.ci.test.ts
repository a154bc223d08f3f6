import { expect, it } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios } from "../../../clients/conformance/src/scenario.ts";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { cleanupCases } from "../cleanup.ts";
import { journalCases } from "../journal.ts";
import { commandDriver, stallCases } from "../stalls.ts";
import { drive } from "./driver.ts";

it.each(readScenarios([...KINDS, "group", "lease", "consume"], "typescript"))("$name", async (scenario) => {
  expect(await play(scenario, (address, calls) => drive(openOnceward({ address }), calls))).toEqual([]);
});

stallCases(() => commandDriver(process.execPath, `${import.meta.dirname}/driver.ts`));
cleanupCases(() => commandDriver(process.execPath, `${import.meta.dirname}/driver.ts`));
journalCases(() => commandDriver(process.execPath, `${import.meta.dirname}/driver.ts`));
