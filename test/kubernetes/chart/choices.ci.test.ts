/** The chart's check of the required choices, and the documented command that lists the workloads without them. */
import { execFileSync } from "node:child_process";
import { afterAll, describe, expect, it } from "vitest";
import { ROOT } from "../../../scripts/support/run.ts";
import { blockOf } from "../../docs/followed.ts";
import { CHOSEN } from "../injector/pods.ts";
import { MANUAL } from "../manual.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const SIDECAR = { image: { repository: "registry.example/onceward" }, store: { secret: { name: "store" } } };
const PROXY = { http_listen: "[::]:8080", http_upstream: "shop:80" };
const [SCOPE, RETRY_ON, NAMESPACE] = ["http_scope", "http_retry_on", "http_namespace"];

describe("the chart", () => {
  function missingIn(values: object): string[] {
    const { ok, stderr } = charts.template({ values });
    return ok ? [] : (/lacks required settings: set (.*?)\. For/.exec(stderr)?.[1]?.split(", ") ?? [stderr]);
  }
  const shared = (file: object, sidecar: object = SIDECAR) =>
    missingIn({
      mode: "none",
      sidecar,
      shared: { enabled: true, replicas: 1, access: { secret: "callers" }, config: { file } },
    }).map((name) => name.replace("shared.config.file.", ""));
  const routes = (...list: object[]) => ({ ...PROXY, http: { routes: list } });
  const topics = [{ name: "orders" }, { name: "mail", namespace: "default" }];
  const ORDERS = "the namespace of the topic orders in topics";

  it.each([
    ["a guard and topics", { ...PROXY, topics }, [SCOPE, RETRY_ON, NAMESPACE, ORDERS]],
    ["all choices", { ...PROXY, http_scope: "shared", http_retry_on: [], http_namespace: "shop" }, []],
    ["observe mode", routes({ mode: "observe" }), []],
    ["a route's scope", routes({ match: { path: "/pay" }, scope: "shared" }, { mode: "off" }), [RETRY_ON, NAMESPACE]],
    ["one method off", routes({ match: { methods: ["post"] }, mode: "off" }), [SCOPE, RETRY_ON, NAMESPACE]],
    ["a webhook", { ...routes({ mode: "off" }), webhooks: [{ path: "/a" }] }, [NAMESPACE]],
    ["a webhook's namespace", { ...routes({ mode: "off" }), webhooks: [{ path: "/a", namespace: "a" }] }, []],
  ])("names all that the shared deployment's file lacks: %s", (_name, file, names) => {
    expect(shared(file)).toEqual(names);
  });

  it("needs no namespace with an embedded store", () => {
    expect(shared({ ...PROXY, topics }, { image: SIDECAR.image })).toEqual([SCOPE, RETRY_ON]);
  });

  it("checks a guard for all pods in mode policy, where no annotation can complete it", () => {
    const sidecar = { ...SIDECAR, settings: PROXY };
    const names = [SCOPE, RETRY_ON, NAMESPACE].map((name) => `sidecar.settings.${name}`);
    expect(missingIn({ mode: "policy", sidecar })).toEqual(names);
    expect(missingIn({ mode: "webhook", sidecar })).toEqual([]);
  });
});

