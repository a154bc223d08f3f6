import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { ROOT } from "../../../scripts/support/run.ts";
import { epochMs } from "../../../src/base/units.ts";
import { InjectorCounters, injectorMetrics } from "../../../src/injector/metrics.ts";
import { OPENSHIFT } from "./support/cases.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const IMAGE = { repository: "registry.example/onceward" };
const REDIS = { image: IMAGE, store: { secret: { name: "onceward-store" } } };
const render = (shared: object = {}, more: object = {}, kubeVersion = "1.36") =>
  charts.render({
    kubeVersion,
    values: {
      mode: "none",
      sidecar: REDIS,
      shared: { enabled: true, access: { secret: "callers" }, ...shared },
      ...more,
    },
  });
const podOf = (objects: readonly Manifest[], kind = "Deployment") => only(objects, kind).spec.template.spec;
const envOf = ({ env }: Manifest) => Object.fromEntries(env.map((one: Manifest) => [one.name, one.value]));

describe("the shared deployment", () => {
  it.each([
    [{}, "/readyz"],
    [{ readiness: "startup" }, "/readyz"],
    [{ failOpen: true }, "/livez"],
  ])("leaves its Service without its store, unless it fails open: %j", (values, path) => {
    const [container] = podOf(render({}, { sidecar: { ...REDIS, ...values } })).containers;
    expect(container.readinessProbe.httpGet.path).toBe(path);
  });

  it("is reached by its service, from other pods", () => {
    const objects = render({ service: { port: 7000, annotations: { a: "b" } } });
    const service = only(objects, "Service");
    const [container] = podOf(objects).containers;
    expect(envOf(container).ONCEWARD_LISTEN).toBe("[::]:7600");
    expect(container.ports).toContainEqual({ name: "grpc", containerPort: 7600, protocol: "TCP" });
    expect(service.spec.ports).toMatchObject([{ port: 7000, targetPort: "grpc" }]);
    expect(service.spec).not.toHaveProperty("clusterIP");
    const labels = only(objects, "Deployment").spec.template.metadata.labels;
    expect(labels).toMatchObject(service.spec.selector);
    expect(labels["onceward.dev/inject"]).toBe("disabled");
  });

  it("lets clients balance themselves where that is said", () => {
    expect(only(render({ service: { headless: true } }), "Service").spec.clusterIP).toBe("None");
  });

  it("has clients make another connection after some minutes, so that pods that are added get their share", () => {
    const ageOf = (shared: object, settings: object = {}) =>
      envOf(podOf(render(shared, { sidecar: { ...REDIS, settings } })).containers[0]).ONCEWARD_CONNECTION_AGE_MAX;
    expect([ageOf({}), ageOf({ connectionAgeMax: "0s" }), ageOf({}, { drain: "3s" })]).toEqual(["5m", "0s", "5m"]);
  });

  it("goes on serving while clients learn that it ends, and has the time for it", () => {
    const hook = (version: string) => podOf(render({ drainSeconds: 7 }, {}, version)).containers[0].lifecycle.preStop;
    expect(hook("1.36")).toEqual({ sleep: { seconds: 7 } });
    expect(hook("1.29").exec.command).toEqual(["/nodejs/bin/node", "-e", "setTimeout(() => {}, 7000)"]);
    expect(podOf(render({ drainSeconds: 7 })).terminationGracePeriodSeconds).toBe(27);
    expect(podOf(render({ drainSeconds: 0 })).containers[0]).not.toHaveProperty("lifecycle");
  });

  it("keeps an embedded store in a volume of its own, which the sidecar may write to", () => {
    const networkPolicy = { enabled: true, from: [{ podSelector: {} }] };
    const shared = { replicas: 1, persistence: { size: "2Gi" }, access: {} };
    const objects = render(shared, { sidecar: { image: IMAGE }, networkPolicy });
    const { spec } = only(objects, "StatefulSet");
    const [claim] = spec.volumeClaimTemplates;
    const pod = podOf(objects, "StatefulSet");
    expect(claim.spec.resources.requests.storage).toBe("2Gi");
    expect(pod.containers[0].volumeMounts).toEqual([{ name: claim.metadata.name, mountPath: "/var/lib/onceward" }]);
    expect(envOf(pod.containers[0]).ONCEWARD_STORE).toBe("embedded:/var/lib/onceward/store");
    expect(pod.securityContext.fsGroup).toBe(pod.containers[0].securityContext.runAsGroup);
    expect(spec.serviceName).toBe(only(objects, "Service").metadata.name);
  });

  it("is not on a socket, whatever the sidecars are", () => {
    const pod = podOf(render({}, { sidecar: { ...REDIS, transport: "uds" } }));
    expect(envOf(pod.containers[0])).toMatchObject({ ONCEWARD_LISTEN: "[::]:7600" });
    expect(envOf(pod.containers[0])).not.toHaveProperty("ONCEWARD_SOCKET_MODE");
  });
});

