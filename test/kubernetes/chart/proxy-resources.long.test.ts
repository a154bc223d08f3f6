import { afterAll, describe, expect, it } from "vitest";
import { limitFlags } from "../../../bench/overload/memory-limit.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { heapFlags, heapSetting } from "../../../src/injector/resources.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { Charts, HELMS, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const MIB = 1024 * 1024;
const SIDECAR = { image: { repository: "registry.example/onceward" }, store: { secret: { name: "onceward-store" } } };

describe.each(HELMS)("resources of the HTTP proxy, by %s", (_major, helm) => {
  const rendered: Record<string, Manifest[]> = {};

  function render(values: object = {}) {
    const key = JSON.stringify(values);
    rendered[key] ??= charts.render({ helm, values: { sidecar: { ...SIDECAR, ...values } } });
    const objects = rendered[key];
    const { sidecar, volumes } = readTemplate(only(objects, "ConfigMap").data["sidecar.json"]).variants.tcp;
    return { ...sidecar, volumes };
  }

  const limited = (memory: string | null) => ({ resources: { limits: { memory } } });
  const guaranteed = { resources: { requests: { memory: "256Mi" }, limits: { cpu: "25m" } } };

  it.each([
    ["neither", {}, "512.0Mi", 320],
    ["only the limit", limited("512Mi"), "512Mi", 160],
    ["a heap of null", { heapMiB: null }, "512.0Mi", 320],
    ["a heap of null and a limit", { ...limited("1Gi"), heapMiB: null }, "1Gi", 160],
    ["only the heap", { heapMiB: 100 }, "256Mi", 100],
    ["the earlier defaults, as --reuse-values does", { ...limited("256Mi"), heapMiB: 160 }, "256Mi", 160],
    ["the limit to null", limited(null), undefined, 160],
    ["resources that are Guaranteed at 256Mi", guaranteed, "256Mi", 160],
    [
      "a request of 256Mi, which annotations can make Guaranteed",
      { resources: { requests: { memory: 256 * MIB } } },
      "256Mi",
      160,
    ],
    ["no request, which Kubernetes then takes from the limit", { resources: { requests: null } }, "256Mi", 160],
    ["a smaller request", { resources: { requests: { memory: "64Mi" } } }, "512.0Mi", 320],
    ["another variable", { extraEnv: [{ name: "TZ", value: "UTC" }] }, "512.0Mi", 320],
  ])("chooses the memory limit and the heap if the values set %s", (_, values, limit, heapMiB) => {
    const { env, resources } = render(values);
    expect(resources.limits?.memory).toBe(limit);
    expect(env).toContainEqual({ name: "NODE_OPTIONS", value: heapFlags(heapMiB) });
  });

  it.each([
    [{}, "512Mi", 320],
    [limited("448Mi"), "448Mi", 160],
  ])("chooses the shared deployment's memory separately from the sidecars': %j", (shared, limit, heapMiB) => {
    const objects = charts.render({
      helm,
      values: { sidecar: SIDECAR, shared: { enabled: true, access: { secret: "callers" }, ...shared } },
    });
    const [{ env, resources }] = only(objects, "Deployment", "test-onceward").spec.template.spec.containers;
    expect(resources).toEqual({ requests: { cpu: "25m", memory: "128Mi" }, limits: { memory: limit } });
    expect(env).toContainEqual({ name: "NODE_OPTIONS", value: heapFlags(heapMiB) });
    expect(only(objects, "ConfigMap").data["sidecar.json"]).toContain(heapFlags(320));
  });

  it.each([
    [512, {}],
    [256, limited("256Mi")],
  ])("has the flags that the overload benchmark uses for %i MiB", (limitMiB, values) => {
    const value = limitFlags(limitMiB).slice(0, 2).join(" ");
    expect(render(values).env).toContainEqual({ name: "NODE_OPTIONS", value });
  });

  it("fits the heap, both body pools and the idle process into a memory limit of 256Mi", () => {
    const { env, resources } = render(limited("256Mi"));
    const heapMiB = Number(/--max-old-space-size=(\d+)/.exec(JSON.stringify(env))?.[1]);
    const limitMiB = Number(resources.limits?.memory?.replace(/Mi$/, ""));
    const poolMiB = loadSettings({}).settings.http.body_memory / MIB;
    const idleMiB = 32;
    expect(heapMiB + 2 * poolMiB + idleMiB).toBeLessThanOrEqual(limitMiB);
  });

  it.each([
    [32, 2],
    [40, 4],
    [159, 8],
    [160, 16],
    [65_536, 32],
  ])("gives a heap of %i MiB a semi-space of %i MiB, as the injector does", (heapMiB, semiMiB) => {
    const value = `--max-semi-space-size=${semiMiB} --max-old-space-size=${heapMiB}`;
    expect(render({ heapMiB }).env).toContainEqual({ name: "NODE_OPTIONS", value });
    expect(heapSetting(render(), {}, { "heap-mib": heapMiB })).toEqual([{ name: "NODE_OPTIONS", value }]);
  });

  it.each([
    ["$(NODE_OPTIONS) --no-deprecation", "--max-semi-space-size=4 --no-deprecation --max-old-space-size=64"],
    ["--max-semi-space-size=1", "--max-semi-space-size=1 --max-old-space-size=64"],
  ])("keeps the user's NODE_OPTIONS %j when a pod sets its heap", (given, value) => {
    const base = render({ extraEnv: [{ name: "NODE_OPTIONS", value: given }] });
    expect(heapSetting(base, {}, { "heap-mib": 64 })).toEqual([{ name: "NODE_OPTIONS", value }]);
  });

  it.each(["--max-old-space-size=320", "$(NODE_OPTIONS) --max-old-space-size=200"])(
    "keeps the smaller limit, and the heap of the user's NODE_OPTIONS %j",
    (value) => {
      const base = render({ extraEnv: [{ name: "NODE_OPTIONS", value }] });
      expect(base.resources.limits?.memory).toBe("256Mi");
      expect(heapSetting(base, {}, {})).toEqual([]);
      expect(heapSetting(base, { limits: { memory: "256Mi" } }, {})).toEqual([]);
    },
  );

  it("writes a large number in a setting without an exponent", () => {
    const { env } = render({ settings: { in_flight: 1_000_000 } });
    expect(env).toContainEqual({ name: "ONCEWARD_IN_FLIGHT", value: "1000000" });
  });

  it("writes the observation log to an emptyDir, in a file named after the pod", () => {
    const { env, volumes, volumeMounts } = render({ observations: { enabled: true, sizeLimit: "2Gi" } });
    expect(volumes).toEqual([{ name: "onceward-observations", emptyDir: { sizeLimit: "2Gi" } }]);
    expect(volumeMounts).toEqual([{ name: "onceward-observations", mountPath: "/var/log/onceward" }]);
    // The kubelet expands only variables that come earlier in the list.
    expect(env.filter(({ name }) => name.includes("OBSERV"))).toEqual([
      { name: "OBSERVED_POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "ONCEWARD_HTTP_OBSERVATIONS", value: "/var/log/onceward/$(OBSERVED_POD).log" },
    ]);
  });

  it("uses an existing volume and an explicit path for the observation log", () => {
    const extraVolumes = [{ name: "logs", persistentVolumeClaim: { claimName: "logs" } }];
    const value = "/var/log/onceward/shop.log";
    const { env, volumes, volumeMounts } = render({
      observations: { enabled: true, volume: "logs" },
      settings: { http_observations: value },
      extraVolumes,
    });
    expect(volumes).toEqual(extraVolumes);
    expect(volumeMounts).toEqual([{ name: "logs", mountPath: "/var/log/onceward" }]);
    expect(env.filter(({ name }) => name.includes("OBSERV"))).toEqual([{ name: "ONCEWARD_HTTP_OBSERVATIONS", value }]);
  });
});
