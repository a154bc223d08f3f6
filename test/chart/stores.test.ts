import { afterAll, describe, expect, it } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { decidePod } from "../../src/injector/decide.ts";
import { readTemplate } from "../../src/injector/template.ts";
import { apply } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import { SENTINEL } from "./support/cases.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const shared = (sidecar: object) =>
  charts.render({ values: { mode: "none", sidecar, shared: { enabled: true }, networkPolicy: { enabled: true } } });

function injected(annotations: Record<string, string> = {}): Manifest {
  const template = readTemplate(
    only(charts.render({ values: { sidecar: SENTINEL } }), "ConfigMap").data["sidecar.json"],
  );
  const given = pod({}, annotations);
  const decision = decidePod(given, template);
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
        store_format: 1,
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
    for (const { volumes, containers } of [injected(), injected({ "onceward.dev/store": "embedded" })]) {
      const secrets = volumes.flatMap(({ secret }: Manifest) => secret?.secretName ?? []);
      expect(secrets).toEqual(["redis-ca", "redis-client", "redis-login", "sentinel-login"]);
      expect(containers[0].volumeMounts).toBeUndefined();
    }
  });

  it("let the NetworkPolicy reach the sentinels as well as the master", () => {
    const portsOf = (url: string) => {
      const { egress } = only(shared({ ...SENTINEL, store: { url } }), "NetworkPolicy").spec;
      return egress[1].ports.map(({ port }: Manifest) => port);
    };
    expect(portsOf("redis-sentinel://user@s1,s2:5000,[::1]/payments/2")).toEqual([6379, 26379, 5000]);
    expect(portsOf("redis-cluster://redis.data")).toEqual([6379]);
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
