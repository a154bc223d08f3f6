/** What the proxies of one Kubernetes workload report about each other's routes and webhooks. */
import { describe, expect, it } from "vitest";
import { ANYONE } from "../../src/service/access/identity.ts";
import { GUARD, pod, settingsFile } from "./fleet.ts";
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
    ["key", pay({ key: "json:/id" }), "POST /pay is (key header:idempotency-key, operation POST, preset ietf)", true],
    ["operation", pay({ operation: "pay" }), "but (key header:idempotency-key, operation pay, preset ietf)", true],
    ["preset", pay({ preset: "stripe" }), "preset stripe) on prod/shop-5d8f7c9b4d-b7z2k", true],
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
    ["a webhook's secret", hook(), hook({ secrets: ["env:S", "env:S"] })],
  ])("may differ in %s", async (_, own, others) => {
    await replica(SECOND, others);
    expect(await (await replica(FIRST, own)).findings()).toEqual([]);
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

  it("that adds a path is reported only by the old replicas, once it has lasted ten minutes", async () => {
    const [old, next] = [await replica(FIRST, {}), await replica(NEXT_REVISION, hook())];
    expect([await old.findings(), await next.findings()]).toEqual([[], []]);
    await pass(10 * MINUTE - 1);
    expect(await old.findings()).toEqual([]);
    await pass(1);
    expect([await old.findings(), await next.findings()]).toMatchObject([missing, []]);
  });

  it("that drops a path is reported immediately by the new replicas", async () => {
    const [old, next] = [await replica(FIRST, hook()), await replica(NEXT_REVISION, {})];
    expect([await old.findings(), await next.findings()]).toMatchObject([[], missing]);
  });

  it("does not hide a difference within one revision", async () => {
    const stale = await replica(FIRST, {});
    for (const place of [SECOND, NEXT_REVISION]) await replica(place, hook());
    expect(await stale.findings()).toMatchObject(missing);
  });
});

it.each([
  ["are two workloads of one deployment", { ...FIRST, ...named("shop") }, { ...pod("hooks-0"), ...named("shop") }],
  ["are not in pods", named("shop"), named("shop")],
  ["declare two deployments", { ...FIRST, ...named("a") }, { ...SECOND, ...named("b") }],
  ["have two namespaces", FIRST, { ...SECOND, ONCEWARD_HTTP_NAMESPACE: "mail" }],
])("does not compare the routes and paths of proxies that %s", async (_, own, others) => {
  await replica(others, { ...pay({ key: "json:/id" }), ...hook() });
  const findings = await (await replica(own, pay())).findings();
  expect(findings.filter(({ id }) => id.startsWith("workload"))).toEqual([]);
});
