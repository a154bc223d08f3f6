/** What a sidecar reports about the others, and to whom. */
import { hostname } from "node:os";
import { describe, expect, it, vi } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { ANYONE } from "../../src/service/access/identity.ts";
import { GUARD, joinFleet, pod, settingsFile, topicWith } from "./fleet.ts";
import { indexes, MINUTE, named, nodes, pass, rows, SHORT, serving, simulateFleet } from "./simulation.ts";

const WEB = pod("shop-5d8f7c9b4d-x2x7k");
const WORKER = pod("worker-7c9b4d5d8f-b7z2k");

simulateFleet();

describe("two sidecars in one namespace", () => {
  it.each([
    ["declare two deployments", "shop", named("prod/shop"), named("staging/shop"), true],
    ["declare two, and have equal pod names", "shop", { ...WEB, ...named("a") }, { ...WEB, ...named("b") }, true],
    ["are in two Kubernetes namespaces", "shop", WEB, { ...WEB, K8S_NAMESPACE_NAME: "staging" }, false],
    ["are two services in default", "default", WEB, WORKER, false],
    ["are a service and its canary in default", "default", WEB, pod("shop-canary-5d8f7c9b4d-x2x7k"), false],
  ])("warn if they %s", async (_, namespace, one, other, isCertain) => {
    await serving(other, namespace);
    const findings = (await serving(one, namespace)).checks.findings();
    expect(findings).toMatchObject([{ code: "NAMESPACE_SHARED", isCertain }]);
    expect(findings[0]?.message.includes("the same ONCEWARD_DEPLOYMENT")).toBe(!isCertain);
  });

  it.each([
    ["are two versions of a Deployment", "default", WEB, pod("shop-6b7f9c8d5-q4w5z")],
    ["are two runs of a CronJob", "default", pod("report-29481120-x2x7k"), pod("report-29481180-b7z2k")],
    ["are replicas of a StatefulSet", "default", pod("shop-0"), pod("shop-1")],
    ["are web and worker of a named namespace", "shop", WEB, WORKER],
    ["declare one deployment", "default", { ...WEB, ...named("shop") }, { ...WORKER, ...named("shop") }],
    ["are rolling out a declared name", "default", { ...WEB, ...named("shop") }, WEB],
    ["have pod names that were cut", "default", pod("a".repeat(63)), pod("b".repeat(63))],
    ["differ in a maximum TTL without lease nodes", "shop", {}, { ONCEWARD_LEASE_TTL_MAX: "9m" }],
    ["include the shared deployment", "default", WEB, { ...pod("shared-0", "ops"), ONCEWARD_LISTEN: "[::]:0" }],
    ["spell their lease nodes differently", "shop", nodes("a", "b/0", "c"), nodes("C", ":secret@b", "a")],
    ["spell a retention differently", "shop", SHORT, { ONCEWARD_TOMBSTONE_RETENTION: "48h" }],
  ])("do not warn if they %s", async (_, namespace, one, other) => {
    await serving(other, namespace, "0.10.0");
    expect(await (await serving(one, namespace)).findings()).toEqual([]);
  });

  it("are certain of different lease nodes only when both have served Acquire", async () => {
    const [one, other] = [await serving(nodes("a")), await serving(nodes("a/1"))];
    one.checks.usage.noteAcquire();
    for (const sidecar of [one, other]) expect(await sidecar.findings()).toMatchObject([{ isCertain: false }]);
    other.checks.usage.noteAcquire();
    await serving(); // an idle console
    expect(await one.findings()).toMatchObject([{ code: "SETTINGS_DIFFER", isCertain: true }]);
  });

  it("compare lapse policies only after a Begin has relied on each", async () => {
    const [holds, repeats] = [await serving(), await serving({ ONCEWARD_LAPSE_POLICY: "take_over" })];
    for (const sidecar of [repeats, holds]) {
      expect([await holds.findings(), await repeats.findings()]).toEqual([[], []]);
      sidecar.checks.usage.noteBegin("default", false);
      await pass(1000);
    }
    expect(await holds.findings()).toMatchObject([{ code: "SETTINGS_DIFFER", isCertain: true }]);
  });

  it.each([
    [WORKER, named("b")],
    [named("b"), WORKER],
  ])("report a shared namespace once, and prefer the certain finding", async (...others) => {
    for (const other of others) await serving(other);
    expect(await (await serving({ ...WEB, ...named("a") })).findings()).toMatchObject([{ isCertain: true }]);
  });

  it("compare a route's scope, the end of a long filter, and a topic's namespace", async () => {
    const events = Array.from({ length: 100 }, (_, n) => `event.${n}`);
    const http = { routes: [{ match: { path: "/pay" }, scope: "header:x-user" }] };
    const base = { ...GUARD, ...WEB };
    const one = await serving({ ...base, ...settingsFile({ http, ...topicWith({ mail: { events } }) }) });
    await serving({ ...base, ...settingsFile(topicWith({ mail: { events: [...events, "last"] } })) });
    await serving({ ...base, ...settingsFile(topicWith({ mail: {} }, { namespace: "shop" })) });
    expect((await one.findings()).map(({ id }) => id).sort()).toEqual([
      "deployment prod/shop the namespace of orders",
      "namespace default the scope in http.routes",
      "namespace default the target list of orders",
    ]);
  });
});

