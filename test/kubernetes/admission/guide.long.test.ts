/** Follows the Kubernetes pages on a real API server. The tests of this file build on each other. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { parse } from "yaml";
import manifest from "../../../package.json" with { type: "json" };
import { LATEST_RELEASE } from "../../contract/releases.ts";
import { treeOf } from "../../contract/tree.ts";
import { linesOf } from "../../docs/followed.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { killAll } from "../../support/sidecar.ts";
import type { Manifest } from "../chart/support/helm.ts";
import { pod } from "../injector/pods.ts";
import { MANUAL } from "../manual.ts";
import { Cluster, SOON } from "./support/cluster.ts";
import { LocalNode } from "./support/node.ts";

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const IMAGE = "registry.example/onceward";
const SHOP = { app: "shop", "onceward.dev/sidecar": "true" };
const INJECTOR = { "app.kubernetes.io/component": "injector" };

const cluster = new Cluster();
const node = new LocalNode(cluster);
const released = treeOf(LATEST_RELEASE);
const RELEASED_IMAGE = `${IMAGE}:${LATEST_RELEASE.version}`;
let redis: RedisServer;

beforeAll(async () => {
  redis = await RedisServer.start({ tcp: true });
  for (const [db, name] of ["staging", "production", "billing", "data"].entries()) {
    node.addresses[`redis://redis.${name}:6379`] = redis.tcpUrl(db);
  }
  await cluster.start();
  node.start();
  for (const name of ["staging", "production"]) {
    await cluster.addNamespace(name);
    await cluster.sh(`kubectl create deployment shop --image=app --namespace ${name}`);
  }
  await cluster.addNamespace("all", { "onceward.dev/inject": "enabled" });
});

afterAll(async () => {
  await node.stop();
  await cluster.stop();
  await redis.remove();
  await killAll();
});

function commands(name: string): string {
  const lines = linesOf(MANUAL, name);
  if (lines.length === 0) throw new Error(`the guide has no block ${name}`);
  return lines.join("\n");
}

function yamlBlocks(start: string): string[] {
  return [...MANUAL.matchAll(/```yaml\n([^`]*)/g)]
    .map(([, text = ""]) => text)
    .filter((text) => text.startsWith(start));
}

/** Runs a job in the pod's application container, and returns what the job printed when it first ran. */
async function runNightly(namespace: string, text: string): Promise<string> {
  const { local } = await node.pod(namespace, SHOP);
  const { code, output } = await local.run("app", ["run", "nightly", "-o", "job", "--", "echo", text]);
  expect(code, output).toBe(0);
  return output.split("\n")[0] ?? "";
}

/** Returns a new pod's sidecar, or the reason for rejecting the pod. */
async function sidecarOfNew(namespace: string, given: Manifest = pod()): Promise<Manifest> {
  const { ok, body } = await cluster.admit(given, namespace);
  return ok ? body.spec.initContainers?.[0] : body.message;
}

const unlabelled = (annotations: object = {}) => ({ ...pod(), metadata: { name: "app", annotations } });

async function uninstall(): Promise<void> {
  await cluster.sh(
    "helm uninstall onceward --namespace onceward; kubectl delete secret onceward-store -n onceward --ignore-not-found",
  );
  await expect.poll(() => sidecarOfNew("staging"), SOON).toBeUndefined();
}

const SECOND = `second charts/onceward --namespace billing --set sidecar.image.repository=${IMAGE} \
  --set sidecar.store.url=redis://redis.billing:6379 --set oneEnvironment=true`;

