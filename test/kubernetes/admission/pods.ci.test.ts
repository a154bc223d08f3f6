/** Sends pods through a real API server with the release's chart in both modes, each for its own namespaces. */

import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { parse } from "yaml";
import { PARTS } from "../../../scripts/support/release.ts";
import { ANNOTATIONS, TUNING } from "../../../src/injector/annotations.ts";
import { page } from "../../docs/followed.ts";
import { authority, CERTIFICATE, KEY } from "../../support/certificates.ts";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";
import { PASSWORD, PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { killAll } from "../../support/sidecar.ts";
import { PRIVATE, SECURED } from "../chart/support/cases.ts";
import type { Manifest } from "../chart/support/helm.ts";
import { ALLOWS_LINUX, EXCLUDES_LINUX } from "../injector/placements.ts";
import { APP, INJECTED, pod } from "../injector/pods.ts";
import { Cluster, SOON } from "./support/cluster.ts";
import { LocalNode } from "./support/node.ts";

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const MODES = ["webhook", "policy"] as const;
type Mode = (typeof MODES)[number];
const SIDECAR = { image: SECURED.image, store: { url: "redis://redis.data:6379" } };
const ENABLED = { "onceward.dev/inject": "enabled" };

const cluster = new Cluster();
const node = new LocalNode(cluster);

/** A mode's namespaces: one without the label, one with it, and one that enforces the restricted standard. */
const namespacesOf = (mode: Mode) => [mode, `${mode}-all`, `${mode}-restricted`] as const;

let archive = "";
let revision = 0;
/** Installs or upgrades one release per mode, and waits until new pods get these values. */
async function installBoth(sidecar: object = {}): Promise<void> {
  const image = { ...SIDECAR.image, tag: `r${++revision}` };
  for (const mode of MODES) {
    const others = MODES.filter((one) => one !== mode).flatMap(namespacesOf);
    const excludedNamespaces = ["default", "onceward", ...others];
    cluster.write("values.json", {
      mode,
      excludedNamespaces,
      injector: { replicas: 1 },
      oneEnvironment: true,
      sidecar: { ...SIDECAR, ...sidecar, image },
    });
    await cluster.sh(`helm upgrade --install ${mode} ${archive} -n onceward -f values.json`);
  }
  await cluster.sh("kubectl rollout status deployment webhook-onceward-injector -n onceward");
  for (const mode of MODES) {
    await eventually(async () => expect(sidecarOf(await admitted(mode, pod())).image).toMatch(`:${image.tag}`), SOON);
  }
}

beforeAll(async () => {
  const out = join(cluster.folder, "release");
  archive = join(out, (await PARTS.charts?.pack(out))?.at(-1) ?? "");
  await cluster.start();
  node.start();
  await cluster.addNamespace("onceward", ENABLED);
  for (const [plain, all, restricted] of MODES.map(namespacesOf)) {
    await cluster.addNamespace(plain);
    await cluster.addNamespace(all, ENABLED);
    await cluster.addNamespace(restricted, { "pod-security.kubernetes.io/enforce": "restricted" });
  }
  await installBoth();
  // The API server loads each policy and binding separately.
  await eventually(async () => {
    expect(await fate("policy-all", withLabel())).toBe("injected");
    expect(await fate("policy", withLabel("enabled", { hostNetwork: true }))).toMatch(/^rejected/);
    for (const [namespace, label] of [["policy", "enabled"], ["policy-all"]] as const) {
      expect(await fate(namespace, withLabel(label, {}, { "onceward.dev/x": "" }))).toMatch(/^rejected/);
    }
    for (const mode of MODES) expect(await fate(mode, withLabel("true"))).toMatch(/^rejected/);
  }, SOON);
});

afterAll(async () => {
  await node.stop();
  await cluster.stop();
  await killAll();
});

function withLabel(label?: string, spec?: object, annotations: object = {}): Manifest {
  return { ...pod(spec), metadata: { name: "app", annotations, labels: label && { "onceward.dev/inject": label } } };
}

/** Removes the fields that no Kubernetes knows. */
const known = (value: Manifest): Manifest =>
  JSON.parse(JSON.stringify(value, (name, inner) => (/^(future|ours|x\/y)$/.test(name) ? undefined : inner)));
const sidecarOf = ({ spec }: Manifest): Manifest =>
  [...(spec.initContainers ?? []), ...spec.containers].find(({ name }) => name === "onceward");
const marked = (list: readonly Manifest[] = []) =>
  list.map(({ name, restartPolicy }) => (restartPolicy === "Always" ? `${name}*` : name));

async function fate(namespace: string, given: Manifest): Promise<string> {
  const { ok, body } = await cluster.admit(given, namespace);
  if (!ok) return `rejected: ${body.message}`;
  return sidecarOf(body) === undefined ? "left" : "injected";
}

async function admitted(namespace: string, given: Manifest): Promise<Manifest> {
  const { ok, body } = await cluster.admit(
    known({ ...given, metadata: { name: "app", ...given.metadata } }),
    namespace,
  );
  if (!ok) throw new Error(body.message);
  return body;
}

it.each(INJECTED)("the webhook makes a valid pod: $name", async ({ pod: given, inits, containers, warnings = [] }) => {
  const { spec, metadata } = await admitted("webhook-all", given);
  expect([marked(spec.initContainers), marked(spec.containers)]).toEqual([inits, containers]);
  const recorded = metadata.annotations["onceward.dev/warnings"]?.split("\n") ?? [];
  expect(recorded).toEqual(warnings.map((words) => expect.stringContaining(words)));
});

describe.each(MODES)("mode %s", (mode) => {
  const [plain, all, restricted] = namespacesOf(mode);

  it.each([
    [plain, "enabled", "injected"],
    [plain, undefined, "left"],
    [plain, "false", "left"],
    [all, "true", "injected"],
    [all, undefined, "injected"],
    [all, "disabled", "left"],
    [all, "enabled", "injected"],
    ["kube-system", "enabled", "left"],
    ["onceward", "enabled", "left"],
  ])("in %s, a pod labelled %s is %s", async (namespace, label, expected) => {
    expect(await fate(namespace, withLabel(label))).toBe(expected);
  });

  it.each([
    ["true", {}, /^rejected: .*is "true".*write enabled or disabled/],
    ["Enabled", {}, /^rejected: .*write enabled or disabled/],
    [undefined, { "onceward.dev/inject": "enabled" }, /^rejected: .*annotation onceward.dev\/inject .*add the label/],
    [undefined, { "onceward.dev/guarded-port": "http" }, /^left/],
    [undefined, { "onceward.dev/inject": "false", "onceward.dev/guarded-port": "http" }, /^left/],
    ["disabled", { "onceward.dev/guarded-port": "http" }, /^left/],
    [undefined, { "onceward.dev/log-level": "warn", "onceward.dev/status": "{}" }, /^left/],
  ])("handles a pod that no label selects: label %s, annotations %j", async (label, annotations, expected) => {
    expect(await fate(plain, withLabel(label, {}, annotations))).toMatch(expected);
  });

  it("warns about annotated pods without a label, except in a namespace that opts out", async () => {
    const label = (value: string | null) =>
      cluster.call("PATCH", `/api/v1/namespaces/${plain}`, { metadata: { labels: { "onceward.dev/inject": value } } });
    const annotated = withLabel(undefined, {}, { "onceward.dev/guarded-port": "http" });
    const warnings = async () => (await cluster.admit(annotated, plain)).warnings;
    expect(await warnings()).toMatch(/guarded-port but no sidecar: add the label/);
    await label("disabled");
    await expect.poll(warnings, SOON).toBe("");
    expect((await label("true")).warnings).toContain("only the label onceward.dev/inject: enabled");
    expect((await label(null)).warnings).toBe("");
  });

  it("warns about a label or an annotation on a workload instead of its pods", async () => {
    const warningsFor = async (outer: object, inner: Manifest) => {
      const template = { metadata: { ...inner, labels: { app: "a", ...inner.labels } }, spec: { containers: [APP] } };
      const spec = { selector: { matchLabels: { app: "a" } }, template };
      const deployment = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "a", ...outer }, spec };
      const { ok, warnings } = await cluster.admit(deployment, plain);
      return ok ? warnings : "rejected";
    };
    for (const given of [{ labels: ENABLED }, { annotations: { "onceward.dev/guarded-port": "http" } }]) {
      expect(await warningsFor(given, {})).toContain("move them to the metadata of the pod template");
      expect([await warningsFor(given, given), await warningsFor({}, given)]).toEqual(["", ""]);
    }
    expect(await warningsFor({}, {})).toBe("");
  });

  it.each<readonly [string, object, string]>([
    ["uses the host network", { hostNetwork: true }, "hostNetwork"],
    ["is for Windows", { os: { name: "windows" } }, "Linux only"],
    ...Object.entries(EXCLUDES_LINUX).map(([what, spec]) => [what, spec, "Linux only"] as const),
  ])("rejects a pod that %s if it asks, and otherwise records the reason", async (_what, spec, reason) => {
    expect(await fate(plain, withLabel("enabled", spec))).toMatch(new RegExp(`^rejected: .*${reason}`));
    expect(await fate(all, withLabel(undefined, spec, { "onceward.dev/log-level": "warn" }))).toMatch(
      new RegExp(`^rejected: .*${reason}`),
    );
    const skipped = await admitted(all, withLabel(undefined, spec));
    expect(sidecarOf(skipped)).toBeUndefined();
    expect(skipped.spec.containers[0].env).toBeUndefined();
    expect(skipped.metadata.annotations).toEqual({ "onceward.dev/warnings": expect.stringContaining(reason) });
  });

  it.each(Object.entries(ALLOWS_LINUX))("injects a pod that %s", async (_what, spec) => {
    expect(await fate(plain, withLabel("enabled", spec))).toBe("injected");
  });

  const http = { containers: [{ ...APP, ports: [{ name: "http", containerPort: 8080 }] }] };
  const own = { initContainers: [{ name: "onceward", image: "mine", restartPolicy: "Always" }] };
  it.each([
    ["an invalid value", http, { "store-secret": "Not a name" }],
    ["an invalid deployment name", http, { deployment: "prod shop" }],
    ["a port that does not exist", http, { "guarded-port": "web" }],
    ["a misspelled annotation", http, { "guarded-prot": "http" }],
    ["a scope without a guard", http, { "http-scope": "shared" }],
    ["an annotation and its own sidecar", { ...http, ...own }, { "guarded-port": "http" }],
  ])("rejects a pod with %s, by whichever label it is selected", async (_what, spec, options) => {
    const annotations = Object.fromEntries(
      Object.entries(options).map(([name, text]) => [`onceward.dev/${name}`, text]),
    );
    const reason = new RegExp(`^rejected: .*${Object.keys(annotations)[0]}`);
    expect(await fate(plain, withLabel("enabled", spec, annotations))).toMatch(reason);
    expect(await fate(all, withLabel(undefined, spec, annotations))).toMatch(reason);
  });

  it("accepts a pod's own sidecar, but not an init container that only has its name", async () => {
    expect(sidecarOf(await admitted(plain, pod(own))).image).toBe("mine");
    const tuned = withLabel(undefined, own, { "onceward.dev/memory-limit": "1Gi" });
    for (const namespace of [plain, all]) expect(sidecarOf(await admitted(namespace, tuned)).image).toBe("mine");
    expect(await fate(plain, pod({ initContainers: [{ name: "onceward", image: "mine" }] }))).toMatch(
      /is not a sidecar/,
    );
  });

  it("leaves a copy of an injected pod unchanged, and rejects one that asks for more", async () => {
    const { spec, metadata } = await admitted(plain, pod(http));
    const copy = {
      ...pod(),
      spec,
      metadata: { name: "copy", labels: metadata.labels, annotations: metadata.annotations },
    };
    expect((await admitted(plain, copy)).spec).toEqual(spec);
    copy.metadata.annotations["onceward.dev/guarded-port"] = "http";
    expect(await fate(plain, copy)).toMatch(/^rejected: .*annotation/);
  });

  it("names the deployment only of a pod with that annotation", async () => {
    const namesIn = (one: Manifest) =>
      sidecarOf(one).env.filter(({ name }: Manifest) => name === "ONCEWARD_DEPLOYMENT");
    const named = await admitted(plain, pod({}, { "onceward.dev/deployment": "prod/shop\n" }));
    expect(namesIn(named)).toMatchObject([{ value: "prod/shop" }]);
    expect(named.metadata.annotations["onceward.dev/warnings"]).toBeUndefined();
    expect(namesIn(await admitted(plain, pod()))).toEqual([]);
  });

  it("leaves a kubelet's mirror pod", async () => {
    const mirror = withLabel("enabled", { nodeName: "node" }, { "kubernetes.io/config.mirror": "x" });
    expect(await fate(plain, mirror)).toBe("left");
  });

  it("checks the store for readiness only in a pod that asks", async () => {
    const path = async (label?: string) => sidecarOf(await admitted(all, withLabel(label))).readinessProbe.httpGet.path;
    expect([await path("enabled"), await path()]).toEqual(["/readyz?mode=startup", "/livez"]);
  });

  it("keeps a restricted pod restricted", async () => {
    const securityContext = {
      ...{ allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      ...{ seccompProfile: { type: "RuntimeDefault" }, runAsNonRoot: true },
    };
    expect(await fate(restricted, pod({ containers: [{ ...APP, securityContext }] }))).toBe("injected");
    expect(await fate(restricted, pod())).toContain("violates PodSecurity");
  });

  it("keeps a pod with pod-level resources valid, and gives its sidecar the smaller heap", async () => {
    const containers = [{ ...APP, resources: { requests: { memory: "256Mi" } } }];
    const sidecar = sidecarOf(await admitted(plain, pod({ containers, resources: { limits: { memory: "256Mi" } } })));
    expect(sidecar.resources).toEqual({});
    const value = "--max-semi-space-size=16 --max-old-space-size=160";
    expect(sidecar.env).toContainEqual({ name: "NODE_OPTIONS", value });
  });

  it("warns if a Guaranteed pod becomes Burstable", async () => {
    const containers = [{ ...APP, resources: { limits: { cpu: 1, memory: "1Gi" } } }];
    const { metadata, status } = await admitted(plain, pod({ containers }));
    expect(status.qosClass).toBe("Burstable");
    expect(metadata.annotations["onceward.dev/warnings"]).toContain("from Guaranteed to Burstable");
  });
});

