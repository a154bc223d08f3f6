import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { decidePod, type PodDecision } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { apply, type Json } from "./apply.ts";
import { OTHERS } from "./other-pods.ts";
import { ALLOWS_LINUX, EXCLUDES_LINUX } from "./placements.ts";
import { CHOSEN, INJECTED, pod } from "./pods.ts";

const template = readTemplate(readFileSync(new URL("./sidecar.json", import.meta.url), "utf8"));
const LEFT: PodDecision = { kind: "leave", why: "injected already", warnings: [] };

function injected(given: Json, by = template): Json {
  const decision = decidePod(given, by);
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  return apply(given, decision.patch);
}

const marked = (list: readonly Json[] | undefined) =>
  (list ?? []).map(({ name, restartPolicy }) => (restartPolicy === "Always" ? `${name}*` : name));
const sidecarOf = ({ spec }: Json) =>
  [...(spec.initContainers ?? []), ...spec.containers].find(({ name }) => name === "onceward");
const envOf = ({ env }: Json) => Object.fromEntries(env.map((one: Json) => [one.name, one.value ?? one.valueFrom]));

describe("a pod that asks for the sidecar", () => {
  it.each(INJECTED)("gets it: $name", ({ pod: given, inits, containers, volumes = [], warnings = [] }) => {
    const decision = decidePod(given, template);
    const { spec } = injected(given);
    expect(marked(spec.initContainers)).toEqual(inits);
    expect(marked(spec.containers)).toEqual(containers);
    expect((spec.volumes ?? []).map(({ name }: Json) => name)).toEqual(volumes);
    const told = decision.kind === "inject" ? decision.warnings : [];
    expect(told).toEqual(warnings.map((word) => expect.stringContaining(word)));
  });

  it.each(INJECTED)("is left as it is the second time: $name", ({ pod: given }) => {
    expect(decidePod(injected(given), template)).toEqual(LEFT);
  });

  it.each(INJECTED)("tells whoever runs beside the sidecar where it is, and nobody else: $name", ({ pod: given }) => {
    const { spec } = injected(given);
    const own = sidecarOf({ spec });
    const inits: readonly Json[] = spec.initContainers ?? [];
    // Containers that end before the sidecar starts cannot call it.
    const place = inits.indexOf(own) === -1 ? inits.length : inits.indexOf(own);
    const beside = [
      ...inits.filter((one, index) => index > place || one.restartPolicy === "Always"),
      ...spec.containers,
    ];
    for (const container of [...inits, ...spec.containers].filter((one) => one !== own)) {
      const before = [...(given.spec.initContainers ?? []), ...given.spec.containers].find(
        ({ name }) => name === container.name,
      );
      if (!beside.includes(container)) expect(container).toEqual(before);
      else {
        const said = before.env?.find(({ name }: Json) => name === "ONCEWARD_ADDRESS")?.value;
        expect(envOf(container).ONCEWARD_ADDRESS).toBe(said ?? envOf(own).ONCEWARD_LISTEN);
        const mounts = (container.volumeMounts ?? []).map(({ name }: Json) => name);
        expect(mounts.includes("onceward-run")).toBe(envOf(own).ONCEWARD_LISTEN.startsWith("unix:"));
      }
    }
  });

  it("may refer to the address in its own variables", () => {
    const given = pod({ containers: [{ name: "app", env: [{ name: "A", value: "http://$(ONCEWARD_ADDRESS)" }] }] });
    expect(injected(given).spec.containers[0].env.map(({ name }: Json) => name)).toEqual(["ONCEWARD_ADDRESS", "A"]);
  });

  it("is marked with what was put into it", () => {
    const { metadata } = injected(pod());
    expect(metadata.labels).toEqual({ "onceward.dev/inject": "enabled", "onceward.dev/sidecar": "true" });
    const status = JSON.parse(metadata.annotations["onceward.dev/status"]);
    expect(status).toMatchObject({ version: template.version, template: template.hash, native: true });
  });

  it("goes on meaning the app where no container is named, though an ordinary sidecar stands first", () => {
    const annotations = { "onceward.dev/native-sidecar": "false" };
    const name = "kubectl.kubernetes.io/default-container";
    expect(injected(pod({}, annotations)).metadata.annotations[name]).toBe("app");
    expect(injected(pod({}, { ...annotations, [name]: "other" })).metadata.annotations[name]).toBe("other");
    expect(injected(pod()).metadata.annotations).not.toHaveProperty(name);
  });
});