describe("pods of the release", () => {
  const all = (values: object) => {
    const objects = charts.render({
      values: { sidecar: REDIS, shared: { enabled: true, access: { secret: "callers" } }, ...values },
    });
    return objects.map((one) => (one.kind === "Pod" ? one.spec : one.spec?.template?.spec)).filter(Boolean);
  };

  it("run on nodes with Linux, and are pulled with the sidecar's secret", () => {
    const specs = all({ sidecar: { ...REDIS, imagePullSecrets: [{ name: "login" }] } });
    expect(specs).toHaveLength(4);
    for (const { nodeSelector, imagePullSecrets } of specs) {
      expect(nodeSelector).toEqual({ "kubernetes.io/os": "linux" });
      expect(imagePullSecrets).toEqual([{ name: "login" }]);
    }
  });

  it("listen on every address, whatever kind the pods have", () => {
    expect(JSON.stringify(all({}))).not.toContain("0.0.0.0");
  });
});

describe("the network policies", () => {
  const policies = (more: object = {}, apiVersions: readonly string[] = []) => {
    const values = {
      sidecar: REDIS,
      shared: { enabled: true, access: { secret: "callers" } },
      networkPolicy: { enabled: true },
      ...more,
    };
    const objects = charts.render({ values, apiVersions });
    const portsOf = (name: string) =>
      only(objects, "NetworkPolicy", name).spec.egress.map(({ ports }: Manifest) =>
        ports.map((one: Manifest) => one.port),
      );
    return { objects, injector: portsOf("test-onceward-injector"), shared: portsOf("test-onceward") };
  };

  it("let telemetry out by either protocol, and the injector look up names", () => {
    const { injector, shared } = policies();
    expect(injector).toEqual([
      [53, 53],
      [4317, 4318],
    ]);
    expect(shared).toEqual([[53, 53], [6379], [4317, 4318]]);
  });

  it("know that OpenShift's DNS listens elsewhere", () => {
    expect(policies({}, OPENSHIFT).injector[0]).toEqual([53, 53, 5353, 5353]);
  });

  it("let `helm test` in, whoever else may call", () => {
    const from = [{ namespaceSelector: { matchLabels: { team: "payments" } } }];
    const { objects } = policies({ networkPolicy: { enabled: true, from } });
    const [grpc] = only(objects, "NetworkPolicy", "test-onceward").spec.ingress;
    const test = objects.find(({ metadata }) => metadata.name === "test-onceward-test-shared");
    expect(grpc.from).toEqual([...from, { podSelector: { matchLabels: expect.anything() } }]);
    expect(test.metadata.labels).toMatchObject(grpc.from[1].podSelector.matchLabels);
  });
});

