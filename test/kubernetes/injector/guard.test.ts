import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { apply, type Json } from "./apply.ts";
import { CHOSEN, pod } from "./pods.ts";

const template = readTemplate(readFileSync(new URL("./sidecar.json", import.meta.url), "utf8"));
const HTTP = { name: "http", containerPort: 8080 };
const METRICS = { name: "metrics", containerPort: 9090 };

interface Guarded {
  readonly warnings: readonly string[];
  readonly spec: Json;
  /** Settings of the sidecar that it has by the annotations. */
  readonly settings: Readonly<Record<string, string>>;
}

function guarded(given: Json, by = template): Guarded {
  const decision = decidePod(given, by);
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  const { spec } = apply(given, decision.patch);
  const sidecar = [...(spec.initContainers ?? []), ...spec.containers].find(({ name }) => name === "onceward");
  const added = sidecar.env.filter(({ name }: Json) => /^ONCEWARD_(HTTP_|CONFIG$)/.test(name));
  const settings = Object.fromEntries(added.map(({ name, value }: Json) => [name, value]));
  return { warnings: decision.warnings, spec, settings };
}

/** A pod with one container that declares these ports, of which one is guarded. */
function withPorts(ports: readonly Json[], port = "http", more: Json = {}): Json {
  return pod(
    {
      containers: [{ name: "app", image: "app:1", ports, lifecycle: { preStop: { sleep: { seconds: 10 } } }, ...more }],
    },
    { ...CHOSEN, "onceward.dev/guarded-port": port },
  );
}

/** Finds the port that a Service leads to, as Kubernetes does: the first of that name. */
function targetOf({ containers }: Json, name: string): number | undefined {
  return containers.flatMap(({ ports = [] }: Json) => ports).find((port: Json) => port.name === name)?.containerPort;
}

describe("a pod whose port is guarded", () => {
  it.each(["http", "8080"])(
    "has Services that name the port led to the guard, and the guard to the app: %s",
    (port) => {
      const { spec, settings, warnings } = guarded(withPorts([METRICS, HTTP], port));
      expect(targetOf(spec, "http")).toBe(7603);
      expect(targetOf(spec, "metrics")).toBe(9090);
      expect(settings).toEqual({
        ...GUARD_CHOICES,
        ONCEWARD_HTTP_LISTEN: "[::]:7603",
        ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:8080",
      });
      expect(warnings).toEqual([]);
    },
  );

  it("goes on being asked itself by probes and hooks that named the port", () => {
    const byName = { httpGet: { path: "/", port: "http" } };
    const { spec } = guarded(
      withPorts([HTTP, METRICS], "http", {
        livenessProbe: { tcpSocket: { port: "http" }, periodSeconds: 3 },
        readinessProbe: byName,
        startupProbe: { httpGet: { port: "metrics" } },
        lifecycle: { postStart: byName, preStop: { exec: { command: ["true"] } } },
      }),
    );
    const byNumber = { httpGet: { path: "/", port: 8080 } };
    expect(spec.containers[0]).toMatchObject({
      livenessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 3 },
      readinessProbe: byNumber,
      startupProbe: { httpGet: { port: "metrics" } },
      lifecycle: { postStart: byNumber, preStop: { exec: { command: ["true"] } } },
    });
  });

  it("has the node's port led to the guard too", () => {
    const { spec } = guarded(withPorts([{ ...HTTP, hostPort: 80 }]));
    expect(spec.containers[0].ports[0]).toEqual({ name: "http", containerPort: 7603, hostPort: 80 });
  });

  it("is guarded beside an ordinary sidecar, and in the container that Services look at first", () => {
    const given = withPorts([{ ...HTTP, protocol: "UDP" }]);
    given.spec.containers.push(
      { name: "second", ports: [{ ...HTTP, containerPort: 81 }] },
      { name: "3", ports: [HTTP] },
    );
    given.metadata.annotations["onceward.dev/native-sidecar"] = "false";
    const { spec, settings } = guarded(given);
    expect(spec.containers.map(({ ports }: Json) => ports[0].containerPort)).toEqual([7601, 8080, 7603, 8080]);
    expect(settings.ONCEWARD_HTTP_UPSTREAM).toBe("127.0.0.1:81");
  });

  it("is told when it listens at the guard's port, which the platform may change", () => {
    const given = withPorts([HTTP, { containerPort: 7603 }]);
    expect(guarded(given).warnings).toEqual(["container app declares port 7603, where onceward listens too"]);
    const { warnings, settings, spec } = guarded(given, { ...template, guardPort: 9603 });
    expect([warnings, settings.ONCEWARD_HTTP_LISTEN, targetOf(spec, "http")]).toEqual([[], "[::]:9603", 9603]);
  });
});

