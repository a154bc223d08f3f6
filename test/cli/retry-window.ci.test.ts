import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { onceward } from "./process.ts";

const folder = freshFolder();
afterAll(async () => {
  await killAll();
  folder.remove();
});

describe("--retry-window", () => {
  let address: string;
  beforeAll(async () => {
    const env = { ONCEWARD_STORE: `embedded:${join(folder.path, "window")}`, ONCEWARD_BACKOFF_BASE: "1ms" };
    address = (await startProcess(env)).ready.listen;
  });
  const cli = (...args: string[]) => onceward(args, { env: { ONCEWARD_ADDRESS: address } });
  const run = (key: string, window: string) =>
    cli("run", key, "--retry-on", "75", "--retry-window", window, "--", "sh", "-c", "echo ran; exit 75");
  const recordOf = async (key: string) => JSON.parse((await cli("get", key, "--json")).stdout).record;

  it("lets run retry within the window, and dead-letters the record after it", async () => {
    expect(await run("job", "1ms")).toMatchObject({ code: 75, stdout: "ran\n" });
    expect(await run("job", "1h")).toMatchObject({ code: 75, stdout: "ran\n" });
    expect(await run("job", "1ms")).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringMatching(/UNRESOLVED.*the retry window of 1 ?ms has passed/),
    });
    expect(await recordOf("job")).toMatchObject({ state: "DEAD_LETTERED", attempts: 2 });
  });

  it("makes begin dead-letter the record", async () => {
    await run("manual", "1ms");
    const { code, stdout } = await cli("begin", "manual", "--retry-window", "1ms", "--json");
    expect({ code, ...JSON.parse(stdout) }).toMatchObject({
      code: 1,
      outcome: "UNRESOLVED",
      record: { state: "DEAD_LETTERED", attempts: 1 },
    });
  });
});

it.each([
  [[], {}, "UNRESOLVED"],
  [["--take-over"], {}, "STARTED"],
  [[], { ONCEWARD_LAPSE_POLICY: "take_over" }, "STARTED"],
  [["--hold"], { ONCEWARD_LAPSE_POLICY: "take_over" }, "UNRESOLVED"],
])("begin with the options %j and the settings %j is %s after a lapse", async (options, settings, outcome) => {
  const store = `embedded:${mkdtempSync(`${folder.path}/lapse-`)}`;
  const env = { ONCEWARD_ADDRESS: (await startProcess({ ONCEWARD_STORE: store, ...settings })).ready.listen };
  const begin = async () => {
    const { stdout } = await onceward(["begin", "k", "--lease", "100ms", "--json", ...options], { env });
    return JSON.parse(stdout).outcome;
  };
  expect(await begin()).toBe("STARTED");
  await expect.poll(begin).toBe(outcome);
});
