import { afterAll, describe, expect, it } from "vitest";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const SIDECAR = { image: { repository: "registry.example/onceward" }, store: { secret: { name: "onceward-store" } } };
const render = (values: object = {}) =>
  charts.render({ values: { mode: "policy", sidecar: SIDECAR, excludedNamespaces: ["monitoring"], ...values } });

const GUARD = "test-onceward-sidecar-guard";
const expressions = ({ spec }: Manifest): string[] => spec.mutations.map((one: Manifest) => one.jsonPatch.expression);
const bindingsOf = (objects: readonly Manifest[], kind: string) =>
  objects.filter((one) => one.kind === `${kind}Binding`);

describe("the policy", () => {
  const objects = render();
  const guard = only(objects, "ValidatingAdmissionPolicy", GUARD);

  it("is not bound to namespaces where these have no say", () => {
    const alone = render({ policy: { namespaceOptIn: false } });
    expect(bindingsOf(alone, "MutatingAdmissionPolicy")).toHaveLength(1);
    const names = bindingsOf(alone, "ValidatingAdmissionPolicy").map(({ metadata }) => metadata.name);
    expect(names.filter((name) => /-(pods|namespaces)$/.test(name))).toEqual([
      `${GUARD}-pods`,
      "test-onceward-sidecar-annotations-pods",
    ]);
  });

  it("writes a text of CEL so that it means what was said", () => {
    const value = `a "quoted" \\ <b> & 'c'\n`;
    const said = render({ sidecar: { ...SIDECAR, extraEnv: [{ name: "X", value }] } });
    const written = expressions(only(said, "MutatingAdmissionPolicy")).at(-1) ?? "";
    const [, literal = ""] = /\{name: "X", value: ("(?:[^"\\]|\\.)*")\}/.exec(written) ?? [];
    expect(JSON.parse(literal)).toBe(value);
    expect(written).not.toContain("\\u003c");
  });

  it("refuses a pod on the node's network, unless on a socket", () => {
    const words = (one: Manifest) => one.spec.validations.map(({ expression }: Manifest) => expression).join("\n");
    expect(words(guard)).toContain("hostNetwork");
    const uds = only(render({ sidecar: { ...SIDECAR, transport: "uds" } }), "ValidatingAdmissionPolicy", GUARD);
    expect(words(uds)).not.toContain("hostNetwork");
  });
});