it("mode policy rejects an annotation on which protection depends, and warns about the others", async () => {
  for (const name of Object.keys(ANNOTATIONS).filter((one) => one !== "deployment")) {
    const { ok, body } = await cluster.admit(
      withLabel(undefined, {}, { [`onceward.dev/${name}`]: "mine" }),
      "policy-all",
    );
    expect(ok, name).toBe(TUNING.includes(name));
    const message = ok ? body.metadata.annotations["onceward.dev/warnings"] : body.message;
    expect(message).toMatch(new RegExp(`onceward.dev/${name}.*mode webhook`));
  }
  expect(await fate("policy", pod({}, { "onceward.dev/store": SIDECAR.store.url }))).toBe("injected");
});

it("resource annotations give a valid pod, in which the defaults yield", async () => {
  const resourcesWith = async (annotations: Record<string, string>) =>
    sidecarOf(await admitted("webhook", pod({}, annotations))).resources;
  expect(await resourcesWith({})).toMatchObject({ limits: { memory: "512Mi" } });
  expect(await resourcesWith({ "onceward.dev/memory-request": "1Gi" })).toMatchObject({
    limits: { memory: "1Gi" },
  });
  expect(await resourcesWith({ "onceward.dev/cpu-limit": "10m" })).toMatchObject({ requests: { cpu: "10m" } });
});

