/** What the proxies of one Kubernetes workload report about each other's routes and webhooks. */
import { describe, expect, it } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { ANYONE } from "../../src/service/access/identity.ts";
import { GUARD, pod, settingsFile, topicWith } from "./fleet.ts";
import { MINUTE, named, pass, serving, simulateFleet } from "./simulation.ts";

simulateFleet();

const FIRST = pod("shop-5d8f7c9b4d-x2x7k");
const SECOND = pod("shop-5d8f7c9b4d-b7z2k");
const NEXT_REVISION = pod("shop-6b7f9c8d5-q4w5z");
const PAY = { path: "/pay", methods: ["POST"] };

const pay = (route: object = {}, ...more: object[]) => ({ http: { routes: [{ match: PAY, ...route }, ...more] } });
const hook = (more: object = {}) => ({ webhooks: [{ path: "/hook", scheme: "github", secrets: "env:S", ...more }] });
const replica = (place: object, file: object) => {
  const own = { ONCEWARD_HTTP_NAMESPACE: "shop", ONCEWARD_HTTP_OBSERVATIONS: "/nonexistent/log" };
  return serving({ ...GUARD, ...own, ...place, ...settingsFile(file), S: "a secret of some length" }, "shop");
};

describe("two replicas", () => {
  it.each([
    ["key", pay({ key: "json:/id" }), "POST /pay is (key header:idempotency-key, operation POST)", true],
    ["operation", pay({ operation: "pay" }), "but (key header:idempotency-key, operation pay)", true],
    ["the preset acp", pay({ preset: "acp" }), "preset acp) on prod/shop-5d8f7c9b4d-b7z2k", true],
    ["the preset stripe", pay({ preset: "stripe" }), "POST /pay is ietf here, but stripe", false],
    ["mode", pay({ mode: "observe", key: "json:/id" }), "POST /pay is guard here, but off or observe", false],
    ["the route for all paths", pay({}, { mode: "off" }), "the mode of the route PATCH,POST /* is guard", false],
    ["a webhook path", { ...pay(), ...hook() }, "the webhook /hook is missing here, but set on prod/shop-5d8", false],
  ])("both report a difference in %s once", async (_, file, text, isCertain) => {
    const [one, other] = [await replica(FIRST, pay()), await replica(SECOND, file)];
    const message = expect.stringContaining(text);
    expect(await one.findings()).toMatchObject([{ code: "SETTINGS_DIFFER", message, isCertain }]);
    expect(await other.findings()).toMatchObject([{ code: "SETTINGS_DIFFER", isCertain }]);
  });

  it.each([
    ["a route that only one has", pay({ key: "json:/id" }), {}],
    ["the name of the default operation", pay({ operation: "POST" }), pay()],
    ["off and observe, and the key of such a route", pay({ mode: "off" }), pay({ mode: "observe", key: "json:/id" })],
    ["a route's wait", pay({ wait: "1s" }), pay()],
    ["a repeated route", pay({}, { match: PAY, mode: "off" }), pay()],
    ["a route that no request reaches", { http: { routes: [{}, { match: PAY, mode: "off" }] } }, pay()],
    ["a webhook's trailing slash", hook(), hook({ path: "/hook/" })],
    ["a topic", topicWith({ mail: {} }), {}],
    ["a webhook's secret", hook(), hook({ secrets: ["env:S", "env:S"] })],
  ])("may differ in %s", async (_, own, others) => {
    await replica(SECOND, others);
    expect(await (await replica(FIRST, own)).findings()).toEqual([]);
  });

  it("compare routes whose parameters have other names, and show that only to their namespace", async () => {
    await replica(SECOND, pay({ match: { path: "/orders/{id}" } }));
    const { checks } = await replica(FIRST, pay({ match: { path: "/orders/{order}" }, operation: "pay" }));
    const seenBy = (name: string) => checks.warnings({ ...ANYONE, namespaces: new Set([name]) }).length;
    expect([seenBy("shop"), seenBy("mail")]).toEqual([1, 0]);
  });

  it("are compared although their gRPC listeners are open to other pods", async () => {
    await replica({ ...SECOND, ONCEWARD_LISTEN: "[::]:0" }, hook());
    expect(await (await replica({ ...FIRST, ONCEWARD_LISTEN: "[::]:0" }, {})).findings()).toHaveLength(1);
  });

  it("show a missing path only to its namespace, without the other's name", async () => {
    await replica(SECOND, hook({ namespace: "mail" }));
    const { checks } = await replica(FIRST, {});
    const seenBy = (name: string) => checks.warnings({ ...ANYONE, namespaces: new Set([name]) });
    expect(seenBy("shop")).toEqual([]);
    expect(seenBy("mail")).toMatchObject([{ message: expect.stringMatching(/^(?!.*shop).*\/hook is missing/) }]);
  });
});

describe("a rollout", () => {
  const missing = [{ message: expect.stringContaining("/hook is missing here"), isCertain: false }];
  const extra = [{ message: expect.stringContaining("/hook is set here"), isCertain: false }];
  type Sidecar = Awaited<ReturnType<typeof replica>>;
  async function expectAfterTenMinutes(lacking: Sidecar, having: Sidecar, ofHaving: object[]) {
    const both = async () => [await having.findings(), await lacking.findings()];
    expect(await both()).toEqual([[], []]);
    await pass(10 * MINUTE - 5000);
    expect(await both()).toEqual([[], []]);
    await pass(5000);
    expect(await both()).toMatchObject([ofHaving, missing]);
  }

  it("that adds a path in a new ReplicaSet is reported only by the old one, after ten minutes", async () => {
    const next = await replica(NEXT_REVISION, hook());
    await expectAfterTenMinutes(await replica(FIRST, {}), next, []);
  });

  it("that adds a path to a StatefulSet is reported after ten minutes", async () => {
    const old = await replica(pod("shop-0"), {});
    await pass(11 * MINUTE);
    await expectAfterTenMinutes(old, await replica(pod("shop-1"), hook()), extra);
  });

  it("that adds a path by a reload is reported after ten minutes", async () => {
    const [late, early] = [await replica(FIRST, {}), await replica(SECOND, {})];
    early.inbox.replace(loadSettings({ ...GUARD, ...settingsFile(hook()), S: "s".repeat(32) }, JSON.parse).settings);
    await expectAfterTenMinutes(late, early, extra);
  });

  it("that drops a path is reported immediately by the new replicas", async () => {
    const old = await replica(FIRST, hook());
    await pass(10 * MINUTE);
    const next = await replica(NEXT_REVISION, {});
    expect([await old.findings(), await next.findings()]).toMatchObject([[], missing]);
  });
});

it.each([
  ["are two workloads of one deployment", { ...FIRST, ...named("shop") }, { ...pod("hooks-0"), ...named("shop") }],
  ["include a Job without a listener", { ...SECOND, ONCEWARD_HTTP_LISTEN: "", ONCEWARD_HTTP_UPSTREAM: "" }, FIRST],
  ["are not in pods", named("shop"), named("shop")],
  ["declare two deployments", { ...FIRST, ...named("a") }, { ...SECOND, ...named("b") }],
  ["have two namespaces", FIRST, { ...SECOND, ONCEWARD_HTTP_NAMESPACE: "mail" }],
])("does not compare the routes and paths of proxies that %s", async (_, own, others) => {
  await replica(others, { ...pay({ key: "json:/id" }), ...hook() });
  const findings = await (await replica(own, {})).findings();
  expect(findings.filter(({ id }) => id.startsWith("workload"))).toEqual([]);
});