describe("a pod that does not, or cannot have it", () => {
  it.each(OTHERS)("is told why: $name", ({ pod: given, kind, why }) => {
    expect(decidePod(given, template)).toMatchObject({ kind, why: expect.stringContaining(why) });
  });
});

describe("a pod that already has a sidecar", () => {
  const prefixed = (options: object) =>
    Object.fromEntries(Object.entries(options).map(([name, text]) => [`onceward.dev/${name}`, text]));
  const spec = {
    containers: [{ name: "app", ports: [{ name: "http", containerPort: 8080 }] }],
    volumes: [{ name: "a" }, { name: "b" }],
  };
  /** Without the status annotation, the container counts as the pod's own. */
  const own = (has: object, asks: object) => {
    const choices = "guarded-port" in has ? CHOSEN : {};
    return pod(injected(pod(spec, { ...choices, ...prefixed(has) })).spec, { ...choices, ...prefixed(asks) });
  };

  it.each([
    ["store", "redis://a", "redis://b"],
    ["store-secret", "a", "a/url"],
    ["guarded-port", "8080", "9090"],
    ["guarded-port", "http", "web"],
    ["config-volume", "a", "b"],
    ["access-secret", "a", "b"],
    ["caller-token-secret", "a", "b"],
  ])("is rejected only if its own container does not fulfil %s: %s", (name, value, other) => {
    const rejected = { kind: "refuse", why: expect.stringContaining(`onceward.dev/${name} cannot configure`) };
    expect(decidePod(own({ [name]: value }, { [name]: value }), template)).toEqual(LEFT);
    expect(decidePod(own({ [name]: value }, { [name]: other }), template)).toEqual(rejected);
    expect(decidePod(own({}, { [name]: value }), template)).toEqual(rejected);
  });

  it("gets a warning for an annotation that only tunes the sidecar", () => {
    const decision = decidePod(own({}, { "memory-limit": "1Gi" }), template);
    expect(decision).toMatchObject({ kind: "leave", warnings: [expect.stringContaining("memory-limit cannot")] });
  });

  it("can be restored with the status of a released injector, or after its log level was edited", () => {
    const copy = injected(pod(spec, { ...CHOSEN, "onceward.dev/guarded-port": "http" }));
    copy.metadata.annotations["onceward.dev/log-level"] = "debug";
    expect(decidePod(copy, template)).toEqual(LEFT);
    copy.metadata.annotations["onceward.dev/status"] =
      '{"version":"0.1.0","template":"0123456789abcdef","native":true}';
    expect(decidePod(copy, template)).toEqual(LEFT);
  });

  it("is rejected if a copy dropped the sidecar, because the port's name already leads to the guard", () => {
    const copy = injected(pod(spec, { ...CHOSEN, "onceward.dev/guarded-port": "http" }));
    delete copy.spec.initContainers;
    expect(decidePod(copy, template)).toMatchObject({ why: expect.stringContaining("would forward to itself") });
  });
});

describe("a pod that only its namespace asks for", () => {
  it("depends on the store for readiness only if it has an annotation, or if the chart says so", () => {
    const path = (annotations: object, by = template) =>
      sidecarOf(injected({ ...pod(), metadata: { annotations } }, by)).readinessProbe.httpGet.path;
    expect(path({})).toBe("/livez");
    expect(path({ "onceward.dev/log-level": "warn" })).toBe("/readyz?mode=startup");
    expect(path({}, { ...template, alwaysChecksStore: true })).toBe("/readyz?mode=startup");
  });

  it("is warned if its own label is neither enabled nor disabled", () => {
    const given = { ...pod(), metadata: { labels: { "onceward.dev/inject": "false" } } };
    expect(decidePod(given, template)).toMatchObject({
      warnings: [expect.stringContaining("write enabled or disabled")],
    });
  });

  it("is told when it starts without, and nobody else is", () => {
    const agent = { ...pod({ hostNetwork: true }), metadata: { name: "agent", labels: { app: "agent" } } };
    expect(decidePod(agent, template)).toMatchObject({ kind: "leave", warnings: [expect.stringContaining("without")] });
    const refused = decidePod(pod({ hostNetwork: true }), template);
    expect(refused).not.toHaveProperty("warnings");
  });
});

