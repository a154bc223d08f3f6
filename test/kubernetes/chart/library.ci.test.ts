import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { ROOT } from "../../../scripts/support/run.ts";
import { LATEST_RELEASE } from "../../contract/releases.ts";
import { treeOf } from "../../contract/tree.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { guardedPod, preStopOf } from "../injector/hooks.ts";
import { MANUAL } from "../manual.ts";
import { OPENSHIFT, PRIVATE } from "./support/cases.ts";
import { Charts, HELMS, type Manifest, only, type RenderOptions } from "./support/helm.ts";
import { whyNotContainer, whyNotRestricted } from "./support/restricted.ts";
import { faultsOf } from "./support/validate.ts";

const charts = new Charts();
afterAll(() => charts.remove());

/** A service's own chart: the two templates that the manual shows, as they stand there. */
const SHOWN = [...MANUAL.matchAll(/```yaml\n([\s\S]*?)```/g)];
const SERVICE = SHOWN.map(([, text = ""]) => text).filter((text) => text.startsWith("apiVersion: "));
/** A pod with the port that the same page shows, which is guarded if the values say so. */
const PORTS = SHOWN.map(([, text = ""]) => text).find((text) => text.startsWith("ports:")) ?? "";
const WITH_PORTS = `
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}
spec:
  containers:
    - name: app
      image: app
      ${PORTS.replaceAll("\n", "\n      ")}
`;

beforeAll(() => {
  const path = join(charts.path, "service");
  const { version } = manifest;
  const library = { name: "onceward-lib", version, repository: "file://../onceward-lib", alias: "onceward" };
  // Its own versions are others than the library's.
  const chart = { apiVersion: "v2", name: "service", version: "9.9.9", appVersion: "8.8.8", dependencies: [library] };
  mkdirSync(join(path, "templates"), { recursive: true });
  writeFileSync(join(path, "Chart.yaml"), JSON.stringify(chart));
  writeFileSync(join(path, "values.yaml"), "replicaCount: 1\n");
  writeFileSync(join(path, "templates", "service.yaml"), [...SERVICE, WITH_PORTS].join("---\n"));
  charts.buildDependencies(path);
});

const IMAGE = { repository: "registry.example/onceward" };
const REDIS = { image: IMAGE, store: { url: "redis://redis.data:6379" } };
const CHOICES = { http_scope: "header:authorization", http_retry_on: "none", http_namespace: "default" };

function render(onceward: object, options: RenderOptions & { readonly more?: object } = {}): Manifest[] {
  return charts.render({ chart: "service", ...options, values: { onceward, ...options.more } });
}
const podOf = (objects: readonly Manifest[]) => only(objects, "Deployment").spec.template.spec;
const sidecarOf = (onceward: object, options: RenderOptions = {}) => podOf(render(onceward, options)).initContainers[0];
const envOf = ({ env }: Manifest) =>
  Object.fromEntries(env.map((one: Manifest) => [one.name, one.value ?? one.valueFrom]));

it("names the deployment only if the values do", () => {
  expect(envOf(sidecarOf({ ...REDIS, settings: { deployment: "prod/shop" } })).ONCEWARD_DEPLOYMENT).toBe("prod/shop");
  expect(envOf(sidecarOf(REDIS))).not.toHaveProperty("ONCEWARD_DEPLOYMENT");
});

describe.each(HELMS)("a chart of one's own with the library, by %s", (_major, helm) => {
  const versions = ["1.28", "1.29", "1.36", "1.37"];
  const values = [
    { ...REDIS },
    { ...REDIS, transport: "uds" },
    { image: IMAGE, transport: "uds" },
    { image: IMAGE, store: { data: { volume: "mine" } } },
    PRIVATE,
  ];

  it("is taken by every Kubernetes, and adds nothing that is not restricted", { timeout: 180_000 }, () => {
    const questions = versions.flatMap((version) =>
      values.flatMap((one) => render(one, { helm, kubeVersion: version }).map((object) => ({ version, object }))),
    );
    expect(faultsOf(questions).flat()).toEqual([]);
    const pods = questions.map(({ object }) => object).filter(({ kind }) => kind === "Deployment");
    for (const { spec } of pods) {
      const { initContainers = [], containers } = spec.template.spec;
      const sidecar = [...initContainers, ...containers].find(({ name }) => name === "onceward");
      expect(sidecar.name).toBe("onceward");
      expect(whyNotContainer(sidecar)).toEqual([]);
      expect(whyNotRestricted({ ...spec.template.spec, initContainers: [], containers: [sidecar] })).toEqual([]);
    }
  });

  it("runs the sidecar of the library's version, whatever the version of the chart", () => {
    expect(sidecarOf(REDIS, { helm }).image).toBe(`${IMAGE.repository}:${manifest.version}`);
  });
});