describe("with a later webhook", () => {
  /** Adds a webhook that sorts after ours, and patches each pod once. */
  async function addWebhook(patch: readonly object[]): Promise<void> {
    const server = createServer({ cert: CERTIFICATE, key: KEY }, async (incoming, outgoing) => {
      const { request, ...review }: Manifest = await json(incoming);
      const encoded = Buffer.from(JSON.stringify(patch)).toString("base64");
      const response = { uid: request.uid, allowed: true, patchType: "JSONPatch", patch: encoded };
      outgoing.setHeader("content-type", "application/json").end(JSON.stringify({ ...review, response }));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const path = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations";
    const webhook = {
      ...{ name: "mesh.example.com", admissionReviewVersions: ["v1"], sideEffects: "None" },
      clientConfig: { url: `https://127.0.0.1:${port}`, caBundle: btoa(CERTIFICATE) },
      objectSelector: { matchLabels: { mesh: `${port}` } },
      rules: [{ operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["pods"] }],
    };
    await cluster.call("POST", path, { metadata: { name: `zz-${port}` }, webhooks: [webhook] });
    meshed = { ...pod(), metadata: { name: "app", labels: { ...ENABLED, mesh: `${port}` } } };
    onTestFinished(() => void server.close());
  }
  let meshed: Manifest;

  it.each(MODES)("mode %s gives the address to the containers that it adds", async (mode) => {
    await addWebhook([
      { op: "add", path: "/spec/initContainers/0", value: { name: "before", image: "mesh" } },
      { op: "add", path: "/spec/initContainers/-", value: { name: "after", image: "mesh" } },
      { op: "add", path: "/spec/containers/-", value: { name: "helper", image: "mesh" } },
    ]);
    const addresses = async () => {
      const { initContainers, containers } = (await admitted(mode, meshed)).spec;
      const count = (env: Manifest[]) => env.filter(({ name }) => name === "ONCEWARD_ADDRESS").length;
      return [...initContainers, ...containers].map(({ name, env = [] }) => `${name} ${count(env)}`);
    };
    await expect.poll(addresses, SOON).toEqual(["before 0", "onceward 0", "after 1", "app 1", "helper 1"]);
  });

  it("restores restartPolicy in mode webhook, and rejects the pod in mode policy", async () => {
    await addWebhook([{ op: "remove", path: "/spec/initContainers/0/restartPolicy" }]);
    await expect.poll(() => fate("policy", meshed), SOON).toMatch(/^rejected: .*restartPolicy/);
    const repaired = await admitted("webhook", meshed);
    expect(repaired.metadata.annotations["onceward.dev/warnings"]).toContain("removed restartPolicy");
    expect(sidecarOf(repaired).restartPolicy).toBe("Always");
  });
});

describe("the policy and the webhook make the same pods", () => {
  const extraEnv = [
    { name: "X", value: `"\\\n<é` },
    { name: "N", value: 1 },
    { name: "E", value: null },
  ];
  const resources = { limits: { cpu: 1, memory: 2 ** 30 } };
  it.each([
    ["by default", undefined],
    ["with TLS, a registry and numbers as values", { ...PRIVATE, ...SECURED, extraEnv, resources, readiness: "store" }],
    [
      "with an ordinary container, a socket and volumes",
      {
        nativeSidecar: false,
        transport: "uds",
        observations: { enabled: true },
        store: { acknowledgePerPodScope: true },
      },
    ],
  ])("%s", async (_what, sidecar) => {
    if (sidecar !== undefined) await installBoth(sidecar);
    const comparable = async (namespace: string, given: Manifest) => {
      const { spec, metadata } = await admitted(namespace, {
        ...given,
        spec: { ...given.spec, automountServiceAccountToken: false },
      });
      const { "onceward.dev/status": status, "onceward.dev/warnings": _, ...annotations } = metadata.annotations;
      expect(status).toContain('"version"');
      // The order of these lists has no effect.
      const sidecar = sidecarOf({ spec });
      for (const list of [spec.volumes, sidecar.volumeMounts, sidecar.env])
        list?.sort((a: Manifest, b: Manifest) => a.name.localeCompare(b.name));
      return { spec, annotations, labels: metadata.labels };
    };
    for (const { name, pod: given } of INJECTED.filter((one) => !one.pod.metadata.annotations)) {
      expect(await comparable("policy-all", given), name).toEqual(await comparable("webhook-all", given));
    }
  });
});

it("a limit and a heap that equal the defaults stay as the user set them", async () => {
  await installBoth({ resources: { limits: { memory: "512Mi" } }, heapMiB: 320 });
  const heap = { name: "NODE_OPTIONS", value: "--max-semi-space-size=32 --max-old-space-size=320" };
  for (const mode of MODES) {
    const { env } = sidecarOf(await admitted(mode, pod({ resources: { limits: { memory: "2Gi" } } })));
    expect(env, mode).toContainEqual(heap);
  }
  const annotations = { "onceward.dev/memory-request": "300Mi", "onceward.dev/cpu-limit": "25m" };
  const { resources, env } = sidecarOf(await admitted("webhook", pod({}, annotations)));
  expect(resources.limits.memory).toBe("512Mi");
  expect(env).toContainEqual(heap);
});

it("the sidecars of both modes share records in the PostgreSQL that the guide shows", async () => {
  const [ca, port] = [authority("ca"), await reservePort()];
  const [identity, client] = [ca.issue("localhost"), ca.issue(ROLE)];
  const postgres = await PostgresServer.start({ port, settings: ["fsync = off"] });
  onTestFinished(() => postgres.remove());
  const files = { ca: ca.certificate, cert: identity.certificate, key: identity.privateKey };
  const settings = Object.entries(files).map(([name, text]) => `ssl_${name}_file = '${postgres.file(name, text)}'`);
  postgres.configure("ssl = on", ...settings);
  postgres.allow("local all admin trust", "hostssl all all 127.0.0.1/32 scram-sha-256 clientcert=verify-full");
  await postgres.reload();
  node.addresses["onceward@db.data/onceward"] = `${ROLE}@localhost:${port}/${await postgres.newDatabase()}`;
  const secrets = {
    "db-login": { password: PASSWORD },
    "db-ca": { "ca.crt": ca.certificate },
    "db-client": { "tls.crt": client.certificate, "tls.key": client.privateKey },
  };
  await installBoth(
    parse(/rendered: postgres -->\n```yaml([^`]*)/.exec(page("docs/reference/kubernetes.md"))?.[1] ?? "").sidecar,
  );
  for (const mode of MODES) {
    for (const [name, stringData] of Object.entries(secrets)) {
      await cluster.call("POST", `/api/v1/namespaces/${mode}/secrets`, { metadata: { name }, stringData });
    }
    await cluster.call("POST", `/api/v1/namespaces/${mode}/pods`, known(withLabel("enabled")));
  }
  for (const mode of MODES) {
    const { local, process } = await node.pod(mode, ENABLED);
    await eventually(async () => (await fetch(`http://${process.ready.ops}/readyz`)).ok, SOON);
    const { output } = await local.run("app", ["run", "nightly", "-o", "job", "--", "echo", mode]);
    expect(output).toMatch(/^webhook$/m);
    await cluster.call("DELETE", `/api/v1/namespaces/${mode}/pods/app`);
  }
});