describe("mode webhook", () => {
  it("installs and passes helm test", async () => {
    const output = await cluster.sh(commands("install"));
    expect(output).toMatch(/onceward-test-sidecar[\s\S]*Phase: +Succeeded/);
    expect(output).not.toContain("WARNING");
    expect(await cluster.sh("kubectl get deployment -n onceward -o yaml")).toContain("minReadySeconds: 5");
  });

  it("gives staging and production separate records", async () => {
    expect(await cluster.sh(commands("inject"))).toMatch(/shop-\S+ .*Running/);
    await cluster.sh(commands("inject").replaceAll("staging", "production"));
    expect(await runNightly("staging", "in staging")).toBe("in staging");
    expect(await runNightly("production", "in production")).toBe("in production");
    expect(await runNightly("production", "again")).toBe("in production");
  });

  it("guards the pod that the guide shows", async () => {
    let charges = 0;
    const app = createServer((_request, response) => response.end(`charge ${++charges}`));
    await once(app.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void app.close());
    node.addresses["127.0.0.1:8080"] = `127.0.0.1:${(app.address() as AddressInfo).port}`;
    const { metadata, spec } = parse(yamlBlocks("metadata:")[0] ?? "");
    const labels = { ...metadata.labels, app: "guarded" };
    cluster.write("pod.json", {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { ...metadata, name: "guarded", labels },
      spec,
    });
    await cluster.sh(`kubectl create configmap shop -n staging --from-literal=onceward.yaml='webhooks: []'
      kubectl create secret generic shop-webhooks -n staging --from-literal=github=secret
      kubectl create -n staging -f pod.json`);
    const { process } = await node.pod("staging", labels);
    const request = { method: "POST", headers: { "idempotency-key": "order-1", authorization: "key" }, body: "{}" };
    const charge = async () => (await fetch(`http://${process.ready.http}/charges`, request)).text();
    expect([await charge(), await charge()]).toEqual(["charge 1", "charge 1"]);
  });

  it("makes a pod in a labelled namespace ready while the store is unavailable", async () => {
    const store = `redis+unix://${cluster.folder}/absent.sock`;
    await cluster.sh(`kubectl create secret generic onceward-store -n all --from-literal=store=${store}
      kubectl create deployment redis --image=redis -n all
      kubectl rollout status deployment redis -n all`);
    const { process } = await node.pod("all", { app: "redis" });
    expect((await fetch(`http://${process.ready.ops}/readyz`)).status).toBe(503);
  });

  it("records why a controller's pod starts without the sidecar, in the pod and in the log", async () => {
    const spec = JSON.stringify({ spec: { template: { spec: { hostNetwork: true } } } });
    await cluster.sh(
      `kubectl patch deployment redis -n all -p '${spec}'; kubectl rollout status deployment redis -n all`,
    );
    expect(await cluster.sh("kubectl describe pods -n all")).toMatch(
      /onceward.dev\/warnings:\s+this pod starts without/,
    );
    const logs = () => node.running("onceward", INJECTOR).map(({ process }) => process?.stdout());
    await expect.poll(() => logs().join(""), SOON).toMatch(/"level":40.*starts without its sidecar/);
  });

  it("rejects a second injector, and accepts a second release with mode none", async () => {
    const before = await sidecarOfNew("staging");
    for (const [mode, helm] of [
      ["webhook", 3],
      ["policy", 4],
    ] as const) {
      const { stderr } = await cluster.try(`helm install ${SECOND} --set mode=${mode}`, helm);
      expect(stderr).toMatch(/release onceward in namespace onceward already injects.*set mode: none/);
    }
    expect(await cluster.sh(commands("shared"))).toMatch(/test-shared[\s\S]*Phase: +Succeeded/);
    const switched = await cluster.try(
      "helm upgrade billing charts/onceward -n billing --reuse-values --set mode=webhook",
    );
    expect(switched.stderr).toContain("already injects");
    expect((await sidecarOfNew("staging")).env).toEqual(before.env);
  });

  it("accepts a second injector that excludes every namespace of the first", async () => {
    const excluded = "--set 'excludedNamespaces={default,staging,production,all}'";
    expect(await cluster.sh(`helm install ${SECOND} ${excluded} --dry-run=server`)).not.toContain(
      "injects the same pods",
    );
  });

  it("lets extraEnv override NODE_OPTIONS in the shared deployment, and names the pod", async () => {
    const extraEnv = [
      { name: "NODE_OPTIONS", value: "$(NODE_OPTIONS) --no-deprecation" },
      { name: "OTEL_RESOURCE_ATTRIBUTES", value: "team=billing" },
    ];
    cluster.write("env.json", { sidecar: { extraEnv }, shared: { replicas: 1 } });
    await cluster.sh("helm upgrade billing charts/onceward -n billing --reuse-values -f env.json --wait");
    const { local, object } = await node.pod("billing", { "app.kubernetes.io/component": "shared" });
    expect(local.environment("onceward")).toMatchObject({
      NODE_OPTIONS: "--max-semi-space-size=16 --max-old-space-size=160 --no-deprecation",
      OTEL_RESOURCE_ATTRIBUTES: `k8s.pod.name=${object.metadata.name},k8s.namespace.name=billing,team=billing`,
    });
  });

  it("rejects only the pods that asked while the injector is down, and fails helm test", async () => {
    await cluster.sh("kubectl scale deployment onceward-injector -n onceward --replicas=0");
    await expect.poll(() => node.running("onceward", INJECTOR), SOON).toEqual([]);
    expect(await sidecarOfNew("staging")).toContain('failed calling webhook "pods.onceward.dev"');
    const annotated = unlabelled({ "onceward.dev/guarded-port": "http" });
    expect(await sidecarOfNew("all", annotated)).toContain('failed calling webhook "annotated.onceward.dev"');
    for (const namespace of ["all", "staging"]) expect(await sidecarOfNew(namespace, unlabelled())).toBeUndefined();
    expect(await sidecarOfNew("kube-system")).toBeUndefined();
    expect(await sidecarOfNew("onceward", unlabelled())).toBeUndefined();
    expect(await sidecarOfNew("onceward")).toContain("move this pod or the release to another namespace");
    const misspelled = { ...pod(), metadata: { name: "app", labels: { "onceward.dev/inject": "true" } } };
    expect(await sidecarOfNew("all", misspelled)).toContain("write enabled or disabled");
    expect((await cluster.try("helm test onceward -n onceward")).stderr).toContain("failed calling webhook");
  });

  it("fails helm test if the webhook is missing", async () => {
    await cluster.sh("kubectl delete mutatingwebhookconfiguration onceward-injector");
    await expect.poll(() => sidecarOfNew("staging"), SOON).toBeUndefined();
    expect((await cluster.try("helm test onceward -n onceward", 3)).stderr).toContain("onceward-test-sidecar failed");
    await uninstall();
  });

  it("restarts the injector when applying `helm template` again replaces its CA", async () => {
    const apply = `helm template onceward charts/onceward -n onceward --skip-tests --set injector.replicas=1 \
      --set sidecar.image.repository=${IMAGE} --set sidecar.store.secret.name=onceward-store > all.yaml
      kubectl apply -f all.yaml; kubectl rollout status deployment onceward-injector -n onceward`;
    await cluster.sh(apply);
    const { object } = await node.pod("onceward", INJECTOR);
    await cluster.sh(apply);
    expect((await node.pod("onceward", INJECTOR)).object.metadata.name).not.toBe(object.metadata.name);
    await expect.poll(() => sidecarOfNew("staging"), SOON).toMatchObject({ name: "onceward" });
    await cluster.sh("kubectl delete -f all.yaml");
  });
});

