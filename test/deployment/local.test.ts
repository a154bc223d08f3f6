import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Environment } from "../../src/config/load.ts";
import { ReferenceIndexes } from "../support/reference-indexes.ts";
import { joinFleet } from "./fleet.ts";

async function start(environment: Environment) {
  const sidecar = await joinFleet(new ReferenceIndexes(() => 0), environment);
  onTestFinished(() => sidecar.checks.close());
  sidecar.checks.logVolatileStore();
  return sidecar;
}

describe.runIf(process.platform === "linux")("an embedded store", () => {
  const ON_TMPFS = { ONCEWARD_STORE: "embedded:/dev/shm" };

  it("on tmpfs is reported and logged, and leaves no notes", async () => {
    const { findings, logger, link } = await start(ON_TMPFS);
    expect(await findings()).toMatchObject([{ code: "VOLATILE_STORE" }]);
    expect(logger.warn).toHaveBeenCalledOnce();
    expect(link.calls).toBe(0);
  });

  it("in the default directory on tmpfs is reported, but not logged", async () => {
    const [before, folder] = [process.cwd(), mkdtempSync("/dev/shm/onceward-")];
    onTestFinished(() => {
      process.chdir(before);
      rmSync(folder, { recursive: true });
    });
    mkdirSync(join(folder, ".onceward"));
    process.chdir(folder);
    const { findings, logger } = await start({ ONCEWARD_STORE: undefined });
    expect(await findings()).toMatchObject([{ code: "VOLATILE_STORE" }]);
    expect(logger.warn).not.toHaveBeenCalled();
  });

  it.each([
    ["is declared as ephemeral", { ...ON_TMPFS, ONCEWARD_EPHEMERAL_STORE: "true" }],
    ["may lose events", { ...ON_TMPFS, ONCEWARD_EVENT_LOSS_ACKNOWLEDGED: "true" }],
    ["is on another file system", { ONCEWARD_STORE: "embedded:/proc" }],
  ])("is not reported if it %s", async (_, environment) => {
    expect(await (await start(environment)).findings()).toEqual([]);
  });
});

it("ends the hint for an unknown variable as a sentence, and does not log it a second time", async () => {
  const { findings, logger } = await start({ ONCEWARD_STOR: "x", ONCEWARD_COLOUR: "x" });
  expect((await findings()).map(({ message }) => message)).toEqual([
    expect.stringContaining("did you mean ONCEWARD_STORE? The"),
    expect.stringContaining("is not a setting. The"),
  ]);
  expect(logger.warn).not.toHaveBeenCalled();
});
