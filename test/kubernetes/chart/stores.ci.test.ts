import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { loadSettings } from "../../../src/config/load.ts";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { page } from "../../docs/followed.ts";
import { apply } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import { SENTINEL } from "./support/cases.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const shared = (sidecar: object) =>
  charts.render({
    values: {
      mode: "none",
      sidecar,
      shared: { enabled: true },
      networkPolicy: { enabled: true, from: [{ podSelector: {} }] },
    },
  });

const templateOf = (sidecar: object) =>
  readTemplate(only(charts.render({ values: { oneEnvironment: true, sidecar } }), "ConfigMap").data["sidecar.json"]);

function injected(annotations: Record<string, string> = {}, sidecar: object = SENTINEL): Manifest {
  const given = pod({}, annotations);
  const decision = decidePod(given, templateOf(sidecar));
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  return apply(given, decision.patch).spec;
}

const settingsOf = ({ env }: Manifest) =>
  loadSettings(Object.fromEntries(env.map(({ name, value }: Manifest) => [name, value]))).settings;

describe("the values for Sentinel and Cluster", () => {
  it("become settings that the sidecar accepts, injected or shared", () => {
    const containers = [
      injected().initContainers[0],
      only(shared(SENTINEL), "Deployment").spec.template.spec.containers[0],
    ];
    for (const container of containers) {
      expect(settingsOf(container)).toMatchObject({
        durability: { kind: "replicas", replicas: 1 },
        store_format: 2,
        tombstones: "compact",
        redis_address_map: [{}, {}],
        redis_ca: "/etc/onceward/redis-ca/ca.crt",
        redis_certificate: "/etc/onceward/redis-certificate/tls.crt",
        redis_private_key: "/etc/onceward/redis-certificate/tls.key",
        redis_password_file: "/etc/onceward/redis-password/password",
        redis_sentinel_username: "watcher",
        redis_sentinel_password_file: "/etc/onceward/sentinel-password/password",
      });
    }
  });

  it("mount each Secret once, and only into the sidecar", () => {
    for (const { volumes, containers } of [
      injected(),
      injected({ "onceward.dev/store": "embedded" }, { ...SENTINEL, store: { url: "redis://r" } }),
    ]) {
      const secrets = volumes.flatMap(({ secret }: Manifest) => secret?.secretName ?? []);
      expect(secrets).toEqual(["redis-ca", "redis-client", "redis-login", "sentinel-login"]);
      expect(containers[0].volumeMounts).toBeUndefined();
    }
  });

  it("let the NetworkPolicy reach every port in the URL as well as the master", () => {
    const portsOf = (url: string) => {
      const { egress } = only(shared({ ...SENTINEL, store: { url } }), "NetworkPolicy").spec;
      return egress[1].ports.map(({ port }: Manifest) => port);
    };
    expect(portsOf("redis-sentinel://user@s1,s2:5000,[::1]/payments/2")).toEqual([6379, 26379, 5000]);
    expect(portsOf("redis-cluster://redis.data")).toEqual([6379]);
    expect(portsOf("redis-cluster://a:7000,b:7001")).toEqual([6379, 7000, 7001]);
    expect(portsOf("rediss://user@cache:6380/1")).toEqual([6379, 6380]);
    expect(portsOf("a=redis://h1:7000,b=redis://h2/1,c=redis://[::1]:7002")).toEqual([6379, 7000, 7002]);
  });

  it.each([
    [{ store: { durability: "replicas:1" } }, "store.durability needs a Redis with replicas"],
    [{ store: { ...SENTINEL.store, durability: "1" } }, "durability"],
    [{ store: SENTINEL.store, settings: { durability: "none" } }, "ONCEWARD_DURABILITY is already set"],
  ])("are rejected if they contradict each other: %j", (values, message) => {
    const store = { acknowledgePerPodScope: true, ...values.store };
    expect(() => charts.render({ values: { sidecar: { image: SENTINEL.image, ...values, store } } })).toThrow(message);
  });
});

describe("PostgreSQL", () => {
  const [, example = ""] =
    /<!-- rendered: postgres -->\n```yaml\n([^`]*)/.exec(page("docs/reference/kubernetes.md")) ?? [];
  const POSTGRES = { image: SENTINEL.image, ...parse(example).sidecar };

  it("is a shared store whose files are mounted where the guide's URL and the settings name them", () => {
    const { replicas, template } = only(shared(POSTGRES), "Deployment").spec;
    expect(replicas).toBe(2);
    for (const { volumes, initContainers, containers } of [injected({}, POSTGRES), template.spec]) {
      const [sidecar] = initContainers ?? containers;
      const files = sidecar.volumeMounts.flatMap(({ name, mountPath }: Manifest) =>
        volumes
          .find((one: Manifest) => one.name === name)
          .secret.items.map(({ path }: Manifest) => `${mountPath}/${path}`),
      );
      const { store, postgres_password_file: password }: Manifest = settingsOf(sidecar);
      expect(files).toEqual([password, store.url.sslrootcert, store.url.sslcert, store.url.sslkey]);
    }
  });

  it("can be chosen by a pod, which then has no data volume", () => {
    const embedded = { image: SENTINEL.image, store: { acknowledgePerPodScope: true } };
    const spec = injected({ "onceward.dev/store": "postgresql://shop@db/shop" }, embedded);
    expect([settingsOf(spec.initContainers[0]).store.kind, spec.volumes]).toEqual(["postgres", undefined]);
  });

  it.each([
    [{ url: "postgresql://u:1234@db/shop" }, {}, [5432]],
    [{ url: "postgres://u@a:6432,[::1]/shop?sslmode=require" }, {}, [6432, 5432]],
    [{ url: "postgres://u@a,b/shop?port=1,2" }, {}, [1, 2]],
    [{ secret: { name: "store" } }, { redisPorts: [], postgresPorts: [6432] }, [6432]],
  ])("is reachable through the NetworkPolicy: %j", (store, egress, ports) => {
    const [, ...rules] = only(shared({ image: SENTINEL.image, store, egress }), "NetworkPolicy").spec.egress;
    expect(rules.map((rule: Manifest) => rule.ports.map(({ port }: Manifest) => port))).toEqual([ports, [4317, 4318]]);
  });

  it.each([
    [{ ...POSTGRES.store, durability: "replicas:1" }, "store.durability applies only to Redis"],
    [{ url: "a=postgres://u@a/shop,b=postgres://u@b/shop" }, "no named shards"],
    [{ url: "postgres://u@db/shop" }, "postgres.caSecret is not used"],
  ])("is rejected by Helm with %j", (store, message) => {
    expect(() => shared({ ...POSTGRES, store })).toThrow(message);
  });

  it.each([
    ["postgres://u@db/shop", /ONCEWARD_DURABILITY/],
    ["embedded", /ONCEWARD_DURABILITY/],
    ["a=postgres://u@a/shop,b=postgres://u@b/shop", /onceward.dev\/store: .*shard/],
  ])("rejects a pod whose sidecar could not start with the store %s", (store, why) => {
    const decision = decidePod(pod({}, { "onceward.dev/store": store }), templateOf(SENTINEL));
    expect(decision).toEqual({ kind: "refuse", why: expect.stringMatching(why) });
  });
});