describe("mode policy", () => {
  it("installs, passes helm test, and injects a sidecar that finds the earlier records", async () => {
    const [install, test] = commands("install").split(/\n(?=helm test)/);
    await cluster.sh(`${install}`.replace("helm install", "$& --set mode=policy"), 3);
    // The API server loads a new policy within seconds.
    await expect.poll(() => sidecarOfNew("staging"), SOON).toMatchObject({ name: "onceward" });
    expect(await cluster.sh(`${test}`, 3)).toMatch(/Phase: +Succeeded/);
    await cluster.sh(
      "kubectl rollout restart deployment shop -n staging; kubectl rollout status deployment shop -n staging",
    );
    expect((await node.pod("staging", SHOP)).object.metadata.annotations["onceward.dev/status"]).toContain('"policy"');
    expect(await runNightly("staging", "again")).toBe("in staging");
  });

  it("rejects a second injector", async () => {
    expect((await cluster.try(`helm install ${SECOND}`)).stderr).toContain("already injects");
  });

  it("fails helm test if the policy is not bound", async () => {
    await cluster.sh("kubectl delete mutatingadmissionpolicybinding onceward-sidecar-pods");
    await expect.poll(() => sidecarOfNew("staging"), SOON).toContain("was requested but not injected");
    expect((await cluster.try("helm test onceward -n onceward")).stderr).toContain("was requested but not injected");
    await uninstall();
  });
});