it("lets two services have their own namespaces, policies and guards, beside an idle console", async () => {
  const own = { ...SHORT, ONCEWARD_DURABILITY: "replicas:1", ONCEWARD_LAPSE_POLICY: "take_over" };
  const all = [
    await serving({ ...WEB, ...GUARD, ONCEWARD_HTTP_NAMESPACE: "shop", ...own }, "shop"),
    await serving({ ...WORKER, ...GUARD, ONCEWARD_HTTP_NAMESPACE: "mail" }, "mail"),
    await joinFleet(indexes, pod("console-0", "ops")),
  ];
  for (const sidecar of all) expect(await sidecar.findings()).toEqual([]);
});

describe("the compared settings", () => {
  const scoped = (...matches: object[]) => ({ http: { routes: matches.map((match) => ({ match, scope: "shared" })) } });
  const [PAY, BOOK] = [{ path: "/pay", methods: ["PUT", "POST"] }, { path: "/book" }];
  const hook = (more: object) => ({ webhooks: [{ path: "/hook", scheme: "github", secrets: "env:SECRET", ...more }] });
  const guard = { http_listen: GUARD.ONCEWARD_HTTP_LISTEN, http_upstream: GUARD.ONCEWARD_HTTP_UPSTREAM };
  const postgres = { store: "postgres://nobody@127.0.0.1:1/none" };
  const inShop = (targets: Record<string, object>) => topicWith(targets, { namespace: "shop" });
  async function messagesOf(own: object, others: object) {
    const environmentOf = (file: object) => ({
      ...settingsFile(file),
      ...("store" in file && { ONCEWARD_STORE: undefined }),
      SECRET: "a secret of some length",
    });
    await serving(environmentOf(others));
    return (await (await serving(environmentOf(own))).findings()).map(({ message }) => message);
  }

  it.each([
    [
      "lease_ttl_max is 9m here, but 5m",
      { lease_nodes: "redis://a", lease_ttl_max: "9m" },
      { lease_nodes: "redis://a" },
    ],
    ["durability is replicas:1 here, but none", { durability: "replicas:1" }, {}],
    [
      "in deployment shop, http_namespace is a here, but b",
      { ...guard, deployment: "shop", http_namespace: "a" },
      { ...guard, deployment: "shop", http_namespace: "b" },
    ],
    ["http.routes is unset here, but PATCH,POST /book: shared", guard, { ...guard, ...scoped(BOOK) }],
    ["/hook is empty here, but upstream", { ...guard, ...hook({}) }, { ...guard, ...hook({ targets: ["upstream"] }) }],
    ["in namespace shop, the target list of orders is a here, but b", inShop({ a: {} }), inShop({ b: {} })],
  ])("report once that %s", async (message, own, others) => {
    expect(await messagesOf(own, others)).toEqual([expect.stringContaining(message)]);
  });

  it.each([
    ["the order of targets", topicWith({ a: {}, b: {} }), topicWith({ b: {}, a: {} })],
    [
      "the order of routes and methods",
      { ...guard, ...scoped(PAY, BOOK) },
      { ...guard, ...scoped(BOOK, { ...PAY, methods: ["POST", "PUT"] }) },
    ],
    [
      "a route that repeats the general scope",
      { ...guard, http_scope: "shared" },
      { ...guard, http_scope: "shared", ...scoped(PAY) },
    ],
    ["durability on PostgreSQL, which ignores it", { ...postgres, durability: "synced:0" }, postgres],
    ["the scope of a sidecar without a guard", { ...guard, http_scope: "shared" }, {}],
    ["the scope of another namespace's guard", { ...guard, http_scope: "shared", http_namespace: "shop" }, guard],
  ])("leave out %s", async (_, own, others) => {
    expect(await messagesOf(own, others)).toEqual([]);
  });

  it("cut a long value", async () => {
    const events = Array.from({ length: 500 }, (_, n) => `event.${n}`);
    const [message] = await messagesOf(topicWith({ mail: { events } }), topicWith({ mail: {} }));
    expect(message?.length).toBeLessThan(1000);
  });

  it("follow a reload within a second, and withdraw the old note", async () => {
    const [one, other] = [await serving(GUARD), await serving(GUARD)];
    const reload = (file: object) =>
      other.checks.noteReload(loadSettings(settingsFile(file), JSON.parse).settings.http.routes);
    reload({ ...guard, ...scoped(PAY) });
    await pass(1000);
    expect(other.logger.warn).toHaveBeenCalledOnce();
    reload({});
    await pass(1000);
    expect(await one.findings()).toEqual([]);
  });
});

