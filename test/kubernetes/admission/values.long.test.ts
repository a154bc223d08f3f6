/** Checks with a real API server that all values that the chart accepts give valid objects and a working injector. */
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { loadInjectorSettings } from "../../../src/config/injector-settings.ts";
import { CASES, SECURED } from "../chart/support/cases.ts";
import { type Manifest, only } from "../chart/support/helm.ts";
import { call, type Rendered, renderedFrom, renderFor, review } from "../chart/support/injector.ts";
import { LocalPod } from "../chart/support/kubelet.ts";
import { apply } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import "../../support/seeded.ts";
import { killAll } from "../../support/sidecar.ts";
import { anyChanges, type Change, withChanges } from "./support/any-values.ts";
import { Cluster } from "./support/cluster.ts";

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const SIDECAR = { image: SECURED.image, store: SECURED.store };
const BETA = "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy";

const cluster = new Cluster();

beforeAll(async () => {
  await cluster.start();
  await cluster.addNamespace("onceward");
});

afterAll(async () => {
  await cluster.stop();
  await killAll();
});

describe("chart values", () => {
  const render = (values: object, apiVersions: readonly string[] = []) =>
    cluster.charts.render({ values, kubeVersion: "1.34", apiVersions: [...apiVersions, BETA] });

  async function expectValid(objects: readonly Manifest[]): Promise<void> {
    // The custom resources of other projects are checked against their schemas in test/kubernetes/chart.
    for (const object of objects.filter(({ apiVersion }) => !/cert-manager|coreos/.test(apiVersion))) {
      const { ok, body } = await cluster.admit(object);
      // This cluster has no priority classes of the user's.
      if (!ok) expect(body.message).toContain("no PriorityClass with name");
    }
  }

  it.each(CASES)("give objects that the API server accepts: $name", async ({ values, apiVersions }) => {
    await expectValid(render(values, apiVersions));
  });

  /** Stands in for the certificate from cert-manager or from the operator. */
  let issued: Rendered;
  beforeAll(() => {
    issued = renderFor(cluster.charts);
  });

  /** Returns false if the chart rejects the values with a message of its own, which names the fix. */
  async function expectWorkingInjector(changes: readonly Change[]): Promise<boolean> {
    const values = withChanges(
      { sidecar: SIDECAR, shared: { enabled: true, access: { secret: "callers" } }, networkPolicy: { enabled: true } },
      changes,
    );
    let objects: Manifest[];
    try {
      objects = render(values);
    } catch (error) {
      expect(`${error}`).toMatch(/\): onceward: |got null/);
      return false;
    }
    await expectValid(objects);
    if (values.mode !== undefined && values.mode !== "webhook") return true;
    const { spec } = only(objects, "Deployment", "test-onceward-injector").spec.template;
    // The process below gets other listen addresses, so the chart's own are checked here.
    loadInjectorSettings(Object.fromEntries(spec.containers[0].env.map(({ name, value }: Manifest) => [name, value])));
    const { data } = only(objects, "ConfigMap", "test-onceward-injector");
    const isOwn = objects.some(({ kind }) => kind === "Secret");
    const { ca, certificate, key } = isOwn
      ? renderedFrom(objects.filter((one) => one.kind !== "ConfigMap" || one.data === data))
      : issued;
    const { secretName } = spec.volumes.find(({ name }: Manifest) => name === "tls").secret;
    const mounted = { "test-onceward-injector": data, [secretName]: { "tls.crt": certificate, "tls.key": key } };
    const injector = await new LocalPod(spec, mounted, cluster.folder).start("injector");
    const { observations, store } = values.sidecar ?? {};
    const names = ["name", observations?.volume, store?.data?.volume].filter(Boolean);
    const volumes = [...new Set(names)].map((name) => ({ name }));
    for (const annotations of [{}, { "onceward.dev/store": "embedded", "onceward.dev/native-sidecar": "false" }]) {
      const given = pod({ volumes }, annotations);
      const { response } = JSON.parse((await call(injector.ready.listen, { ca, body: review(given) })).text);
      // An embedded store has no replicas, so such a pod is rightly rejected.
      if ("onceward.dev/store" in annotations && /conflicts with .*DURABILITY/.test(response.status?.message)) continue;
      expect(response.status?.message).toBeUndefined();
      const patch = JSON.parse(Buffer.from(response.patch, "base64").toString());
      const { body } = await cluster.admit(apply(given, patch), "default");
      expect(body.message).toBeUndefined();
      expect([...(body.spec.initContainers ?? []), ...body.spec.containers].map(({ name }) => name)).toContain(
        "onceward",
      );
    }
    injector.signal("SIGKILL");
    return true;
  }

  it("give a working injector if null removes a default that the released charts did not need", async () => {
    const removed = [
      ...["policy", "monitoring", "injector.logLevel", "injector.certificate.existingSecret", "shared.persistence"],
      ...["shared.service.type", "sidecar.transport", "sidecar.image.pullPolicy", "sidecar.store.secret.key"],
      ...["sidecar.store.acknowledgePerPodScope", "sidecar.store.data.sizeLimit"],
    ];
    expect(await expectWorkingInjector(removed.map((path) => [path, null]))).toBe(true);
  });

  it("are rejected if the shared deployment would mount a volume that it lacks", () => {
    const sidecar = { ...SIDECAR, extraVolumeMounts: [{ name: "ca", mountPath: "/ca" }] };
    expect(() => render({ sidecar, shared: { enabled: true, access: { secret: "callers" } } })).toThrow(
      "add it to sidecar.extraVolumes",
    );
  });

  it("give a working injector whenever the schema accepts them", async () => {
    let working = 0;
    const numRuns = Number(process.env.ONCEWARD_RUNS ?? 30);
    const holds = async (changes: Change[]) => void ((await expectWorkingInjector(changes)) && working++);
    await fc.assert(fc.property(anyChanges, holds), { numRuns, endOnFailure: true });
    expect(working).toBeGreaterThan(numRuns / 3);
  });
});
