/** Runs what the charts render, with each container's own arguments, environment and files, against a real sidecar. */

import { hash } from "node:crypto";
import { once } from "node:events";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { ROOT } from "../../../scripts/support/run.ts";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { readResource } from "../../../src/telemetry/otlp/key-values.ts";
import { Variables } from "../../../src/telemetry/otlp/variables.ts";
import { authority } from "../../support/certificates.ts";
import { eventually } from "../../support/eventually.ts";
import { freshFolder, killAll } from "../../support/sidecar.ts";
import { apply } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import { SECURED } from "./support/cases.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";
import { LocalPod, type Objects } from "./support/kubelet.ts";

const charts = new Charts();
const folder = freshFolder();
afterEach(killAll);
afterAll(() => {
  charts.remove();
  folder.remove();
});

const BOUND = { timeout: 60_000, interval: 500 };
const EMBEDDED = { image: SECURED.image, store: { acknowledgePerPodScope: true } };
const local = (spec: Manifest, objects: Objects) => new LocalPod(spec, objects, folder.path);

/** New Secrets, as after a rotation of everything. */
function secretsFor(caller: string): Objects {
  const ca = authority(`CA of ${caller}`);
  const tlsSecret = (host: string) => {
    const { certificate, privateKey } = ca.issue(host);
    return { "tls.crt": certificate, "tls.key": privateKey, "ca.crt": ca.certificate };
  };
  const token = `ow_${hash("sha256", caller, "base64url")}`;
  const callers = [{ name: caller, token_sha256: hash("sha256", token), namespaces: "*", role: "caller" }];
  const [server, access] = [tlsSecret("localhost"), { "access.yaml": JSON.stringify({ callers }) }];
  return {
    ...{ "sidecar-tls": server, "clients-ca": { "ca.crt": ca.certificate }, callers: access },
    ...{ "app-token": { token }, "app-tls": tlsSecret("app") },
    ...{ "test-onceward-tls": server, "onceward-callers": access },
  };
}

function inject(objects: readonly Manifest[], given: Manifest): Manifest {
  const decision = decidePod(given, readTemplate(only(objects, "ConfigMap").data["sidecar.json"]));
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  return apply(given, decision.patch).spec;
}

function injected(sidecar: object, annotations: Record<string, string> = {}, spec: object = {}): Manifest {
  return inject(charts.render({ values: { sidecar } }), pod(spec, annotations));
}

/** Renders the shared deployment, with one embedded store, from an example in docs/reference/kubernetes.md. */
function sharedExample(name: string, edit = (yaml: string) => yaml): Manifest[] {
  const page = readFileSync(join(ROOT, "docs/reference/kubernetes.md"), "utf8");
  const [, yaml = ""] = new RegExp(`<!-- rendered: ${name} -->\n\`\`\`yaml\n([^\`]*)`).exec(page) ?? [];
  const { sidecar, shared, ...values } = parse(edit(yaml));
  return charts.render({
    values: { ...values, sidecar: { ...EMBEDDED, ...sidecar }, shared: { ...shared, replicas: 1 } },
  });
}

describe("with TLS and tokens", () => {
  it("an injected pod passes its probes and hook, and stays authenticated after a rotation", async () => {
    const sidecar = { ...SECURED, ...EMBEDDED, nativeSidecar: false };
    const running = local(injected(sidecar), secretsFor("first"));
    const { ready } = await running.start();
    const { startupProbe, livenessProbe, readinessProbe, lifecycle } = running.container("onceward");
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
      expect((await fetch(`http://${ready.ops}${httpGet.path}`)).status).toBe(200);
    }
    expect(await running.run("onceward", lifecycle.postStart.exec.command.slice(2))).toEqual({ code: 0, output: "" });
    const withoutToken = await running.run("onceward", ["whoami", "--address", "https://localhost:7600"]);
    expect(withoutToken.output).toContain("the call has no token");

    const whoami = async () => (await running.run("app", ["whoami"])).output;
    expect(await whoami()).toContain("first");
    running.update(secretsFor("second"));
    await eventually(async () => expect(await whoami()).toContain("second"), BOUND);
  });

  it("the runbook's `kubectl exec` line reaches a native sidecar over TLS", async () => {
    const running = local(injected({ ...EMBEDDED, tls: { secret: SECURED.tls.secret } }), secretsFor("first"));
    await running.start();
    expect(await running.run("onceward", ["list", "--address", "https://localhost:7600"])).toMatchObject({ code: 0 });
  });

  it("`helm test` passes for the sidecar, without the application's Secrets", async () => {
    const objects = charts.render({ values: { sidecar: { ...SECURED, ...EMBEDDED } } });
    const spec = inject(objects, only(objects, "Pod"));
    const { "app-token": _token, "app-tls": _certificate, ...secrets } = secretsFor("app");
    const running = local(spec, secrets);
    await running.start();
    expect(await running.run("check")).toEqual({ code: 0, output: "" });
  });

  it("`helm test` passes for the shared deployment, and fails with another CA", async () => {
    const objects = sharedExample("shared-access");
    const secrets = secretsFor("app");
    const shared = local(only(objects, "StatefulSet").spec.template.spec, secrets);
    await shared.start();
    const test = local(only(objects, "Pod").spec, secrets);
    test.apiPort = shared.apiPort;
    expect(await test.run("check")).toEqual({ code: 0, output: "serving\n" });
    test.update(secretsFor("other"));
    expect(await test.run("check")).toEqual({ code: 69, output: expect.stringContaining("certificate") });
  });
});