describe("the command that lists unprepared workloads", () => {
  const injectorWith = (sidecar: object) =>
    only(charts.render({ values: { sidecar: { ...SIDECAR, ...sidecar } } }), "ConfigMap");
  const injector = injectorWith({});
  const GUARDED = { "onceward.dev/guarded-port": "http" };
  const ALL = Object.keys(CHOSEN).join(", ");

  /** Runs the manual's command with a kubectl that prints these objects. */
  function list(...items: Manifest[]): string[] {
    const script = `kubectl() { cat; }\n${blockOf(MANUAL, "unprepared")}`;
    const options = { cwd: ROOT, input: JSON.stringify({ items }), encoding: "utf8" } as const;
    return execFileSync("bash", ["-o", "pipefail", "-c", script], options).match(/.+/g) ?? [];
  }
  const object = (kind: string, rest: Manifest) => ({
    ...rest,
    kind,
    metadata: { name: "shop", namespace: "staging", ...rest.metadata },
  });
  const podOf = (annotations: object, spec: object = {}, labels: object = { "onceward.dev/inject": "enabled" }) => ({
    metadata: { labels, annotations },
    spec: { containers: [{ name: "app" }], ...spec },
  });
  const deployment = (template: object) => object("Deployment", { spec: { replicas: 0, template } });

  it("lists every kind of workload once, and nothing that has finished", () => {
    const template = podOf(GUARDED);
    const ownedBy = (kind: string) => ({ ownerReferences: [{ kind }] });
    const lines = list(
      injector,
      deployment(template),
      object("ReplicaSet", { metadata: ownedBy("Deployment"), spec: { template } }),
      object("ReplicaSet", { metadata: ownedBy("Rollout"), spec: { template } }),
      object("StatefulSet", { spec: { template } }),
      object("CronJob", { spec: { jobTemplate: { spec: { template } } } }),
      object("Job", { spec: { template }, status: { completionTime: "2027-01-01T00:00:00Z" } }),
      object("Pod", template),
      object("Pod", { ...template, metadata: { ...template.metadata, ...ownedBy("ReplicaSet") } }),
    );
    const kinds = ["Deployment", "ReplicaSet", "StatefulSet", "CronJob", "Pod"];
    expect(lines).toEqual(kinds.map((kind) => `staging ${kind}/shop lacks ${ALL}`));
  });

  const labeled = object("Namespace", { metadata: { name: "staging", labels: { "onceward.dev/inject": "enabled" } } });
  const env = [{ name: "ONCEWARD_HTTP_UPSTREAM", value: "127.0.0.1:80" }];
  it.each([
    ["a pod that its namespace selects", podOf(GUARDED, {}, {}), [`lacks ${ALL}`]],
    ["a pod that opts out", podOf(GUARDED, {}, { "onceward.dev/inject": "disabled" }), []],
    ["no guard", podOf({}), []],
    ["all choices", podOf({ ...GUARDED, ...CHOSEN }), []],
    [
      "an embedded store",
      podOf({ ...GUARDED, "onceward.dev/store": "embedded" }),
      ["lacks onceward.dev/http-scope, onceward.dev/http-retry-on"],
    ],
    [
      "the library chart's sidecar",
      podOf({}, { initContainers: [{ name: "onceward", env: [...env, { name: "ONCEWARD_STORE", valueFrom: {} }] }] }),
      ["lacks http_scope, http_retry_on, http_namespace"],
    ],
  ])("reads labels, annotations and variables: %s", (_name, template, ends) => {
    expect(list(injector, labeled, deployment(template))).toEqual(ends.map((end) => `staging Deployment/shop ${end}`));
  });

  it.each([
    ["all choices", "http_scope: shared\nhttp_retry_on: none\nhttp_namespace: shop", []],
    ["comments", "# http_scope: shared\nhttp_retry_on: none\nhttp_namespace: shop", ["onceward.dev/http-scope"]],
    ["topics", '{"http_scope":"a","http_retry_on":"b","http_namespace":"c","topics":[]}', ["a topic's namespace"]],
    ["a file in a Secret", undefined, [`${ALL}, a topic's namespace`]],
  ])("searches the settings file: %s", (_name, text, ends) => {
    const volumes = [{ name: "own", projected: { sources: [{ configMap: { name: "shop" } }, { secret: {} }] } }];
    const template = podOf({ ...GUARDED, "onceward.dev/config-volume": "own" }, { volumes });
    const lines = list(injector, deployment(template), object("ConfigMap", { data: { "onceward.yaml": text } }));
    expect(lines).toEqual(ends.map((end) => `staging Deployment/shop may lack ${end}`));
  });

  it("counts the chart's settings, except for the http_retry_on that bridges the upgrade", () => {
    const settings = { http_scope: "shared", http_namespace: "shop", http_retry_on: "401,408,425,429" };
    expect(list(injectorWith({ settings }), deployment(podOf(GUARDED)))).toEqual([
      "staging Deployment/shop lacks onceward.dev/http-retry-on",
    ]);
  });
});