describe("a pod of ours that another webhook has stripped", () => {
  const stripped = injected(pod({ initContainers: [{ name: "proxy", restartPolicy: "Always" }, { name: "migrate" }] }));
  delete stripped.spec.initContainers[1].restartPolicy;

  it("is mended: without restartPolicy it would wait for the sidecar to end", () => {
    const decision = decidePod(stripped, template);
    expect(decision).toMatchObject({ kind: "mend", warnings: [expect.stringContaining("restartPolicy")] });
    const mended = apply(stripped, decision.kind === "mend" ? decision.patch : []);
    expect(marked(mended.spec.initContainers)).toEqual(["proxy*", "onceward*", "migrate"]);
    expect(decidePod(mended, template)).toEqual(LEFT);
  });
});

describe("what a pod may say about its sidecar", () => {
  const sidecarWith = (annotations: Readonly<Record<string, string>>) => sidecarOf(injected(pod({}, annotations)));

  it("is its store, by name or by secret", () => {
    const store = (annotations: Readonly<Record<string, string>>) => envOf(sidecarWith(annotations)).ONCEWARD_STORE;
    expect(store({})).toBe("redis://redis.data:6379");
    expect(store({ "onceward.dev/store": "redis://mine:6379/2" })).toBe("redis://mine:6379/2");
    expect(store({ "onceward.dev/store-secret": "s" })).toEqual({ secretKeyRef: { name: "s", key: "store" } });
    expect(store({ "onceward.dev/store-secret": "s/url" })).toEqual({ secretKeyRef: { name: "s", key: "url" } });
    expect(store({ "onceward.dev/store": "embedded" })).toBe("embedded:/var/lib/onceward/store");
    expect(store({ "onceward.dev/store": "embedded:/var/lib/onceward/x" })).toBe("embedded:/var/lib/onceward/x");
  });

  it("is what it may use, each amount by itself", () => {
    const amounts = { "onceward.dev/cpu-limit": "500m", "onceward.dev/memory-limit": "256Mi" };
    expect(sidecarWith(amounts).resources).toEqual({
      requests: { cpu: "25m", memory: "128Mi" },
      limits: { cpu: "500m", memory: "256Mi" },
    });
    const requests = { "onceward.dev/cpu-request": "1", "onceward.dev/memory-request": "1Gi" };
    expect(sidecarWith(requests).resources).toEqual({
      requests: { cpu: "1", memory: "1Gi" },
      limits: { memory: "1Gi" },
    });
  });

  it.each([
    [{}, 320, 32],
    [{ "onceward.dev/memory-limit": "256Mi" }, 160, 16],
    [{ "onceward.dev/memory-limit": "1Gi" }, 640, 32],
    [{ "onceward.dev/memory-limit": "200M" }, 119, 8],
    [{ "onceward.dev/memory-request": "1Gi" }, 640, 32],
    [{ "onceward.dev/memory-request": "256Mi" }, 320, 32],
    [{ "onceward.dev/memory-request": "256Mi", "onceward.dev/cpu-limit": "25m" }, 160, 16],
    [{ "onceward.dev/memory-limit": "1Gi", "onceward.dev/heap-mib": "200" }, 200, 16],
  ])("sets the heap: %j", (annotations, heapMiB, semiMiB) => {
    const { NODE_OPTIONS } = envOf(sidecarWith(annotations));
    expect(NODE_OPTIONS).toBe(`--max-semi-space-size=${semiMiB} --max-old-space-size=${heapMiB}`);
  });

  it("keeps a Guaranteed pod so, without a warning", () => {
    const containers = [{ name: "app", resources: { limits: { cpu: 1, memory: "1Gi" } } }];
    const annotations = { "onceward.dev/cpu-limit": "0.025", "onceward.dev/memory-request": "256Mi" };
    expect(decidePod(pod({ containers }, annotations), template)).toMatchObject({ kind: "inject", warnings: [] });
  });

  it("is how much it logs", () => {
    expect(envOf(sidecarWith({ "onceward.dev/log-level": "debug" })).ONCEWARD_LOG_LEVEL).toBe("debug");
  });

  it("is where its records lie, which then is mounted and nothing else", () => {
    const volumes = [{ name: "claim", persistentVolumeClaim: { claimName: "c" } }];
    const annotations = { "onceward.dev/store": "embedded", "onceward.dev/data-volume": "claim" };
    const result = injected(pod({ volumes }, annotations));
    expect(sidecarOf(result).volumeMounts).toEqual([{ name: "claim", mountPath: "/var/lib/onceward" }]);
    expect(result.spec.volumes).toEqual(volumes);
  });
});