describe("two services whose webhooks have their own namespaces", () => {
  const off = { mode: "off" };
  const service = (namespace: string, routes: readonly object[]) => {
    const webhooks = [{ path: "/hook", scheme: "github", secrets: "env:SECRET", namespace }];
    const file = settingsFile({ http: { routes }, http_observations: "/nonexistent/log", webhooks });
    const own = { ...named(namespace), ONCEWARD_HTTP_SCOPE: `header:x-${namespace}` };
    return serving({ ...GUARD, ...file, ...own, SECRET: "a secret of some length" }, namespace);
  };

  it.each([
    ["is off", [off], false],
    ["only observes", [{ mode: "observe" }], false],
    ["is off for one path", [{ ...off, match: { path: "/health" } }], true],
    ["is off for one method", [{ ...off, match: { methods: ["POST"] } }], true],
    ["is on for one path", [{ match: { path: "/pay" } }, off], true],
    ["is on for another method", [off, { match: { methods: ["PUT"] } }], true],
  ])("share the guard's namespace only if it guards requests, when it %s", async (_, routes, isShared) => {
    await service("mail", routes);
    const codes = (await (await service("shop", routes)).findings()).map(({ code }) => code);
    expect(codes).toEqual(isShared ? ["NAMESPACE_SHARED", "SETTINGS_DIFFER"] : []);
  });
});