describe("the library chart", () => {
  it("runs the sidecar in the chart that the guide shows", async () => {
    cluster.write(
      "charts/shop/Chart.yaml",
      `apiVersion: v2\nname: shop\nversion: 1.0.0\n${yamlBlocks("# Chart.yaml")[0]}`,
    );
    cluster.write("charts/shop/templates/all.yaml", yamlBlocks("apiVersion:").join("---\n"));
    const onceward = { image: { repository: IMAGE }, store: { url: "redis://redis.data:6379" } };
    cluster.write("charts/shop/values.yaml", { replicaCount: 1, onceward });
    await cluster.sh("helm dependency build charts/shop; helm install shop charts/shop --wait");
    expect(await runNightly("default", "by the library")).toBe("by the library");
  });
});

describe.skipIf(released === undefined)("from the charts of the last release", () => {
  const images = async () => {
    const pods = [await node.pod("onceward", INJECTOR), await node.pod("staging", SHOP)];
    return pods.map(({ object: { spec } }) => (spec.initContainers ?? spec.containers)[0].image);
  };

  it("upgrades the injector and the sidecars, and keeps the certificate and the records", async () => {
    node.programs[RELEASED_IMAGE] = join(released?.path ?? "", "src/main.ts");
    await cluster.sh(`cp -r ${released?.path}/charts old; helm dependency build old/onceward
      helm install onceward old/onceward -n onceward --wait --set injector.replicas=1 \
        --set sidecar.image.repository=${IMAGE} --set sidecar.store.secret.name=onceward-store`);
    expect(await sidecarOfNew("staging")).toMatchObject({ image: RELEASED_IMAGE });
    const certificate = () => cluster.sh("kubectl get secret onceward-injector-tls -n onceward -o jsonpath={.data}");
    const before = await certificate();
    await cluster.sh(commands("upgrade"));
    expect(await images()).toEqual(Array(2).fill(`${IMAGE}:${manifest.version}`));
    expect(await certificate()).toBe(before);
    expect(await runNightly("staging", "again")).toBe("in staging");
  });

  it("rolls back, after the application's command", async () => {
    const { local } = await node.pod("staging", SHOP);
    node.programs[local.container("app").image] = join(released?.path ?? "", "src/main.ts");
    await cluster.sh(commands("rollback"));
    expect(await images()).toEqual(Array(2).fill(RELEASED_IMAGE));
    expect(await runNightly("staging", "again")).toBe("in staging");
  });

  it("only warns when it upgrades one of two existing injectors", async () => {
    // Early charts did not reject a second injector, so a cluster can have two.
    await cluster.sh(`cp -r charts first; sed -i '/fail .*already injects/d' first/onceward/templates/_helpers.tpl`);
    await cluster.sh(`helm install ${SECOND.replace("charts/", "first/")} --set injector.replicas=1`, 3);
    const notes = await cluster.sh(`helm upgrade ${SECOND} --set injector.replicas=1`, 3);
    expect(notes).toContain("WARNING: release onceward in namespace onceward injects the same pods");
  });
});
