/** Follows the Kubernetes pages under a real kubelet. The tests of this file build on each other. */
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { parse } from "yaml";
import { keyIdOf } from "../../../src/config/encryption/key-file.ts";
import { LATEST_RELEASE as RELEASE } from "../../contract/releases.ts";
import { treeOf } from "../../contract/tree.ts";
import { blocksOf, page } from "../../docs/followed.ts";
import { FIRST, SECOND } from "../../encryption/keys.ts";
import { CERTIFICATE, KEY } from "../../support/certificates.ts";
import type { Manifest } from "../chart/support/helm.ts";
import { BRIDGE } from "../manual.ts";
import { block } from "./guide.ts";
import { CURRENT_IMAGE, currentImage, jobImage, REPOSITORY, releasedImage } from "./images.ts";
import { KubernetesNode, NODE_ADDRESS } from "./node.ts";
import type { Route } from "./pod.ts";
import { PATIENT, type Request, Services } from "./services.ts";

vi.setConfig({ testTimeout: 600_000, hookTimeout: 1_200_000 });

const WITH_EFFECTS: readonly Route[] = ["client", "guard", "inbox", "shared"];
/** Longer than a readiness probe needs to remove a pod from its Service, ms. */
const OUTAGE_MS = 35_000;

const node = new KubernetesNode();
let services: Services;

beforeAll(async () => {
  await node.start();
  await node.load(await currentImage(node.folder));
  await node.copyCharts("charts");
  await node.startRedis();
  for (const namespace of ["staging", "billing"]) await node.addNamespace(namespace);
  services = await Services.prepare(node);
});
afterAll(async () => {
  await node.stop();
  await services?.remove();
});

const failed = (requests: readonly Request[]) => requests.filter(({ status }) => status !== 200);
const inSidecar = (command: string) => node.sh(block("exec").replace("onceward list", `onceward ${command}`));

async function pods(): Promise<Manifest[]> {
  return JSON.parse(await node.sh("kubectl get pods --all-namespaces --field-selector=status.phase=Running -o json"))
    .items;
}

async function sidecarImages(): Promise<string[]> {
  const containers = (await pods()).flatMap(({ spec }) => [...(spec.initContainers ?? []), ...spec.containers]);
  return [...new Set<string>(containers.filter(({ name }) => name === "onceward").map(({ image }) => image))];
}

async function expectExactLedger(): Promise<void> {
  await expect.poll(() => services.missing(), PATIENT).toEqual([]);
  expect(await services.doubled()).toEqual([]);
}

/** Runs a CronJob now, and returns its log. */
function runJob(cronJob: string, name: string): Promise<string> {
  return node.sh(`kubectl create job ${name} -n staging --from=cronjob/${cronJob} >/dev/null
    kubectl wait job ${name} -n staging --for=condition=Complete --timeout=3m >/dev/null
    kubectl logs job/${name} -n staging`);
}

/** Its schedule must not start a Job of its own during the test. */
function onDemand(name: string): Manifest {
  const cronJob = parse(block(name));
  return { ...cronJob, spec: { ...cronJob.spec, suspend: true } };
}