describe("a finding", () => {
  it("is logged once, outlasts short Jobs, and ends when the other sidecar stops", async () => {
    const [one, other] = [await serving(), await serving(SHORT)];
    for (let job = 0; job < 20; job++) {
      await (await serving(SHORT)).checks.close();
      expect(await one.findings()).toHaveLength(1);
      await pass(20_000);
    }
    expect(one.logger.warn).toHaveBeenCalledOnce();
    await other.checks.close();
    expect(await one.findings()).toEqual([]);
    await one.checks.close();
    expect(await rows()).toEqual([]);
  });

  it("lasts while any equal sidecar runs, and ends three minutes after the last is killed", async () => {
    const [one, author, twin] = [await serving(), await serving(SHORT), await serving(SHORT)];
    author.kill();
    for (let step = 0; step < 30; step++) expect(await pass(10_000).then(one.findings)).toHaveLength(1);
    twin.kill();
    await pass(3 * MINUTE);
    expect(await one.findings()).toEqual([]);
    expect(await one.checks.sidecars(ANYONE)).toHaveLength(1);
    await pass(15 * MINUTE);
    expect(await rows()).toHaveLength(3);
  });

  it("stays when the first of two equal sidecars stops", async () => {
    const [one, first] = [await serving(), await serving(SHORT), await serving(SHORT)];
    await first.checks.close();
    expect(await one.findings()).toHaveLength(1);
  });

  it("appears although writes fail, and expires after three minutes without a comparison", async () => {
    await serving(SHORT);
    const one = await joinFleet(indexes);
    one.link.failing.push("add", "remove");
    one.begin();
    await pass(1000);
    one.kill();
    await pass(3 * MINUTE - 1);
    expect(one.checks.findings()).toHaveLength(1);
    await pass(1);
    expect(one.checks.findings()).toEqual([]);
    one.link.failing.length = 0;
    await pass(5000);
    expect(one.checks.findings()).toHaveLength(1);
  });

  it("appears for sidecars that start together", async () => {
    const both = await Promise.all([joinFleet(indexes, nodes("a")), joinFleet(indexes)]);
    await pass(0);
    expect(both.flatMap(({ checks }) => checks.findings())).not.toEqual([]);
  });

  it("ends a day after the other sidecar's last Begin", async () => {
    const [one, other] = [await serving(), await serving(SHORT)];
    vi.setSystemTime(Date.now() + 24.99 * 60 * MINUTE);
    one.begin();
    await other.findings();
    expect(await one.findings()).toHaveLength(1);
    await pass(MINUTE);
    expect(await one.findings()).toEqual([]);
  });
});

it("shows a caller only its own namespaces, and no other sidecar", async () => {
  const other = await serving({ ...nodes("hidden"), ...SHORT, ...pod("hidden-0") }, "shop");
  const one = await serving({ ONCEWARD_HIDDEN: "1" }, "shop");
  for (const sidecar of [other, one]) sidecar.begin("hidden");
  await pass(1000);
  const tenant = { ...ANYONE, namespaces: new Set(["shop"]) };
  expect(await one.checks.sidecars(tenant)).toEqual([]);
  const warnings = one.checks.warnings(tenant);
  expect(warnings.map(({ code }) => code)).toEqual(["UNKNOWN_SETTING", "SETTINGS_DIFFER", "SETTINGS_DIFFER"]);
  expect(JSON.stringify(warnings)).not.toMatch(/hidden|\b2d\b/i);
  expect(one.checks.warnings(ANYONE)).toEqual(one.checks.findings());
});

it("lists the sidecars in the order of their names, which are pods or else addresses", async () => {
  for (const name of ["c", "a", "d"]) await serving(pod(name, "~"));
  await serving({ K8S_POD_NAME: "e", ONCEWARD_LISTEN: "127.0.0.1:2" });
  await serving({ K8S_NAMESPACE_NAME: "~", ONCEWARD_LISTEN: "127.0.0.1:1" });
  const { checks } = await serving(pod("b", "~"));
  const names = (await checks.sidecars(ANYONE)).map(({ name }) => name);
  expect(names).toEqual([`${hostname()} 127.0.0.1:1`, `${hostname()} 127.0.0.1:2`, "~/a", "~/b", "~/c", "~/d"]);
});

it("rejects a deployment name that is a URL, and accepts a variable that holds a target's secret", () => {
  expect(() => loadSettings(named("redis://:secret@host"))).toThrow(/^ONCEWARD_DEPLOYMENT: .* such as prod\/shop$/);
  const file = settingsFile({ webhooks: [{ path: "/hook", scheme: "github", secrets: "env:ONCEWARD_HOOK" }] });
  const environment = { ...GUARD, ...file, ONCEWARD_HOOK: "a secret of some length", ONCEWARD_STOR: "x" };
  expect(loadSettings(environment, JSON.parse).unknown).toEqual(["ONCEWARD_STOR"]);
});