describe("helm test", () => {
  const testsIn = (objects: readonly Manifest[]) =>
    objects.filter(({ metadata }) => metadata.annotations?.["helm.sh/hook"] === "test");

  it("asks the shared service", () => {
    const [pod, ...others] = testsIn(render());
    expect(others).toEqual([]);
    expect(pod.spec.containers[0].args).toEqual([
      "check",
      "--timeout",
      "30s",
      "--address",
      "test-onceward.onceward.svc:7600",
    ]);
  });

  const placed = ({ spec }: Manifest) => [spec.imagePullSecrets, spec.nodeSelector, spec.tolerations];
  const [control, linux] = [[{ key: "control", operator: "Exists" }], { "kubernetes.io/os": "linux" }];

  it("pulls with every secret that there is, and runs where the injector may", () => {
    const injector = { imagePullSecrets: [{ name: "a" }], nodeSelector: { disk: "fast" }, tolerations: control };
    const shared = {
      enabled: true,
      access: { secret: "callers" },
      imagePullSecrets: [{ name: "a" }, { name: "b" }],
      nodeSelector: { disk: "slow" },
    };
    const sidecar = { ...REDIS, imagePullSecrets: [{ name: "c" }] };
    const pods = testsIn(charts.render({ values: { sidecar, injector, shared } }));
    expect(pods.map(placed)).toEqual(
      Array(2).fill([[{ name: "a" }, { name: "b" }, { name: "c" }], { disk: "fast", ...linux }, control]),
    );
  });

  it("runs where the shared deployment may, if there is nothing else", () => {
    const [pod] = testsIn(render({ nodeSelector: { disk: "slow" }, tolerations: control }));
    expect(placed(pod)).toEqual([undefined, { disk: "slow", ...linux }, control]);
  });

  it("is left out where sidecars would not let its pod end, and where nobody wants it", () => {
    expect(testsIn(charts.render({ kubeVersion: "1.28", values: { sidecar: REDIS } }))).toEqual([]);
    expect(testsIn(render({}, { tests: { enabled: false } }))).toEqual([]);
  });
});

describe("what watches it", () => {
  const objects = charts.render({
    values: {
      sidecar: REDIS,
      shared: { enabled: true, access: { secret: "callers" } },
      monitoring: {
        podMonitor: { enabled: true, interval: "10s", labels: { release: "p" } },
        rules: { enabled: true },
      },
    },
  });

  it("finds every sidecar by the label that it is given, and our own pods by theirs", () => {
    const sidecars = only(objects, "PodMonitor", "test-onceward-sidecars");
    expect(sidecars.spec.selector.matchLabels).toEqual({ "onceward.dev/sidecar": "true" });
    expect(sidecars.spec.namespaceSelector).toEqual({ any: true });
    const own = only(objects, "PodMonitor", "test-onceward");
    const components = own.spec.selector.matchExpressions[0].values;
    for (const one of objects.filter(({ kind }) => kind === "Deployment")) {
      const { labels } = one.spec.template.metadata;
      expect(labels).toMatchObject(own.spec.selector.matchLabels);
      expect(components).toContain(labels["app.kubernetes.io/component"]);
      const ports = podOf([one]).containers[0].ports.map(({ name }: Manifest) => name);
      expect(ports).toContain(own.spec.podMetricsEndpoints[0].port);
    }
  });

  it("has rules on what there is", () => {
    const { groups } = only(objects, "PrometheusRule").spec;
    const text = readFileSync(join(ROOT, "charts/onceward/files/injector-rules.yaml"), "utf8");
    const file = parse(text.replace("RELEASE_NAMESPACE", "onceward"));
    expect(groups).toEqual(expect.arrayContaining(file.groups));
    const told = injectorMetrics(new InjectorCounters(), epochMs(0));
    const asked = file.groups.flatMap(({ rules }: Manifest) => rules.map(({ expr }: Manifest) => expr)).join(" ");
    const names: string[] = asked.match(/onceward_\w+/g) ?? [];
    expect(names.length).toBeGreaterThan(3);
    expect(names.filter((name) => !told.includes(`# TYPE ${name} `))).toEqual([]);
  });

  it("wakes nobody about an injector where there is none", () => {
    const rulesWith = (values: object) => {
      const all = charts.render({ values: { sidecar: REDIS, monitoring: { rules: { enabled: true } }, ...values } });
      return only(all, "PrometheusRule").spec.groups.map(({ name }: Manifest) => name);
    };
    const everywhere = rulesWith({ mode: "policy" });
    expect(everywhere.length).toBeGreaterThan(0);
    expect(everywhere).not.toContain("onceward-injector");
    expect(rulesWith({ mode: "none", shared: { enabled: true, access: { secret: "callers" } } })).toEqual(everywhere);
    expect(rulesWith({})).toEqual(expect.arrayContaining(["onceward-injector", ...everywhere]));
  });

  it("has the dashboard that lies in the chart, or says that there is none", () => {
    const wanted = { monitoring: { dashboard: { enabled: true } } };
    const { ok, stdout, stderr } = charts.template({ values: { sidecar: REDIS, ...wanted } });
    if (ok) expect(stdout).toContain("onceward-dashboard.json: |");
    else expect(stderr).toContain("no dashboard");
  });
});