describe("the kind of sidecar", () => {
  it.each([
    ["auto", "1.28", false],
    ["auto", "1.29", true],
    ["auto", "1.36", true],
    [false, "1.36", false],
    [true, "1.28", true],
    ["true", "1.28", true],
  ])("with nativeSidecar %s under %s is a native one: %s", (nativeSidecar, kubeVersion, isNative) => {
    const { initContainers, containers } = podOf(render({ ...REDIS, nativeSidecar }, { kubeVersion }));
    const names = (list: readonly Manifest[] | undefined) => list?.map(({ name }) => name);
    if (isNative) {
      expect([names(initContainers), names(containers)]).toEqual([["onceward", "migrate"], ["app"]]);
      expect(initContainers[0]).toMatchObject({ restartPolicy: "Always" });
      expect(initContainers[0]).not.toHaveProperty("lifecycle");
    } else {
      expect([names(initContainers), names(containers)]).toEqual([["migrate"], ["onceward", "app"]]);
      expect(containers[0]).not.toHaveProperty("restartPolicy");
    }
  });

  it("that is an ordinary container keeps the app from starting before it, and outlives its drain", () => {
    const [sidecar] = podOf(render({ ...REDIS, nativeSidecar: false, startupSeconds: 30 })).containers;
    expect(sidecar.lifecycle.postStart.exec.command).toEqual([
      ...["/nodejs/bin/node", "/app/onceward.mjs", "wait"],
      ...["--address", "127.0.0.1:7600", "--for", "30s", "--live"],
    ]);
    expect(sidecar.lifecycle.preStop.exec.command).toEqual(["/nodejs/bin/node", "-e", "setTimeout(() => {}, 5000)"]);
  });
});

describe("how the app reaches the sidecar", () => {
  it("is the loopback, which nobody else reaches", () => {
    const objects = render(REDIS);
    const [app] = podOf(objects).containers;
    expect(envOf(app)).toEqual({ ONCEWARD_ADDRESS: "127.0.0.1:7600" });
    const sidecar = podOf(objects).initContainers[0];
    expect(envOf(sidecar)).toMatchObject({ ONCEWARD_LISTEN: "127.0.0.1:7600", ONCEWARD_OPS_LISTEN: "[::]:7601" });
    expect(sidecar.ports.map((port: Manifest) => port.containerPort)).toEqual([7601]);
  });

  it.each([
    ["[::]", "127.0.0.1:7600"],
    ["0.0.0.0", "127.0.0.1:7600"],
    ["[::1]", "[::1]:7600"],
  ])("is where it listens, when that is %s", (apiHost, address) => {
    const { initContainers, containers } = podOf(render({ ...REDIS, apiHost, access: { secret: "callers" } }));
    expect(envOf(initContainers[0]).ONCEWARD_LISTEN).toBe(`${apiHost}:7600`);
    expect(envOf(containers[0]).ONCEWARD_ADDRESS).toBe(address);
  });

  it("is told to the init containers as to the app", () => {
    for (const transport of ["tcp", "uds"]) {
      const { initContainers, containers } = podOf(render({ ...REDIS, transport }));
      const [{ env, volumeMounts }] = containers;
      expect({ env, volumeMounts }).toEqual({
        env: initContainers[1].env,
        volumeMounts: initContainers[1].volumeMounts,
      });
    }
  });

  it("is a socket that any user of the pod may connect to, with uds", () => {
    const pod = podOf(render({ ...REDIS, transport: "uds" }));
    const [app] = pod.containers;
    const mount = { name: "onceward-run", mountPath: "/run/onceward" };
    expect(envOf(app)).toEqual({ ONCEWARD_ADDRESS: "unix:/run/onceward/onceward.sock" });
    expect(app.volumeMounts).toEqual([mount]);
    expect(pod.initContainers[0].volumeMounts).toEqual([mount]);
    expect(envOf(pod.initContainers[0])).toMatchObject({
      ONCEWARD_LISTEN: "unix:/run/onceward/onceward.sock",
      ONCEWARD_SOCKET_MODE: "666",
    });
    expect(pod.volumes).toEqual([{ name: "onceward-run", emptyDir: { medium: "Memory", sizeLimit: "1Mi" } }]);
  });
});

