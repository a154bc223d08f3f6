/** `onceward info --check` under a real kubelet. The tests of this file build on each other. */
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { parse } from "yaml";
import { block } from "./guide.ts";
import { CURRENT_IMAGE, currentImage } from "./images.ts";
import { KubernetesNode } from "./node.ts";
import { PATIENT } from "./services.ts";

vi.setConfig({ testTimeout: 600_000, hookTimeout: 1_200_000 });

const LABELS = { "onceward.dev/inject": "enabled" };
const NODE = "/nodejs/bin/node";
const EFFECT = ["run", "order-17", "--", NODE, "--version"];
/** Outlasts a note that a busy sidecar could not remove before it exited. */
const UNTIL_EXPIRED = { ...PATIENT, timeout: 300_000 };

const node = new KubernetesNode();

beforeAll(async () => {
  await node.start();
  await node.load(await currentImage(node.folder));
  await node.copyCharts("charts");
  await node.startRedis();
  await node.addNamespace("staging");
  await node.redis("config set appendfsync always");
  // With Helm 4, `--wait` alone must be enough for `helm test`.
  const install = block("install").replace(/^kubectl rollout.*/m, "");
  await node.sh(`${install.replace("--wait", "--set injector.replicas=1 $&")}
    kubectl create secret generic onceward-store -n staging --from-literal=store=redis://redis.staging:6379`);
});
afterAll(() => node.stop());

const named = (name: string) => ({ name, namespace: "staging" });
const exec = (target: string, line: string) =>
  node.sh(`kubectl exec ${target} -n staging -c onceward -- onceward ${line}`);
const check = (flags = "") => node.sh(`${block("check").trim()} ${flags}`);

/** Each pod uses the namespace `default` and compares its settings before it is ready, so old and new pods meet. */
async function rollOut(name: string, replicas: number, annotations: object = {}): Promise<void> {
  const image = CURRENT_IMAGE;
  const idle = "process.on('SIGTERM', () => process.exit()); setInterval(() => {}, 1000)";
  const template = {
    metadata: { labels: { ...LABELS, app: name }, annotations },
    spec: {
      initContainers: [
        { name: "effect", image, args: EFFECT },
        { name: "compare", image, args: ["info"] },
      ],
      containers: [{ name: "app", image, command: [NODE, "-e", idle] }],
    },
  };
  const strategy = { rollingUpdate: { maxSurge: replicas, maxUnavailable: 0 } };
  const spec = { replicas, strategy, selector: { matchLabels: { app: name } }, template };
  await node.apply({ apiVersion: "apps/v1", kind: "Deployment", metadata: named(name), spec });
  await node.sh(`kubectl rollout status deployment ${name} -n staging`);
  const pods = async () => (await node.sh(`kubectl get pods -n staging -l app=${name} -o name`)).match(/.+/g);
  await expect.poll(pods, PATIENT).toHaveLength(replicas);
}

it("passes after helm test and a rollout, during which no new sidecar warns", async () => {
  await rollOut("shop", 2);
  await rollOut("shop", 2, { revision: "2" });
  await check("--sidecars 2");
  const log = await node.sh("kubectl logs -n staging -l app=shop -c onceward --tail=-1");
  expect(log).not.toMatch(/NAMESPACE_SHARED|SETTINGS_DIFFER|not a setting/);
});

it("passes after short Jobs and a backup, and does not count their sidecars", async () => {
  const spec = { restartPolicy: "Never", containers: [{ name: "job", image: CURRENT_IMAGE, args: EFFECT }] };
  const payouts = { completions: 2, parallelism: 2, template: { metadata: { labels: LABELS }, spec } };
  const backup = parse(block("backup")).spec.jobTemplate.spec;
  backup.template.spec.volumes = [{ name: "backups", emptyDir: {} }];
  for (const [name, job] of Object.entries({ payouts, backup })) {
    await node.apply({ apiVersion: "batch/v1", kind: "Job", metadata: named(name), spec: job });
  }
  await node.sh("kubectl wait job payouts backup -n staging --for=condition=Complete --timeout=5m");
  await expect.poll(() => check(), UNTIL_EXPIRED).not.toMatch(/payouts|test-sidecar/);
});

it("passes beside a shared deployment that uses the same namespace", async () => {
  // With this name, Kubernetes gives the namespace's pods variables such as ONCEWARD_SHARED_PORT.
  const install = block("shared").replace(/(?<=helm \w+ )billing/g, "onceward-shared");
  await node.sh(install.replaceAll("billing", "staging").replace("--wait", "--set shared.replicas=1 $&"));
  await exec("deployment/onceward-shared", EFFECT.join(" "));
  await exec("deployment/onceward-shared", "info --check");
  await check("--sidecars 3");
});

it("fails for two workloads in the namespace default, until both declare the same deployment", async () => {
  const declared = { "onceward.dev/deployment": "staging/shop" };
  await rollOut("mail", 1, declared);
  await expect(check()).rejects.toThrow(/NAMESPACE_SHARED.*staging\/shop here, but staging\/mail on staging\/mail-/);
  await rollOut("shop", 1, declared);
  await expect.poll(() => check(), UNTIL_EXPIRED).not.toContain("NAMESPACE_SHARED");
});

it("does not start with an embedded store on a container's overlay", async () => {
  await node.sh(`kubectl run onceward -n staging --image=${CURRENT_IMAGE}`);
  const log = () => node.sh("kubectl logs onceward -n staging").catch((error: Error) => error.message);
  await expect.poll(log, PATIENT).toMatch(/ONCEWARD_STORE: .* is on a container's overlay.*mount a volume there/);
});