describe("the current chart and image", () => {
  it("install the injector and a shared deployment, and inject a service", async () => {
    expect(await node.sh(block("install"))).toMatch(/test-sidecar[\s\S]*Phase: +Succeeded/);
    expect(await node.sh(block("shared"))).toMatch(/test-shared[\s\S]*Phase: +Succeeded/);
    await services.deploy();
    expect(await node.sh(block("inject"))).toMatch(/shop-\S+ +2\/2 +Running/);
    await services.settle();
    expect(await sidecarImages()).toEqual([CURRENT_IMAGE]);
  });

  it("roll every service without a failed request, a held key or a second delivery", async () => {
    const before = (await pods()).filter(({ metadata }) => /^(shop|guarded|hooks|billing)-/.test(metadata.name));
    services.eventsAreSlow = true;
    const requests = await services.underTraffic({ run: "rollout", routes: WITH_EFFECTS }, async () => {
      await expect.poll(async () => (await services.missing()).length, PATIENT).toBeGreaterThan(64);
      await node.sh(`kubectl rollout restart deployment shop guarded hooks -n staging
        kubectl rollout restart deployment -n billing`);
      await services.settle();
      expect((await services.missing()).length, "the backlog outlasts the rollout").toBeGreaterThan(0);
    });
    services.eventsAreSlow = false;
    const names = (await pods()).map(({ metadata }) => metadata.name);
    expect(before.map(({ metadata }) => names.includes(metadata.name))).toEqual(Array(8).fill(false));
    expect(failed(requests)).toEqual([]);
    await expectExactLedger();
    for (const namespace of ["default", "guarded", "hooks"]) {
      await expect.poll(() => inSidecar(`list --json --namespace ${namespace}`), PATIENT).toBe("");
    }
    expect(await services.doubled()).toEqual([]);
    console.log(`${requests.length} requests during the rollout`);
  });

  it("fail only the requests that need the store while it is stopped", async () => {
    const requests = await services.underTraffic({ run: "outage", routes: ["client", "catalogue"] }, async () => {
      await node.redis("shutdown");
      await sleep(OUTAGE_MS);
      const ready = await node.sh("kubectl get deployments -n staging -o jsonpath='{.items[*].status.readyReplicas}'");
      await node.startRedis();
      expect(ready).toBe("2 2 2 2");
    });
    expect(new Set(failed(requests).map(({ route, status }) => `${route} ${status}`))).toEqual(new Set(["client 503"]));
    expect(failed(requests).map(({ body }) => body)).toContainEqual(expect.stringMatching(/store is unavailable/));
    await expectExactLedger();
  });

  it("keep a pod with a wrong store unready, and let an operator run the runbook's commands", async () => {
    const shown = [...blocksOf(page("docs/runbook.md"), "exec"), block("exec with TLS"), block("exec with a token")];
    const [plain, withTls, withToken] = shown.map((code) => code.trim());
    const token = `ow_${"t".repeat(43)}`;
    const access = {
      callers: [{ name: "on-call", token_sha256: hash("sha256", token), namespaces: "*", role: "operator" }],
    };
    const secret = (name: string, stringData: object) => ({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name, namespace: "staging" },
      stringData,
    });
    await node.apply(
      secret("tls", { "tls.crt": CERTIFICATE, "tls.key": KEY, "ca.crt": CERTIFICATE }),
      secret("access", { "access.yaml": JSON.stringify(access) }),
      services.injectedPod("stuck", { store: `redis://${NODE_ADDRESS}:1` }),
      services.injectedPod("tls", { "tls-secret": "tls" }),
      services.injectedPod("token", { "tls-secret": "tls", "access-secret": "access" }),
    );
    await node.sh("kubectl wait pod tls token -n staging --for=condition=Ready --timeout=3m");
    const exec = (pod: string, line = "false") =>
      node.sh(`TOKEN=${token}\n${line.replace("POD", `${pod} -n staging`).replace(" list", " info")}`);
    expect(await exec("tls", withTls)).toContain("redis");
    expect(await exec("token", withToken)).toContain("redis");
    await expect.poll(() => exec("stuck", `${plain} || true`), PATIENT).toContain("ECONNREFUSED");
    expect(await node.sh("kubectl get pod stuck -n staging")).toMatch(/stuck +[01]\/2/);
    await node.sh("kubectl delete pod stuck tls token -n staging --wait=false");
  });

  it("run a CronJob's command once per Job, from the user's own image", async () => {
    const cronJob = onDemand("job");
    const { spec } = cronJob.spec.jobTemplate.spec.template;
    const [container] = spec.containers;
    await node.load(await jobImage(node.folder, container.image, block("job image"), "echo paid >> /out/payouts"));
    container.volumeMounts = [{ name: "out", mountPath: "/out" }];
    spec.volumes = [{ name: "out", hostPath: { path: node.folder } }];
    // The Job's second pod stands for the replacement of an evicted one.
    cronJob.spec.jobTemplate.spec.completions = 2;
    await node.apply(cronJob);
    await Promise.all([runJob("payouts", "payouts-1"), runJob("payouts", "payouts-2")]);
    expect(readFileSync(join(node.folder, "payouts"), "utf8")).toBe("paid\npaid\n");
    await node.sh("kubectl delete cronjob payouts -n staging");
  });

  it("stop after a loss, and replay every payment once a backup is merged and the loss is accepted", async () => {
    const claim = { accessModes: ["ReadWriteOnce"], storageClassName: "" };
    const size = { storage: "1Gi" };
    const metadata = { name: "onceward-backups", namespace: "staging" };
    await node.apply(
      {
        apiVersion: "v1",
        kind: "PersistentVolume",
        metadata,
        spec: { ...claim, capacity: size, hostPath: { path: node.folder } },
      },
      { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec: { ...claim, resources: { requests: size } } },
      onDemand("backup"),
    );
    expect(await runJob("onceward-backup", "onceward-backup-1")).toContain("BACKED_UP");
    await node.redis("flushall");
    await services.underTraffic({ run: "rollout", routes: WITH_EFFECTS, tries: 1000, isDown: true }, async () => {
      await expect.poll(async () => (await services.requests()).length, PATIENT).toBeGreaterThan(32);
      // Afterwards no sidecar that saw the loss is left, and no pod is ready.
      const old = (await pods()).filter(({ metadata }) => /^(shop|guarded|hooks|billing)-/.test(metadata.name));
      const deletions = old.map(({ metadata }) => `kubectl delete pod ${metadata.name} -n ${metadata.namespace} &`);
      await node.sh(`${deletions.join("\n")}\nwait`);
      await expect.poll(() => inSidecar("accept-loss --check").catch(String), PATIENT).toContain("its data is gone");
      expect(await node.sh("kubectl get deploy shop guarded hooks -n staging -o jsonpath='{..readyReplicas}'")).toBe(
        "",
      );

      const [backup] = /^onceward-backup-1-\S+/m.exec(await node.sh(block("list backups"))) ?? [];
      expect(await node.sh(`BACKUP=${backup}\n${block("merge")}`)).toContain("MERGED");
      expect((await services.requests()).filter(({ status }) => status === 200)).toEqual([]);
      expect(await node.sh(block("accept"))).toContain("Confirmed main");
      await services.settle();
    });
    expect(await inSidecar("info")).toMatch(/gap/);
    await expectExactLedger();
  });

  it("encrypt with the chart's values, and name the key that a pod lacks", async () => {
    const [first, second] = [keyIdOf(FIRST), keyIdOf(SECOND)];
    await node.sh(`secret() { kubectl create secret generic "$1" -n staging --from-literal="$2"; }
      secret onceward-keys keys=${FIRST.toString("base64")}
      secret other-keys keys=${SECOND.toString("base64")}
      secret new-store store=redis://${NODE_ADDRESS}:6379/7
      helm upgrade onceward charts/onceward -n onceward --reuse-values --wait \
        --set sidecar.encryption.secret=onceward-keys --set-string sidecar.encryption.keyId=${first}`);
    await services.settle();
    const store = { "store-secret": "new-store" };
    await node.apply(
      services.injectedPod("has", store),
      services.injectedPod("lacks", { ...store, "encryption-secret": "other-keys", "encryption-key-id": second }),
    );
    await node.sh("kubectl wait pod has lacks -n staging --for=condition=Ready --timeout=3m");
    const exec = (pod: string, line: string) =>
      node.sh(`kubectl exec ${pod} -n staging -c onceward -- onceward ${line}`);
    expect(await exec("has", "info")).toMatch(new RegExp(`current key +${first}`));
    const { attempt } = JSON.parse(await exec("has", "begin payment-17 --json"));
    await exec("has", `complete payment-17 --succeeded --result receipt-17 --token ${attempt.fencingToken}`);
    expect(await exec("has", "get payment-17")).toContain("receipt-17");
    await expect(exec("lacks", "get payment-17")).rejects.toThrow(`encrypted with key ${first}`);
    expect(await exec("lacks", "info")).toMatch(new RegExp(`KEY_MISSING.*${first}`));
    await node.sh("kubectl delete pod has lacks -n staging");
  });
});

