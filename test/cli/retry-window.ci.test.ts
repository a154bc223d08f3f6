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

it("begin without --hold follows the namespace's lapse policy", async () => {
  const env = { ONCEWARD_STORE: `embedded:${folder.path}/hold`, ONCEWARD_LAPSE_POLICY: "hold" };
  const { listen } = (await startProcess(env)).ready;
  const begin = async () => {
    const { stdout } = await onceward(["begin", "k", "--lease", "100ms", "--json"], {
      env: { ONCEWARD_ADDRESS: listen },
    });
    return JSON.parse(stdout).outcome;
  };
  expect(await begin()).toBe("STARTED");
  await expect.poll(begin).toBe("UNRESOLVED");
});