describe("the resource attributes of a sidecar", () => {
  const name = "OTEL_RESOURCE_ATTRIBUTES";
  const secrets = { own: { [name]: "team=billing" }, empty: {} };
  const fromSecret = (secret: string) => ({ secretKeyRef: { name: secret, key: name, optional: true } });

  it.each([
    [{}, {}],
    [{ extraEnv: [{ name, value: "team=billing,k8s.pod.name=mine" }] }, { team: "billing", "k8s.pod.name": "mine" }],
    [{ extraEnv: [{ name, valueFrom: fromSecret("own") }] }, { team: "billing" }],
    [{ extraEnv: [{ name, valueFrom: fromSecret("empty") }] }, {}],
    [{ envFrom: [{ secretRef: { name: "own" } }] }, { team: "billing" }],
    [{ envFrom: [{ secretRef: { name: "empty" } }] }, {}],
  ])("name the pod and keep the user's own: %j", (values, own) => {
    const environment = local(injected({ ...EMBEDDED, ...values }), secrets).environment("onceward");
    expect(readResource(new Variables(environment))).toEqual({
      "k8s.pod.name": "pod",
      "k8s.namespace.name": "default",
      ...own,
    });
  });
});

describe("an inbox", () => {
  it("in the shared deployment delivers a signed event with mutual TLS, a private CA and a token", async () => {
    const ca = authority("audit CA");
    const { certificate: cert, privateKey: key } = ca.issue("localhost");
    const secret = `whsec_${Buffer.alloc(32, 7).toString("base64")}`;
    const received: { body: string; headers: Manifest }[] = [];
    const client = ca.issue("sidecar");
    const target = createServer({ cert, key, ca: ca.certificate, requestCert: true }, async (request, response) => {
      received.push({ body: await text(request), headers: request.headers });
      response.writeHead(422).end();
    });
    await once(target.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void target.close());
    const host = `localhost:${(target.address() as AddressInfo).port}`;
    const objects = sharedExample("inbox", (yaml) => yaml.replace("audit.example", host));
    const { metadata, data } = only(objects, "ConfigMap");
    const shared = local(only(objects, "StatefulSet").spec.template.spec, {
      [metadata.name]: data,
      "audit-ca": { "audit-ca.crt": ca.certificate },
      "audit-signing": { "audit-secret": secret, "audit-token": "t0ken" },
      "audit-client": { "tls.crt": client.certificate, "tls.key": client.privateKey },
    });
    await shared.start();
    const where = ["--namespace", "shop", "--address", "127.0.0.1:7600"];
    const enqueue = ["inbox", "enqueue", "orders", "order-1", "--body", '{"cents":100}', ...where];
    expect(await shared.run("onceward", enqueue)).toMatchObject({ code: 0 });
    const { body, headers } = await eventually(() => received[0] ?? false, BOUND);
    expect(new Webhook(secret).verify(body, headers)).toEqual({ cents: 100 });
    expect(headers).toMatchObject({ authorization: "Bearer t0ken", "event-key": "order-1" });
    const dead = () => shared.run("onceward", ["inbox", "list", "--state", "dead", ...where]);
    await eventually(async () => expect((await dead()).output).toMatch(/order-1 .* DEAD +1 /), BOUND);
  });

  const file = {
    topics: [{ name: "orders", targets: ["t"] }],
    targets: { t: { url: "http://localhost", sign: "none" } },
  };
  const CONFIGURED = { ...EMBEDDED, config: { configMaps: ["settings"] } };
  const check = (spec: Manifest, settings: object = file) =>
    local(spec, { settings: { "onceward.yaml": JSON.stringify(settings) } }).run("onceward", ["config", "--check"]);
  const onVolume = (source: object) =>
    injected(CONFIGURED, { "onceward.dev/data-volume": "data" }, { volumes: [{ name: "data", ...source }] });
  /** A pod with the library's container, as in a policy or an application's own chart. */
  const byLibrary = (store: object, more: object = {}) => {
    const sidecar = { ...CONFIGURED, ...more, store: { ...EMBEDDED.store, ...store } };
    return only(charts.render({ chart: "own", values: { sidecar } }), "Pod", "own").spec;
  };
  beforeAll(() => {
    cpSync(join(charts.path, "onceward"), join(charts.path, "own"), { recursive: true });
    const template = `{{- $context := include "onceward.sidecar" . | fromYaml }}
kind: Pod
metadata: { name: own }
spec:
  containers: [{{ include "onceward.v1.sidecar" $context | fromYaml | toJson }}]
  volumes: {{ include "onceward.v1.volumes" $context | fromYamlArray | toJson }}`;
    writeFileSync(join(charts.path, "own/templates/own.yaml"), template);
  });

  it.each([
    ["the webhook's emptyDir", () => injected(CONFIGURED)],
    ["the pod's own emptyDir", () => onVolume({ emptyDir: {} })],
    ["the library's emptyDir", () => byLibrary({})],
    [
      "an ephemeral claim in extraVolumes",
      () => byLibrary({ data: { volume: "data" } }, { extraVolumes: [{ name: "data", ephemeral: {} }] }),
    ],
  ])("is rejected on %s", async (_where, spec) => {
    expect(await check(spec())).toEqual({
      code: 78,
      output: expect.stringMatching(/orders would lose.*persistent volume/),
    });
  });

  it.each([
    ["a persistent claim", () => onVolume({ persistentVolumeClaim: { claimName: "data" } })],
    [
      "a persistent claim that the chart's values name",
      () => {
        const store = { ...EMBEDDED.store, data: { volume: "data" } };
        const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
        return injected({ ...CONFIGURED, store }, {}, { volumes });
      },
    ],
    ["an emptyDir, by annotation", () => injected(CONFIGURED, { "onceward.dev/acknowledge-event-loss": "true" })],
    ["an emptyDir, by value", () => byLibrary({ acknowledgeEventLoss: true })],
  ])("is allowed on %s", async (_where, spec) => {
    expect(await check(spec())).toMatchObject({ code: 0 });
  });

  it("needs the ports of its targets if there is a NetworkPolicy", () => {
    const shared = { enabled: true, access: { secret: "callers" }, replicas: 1, config: { file } };
    const values = { mode: "none", sidecar: EMBEDDED, shared, networkPolicy: { enabled: true } };
    expect(charts.template({ values }).stderr).toContain("sidecar.egress.targetPorts");
    const egress = { targetPorts: [8443], targets: [{ podSelector: {} }] };
    const objects = charts.render({ values: { ...values, sidecar: { ...EMBEDDED, egress } } });
    const rule = { ports: [{ port: 8443, protocol: "TCP" }], to: egress.targets };
    expect(only(objects, "NetworkPolicy").spec.egress).toContainEqual(rule);
  });

  describe("with an outbox", () => {
    const withOutbox = { ...file, outbox: { url: "env:SHOP_URL", topics: ["orders"] } };
    const withUrl = { extraEnv: [{ name: "SHOP_URL", value: "postgres://relay@db.example/shop" }] };
    const claims = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
    const byInjector = (annotations: Record<string, string>) =>
      injected({ ...CONFIGURED, ...withUrl }, annotations, { volumes: claims });

    it.each([
      ["injector", () => byInjector({ "onceward.dev/data-volume": "data" })],
      ["library", () => byLibrary({ data: { volume: "data" } }, { ...withUrl, extraVolumes: claims })],
    ])("is allowed on the %s's persistent claim", async (_chart, spec) => {
      expect(await check(spec(), withOutbox)).toMatchObject({ code: 0 });
    });

    it.each([
      ["injector", () => byInjector({ "onceward.dev/acknowledge-event-loss": "true" })],
      ["library", () => byLibrary({ acknowledgeEventLoss: true }, withUrl)],
    ])("is rejected on the %s's emptyDir, even if the loss is acknowledged", async (_chart, spec) => {
      const output = expect.stringMatching(/outbox.*deleted with the pod/);
      expect(await check(spec(), withOutbox)).toEqual({ code: 78, output });
    });

    it("needs the port of its database if there is a NetworkPolicy", () => {
      const valuesWith = (postgresPorts: readonly number[]) => ({
        mode: "none",
        sidecar: { ...EMBEDDED, egress: { targetPorts: [8443], postgresPorts } },
        shared: { enabled: true, access: { secret: "callers" }, replicas: 1, config: { file: withOutbox } },
        networkPolicy: { enabled: true },
      });
      expect(charts.template({ values: valuesWith([]) }).stderr).toContain("sidecar.egress.postgresPorts");
      const { egress } = only(charts.render({ values: valuesWith([6432]) }), "NetworkPolicy").spec;
      expect(egress).toContainEqual({ ports: [{ port: 6432, protocol: "TCP" }] });
    });
  });
});
