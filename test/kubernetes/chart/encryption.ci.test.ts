import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { loadSettings } from "../../../src/config/load.ts";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { page } from "../../docs/followed.ts";
import { apply } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const SIDECAR = { image: { repository: "registry.example/onceward" }, store: { secret: { name: "onceward-store" } } };
const [, SHOWN = ""] = /rendered: encryption -->\n```yaml\n(.*?)```/s.exec(page("docs/reference/kubernetes.md")) ?? [];
const ENCRYPTED = { ...SIDECAR, ...parse(SHOWN).sidecar };
const SECRET = "onceward.dev/encryption-secret";
const KEY_ID = "onceward.dev/encryption-key-id";

const render = (sidecar: object, encryption = {}) =>
  charts.render({ values: { sidecar, shared: { enabled: true, access: { secret: "callers" }, encryption } } });
const templateOf = (objects: Manifest[]) => readTemplate(only(objects, "ConfigMap").data["sidecar.json"]);
const sharedOf = (objects: Manifest[]) => only(objects, "Deployment", "test-onceward").spec.template.spec;
const [plain, encrypted] = [templateOf(render(SIDECAR)), templateOf(render(ENCRYPTED))];

function inject(annotations: Record<string, string>, template = encrypted): Manifest {
  const given = pod({}, annotations);
  const decision = decidePod(given, template);
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  return apply(given, decision.patch).spec;
}

/** The Secret and key behind the path that the sidecar reads, and the id that it encrypts with. */
function encryptionOf({ initContainers = [], containers, volumes }: Manifest) {
  const { env, volumeMounts } = [...initContainers, ...containers].find(({ name }) => name === "onceward");
  const { settings } = loadSettings(Object.fromEntries(env.map(({ name, value }: Manifest) => [name, value])));
  const mount = volumeMounts.find(({ mountPath }: Manifest) => settings.encryption_keys === `${mountPath}/keys`);
  const { secret } = volumes.find(({ name }: Manifest) => name === mount.name);
  expect([mount.readOnly, secret.items]).toEqual([true, [{ key: "keys", path: "keys" }]]);
  return [secret.secretName, settings.encryption_key_id];
}

describe("an injected pod", () => {
  it.each([
    [{}, "onceward-keys", "00c0ffee"],
    [{ "onceward.dev/native-sidecar": "false", "onceward.dev/transport": "uds" }, "onceward-keys", "00c0ffee"],
    [{ "onceward.dev/store": "embedded" }, "onceward-keys", "00c0ffee"],
    [{ [SECRET]: "team" }, "team", "00c0ffee"],
    [{ [KEY_ID]: "00123456" }, "onceward-keys", "00123456"],
    [{ [SECRET]: "team", [KEY_ID]: "1234e567" }, "team", "1234e567"],
  ])("inherits what its annotations do not set: %j", (annotations, secret, id) => {
    expect(encryptionOf(inject(annotations))).toEqual([secret, id]);
  });

  it("can encrypt by annotations alone, and its application does not get the keys", () => {
    const spec = inject({ [SECRET]: "team", [KEY_ID]: "12345678" }, plain);
    expect(encryptionOf(spec)).toEqual(["team", "12345678"]);
    expect(JSON.stringify([spec.containers, inject({}).containers])).not.toMatch(/encryption/i);
  });

  it("can have the key file without an id, as the first step on an existing store", () => {
    expect(encryptionOf(inject({ [SECRET]: "team" }, plain))).toEqual(["team", ""]);
  });

  it.each([
    [{ [KEY_ID]: "12345678" }, plain, `add the annotation ${SECRET}`],
    [{ [KEY_ID]: "" }, encrypted, "cannot turn encryption off"],
    [{ [SECRET]: "" }, encrypted, "must be the name of a secret"],
    [{ [KEY_ID]: "42798" }, encrypted, "8 hexadecimal digits"],
    [{ "onceward.dev/encrypt": "true" }, plain, "not a known annotation"],
  ])("is rejected with %j", (annotations, template, fix) => {
    expect(decidePod(pod({}, annotations), template)).toEqual({ kind: "refuse", why: expect.stringContaining(fix) });
  });
});

describe("the chart", () => {
  it.each(["00123456", "1234e567"])("keeps the id %s a string, and creates no keys", (keyId) => {
    const objects = render({ ...SIDECAR, encryption: { secret: "keys", keyId } });
    expect(encryptionOf(sharedOf(objects))).toEqual(["keys", keyId]);
    expect(encryptionOf(inject({}, templateOf(objects)))).toEqual(["keys", keyId]);
    expect(only(objects, "Secret").type).toBe("kubernetes.io/tls");
  });

  it.each([
    [{ secret: "team" }, "team", "00c0ffee"],
    [{ keyId: "12345678" }, "onceward-keys", "12345678"],
  ])("lets the shared deployment inherit what %j does not set", (own, secret, id) => {
    expect(encryptionOf(sharedOf(render(ENCRYPTED, own)))).toEqual([secret, id]);
  });

  it("renders without these values, as after helm upgrade --reuse-values", () => {
    const values = {
      sidecar: { ...SIDECAR, encryption: null },
      shared: { enabled: true, access: { secret: "callers" }, encryption: null },
    };
    expect(JSON.stringify(sharedOf(charts.render({ values })))).not.toMatch(/encryption/i);
  });

  const emptyId = [{ name: "ONCEWARD_ENCRYPTION_KEY_ID", value: "" }];
  it.each([
    ["an id without a Secret", { encryption: { keyId: "00c0ffee" } }, {}, "set encryption.secret"],
    ["a shared id without a Secret", {}, { keyId: "00c0ffee" }, "set encryption.secret"],
    ["an id that YAML read as a number", { encryption: { secret: "keys", keyId: 42798 } }, {}, "in quotes"],
    ["an id that YAML read as zero", { encryption: { secret: "keys", keyId: 0 } }, {}, "in quotes"],
    ["a shared id that YAML read as zero", {}, { secret: "keys", keyId: 0 }, "in quotes"],
    ["a variable that would remove the id", { ...ENCRYPTED, extraEnv: emptyId }, {}, "is already set"],
    ["an id among the settings", { settings: { encryption_key_id: 0 } }, {}, "encryption_key_id"],
    ["format 1", { store: { ...SIDECAR.store, format: 1 } }, {}, "remove the value"],
  ])("rejects %s", (_what, sidecar, shared, fix) => {
    expect(() => render({ ...SIDECAR, ...sidecar }, shared)).toThrow(fix);
  });
});
