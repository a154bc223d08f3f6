/** Setups that can lose, double or expose something fail `info --check`, until the warning's advice is followed. */
import { renameSync, writeFileSync } from "node:fs";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { documentedSentinelAcl } from "../support/redis-acl.ts";
import { redisLab } from "../support/redis-lab.ts";
import type { RedisSentinel, SentinelOptions } from "../support/redis-sentinel.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { killAll } from "../support/sidecar.ts";
import { GUARD, pod, settingsFile } from "./fleet.ts";
import { type Env, type Running, start } from "./processes.ts";

const HOOK = { webhooks: [{ path: "/hook", scheme: "github", secrets: "env:SECRET" }] };

const lab = redisLab();
afterEach(killAll);

const redis = async () => (await lab.server({ args: AOF_ALWAYS })).url();
const edit = ({ ONCEWARD_CONFIG }: Env, content: object) =>
  renameSync(settingsFile(content).ONCEWARD_CONFIG, ONCEWARD_CONFIG ?? "");

/** No new warning is counted in `onceward_warnings`, which installed alert rules sum. */
async function expectFailure(sidecar: Running, code: string, advice: RegExp) {
  await expect.poll(sidecar.warnings).toMatchObject([{ code, message: expect.stringMatching(advice) }]);
  await expect.poll(() => sidecar.check()).toMatchObject({ code: 1, stderr: expect.stringContaining(code) });
  const counted = (await sidecar.scrape()).match(/^onceward_\w*warnings\{onceward_warning="\w+"/gm);
  expect(counted).toEqual([`onceward_deployment_warnings{onceward_warning="${code}"`]);
}

async function expectPass(sidecar: Running) {
  await expect.poll(sidecar.warnings).toEqual([]);
  await expect.poll(() => sidecar.check()).toMatchObject({ code: 0, stderr: "" });
}

/** A proxy's settings, and the number of requests that have reached its service. */
async function proxyFor(file: object) {
  const service = await openReceiver({ onTestFinished });
  const env = { ...GUARD, ONCEWARD_HTTP_UPSTREAM: service.address, SECRET: "a secret of some length" };
  return { env: { ...env, ...settingsFile(file) }, reached: () => service.received.length };
}

const post = async ({ ready }: Running, path: string, headers: Env = {}) =>
  (await fetch(`http://${ready.http}${path}`, { method: "POST", headers, body: "{}" })).status;

describe("a planned failover that the sidecar cannot hear", () => {
  const DURABLE = { ONCEWARD_DURABILITY: "replicas:1" };
  const startGroup = (options: SentinelOptions = {}) =>
    lab.sentinel({ aof: "always", replicas: 2, failAfterMs: 3_600_000, ...options });
  const firstOf = (group: RedisSentinel, count: number) =>
    group.url().replace(/127[^/]+/, (hosts) => hosts.split(",").slice(0, count).join());

  it("is reported until the URL lists each sentinel, and strict mode serves meanwhile", async () => {
    const group = await startGroup();
    await expectFailure(await start(firstOf(group, 2), DURABLE), "UNHEARD_FAILOVER", /has 2 of 3 sentinels/);
    const repeated = firstOf(group, 1).replace(/127[^/]+/, "$&,$&,$&");
    await expectFailure(await start(repeated, DURABLE), "UNHEARD_FAILOVER", /has 1 of 3 sentinels/);
    const strict = await start(firstOf(group, 1), { ...DURABLE, ONCEWARD_STRICT: "true" });
    await expectFailure(strict, "UNHEARD_FAILOVER", /has 1 of 3 sentinels: list each sentinel's own address/);
    expect(await strict.client.once("pay", "order-17", () => "paid")).toBe("paid");
    await expectPass(await start(group.url(), DURABLE));
  });

  it("is reported until each sentinel's ACL has the channels that the warning names", async () => {
    const released = documentedSentinelAcl().replace(" &+try-failover &+promoted-slave", "");
    const group = await startGroup({ sentinelPassword: "admin", sentinelConfig: [`user watcher on >pw ${released}`] });
    const file = group.group.file("password");
    writeFileSync(file, "pw");
    const login = { ONCEWARD_REDIS_SENTINEL_USERNAME: "watcher", ONCEWARD_REDIS_SENTINEL_PASSWORD_FILE: file };
    const sidecar = await start(group.url(), { ...DURABLE, ...login });
    await expectFailure(sidecar, "UNHEARD_FAILOVER", /grant .* on \S+, \S+, \S+/);
    const [, channels = "", addresses = ""] = /grant (.*) on (.*)/.exec((await sidecar.warnings())[0]!.message) ?? [];
    for (const sentinel of group.sentinels.filter(({ port }) => addresses.includes(`:${port}`))) {
      await group.client(sentinel).call("acl", "setuser", "watcher", ...channels.split(" "));
    }
    await expectPass(sidecar);
  });

  it.each([
    ["without a spare replica, which alone could confirm a lost write", 1, "replicas:1", "NO_SPARE_REPLICA"],
    ["without a durability that waits for a replica", 2, "none", "UNSAFE_FAILOVER"],
  ])("is not reported %s", async (_, replicas, durability, code) => {
    const sidecar = await start(firstOf(await startGroup({ replicas }), 1), { ONCEWARD_DURABILITY: durability });
    expect(await sidecar.warnings()).toMatchObject([{ code }]);
  });
});

it("still verifies a webhook after the settings file has lost it", async () => {
  const { env, reached } = await proxyFor(HOOK);
  const sidecar = await start(await redis(), env);
  edit(env, { http: {} });
  await expect.poll(sidecar.stdout).toContain("restart the sidecar to apply changes to: webhook /hook");
  expect([await post(sidecar, "/hook"), reached()]).toEqual([400, 0]);
});

it("reports a replica without a webhook path, and then with another operation, until the files agree", async () => {
  const store = await redis();
  const routed = (operation: string) => ({ ...HOOK, http: { routes: [{ operation }] } });
  const { env, reached } = await proxyFor(routed("pay"));
  const stale = { ...env, ...settingsFile({ http: routed("pay").http }), ...pod("shop-5d8f7c9b4d-b7z2k") };
  const [one, other] = [await start(store, { ...env, ...pod("shop-5d8f7c9b4d-x2x7k") }), await start(store, stale)];
  const runsOf = async (key: string) => {
    const before = reached();
    for (const replica of [one, other]) await post(replica, "/pay", { "Idempotency-Key": key, Authorization: "a" });
    return reached() - before;
  };
  await expectFailure(one, "SETTINGS_DIFFER", /\/hook is set here, but missing on .*Give every replica the path/);
  edit(stale, routed("charge"));
  await expectFailure(one, "SETTINGS_DIFFER", /operation pay.* here, but .*operation charge.*the older value/);
  expect(await runsOf("first")).toBe(2);
  edit(stale, routed("pay"));
  for (const replica of [one, other]) await expectPass(replica);
  expect([await runsOf("second"), await post(other, "/hook")]).toEqual([1, 400]);
});

it("reports a longer retention in the file until a restart applies it", async () => {
  const store = await redis();
  const env = settingsFile({ tombstone_retention: "2d" });
  const sidecar = await start(store, env);
  edit(env, { tombstone_retention: "30d" });
  await expectFailure(sidecar, "PROTECTION_PENDING", /is 30d in the settings file, but still 2d here. Restart/);
  await killAll();
  const restarted = await start(store, env);
  await expectPass(restarted);
  const { defaults } = await restarted.client.call("AdminService/GetServerInfo", {});
  expect(Number(defaults?.tombstoneRetentionMs)).toBe(30 * 86_400_000);
});
