import { afterAll, describe, expect, it } from "vitest";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { apply, type Json } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import { SECURED } from "./support/cases.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const SIDECAR = { image: SECURED.image, store: SECURED.store };
const ANNOTATED = {
  "onceward.dev/tls-secret": "sidecar-tls",
  "onceward.dev/client-ca-secret": "clients-ca",
  "onceward.dev/access-secret": "callers",
  "onceward.dev/caller-token-secret": "app-token",
  "onceward.dev/caller-certificate-secret": "app-tls",
};

const templateOf = (sidecar: object) =>
  readTemplate(only(charts.render({ values: { sidecar } }), "ConfigMap").data["sidecar.json"]);
const [open, secured] = [templateOf(SIDECAR), templateOf(SECURED)];

function inject(given: Json, template = open): Manifest {
  const decision = decidePod(given, template);
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  return apply(given, decision.patch).spec;
}

/** Sorts the lists whose order has no effect here. */
function sorted(spec: Manifest): Manifest {
  const isUnordered = (name: string) => ["env", "volumes", "volumeMounts"].includes(name);
  const byName = (a: Manifest, b: Manifest) => a.name.localeCompare(b.name);
  return JSON.parse(JSON.stringify(spec, (name, value) => (isUnordered(name) ? value.toSorted(byName) : value)));
}

const variablesOf = ({ env }: Manifest) => Object.fromEntries(env.map(({ name, value }: Manifest) => [name, value]));

describe("a pod with TLS and access control", () => {
  it.each([{}, { "onceward.dev/transport": "uds" }, { "onceward.dev/native-sidecar": "false" }])(
    "is the same by annotations as by values: %j",
    (more) => {
      expect(sorted(inject(pod({}, { ...ANNOTATED, ...more })))).toEqual(sorted(inject(pod({}, more), secured)));
    },
  );

  it("gives the application its credentials and the CA, but not the sidecar's key or access file", () => {
    const { containers, volumes } = inject(pod({}, ANNOTATED));
    expect(variablesOf(containers[0])).toEqual({
      ONCEWARD_ADDRESS: "https://localhost:7600",
      ONCEWARD_CALLER_CA: "/etc/onceward/caller-ca/ca.crt",
      ONCEWARD_TOKEN_FILE: "/etc/onceward/caller-token/token",
      ONCEWARD_CALLER_CERTIFICATE: "/etc/onceward/caller-certificate/tls.crt",
      ONCEWARD_CALLER_PRIVATE_KEY: "/etc/onceward/caller-certificate/tls.key",
    });
    const visible = containers[0].volumeMounts.flatMap((mount: Manifest) => {
      const { secret } = volumes.find(({ name }: Manifest) => name === mount.name);
      return secret.items.map(({ key }: Manifest) => `${secret.secretName}/${key}`);
    });
    expect(visible).toEqual(["sidecar-tls/ca.crt", "app-token/token", "app-tls/tls.crt", "app-tls/tls.key"]);
  });

  it("gives no credentials to a container that sets its own address", () => {
    const own = { name: "app", image: "app:1", env: [{ name: "ONCEWARD_ADDRESS", value: "https://other:7600" }] };
    expect(inject(pod({ containers: [own] }), secured).containers).toEqual([own]);
  });

  it("replaces a Secret from the values with the one in its annotation", () => {
    const { volumes } = inject(pod({}, { "onceward.dev/tls-secret": "mine" }), secured);
    const secrets = volumes.map(({ secret }: Manifest) => secret.secretName).toSorted();
    expect(secrets).toEqual(["app-tls", "app-token", "callers", "clients-ca", "mine", "mine"]);
  });

  it("is rejected with a client CA but no certificate", () => {
    expect(decidePod(pod({}, { "onceward.dev/client-ca-secret": "clients-ca" }), open)).toEqual({
      kind: "refuse",
      why: expect.stringContaining("add the annotation onceward.dev/tls-secret"),
    });
  });

  it("is still rejected on the host network without a Unix socket", () => {
    expect(decidePod(pod({ hostNetwork: true }), secured).kind).toBe("refuse");
  });
});

describe("the shared deployment", () => {
  const render = (shared: object, sidecar: object = SIDECAR) =>
    charts.render({ values: { mode: "none", sidecar, shared: { enabled: true, ...shared } } });
  const secretsOf = ({ volumes }: Manifest) => volumes.map(({ secret }: Manifest) => secret.secretName);

  it("gets a certificate for its Service from cert-manager, and `helm test` verifies it", () => {
    const issuerRef = { name: "internal", kind: "ClusterIssuer" };
    const objects = render({ tls: { issuerRef, dnsNames: ["onceward.example"] }, access: { secret: "callers" } });
    const { spec } = only(objects, "Certificate");
    const test = only(objects, "Pod").spec;
    expect(spec).toMatchObject({ issuerRef, secretName: "test-onceward-tls" });
    expect(spec.dnsNames).toEqual(expect.arrayContaining(["test-onceward.onceward.svc", "onceward.example"]));
    expect(test.containers[0].args.at(-1)).toBe("https://test-onceward.onceward.svc:7600");
    expect([secretsOf(only(objects, "Deployment").spec.template.spec), secretsOf(test)]).toEqual([
      [spec.secretName, "callers"],
      [spec.secretName],
    ]);
    expect(only(objects, "Service").spec.ports[0].appProtocol).toBe("https");
  });

  it("inherits the sidecars' access control, but needs none of the application's Secrets", () => {
    const { spec } = only(render({ tls: { secret: "shared-tls" } }, SECURED), "Deployment").spec.template;
    expect(secretsOf(spec)).toEqual(["shared-tls", "clients-ca", "callers"]);
  });
});

describe("Helm", () => {
  it.each([
    ["a client CA without TLS", { sidecar: { ...SIDECAR, tls: { clientCaSecret: "ca" } } }, "set tls.secret"],
    [
      "a shared client CA without TLS",
      { sidecar: SIDECAR, shared: { enabled: true, tls: { clientCaSecret: "ca" } } },
      "set tls.secret",
    ],
    [
      "an access file that is set twice",
      { sidecar: { ...SECURED, extraEnv: [{ name: "ONCEWARD_ACCESS", value: "/a" }] } },
      "ONCEWARD_ACCESS is already set",
    ],
    ["a Secret written as name/key", { sidecar: { ...SIDECAR, access: { secret: "callers/file" } } }, "access"],
  ])("rejects %s", (_what, values, message) => {
    expect(charts.template({ values })).toMatchObject({ ok: false, stderr: expect.stringContaining(message) });
  });
});