describe("from the chart and image of the last release", () => {
  const releasedImageName = `${REPOSITORY}:${RELEASE.version}`;

  /** Callers retry here, because the release's own sidecars fail some requests when they stop. */
  async function change(run: string, commands: string): Promise<void> {
    const forShared = commands.split("\n").filter((line) => /^helm (upgrade|rollback)/.test(line));
    const requests = await services.underTraffic({ run, routes: WITH_EFFECTS, tries: 10 }, async () => {
      await node.sh(`${commands.replace("restart deployment shop", "$& guarded hooks")}
        ${forShared.join("\n").replace(/(?<=^helm \w+ |--namespace )onceward/g, "billing")}`);
      await services.settle();
    });
    await expectExactLedger();
    const lastTries = [...new Map(requests.map((one) => [one.key, one])).values()];
    expect(failed(lastTries)).toEqual([]);
    console.log(`${run}: ${lastTries.length} keys, ${failed(requests).length} retried requests`);
  }

  const unprepared = async () => (await node.sh(block("unprepared"))).match(/.+/g) ?? [];
  const annotate = (deployment: string, name: string, value: string) =>
    block("choose").replace("shop", deployment).replace('http-retry-on":"none', `${name}":"${value}`);
  /** The proxy for webhooks needs neither, but only its settings file shows that. */
  const HOOKS = "staging Deployment/hooks may lack onceward.dev/http-scope, onceward.dev/http-retry-on";
  const ALL_CHOICES = "onceward.dev/http-scope, onceward.dev/http-retry-on, onceward.dev/http-namespace";
  const IDLE = `staging Deployment/idle lacks ${ALL_CHOICES}`;

  it("installs that release", async () => {
    await node.load(await releasedImage(RELEASE));
    await services.useReleasedClient();
    await node.copyCharts("released", treeOf(RELEASE)?.path);
    await node.sh(`kubectl delete deployments --all -n staging
      helm uninstall onceward -n onceward; helm uninstall billing -n billing
      kubectl delete secret onceward-store -n onceward; kubectl delete secret onceward-store -n staging
      ${(block("install") + block("shared")).replaceAll("charts/", "released/").replace(/^helm test.*/gm, "")}`);
    await services.deploy(["http-scope", "http-retry-on"]);
    await services.deployUnprepared("idle");
    await node.sh(block("inject"));
    await services.settle();
    expect(await sidecarImages()).toEqual([releasedImageName]);
  });

  it("lists the unprepared workloads, also one without pods, and accepts a scope before the upgrade", async () => {
    const guarded = "staging Deployment/guarded lacks onceward.dev/http-scope, onceward.dev/http-retry-on";
    expect(await unprepared()).toEqual([guarded, HOOKS, IDLE]);
    await node.sh(annotate("guarded", "http-scope", "header:authorization"));
    await services.settle();
    expect(await unprepared()).toEqual(["staging Deployment/guarded lacks onceward.dev/http-retry-on", HOOKS, IDLE]);
  });

  it("upgrades under traffic, with an exact ledger", async () => {
    await change("upgrade", block("upgrade").replace("--wait", `$& ${BRIDGE}`));
    expect(await sidecarImages()).toEqual([CURRENT_IMAGE]);
  });

  it("rolls back under traffic, with an exact ledger", async () => {
    await change("rollback", block("rollback"));
    expect(await sidecarImages()).toEqual([releasedImageName]);
  });

  it("runs the old image with the new chart, and stops it", async () => {
    await node.sh(
      block("upgrade")
        .replace("--wait", `$& --set sidecar.image.tag=${RELEASE.version}`)
        .replace("restart deployment shop", "$& guarded hooks"),
    );
    await services.settle();
    expect(await sidecarImages()).toEqual([releasedImageName]);
    await change("old-image", "kubectl rollout restart deployment shop -n staging");
  });

  it("moves http-retry-on from the chart to the guard's annotation, with an exact ledger", async () => {
    await node.sh(block("upgrade").replace("--wait", `$& ${BRIDGE} --set sidecar.image.tag=`));
    await services.underTraffic({ run: "old-image", routes: ["guard"], tries: 10 }, async () => {
      await node.sh(block("choose").replace("shop", "guarded"));
      await services.settle();
    });
    expect(await unprepared()).toEqual([HOOKS, IDLE]);
    await node.sh(`${block("require")}\nkubectl rollout restart deployment hooks -n staging`);
    await services.settle();
    await expectExactLedger();
  });

  it("rejects the pod of a workload that was left unprepared, and guards it after the fix", async () => {
    await node.sh("kubectl scale deployment idle -n staging --replicas=1");
    const events = () => node.sh("kubectl get events -n staging --field-selector reason=FailedCreate");
    await expect.poll(events, PATIENT).toContain(`the guard lacks required annotations: add ${ALL_CHOICES}`);
    expect(await node.sh("kubectl get pods -n staging -l app=idle -o name")).toBe("");

    await node.sh(`${annotate("idle", "http-scope", "header:authorization")}
      ${annotate("idle", "http-namespace", "idle")}
      ${block("choose").replace("shop", "idle")}`);
    await services.settle();
    expect(await unprepared()).toEqual([HOOKS]);
    const charge = `curl -fsS --retry 10 --retry-connrefused -d '{}' \
      -H 'Idempotency-Key: idle-1' -H 'Authorization: a' \
      "http://$(kubectl get service idle -n staging -o jsonpath={.spec.clusterIP})/charges"`;
    expect(await node.sh(`${charge}\n${charge}`)).toBe("idle-1idle-1");
    expect(await services.effectsOf("idle-1")).toHaveLength(1);
  });
});