describe("a platform with a registry of its own", () => {
  const secrets = (given: Json) =>
    injected(given, { ...template, imagePullSecrets: [{ name: "login" }] }).spec.imagePullSecrets;

  it("has its secret in every pod, beside those that the pod has", () => {
    expect(secrets(pod())).toEqual([{ name: "login" }]);
    expect(secrets(pod({ imagePullSecrets: [{ name: "own" }, {}] }))).toEqual([{ name: "own" }, {}, { name: "login" }]);
    expect(secrets(pod({ imagePullSecrets: [{ name: "login" }] }))).toEqual([{ name: "login" }]);
    expect(injected(pod()).spec).not.toHaveProperty("imagePullSecrets");
  });
});

describe("a platform that says itself which user a pod runs as", () => {
  it("gives it a group that may write to its volumes, too: nobody is warned", () => {
    const { tcp, uds } = template.variants;
    const { runAsUser, runAsGroup, ...securityContext } = tcp.sidecar.securityContext ?? {};
    expect(runAsUser).toBe(65532);
    const asTold = { ...template, variants: { uds, tcp: { ...tcp, sidecar: { ...tcp.sidecar, securityContext } } } };
    const volumes = [{ name: "claim", persistentVolumeClaim: { claimName: "c" } }];
    const given = pod({ volumes }, { "onceward.dev/store": "embedded", "onceward.dev/data-volume": "claim" });
    expect(decidePod(given, asTold)).toMatchObject({ warnings: [expect.stringContaining("lost with the pod")] });
  });
});

describe("a platform whose pods keep their records themselves", () => {
  const embedded = { ...template, isEmbedded: true };

  it("is warned in each of them, unless it knows", () => {
    const warningsBy = (by: typeof template) => {
      const decision = decidePod(pod(), by);
      return decision.kind === "inject" ? decision.warnings : undefined;
    };
    expect(warningsBy(embedded)).toEqual([expect.stringContaining("lost with the pod")]);
    expect(warningsBy({ ...embedded, acknowledgedPerPod: true })).toEqual([]);
  });

  it("may have pods that do not", () => {
    const result = injected(pod({}, { "onceward.dev/store": "redis://r" }), embedded);
    expect(result.spec).not.toHaveProperty("volumes");
    expect(sidecarOf(result)).not.toHaveProperty("volumeMounts");
  });
});

describe("node selection", () => {
  it.each(Object.entries(EXCLUDES_LINUX))("rejects a pod that %s", (_what, spec) => {
    expect(decidePod(pod(spec), template)).toEqual({ kind: "refuse", why: "onceward runs on Linux only" });
  });

  it.each(Object.entries(ALLOWS_LINUX))("injects a pod that %s", (_what, spec) => {
    expect(decidePod(pod(spec), template).kind).toBe("inject");
  });
});

describe("an application on a port that the sidecar uses without declaring it", () => {
  const withWeb: Json = structuredClone(template);
  withWeb.variants.tcp.sidecar.env.push({ name: "ONCEWARD_WEB_LISTEN", value: "[::1]:7602" });

  it.each([
    ["is warned of the gRPC port", 7600, "TCP", "tcp", true],
    ["is warned of the JSON port", 7602, undefined, "tcp", true],
    ["is not warned if gRPC uses a socket", 7600, "TCP", "uds", false],
    ["is not warned if it uses UDP", 7600, "UDP", "tcp", false],
  ])("%s", (_, containerPort, protocol, transport, isWarned) => {
    const containers = [{ name: "app", image: "app:1", ports: [{ containerPort, protocol }] }];
    const warnings = isWarned ? [`container app declares port ${containerPort}, where onceward listens too`] : [];
    const given = pod({ containers }, { "onceward.dev/transport": transport });
    expect(decidePod(given, withWeb)).toMatchObject({ kind: "inject", warnings });
  });
});
