/** `onceward info --check` against real sidecars and stores. */
import { mkdtempSync, renameSync, rmSync } from "node:fs";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { encryptionOf, RELEASES } from "../contract/releases.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { accessFileText, ENTRIES, TOKENS } from "../support/secured.ts";
import { killAll } from "../support/sidecar.ts";
import { GUARD, pod, settingsFile, topicWith } from "./fleet.ts";
import { type Env, start } from "./processes.ts";

const lab = redisLab();
afterEach(killAll);

const redis = () => lab.server({ args: AOF_ALWAYS });

describe("the check fails, with the cause and the fix, if two sidecars differ in", () => {
  const replica = { ...GUARD, ONCEWARD_DEPLOYMENT: "shop" };
  const cases: [string, () => [Env, Env] | Promise<[Env, Env]>, RegExp][] = [
    [
      "lease nodes",
      async () => [{}, { ONCEWARD_LEASE_NODES: (await redis()).url() }],
      /SETTINGS_DIFFER.* lease_nodes is unset here, but \/.* on .*Stop all lease holders/,
    ],
    [
      "retention",
      () => [{}, { ONCEWARD_TOMBSTONE_RETENTION: "2d" }],
      /SETTINGS_DIFFER.* tombstone_retention is 7d here, but 2d on .*safer value/,
    ],
    [
      "the guard's namespace",
      () => [replica, { ...replica, ONCEWARD_HTTP_NAMESPACE: "shop" }],
      /SETTINGS_DIFFER.* http_namespace is default here, but shop on .*older value/,
    ],
    [
      "the guard's scope",
      () => [GUARD, { ...GUARD, ONCEWARD_HTTP_SCOPE: "header:x-user" }],
      /SETTINGS_DIFFER.* http_scope is .* here, but header:x-user on .*older value/,
    ],
    [
      "a target's filter",
      () => [settingsFile(topicWith({ mail: {} })), settingsFile(topicWith({ mail: { events: ["paid"] } }))],
      /SETTINGS_DIFFER.* orders is mail here, but mail\["paid"\] on .*Drain the queues/,
    ],
    [
      "their service",
      () => [pod("shop-0"), pod("mail-0")],
      /NAMESPACE_SHARED.* prod\/shop here, but prod\/mail on prod\/mail-0.*ONCEWARD_DEPLOYMENT.*own namespace/,
    ],
  ];
  it.each(cases)("%s", async (_, settings, message) => {
    const store = (await redis()).url();
    const [own, others] = await settings();
    const [one, other] = await Promise.all([start(store, own), start(store, others)]);
    for (const sidecar of [other, one]) await sidecar.use();
    expect(await one.check()).toMatchObject({ code: 1, stdout: expect.stringMatching(message) });
  });

  it("lapse policy", async () => {
    const store = (await redis()).url();
    const [one, other] = await Promise.all([start(store, { ONCEWARD_LAPSE_POLICY: "take_over" }), start(store)]);
    for (const { client } of [other, one]) await client.call("IdempotencyService/Begin", { address: { key: "k" } });
    const stdout = expect.stringMatching(/SETTINGS_DIFFER.* lapse_policy is take_over here, but hold on .*safer value/);
    await expect.poll(() => one.check()).toMatchObject({ code: 1, stdout });
  });

  it("durability", async () => {
    const store = (await lab.sentinel()).url();
    const [one, other] = await Promise.all([
      start(store, { ONCEWARD_DURABILITY: "none" }),
      start(store, { ONCEWARD_DURABILITY: "replicas:1" }),
    ]);
    for (const sidecar of [other, one]) await sidecar.use();
    expect((await one.check()).stdout).toMatch(/SETTINGS_DIFFER.* durability is none here, but replicas:1 on/);
  });

  it("their Redis database", async () => {
    const server = await redis();
    const [one] = await Promise.all([start(server.url(1)), start(server.url(2))]);
    const stderr = expect.stringMatching(/only 1 of 2 sidecars use this store.*ONCEWARD_STORE/);
    await expect.poll(() => one.check("--sidecars", "2")).toMatchObject({ code: 1, stderr });
  });

  it("a topic's targets, from a reload until the next", async () => {
    const store = (await redis()).url();
    const file = settingsFile(topicWith({ mail: {} }));
    const [one, other] = [await start(store, settingsFile(topicWith({ mail: {} }))), await start(store, file)];
    renameSync(settingsFile(topicWith({ mail: {}, audit: {} })).ONCEWARD_CONFIG, file.ONCEWARD_CONFIG);
    await expect.poll(other.stdout).toContain("the target list of orders is audit,mail here, but mail on");
    await expect.poll(() => one.check()).toMatchObject({ code: 1 });
    renameSync(settingsFile(topicWith({ mail: {} })).ONCEWARD_CONFIG, file.ONCEWARD_CONFIG);
    await expect.poll(() => one.check("--sidecars", "2")).toMatchObject({ code: 0, stderr: "" });
  });
});

const STORES: Record<string, () => Promise<[url: string, env?: Env]>> = {
  "Redis shards": async () => [`a=${(await redis()).url()},b=${(await redis()).url()}`],
  Sentinel: async () => [
    (await lab.sentinel({ aof: "always", replicas: 2, failAfterMs: 60_000 })).url(),
    { ONCEWARD_DURABILITY: "replicas:1" },
  ],
  async Cluster() {
    const cluster = await RedisCluster.start({ aof: "always", replicas: 0, failAfterMs: 60_000 });
    onTestFinished(() => cluster.remove());
    return [cluster.url()];
  },
  async PostgreSQL() {
    const server = await PostgresServer.start({ settings: ["fsync = on"] });
    onTestFinished(() => server.remove());
    return [server.url(await server.newDatabase())];
  },
};

