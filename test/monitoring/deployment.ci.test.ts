/** Evaluates the shipped alerts on the metrics of real sidecars that share a store. */
import { afterEach, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { pod } from "../deployment/fleet.ts";
import { startLeaseNode } from "../support/lease-nodes.ts";
import { untilReady } from "../support/ready.ts";
import { redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { Timeline } from "./week/timeline.ts";

const MINUTES = 40;
const SHOP = { ...pod("shop-7d9f8b6c5d-x2k4q"), ONCEWARD_DEPLOYMENT: "prod/shop" };

const lab = redisLab();
afterEach(killAll);

async function start(...environments: readonly Record<string, string>[]) {
  const store = await lab.server({ args: AOF_ALWAYS });
  const starting = environments.map(async (env) => {
    const { ready } = await startProcess({ ONCEWARD_STORE: store.url(), ...env });
    await untilReady(ready.ops);
    const client = openOnceward({ address: ready.listen, timeoutMs: 60_000 });
    onTestFinished(client.close);
    return { client, ops: ready.ops };
  });
  return Promise.all(starting);
}

/** Each sidecar must export the warning, so that silence is the rule's decision. */
async function expectAlert(sidecars: Awaited<ReturnType<typeof start>>, code: string, fires: boolean): Promise<void> {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  // The first round writes each sidecar's notes, and the second reads them all.
  for (const { client } of [...sidecars, ...sidecars]) {
    await expect
      .poll(() => client.call("AdminService/GetServerInfo", { listSidecars: true }))
      .toMatchObject({ compared: true });
  }
  for (const { ops } of sidecars) {
    const scrape = await (await fetch(`http://${ops}/metrics`)).text();
    expect(scrape).toContain(`onceward_deployment_warnings{onceward_warning="${code}"`);
    const timeline = new Timeline();
    timeline.add(scrape, MINUTES);
    timeline.expect(".+", MINUTES, fires ? [["OncewardDeploymentUnsafe", ""]] : []);
    const { ok, says } = await timeline.check(folder.path);
    expect(ok, says).toBe(true);
  }
}

it.each([
  ["a canary raises no alert", pod("shop-canary-5c6d7f8b9d-q7w2z"), "NAMESPACE_SHARED", false],
  [
    "staging in production's namespace raises the alert",
    { ONCEWARD_DEPLOYMENT: "staging/shop" },
    "NAMESPACE_SHARED",
    true,
  ],
  ["a replica with another retention raises the alert", { ...SHOP, ONCEWARD_RETENTION: "2d" }, "SETTINGS_DIFFER", true],
])("%s", async (_, other, code, fires) => {
  const sidecars = await start(SHOP, other);
  for (const { client } of sidecars) await client.once("pay", "order-17", () => "paid");
  await expectAlert(sidecars, code, fires);
});

it("an idle console sidecar without the service's lease nodes and policies raises no alert", async () => {
  const node = await startLeaseNode({ args: AOF_ALWAYS });
  onTestFinished(() => node.remove());
  const service = {
    ...SHOP,
    ONCEWARD_LEASE_NODES: node.url(),
    ONCEWARD_RETENTION: "2d",
    ONCEWARD_LAPSE_POLICY: "take_over",
  };
  const sidecars = await start(service, { ...pod("console-0"), ONCEWARD_WEB_LISTEN: "127.0.0.1:0" });
  const { client } = sidecars[0]!;
  await client.once("pay", "order-17", () => "paid");
  await client.call("LeaseService/Acquire", { resource: "report" });
  await expectAlert(sidecars, "SETTINGS_DIFFER", false);
});
