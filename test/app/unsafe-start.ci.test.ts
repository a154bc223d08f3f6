/** The rejections of unsafe settings, and their fixes as the messages give them. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { folder, redis } from "../copy/lab.ts";
import { untilReady } from "../support/ready.ts";
import { killAll, startProcess } from "../support/sidecar.ts";

afterEach(killAll);

const namesIn = (stderr: string) => stderr.match(/^[\w<>]+(?=:)/gm)?.sort();

describe.runIf(process.platform === "linux")("with a store on tmpfs", () => {
  function volatile() {
    const path = mkdtempSync("/dev/shm/onceward-");
    onTestFinished(() => rmSync(path, { recursive: true }));
    return path;
  }

  it.each(["serve", "config --check"])("onceward %s reports every rejection in one run", async (command) => {
    const path = volatile();
    const env = {
      ONCEWARD_STORE: `embedded:${path}`,
      ONCEWARD_RETENSION: "2d",
      ONCEWARD_LISTEN: "0.0.0.0:0",
      ONCEWARD_WEB_LISTEN: "[::]:0",
    };
    for (const more of [{}, { ONCEWARD_LEASE: "soon" }]) {
      const { code, stderr } = await onceward(command.split(" "), { env: { ...env, ...more } });
      expect([code, namesIn(stderr)]).toEqual([78, Object.keys({ ...env, ...more }).sort()]);
    }
    expect(readdirSync(path)).toEqual([]);
  });

  it("onceward copy rejects it as the target", async () => {
    const path = volatile();
    const { code, stderr } = await onceward(["copy", `embedded:${folder()}`, `embedded:${path}`]);
    expect([code, stderr, readdirSync(path)]).toEqual([78, expect.stringContaining("mount a volume there"), []]);
  });
});

it("config --check reports a misspelt variable together with an unreadable access file", async () => {
  const env = { ONCEWARD_STOER: "redis://cache", ONCEWARD_ACCESS: `${folder()}/missing.yaml` };
  const { code, stderr } = await onceward(["config", "--check"], { env });
  expect([code, namesIn(stderr)]).toEqual([78, ["ONCEWARD_ACCESS", "ONCEWARD_STOER"]]);
});

it("two replicas that ignored ONCEWARD_STORE_URL keep their records through the fix", {
  timeout: 120_000,
}, async () => {
  const url = (await redis()).url();
  const charge = async (address: string, key: string, output: string) =>
    (await onceward(["run", key, "-o", "charge", "--address", address, "--", "echo", output])).stdout;
  const stores = [`embedded:${folder()}`, `embedded:${folder()}`];
  for (const [n, store] of stores.entries()) {
    const replica = await startProcess({ ONCEWARD_STORE: store });
    await charge(replica.ready.listen, `order-${n}`, "first");
    replica.signal("SIGTERM");
    await replica.exited;
  }
  const env = { ONCEWARD_STORE_URL: url };
  const advice = expect.stringContaining("moving-a-store.md#move-an-embedded-store");
  expect(await onceward(["config", "--check"], { env })).toMatchObject({ code: 78, stderr: advice });

  for (const [n, store] of stores.entries()) {
    const options = n === 0 ? [] : ["--merge", "--finish"];
    expect(await onceward(["copy", store, url, ...options], { env })).toMatchObject({ code: 0 });
  }
  const { ready } = await startProcess({ ONCEWARD_STORE: url });
  await untilReady(ready.ops);
  for (const key of ["order-0", "order-1"]) expect(await charge(ready.listen, key, "second")).toBe("first\n");
});
