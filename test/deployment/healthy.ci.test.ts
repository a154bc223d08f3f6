/** Healthy setups pass `info --check`, and fire none of the alert rules that the latest release has installed. */
import { join } from "node:path";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { LATEST_RELEASE } from "../contract/releases.ts";
import { treeOf } from "../contract/tree.ts";
import { folder } from "../copy/lab.ts";
import { Timeline } from "../monitoring/week/timeline.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { reservePort } from "../support/ports.ts";
import { redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { killAll } from "../support/sidecar.ts";
import { GUARD, pod, settingsFile } from "./fleet.ts";
import { type Env, type Running, start } from "./processes.ts";

const MINUTES = 40;
const OLD = pod("shop-5d8f7c9b4d-x2x7k");
const NEW = pod("shop-6b7f9c8d5-q4w5z");

const tree = treeOf(LATEST_RELEASE);
const lab = redisLab();
afterEach(killAll);

const redis = async () => (await lab.server({ args: AOF_ALWAYS })).url();

async function proxy(env: Env, paths: readonly string[], route: object = {}) {
  const webhooks = paths.map((path) => ({ path, scheme: "github", secrets: "env:SECRET" }));
  const file = settingsFile({ http: { routes: [{ match: { path: "/pay" }, ...route }] }, webhooks });
  const own = { ONCEWARD_HTTP_UPSTREAM: (await openReceiver({ onTestFinished })).address, SECRET: "s".repeat(32) };
  return { ...GUARD, ONCEWARD_HTTP_NAMESPACE: "shop", ...own, ...file, ...env };
}

async function expectNoAlert(sidecar: Running) {
  const headers = { "Idempotency-Key": "order-17", Authorization: "a" };
  if (sidecar.ready.http) await fetch(`http://${sidecar.ready.http}/pay`, { method: "POST", headers });
  await sidecar.compare();
  const timeline = new Timeline();
  timeline.add(await sidecar.scrape(), MINUTES);
  timeline.expect(".+", MINUTES, []);
  const { ok, says } = await timeline.check(folder(), join(tree!.path, "charts/onceward/files/sidecar-rules.yaml"));
  expect(ok, says).toBe(true);
}

async function expectHealthy(...sidecars: readonly Running[]) {
  for (const sidecar of sidecars) {
    await expectNoAlert(sidecar);
    await expect.poll(() => sidecar.check()).toMatchObject({ code: 0, stderr: "" });
  }
}

describe.skipIf(tree === undefined)("the check passes, and no released alert fires", () => {
  it("during a rolling upgrade from the latest release", async () => {
    const store = await redis();
    const command = [process.execPath, join(tree!.path, "src/main.ts"), "serve"] as const;
    const { ONCEWARD_HTTP_RETRY_ON: _, ...before } = await proxy(OLD, ["/hook"]);
    const released = await start(store, before, { command });
    await expectHealthy(await start(store, await proxy(NEW, ["/hook"])), released);
  });

  it("in a rollout that adds a webhook", async () => {
    const store = await redis();
    const old = await start(store, await proxy(OLD, ["/hook"]));
    await expectHealthy(await start(store, await proxy(NEW, ["/hook", "/new"])), old);
  });

  it("for two teams on one store, whose workloads have the same name", async () => {
    const store = await redis();
    const other = { ...OLD, K8S_NAMESPACE_NAME: "mail", ONCEWARD_HTTP_NAMESPACE: "mail", ONCEWARD_RETENTION: "2d" };
    const mail = await start(store, await proxy(other, ["/bounces"], { operation: "send" }));
    await expectHealthy(await start(store, await proxy(OLD, ["/hook"])), mail);
  });

  it("for blue and green in one Kubernetes namespace, and a Job beside them", async () => {
    const store = await redis();
    const as = (name: string) => ({ ...pod(name), ONCEWARD_DEPLOYMENT: "prod/shop" });
    const blue = await start(store, await proxy(as("shop-blue-5d8f7c9b4d-x2x7k"), ["/hook"]));
    const green = await start(store, await proxy(as("shop-green-6b7f9c8d5-q4w5z"), ["/hook", "/new"]));
    // Its name gives the Job the workload of the blue pods.
    const job = await start(store, { ...as("shop-blue-b7z2k"), ...settingsFile({}) });
    await job.client.once("report", "today", () => "sent", { namespace: "shop" });
    await expectHealthy(job, blue, green);
  });

  it("on a laptop, with a guard and no settings file", async () => {
    const { ONCEWARD_CONFIG: _, ...env } = await proxy({}, []);
    // The temporary folder may be volatile, which is another warning.
    await expectHealthy(await start(`embedded:${folder()}`, { ...env, ONCEWARD_EPHEMERAL_STORE: "true" }));
  });

  it("with three listed sentinels, which still know one that was replaced", async () => {
    const replaced = `sentinel known-sentinel payments 127.0.0.1 ${await reservePort()} ${"f".repeat(40)}`;
    const group = await lab.sentinel({ aof: "always", replicas: 2, failAfterMs: 60_000, sentinelConfig: [replaced] });
    expect(await group.client(group.sentinels[0]!).call("sentinel", "sentinels", "payments")).toHaveLength(3);
    await expectHealthy(await start(group.url(), { ONCEWARD_DURABILITY: "replicas:1" }));
  });
});