describe.each(["plain", "encrypted"])("on a %s store", (kind) => {
  it.each(Object.entries(STORES))("%s: a first start logs no warning, and staging is found", async (_, open) => {
    const [store, env] = await open();
    const keys = kind === "plain" ? {} : encryptionOf(`${RELEASES.at(-1)?.folder}/encrypted`);
    const variables = Object.entries(keys).map(([name, value]) => [`ONCEWARD_${name.toUpperCase()}`, value]);
    const as = (name: string) => start(store, { ...env, ...Object.fromEntries(variables), ONCEWARD_DEPLOYMENT: name });
    const production = await as("prod/shop");
    await production.use("shop");
    expect(production.stdout()).not.toMatch(/"level":[45]0/);
    const staging = await as("staging/shop");
    await expect.poll(() => production.check("--sidecars", "2")).toMatchObject({ code: 0, stderr: "" });
    await staging.use("shop");
    const stdout = expect.stringMatching(/NAMESPACE_SHARED: in namespace shop, .*prod\/shop here, but staging\/shop/);
    await expect.poll(() => production.check()).toMatchObject({ code: 1, stdout });
    const metrics = await (await fetch(`http://${production.ready.ops}/metrics`)).text();
    expect(metrics.match(/^.*NAMESPACE_SHARED.*$/gm)).toEqual([
      'onceward_deployment_warnings{onceward_warning="NAMESPACE_SHARED",onceward_certain="true"} 1',
    ]);
  });
});

it("finds an unknown variable and a store on tmpfs, and can accept them", async () => {
  const directory = mkdtempSync("/dev/shm/onceward-");
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // Only a temporary folder may hold a new store there.
  const env = { TMPDIR: "/dev/shm", ONCEWARD_STORE_URL: "redis://:secret@host" };
  const { check, ready, stdout: log } = await start(`embedded:${directory}`, env);
  const { code, stdout } = await onceward(["info", "--address", ready.listen]);
  expect(code).toBe(0);
  expect(log()).toContain("VOLATILE_STORE");
  expect(stdout).toMatch(/UNKNOWN_SETTING: ONCEWARD_STORE_URL is not a setting: did you mean ONCEWARD_STORE\?/);
  expect(stdout).toMatch(/VOLATILE_STORE: the store is on tmpfs.*copy the store to a volume/);
  expect(stdout).toMatch(/^default lapse policy +hold$/m);
  expect(stdout).not.toContain("secret");
  const allow = ["--allow", "unknown_setting, NO_AOF", "--allow"];
  const failure = (text: string, code = 1) => ({ code, stderr: expect.stringContaining(text) });
  expect(await check(...allow, "VOLATIL_STORE")).toMatchObject(failure("--allow VOLATILE_STORE (not VOLATIL_STORE)"));
  expect(await check(...allow, "VOLATILE_STORE")).toMatchObject({ code: 0, stderr: "" });
  expect(await check(...allow, "VOLATILE_STORE", "--sidecars", "2")).toMatchObject(failure("only 1 of 2"));
  expect(await check("--allow", "*")).toMatchObject(failure("such as NO_AOF,VOLATILE_STORE", 2));
  expect(await check("--sidecars", "0")).toMatchObject(failure("1 to 10000", 2));
});

it("fails while the store hangs, although plain info still succeeds", async () => {
  const server = await redis();
  const { check, ready } = await start(server.url());
  server.hold();
  expect(await check()).toMatchObject({ code: 1, stderr: expect.stringContaining("were not compared") });
  expect(await onceward(["info", "--address", ready.listen])).toMatchObject({ code: 0 });
  server.letGo();
});

it("fails as soon as an idle sidecar's store rejects writes", async () => {
  const server = await redis();
  const { check } = await start(server.url());
  await lab.client(server).config("SET", "min-replicas-to-write", "1");
  expect(await check()).toMatchObject({ code: 1 });
  await expect.poll(() => check()).toMatchObject({ stderr: expect.stringContaining("it rejects writes") });
});

it("shows a token for one namespace nothing of another namespace or sidecar", async () => {
  const store = (await redis()).url();
  const access = settingsFile(JSON.parse(accessFileText(ENTRIES.filter(({ tokens }) => tokens)))).ONCEWARD_CONFIG;
  const [one, other] = await Promise.all([
    start(
      store,
      { ONCEWARD_ACCESS: access, ONCEWARD_DEPLOYMENT: "shop", ONCEWARD_HIDDEN: "1" },
      { token: TOKENS.root },
    ),
    start(store, { ...pod("hidden-0"), ONCEWARD_DEPLOYMENT: "hidden", ONCEWARD_TOMBSTONE_RETENTION: "77d" }),
  ]);
  for (const sidecar of [other, one]) for (const namespace of ["payments", "hidden"]) await sidecar.use(namespace);
  await one.client.call("IdempotencyService/Begin", { address: { namespace: "hidden", key: "k" } });
  const env = { ONCEWARD_ADDRESS: one.ready.listen, ONCEWARD_TOKEN: TOKENS.observer };
  const { stdout } = await onceward(["info", "--json"], { env });
  const { warnings, sidecars } = JSON.parse(stdout);
  expect(warnings).toMatchObject(["UNKNOWN_SETTING", "NAMESPACE_SHARED", "SETTINGS_DIFFER"].map((code) => ({ code })));
  expect(sidecars).toEqual([]);
  expect(stdout).not.toMatch(/hidden|\b77d\b/i);
  const counting = () => onceward(["info", "--sidecars", "1"], { env });
  await expect.poll(counting).toMatchObject({ code: 1, stderr: expect.stringContaining("the namespace *") });
});