describe("a pod whose requests would bypass the guard", () => {
  it.each([
    ["8080", [{ containerPort: 8080 }], /port 8080 has no name: name it .* targetPort/],
    ["8080", [], /port 8080 has no name/],
    ["web", [HTTP, METRICS], /no container has a port of that name: .* use http or metrics$/],
    ["web", [{ containerPort: 8080 }], /no container has a port of that name: give the app's port that name$/],
  ])("is rejected with what to change: %s of %j", (port, ports, why) => {
    expect(decidePod(withPorts(ports, port), template)).toEqual({ kind: "refuse", why: expect.stringMatching(why) });
  });
});

describe("a guarded pod without its choices", () => {
  const NAMES = Object.keys(CHOSEN);
  const unchosen = (annotations: object = {}) => {
    const given = withPorts([HTTP]);
    given.metadata.annotations = { "onceward.dev/guarded-port": "http", ...annotations };
    given.spec.volumes = [{ name: "settings" }];
    return given;
  };
  const missingIn = (given: Json, by = template) => {
    const decision = decidePod(given, by);
    return decision.kind === "refuse" ? decision.why.match(/onceward\.dev\/[-a-z]+/g) : decision.kind;
  };
  const withSidecar = (change: object) => {
    const { tcp, uds } = template.variants;
    return { ...template, variants: { uds, tcp: { ...tcp, sidecar: { ...tcp.sidecar, ...change } } } };
  };

  it("is rejected with every name and the values of 0.11.0, in the 1 KiB of an event", () => {
    expect(missingIn(unchosen())).toEqual(NAMES);
    const { why }: Json = decidePod(unchosen(), template);
    expect(why).toMatch(/header:authorization keeps .* 401,408,425,429 is .* default keeps/);
    expect(why.length).toBeLessThan(800);
  });

  it.each(NAMES)("is rejected for %s alone", (name) => {
    const others = Object.entries(CHOSEN).filter(([one]) => one !== name);
    expect(missingIn(unchosen(Object.fromEntries(others)))).toEqual([name]);
  });

  it("needs a namespace for a store in a Secret, and none for an embedded store", () => {
    expect(missingIn(unchosen({ "onceward.dev/store-secret": "store" }))).toEqual(NAMES);
    expect(missingIn(unchosen({ "onceward.dev/store": "embedded" }))).toEqual(NAMES.slice(0, 2));
  });

  it("takes a choice from the chart unless that is empty, and overrides it by an annotation", () => {
    const chart = (value: string) =>
      withSidecar({ env: [...template.variants.tcp.sidecar.env, { name: "ONCEWARD_HTTP_RETRY_ON", value }] });
    expect(missingIn(unchosen(), chart("429"))).toEqual([NAMES[0], NAMES[2]]);
    expect(missingIn(unchosen(), chart(""))).toEqual(NAMES);
    expect(guarded(unchosen(CHOSEN), chart("429")).settings.ONCEWARD_HTTP_RETRY_ON).toBe("none");
  });

  it("is injected without a warning if a settings file or envFrom may have them", () => {
    expect(guarded(unchosen({ "onceward.dev/config-volume": "settings" })).warnings).toEqual([]);
    expect(guarded(unchosen(), withSidecar({ envFrom: [{ secretRef: { name: "more" } }] })).warnings).toEqual([]);
  });
});

describe("a pod that brings a settings file", () => {
  it("has it in place of the platform's", () => {
    const { tcp, uds } = template.variants;
    const mountPath = "/etc/onceward/config";
    const volumeMounts = [
      { name: "platform", mountPath },
      { name: "ca", mountPath: "/etc/ca" },
    ];
    const sidecar = { ...tcp.sidecar, volumeMounts };
    const volumes = [{ name: "own", configMap: { name: "own" } }, { name: "ca" }];
    const given = pod({ volumes }, { "onceward.dev/config-volume": "own" });
    const { spec } = guarded(given, { ...template, variants: { uds, tcp: { ...tcp, sidecar } } });
    expect(spec.initContainers[0].volumeMounts).toEqual([volumeMounts[1], { name: "own", mountPath, readOnly: true }]);
  });

  it("is refused where it has no such volume", () => {
    const given = pod({}, { "onceward.dev/config-volume": "own" });
    expect(decidePod(given, template)).toMatchObject({ kind: "refuse", why: expect.stringContaining("config-volume") });
  });
});

describe("the pod that docs/kubernetes.md shows", () => {
  const page = readFileSync(new URL("../../../docs/kubernetes.md", import.meta.url), "utf8");
  const [, text = ""] = /```yaml\n(metadata:\n[\s\S]*?)```/.exec(page) ?? [];

  it("is guarded, with its own settings file", () => {
    const { warnings, spec, settings } = guarded(parse(text));
    expect(warnings).toEqual([]);
    expect(targetOf(spec, "http")).toBe(7603);
    const [sidecar] = spec.initContainers;
    expect(sidecar.volumeMounts).toEqual([{ name: "onceward", mountPath: "/etc/onceward/config", readOnly: true }]);
    expect(settings).toMatchObject({
      ONCEWARD_HTTP_NAMESPACE: "shop",
      ONCEWARD_CONFIG: "/etc/onceward/config/onceward.yaml",
    });
  });
});