describe("a port that is guarded", () => {
  const portsOf = (onceward: object) => only(render(onceward), "Pod").spec.containers[0].ports;

  it("has its name lead to the guard, and the guard to the app", () => {
    expect(portsOf(REDIS)).toEqual([{ name: "http", containerPort: 8080 }]);
    const guarded = { ...REDIS, guardedPort: 8080, settings: CHOICES };
    expect(portsOf(guarded)).toEqual([{ name: "http", containerPort: 7603 }]);
    const settings = { ONCEWARD_HTTP_LISTEN: "[::]:7603", ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:8080" };
    expect(envOf(sidecarOf(guarded))).toEqual({ ...envOf(sidecarOf(REDIS)), ...settings, ...GUARD_CHOICES });
    expect(portsOf({ ...guarded, ports: { guard: 9603 } })).toEqual([{ name: "http", containerPort: 9603 }]);
  });

  const NAMES = Object.keys(CHOICES).map((name) => `onceward.settings.${name}`);
  const fromSecret = { name: "ONCEWARD_HTTP_SCOPE", valueFrom: { secretKeyRef: { name: "a", key: "b" } } };
  it.each([
    ["a shared store", {}, NAMES],
    ["an embedded store", { store: {} }, NAMES.slice(0, 2)],
    ["an empty value", { settings: { ...CHOICES, http_retry_on: "" } }, [NAMES[1]]],
    ["a scope in extraEnv", { extraEnv: [fromSecret] }, NAMES.slice(1)],
    ["an upstream in settings", { guardedPort: 0, settings: { http_upstream: "127.0.0.1:80" } }, NAMES],
    ["a settings file", { config: { configMaps: ["settings"] } }, []],
    ["envFrom", { envFrom: [{ configMapRef: { name: "settings" } }] }, []],
  ])("fails with all the choices that it is known to lack: %s", (_name, values, names) => {
    const onceward = { ...REDIS, guardedPort: 8080, ...values };
    const { ok, stderr } = charts.template({ chart: "service", values: { onceward } });
    expect([ok, stderr.match(/onceward\.settings\.\w+/g) ?? []]).toEqual([names.length === 0, names]);
  });

  it("is said once: not by settings too", () => {
    const onceward = { ...REDIS, guardedPort: 8080, settings: { http_listen: "[::]:80" } };
    expect(charts.template({ chart: "service", values: { onceward } }).stderr).toContain("remove those settings");
  });
});

describe("the preStop hook", () => {
  it("is the injector's with guardedPort, and absent from a native sidecar without it", () => {
    const guarded = { ...REDIS, guardedPort: 8080, settings: CHOICES };
    const [legacy] = podOf(render({ ...guarded, nativeSidecar: false })).containers;
    expect(sidecarOf(guarded).lifecycle.preStop.exec.command).toEqual(preStopOf(guardedPod()));
    expect(legacy.lifecycle.preStop.exec.command).toEqual(
      preStopOf(guardedPod({ "onceward.dev/native-sidecar": "false" })),
    );
    expect(sidecarOf(REDIS).lifecycle).toBeUndefined();
  });
});

describe("the probes", () => {
  const paths = (onceward: object) => {
    const { startupProbe, livenessProbe, readinessProbe } = sidecarOf({ ...REDIS, ...onceward });
    return [startupProbe, livenessProbe, readinessProbe].map(({ httpGet }) => httpGet.path);
  };

  it("ask about the store for readiness only: a restart does not mend a Redis", () => {
    expect(paths({})).toEqual(["/livez", "/livez", "/readyz?mode=startup"]);
    expect(paths({ readiness: "store" })).toEqual(["/livez", "/livez", "/readyz"]);
    expect(paths({ failOpen: true, readiness: "startup" })).toEqual(["/livez", "/livez", "/readyz?mode=startup"]);
  });

  it("keep the app in service without the store where it is answered without", () => {
    expect(paths({ failOpen: true })).toEqual(["/livez", "/livez", "/livez"]);
    expect(paths({ failOpen: true, readiness: "store" })).toEqual(["/livez", "/livez", "/readyz"]);
    expect(paths({ readiness: "process" })).toEqual(["/livez", "/livez", "/livez"]);
  });

  it("ask the port that is named, wherever it listens", () => {
    const { startupProbe, ports } = sidecarOf({ ...REDIS, ports: { ops: 9601 } });
    expect(startupProbe.httpGet.port).toBe("onceward-ops");
    expect(ports).toEqual([{ name: "onceward-ops", containerPort: 9601, protocol: "TCP" }]);
  });
});

describe("an embedded store", () => {
  const refused = (onceward: object, more: object) => {
    const { ok, stderr } = charts.template({
      chart: "service",
      values: { onceward: { image: IMAGE, ...onceward }, ...more },
    });
    return ok ? "" : stderr;
  };

  it.each([
    ["in replicaCount", {}, { replicaCount: 2 }],
    ["in replicas", {}, { replicas: 3, replicaCount: 0 }],
    ["told to the library", { replicas: 2 }, {}],
    ["by an autoscaler", {}, { autoscaling: { enabled: true } }],
  ])("is refused with several replicas, %s", (_where, onceward, more) => {
    expect(refused(onceward, more)).toContain("acknowledgePerPodScope");
  });

  it("is taken with one, with several that one knows about, and with a Redis", () => {
    expect(refused({}, {})).toBe("");
    expect(refused({ store: { acknowledgePerPodScope: true } }, { replicaCount: 2 })).toBe("");
    expect(refused({ store: { secret: { name: "s" } } }, { replicaCount: 2 })).toBe("");
    expect(refused({ store: { url: "embedded:/var/lib/onceward/mine" } }, { replicaCount: 2 })).not.toBe("");
  });

  it("is on the pod's disk, or in a volume that the pod has", () => {
    const own = podOf(render({ image: IMAGE }));
    expect(own.volumes).toEqual([{ name: "onceward-data", emptyDir: { sizeLimit: "1Gi" } }]);
    expect(own.initContainers[0].volumeMounts).toEqual([{ name: "onceward-data", mountPath: "/var/lib/onceward" }]);
    const given = podOf(render({ image: IMAGE, store: { data: { volume: "claim" } } }));
    expect(given.volumes).toBeUndefined();
    expect(given.initContainers[0].volumeMounts).toEqual([{ name: "claim", mountPath: "/var/lib/onceward" }]);
  });
});

describe("the settings", () => {
  it("reach the sidecar as variables, numbers and truths among them", () => {
    const onceward = { ...REDIS, settings: { retention: "48h", waiters: 10, strict: true }, logLevel: "warn" };
    expect(envOf(sidecarOf(onceward))).toMatchObject({
      ONCEWARD_RETENTION: "48h",
      ONCEWARD_WAITERS: "10",
      ONCEWARD_STRICT: "true",
      ONCEWARD_LOG_LEVEL: "warn",
      ONCEWARD_STORE: "redis://redis.data:6379",
    });
  });

  it("take the store from a secret, which then is nowhere in the pod", () => {
    const sidecar = sidecarOf({ image: IMAGE, store: { secret: { name: "redis", key: "url" } } });
    expect(envOf(sidecar).ONCEWARD_STORE).toEqual({ secretKeyRef: { name: "redis", key: "url" } });
  });
});

describe("the user of the sidecar", () => {
  const userOf = (onceward: object, apiVersions: readonly string[] = []) => {
    const { securityContext } = sidecarOf({ ...REDIS, ...onceward }, { apiVersions });
    expect(whyNotContainer({ ...sidecarOf({ ...REDIS, ...onceward }, { apiVersions }) })).toEqual([]);
    return [securityContext.runAsUser, securityContext.runAsGroup];
  };

  it.each([
    ["auto", [], 65532],
    ["auto", OPENSHIFT, undefined],
    ["none", [], undefined],
    [1000, OPENSHIFT, 1000],
    [1_000_720_000, [], 1_000_720_000],
  ])("with runAsUser %s where the cluster knows %j is %s", (runAsUser, apiVersions, user) => {
    expect(userOf({ runAsUser }, apiVersions)).toEqual([user, user]);
  });
});

describe("an image and a Redis that are private", () => {
  it("are reached with a secret, and with a CA in a volume of one's own", () => {
    for (const transport of ["tcp", "uds"]) {
      const pod = podOf(render({ ...PRIVATE, transport }));
      const [sidecar, migrate] = pod.initContainers;
      expect(pod.imagePullSecrets).toEqual(PRIVATE.imagePullSecrets);
      expect(pod.volumes).toEqual(expect.arrayContaining(PRIVATE.extraVolumes));
      expect(sidecar.volumeMounts).toEqual(expect.arrayContaining(PRIVATE.extraVolumeMounts));
      // It is the sidecar's alone.
      expect(JSON.stringify([migrate, pod.containers])).not.toContain("/etc/ca");
    }
  });
});

const released = treeOf(LATEST_RELEASE);

describe.skipIf(released === undefined)("an umbrella chart with this library and that of the latest release", () => {
  // Template names are global, and the subchart that sorts first provides them.
  it.each([
    ["this version", ["a", "b"], "512Mi", 320],
    ["the latest release", ["b", "a"], "512Mi", 320],
  ])("gives a sidecar a limit and a heap that match, with the templates of %s", (_, names, memory, heapMiB) => {
    const chart = join(charts.path, `umbrella-${names.join("")}`);
    const writeChart = (path: string, name: string, dependencies: object[] = []) => {
      mkdirSync(join(path, "templates"), { recursive: true });
      writeFileSync(
        join(path, "Chart.yaml"),
        JSON.stringify({ apiVersion: "v2", name, version: "1.0.0", dependencies }),
      );
    };
    writeChart(chart, "umbrella");
    for (const [index, name] of names.entries()) {
      const path = join(chart, "charts", name);
      const library = join(index === 0 ? ROOT : (released?.path ?? ""), "charts/onceward-lib");
      writeChart(path, name, [{ name: "onceward-lib", version: "*", alias: "onceward" }]);
      cpSync(library, join(path, "charts/onceward-lib"), { recursive: true });
      if (index === 0) writeFileSync(join(path, "templates/service.yaml"), SERVICE.join("---\n"));
    }
    const values = { a: { onceward: REDIS, replicaCount: 1 }, b: { onceward: REDIS, replicaCount: 1 } };
    const [sidecar] = podOf(charts.render({ chart, values })).initContainers;
    expect(sidecar.resources.limits).toEqual({ memory });
    expect(envOf(sidecar).NODE_OPTIONS).toContain(`--max-old-space-size=${heapMiB}`);
  });
});

describe("a NetworkPolicy with the library's egress", () => {
  it("lets the pod reach DNS, the store and nothing else that was not said", () => {
    const onceward = {
      ...REDIS,
      egress: { redis: [{ podSelector: { matchLabels: { app: "redis" } } }], otlpPorts: [] },
    };
    const { egress } = only(render(onceward), "NetworkPolicy").spec;
    expect(egress.map(({ ports }: Manifest) => ports.map(({ port }: Manifest) => port))).toEqual([[53, 53], [6379]]);
    expect(egress[1].to).toEqual([{ podSelector: { matchLabels: { app: "redis" } } }]);
  });
});

it("mounts the encryption keys into the sidecar only, and keeps the id a string", () => {
  const { initContainers, containers, volumes } = podOf(
    render({ ...REDIS, encryption: { secret: "team-keys", keyId: "1234e567" } }),
  );
  expect(envOf(initContainers[0])).toMatchObject({
    ONCEWARD_ENCRYPTION_KEYS: "/etc/onceward/encryption/keys",
    ONCEWARD_ENCRYPTION_KEY_ID: "1234e567",
  });
  expect(volumes).toMatchObject([{ name: "onceward-encryption", secret: { secretName: "team-keys" } }]);
  expect(JSON.stringify(containers)).not.toMatch(/encryption/i);
  expect(() => render({ ...REDIS, encryption: { keyId: "1234e567" } })).toThrow("set encryption.secret");
});
