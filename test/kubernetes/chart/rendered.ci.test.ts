import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HELM_4 } from "../../../scripts/support/kubernetes.ts";
import { CASES, OPENSHIFT } from "./support/cases.ts";
import { Charts, HELMS, type Manifest } from "./support/helm.ts";
import { whyNotOnOpenShift, whyNotRestricted } from "./support/restricted.ts";
import { faultsOf } from "./support/validate.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const isTest = ({ metadata }: Manifest) => metadata.annotations?.["helm.sh/hook"] === "test";

/** Specs of pods: of the object itself, or of what it makes. */
function podSpecsIn({ kind, spec }: Manifest): Manifest[] {
  if (kind === "Pod") return [spec];
  return spec?.template?.spec === undefined ? [] : [spec.template.spec];
}

/** Asked about all that was rendered, in one go: the program that answers takes seconds to start. */
const questions: Array<{ readonly version: string; readonly object: Manifest }> = [];
let answers: ReadonlyMap<Manifest, readonly string[]>;
beforeAll(() => {
  const faults = faultsOf(questions);
  answers = new Map(questions.map(({ object }, index) => [object, faults[index] ?? []]));
}, 300_000);

describe.each(HELMS)("the chart, rendered by %s", (_major, helm) => {
  describe.each(CASES)("$name", ({ values, versions, apiVersions = [], kinds }) => {
    const rendered = versions.map((version) => ({
      version,
      objects: charts.render({ helm, values, apiVersions, kubeVersion: version }),
    }));
    const all = rendered.flatMap(({ objects }) => objects);
    questions.push(...rendered.flatMap(({ version, objects }) => objects.map((object) => ({ version, object }))));

    it("is what is expected, under each version of Kubernetes", () => {
      const kindsOf = (objects: readonly Manifest[]) =>
        objects
          .filter((one) => !isTest(one))
          .map(({ kind }) => kind)
          .sort();
      // Every injector checks unselected pods, from the first version with ValidatingAdmissionPolicy.
      const injects = kinds.some((kind) => kind.startsWith("Mutating"));
      const checks = ["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"].flatMap((kind) => [
        kind,
        kind,
        kind,
      ]);
      const expected = versions.map((version) => [...kinds, ...(injects && version >= "1.30" ? checks : [])].sort());
      expect(rendered.map(({ objects }) => kindsOf(objects))).toEqual(expected);
    });

    it("is taken by each of them, unknown fields refused", () => {
      expect(all.flatMap((object) => answers.get(object))).toEqual([]);
    });

    it("runs nothing that the restricted Pod Security Standard refuses", () => {
      expect(all.flatMap(podSpecsIn).flatMap(whyNotRestricted)).toEqual([]);
    });

    if (apiVersions === OPENSHIFT) {
      it("runs nothing that OpenShift refuses, and asks for no user by any way", () => {
        expect(all.flatMap(podSpecsIn).flatMap(whyNotOnOpenShift)).toEqual([]);
        expect(JSON.stringify(all)).not.toMatch(/runAsUser|runAsGroup|fsGroup/);
      });
    }

    it("names every object once, says whose it is, and is in the release's namespace", () => {
      for (const { objects } of rendered) {
        const names = objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
        expect(new Set(names).size).toBe(names.length);
      }
      for (const { kind, metadata } of all) {
        expect(metadata.labels, kind).toMatchObject({ "app.kubernetes.io/name": "onceward" });
        const isOfCluster = /Webhook|AdmissionPolicy/.test(kind);
        expect(metadata.namespace, kind).toBe(isOfCluster ? undefined : "onceward");
      }
    });
  });
});

describe.each(HELMS.slice(0, -1))("%s and Helm 4", (_major, older) => {
  it.each(CASES)("render the same: $name", ({ values, versions, apiVersions = [] }) => {
    const kubeVersion = versions.at(-1) ?? "";
    const [three, four] = [older, HELM_4.helm].map((helm) => charts.render({ helm, values, apiVersions, kubeVersion }));
    expect(sorted(withoutCertificates(four!))).toEqual(sorted(withoutCertificates(three!)));
  });

  function withoutCertificates(objects: readonly Manifest[]): Manifest[] {
    const text = JSON.stringify(objects, (name, value) =>
      /^(caBundle|checksum\/certificate|tls\.crt|tls\.key|ca\.crt)$/.test(name) ? "" : value,
    );
    return JSON.parse(text);
  }

  function sorted(objects: readonly Manifest[]): Manifest[] {
    const keyOf = ({ kind, metadata }: Manifest) => `${kind} ${metadata.name}`;
    return [...objects].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  }
});
