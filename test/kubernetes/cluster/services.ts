/** The four services under test, their traffic, and the ledger that counts their effects. */
import { chmodSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "esbuild";
import { expect } from "vitest";
import { parse } from "yaml";
import { releasedPath } from "../../contract/tree.ts";
import { PostgresServer } from "../../support/postgres-server.ts";
import type { Manifest } from "../chart/support/helm.ts";
import { block } from "./guide.ts";
import { CURRENT_IMAGE } from "./images.ts";
import type { KubernetesNode } from "./node.ts";
import { MOUNTS, type Route, SLOW_FLAG, WEBHOOK_SECRET } from "./pod.ts";

const NAMESPACE = "staging";
export const PATIENT = { timeout: 180_000, interval: 500 };

const WEBHOOKS = `http: { routes: [{ mode: off }] }
webhooks: [{ path: /hooks/github, scheme: github, secrets: "file:/etc/onceward/config/github", targets: [upstream] }]`;

export interface Request {
  readonly route: Route;
  readonly key: string;
  /** 0 = no response. */
  readonly status: number;
  readonly body: string;
}

/** Bundles the pods' programs, with the client of the tree that has this folder. */
async function bundle(folder: string, outdir: string): Promise<void> {
  await build({
    entryPoints: ["app.ts", "caller.ts"].map((name) => join(folder, name)),
    ...{ bundle: true, platform: "node", format: "esm", outdir, outExtension: { ".js": ".mjs" } },
    banner: { js: 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);' },
  });
}

export class Services {
  readonly #node: KubernetesNode;
  readonly #ledger: PostgresServer;

  private constructor(node: KubernetesNode, ledger: PostgresServer) {
    this.#node = node;
    this.#ledger = ledger;
  }

  static async prepare(node: KubernetesNode): Promise<Services> {
    await bundle(import.meta.dirname, node.folder);
    const ledger = await PostgresServer.start({ settings: ["synchronous_commit = off"] });
    chmodSync(ledger.folder, 0o755);
    await ledger.sql(`CREATE TABLE effects (key text);
      CREATE TABLE requests (run text, route text, key text, status int, body text, at timestamptz DEFAULT now())`);
    return new Services(node, ledger);
  }

  /** Gives later pods the latest release's client, because today's rejects that release's sidecar. */
  useReleasedClient(): Promise<void> {
    return bundle(releasedPath("test/kubernetes/cluster"), this.#node.folder);
  }

  async remove(): Promise<void> {
    await this.#ledger.remove();
  }

  /**
   * `shop` and `remote` use the client, and have no sidecar until the guide's label gives `shop` one.
   * @param without annotations of the guide that the guarded pods lack
   */
  async deploy(without: readonly string[] = []): Promise<void> {
    const shared = { ONCEWARD_ADDRESS: "billing-onceward.billing.svc.cluster.local:7600" };
    await this.#node.apply(
      { apiVersion: "v1", kind: "Secret", metadata: named("shop-webhooks"), stringData: { github: WEBHOOK_SECRET } },
      { apiVersion: "v1", kind: "ConfigMap", metadata: named("shop"), data: { "onceward.yaml": WEBHOOKS } },
      ...this.#service("shop", plainPod(), {}),
      ...this.#service("remote", plainPod(), shared),
      ...this.#service("guarded", guardedPod("guarded", false, without), { IS_GUARDED: "true" }),
      ...this.#service("hooks", guardedPod("hooks", true, without), { IS_GUARDED: "true" }),
    );
  }

  /** A guarded service that is scaled to zero, and has made none of its choices. */
  async deployUnprepared(name: string): Promise<void> {
    const pod = guardedPod(name, false, ["http-scope", "http-retry-on", "http-namespace"]);
    const [deployment, service]: Manifest[] = this.#service(name, pod, { IS_GUARDED: "true" });
    await this.#node.apply({ ...deployment, spec: { ...deployment.spec, replicas: 0 } }, service);
  }

  /** A single pod of the application, with these `onceward.dev/` annotations. */
  injectedPod(name: string, settings: Record<string, string>): object {
    const annotations = Object.fromEntries(
      Object.entries(settings).map(([key, value]) => [`onceward.dev/${key}`, value]),
    );
    const metadata = { ...named(name), labels: { "onceward.dev/inject": "enabled" }, annotations };
    const spec = this.#podSpec({ containers: [{ name: "app" }] }, ["app.mjs"], {});
    return { apiVersion: "v1", kind: "Pod", metadata, spec };
  }

  /** Waits until each Deployment is rolled out and its old pods have gone. */
  async settle(): Promise<void> {
    const unsettled = async () => {
      const { items } = JSON.parse(await this.#node.sh("kubectl get deployments,pods --all-namespaces -o json"));
      const isSettled = ({ kind, metadata, spec, status }: Manifest) =>
        kind === "Pod"
          ? metadata.deletionTimestamp === undefined
          : status.observedGeneration === metadata.generation &&
            [status.replicas, status.updatedReplicas, status.readyReplicas].every(
              (count = 0) => count === spec.replicas,
            );
      return items.filter((one: Manifest) => !isSettled(one)).map(({ metadata }: Manifest) => metadata.name);
    };
    await expect.poll(unsettled, { ...PATIENT, interval: 2000 }).toEqual([]);
  }

  set eventsAreSlow(isSlow: boolean) {
    const flag = join(this.#node.folder, basename(SLOW_FLAG));
    if (isSlow) writeFileSync(flag, "");
    else rmSync(flag, { force: true });
  }

  /** Sends traffic from before `action` until after it. A run with the name of an earlier one repeats its keys. */
  async underTraffic(
    { run, routes, tries = 1, isDown }: { run: string; routes: readonly Route[]; tries?: number; isDown?: boolean },
    action: () => Promise<unknown>,
  ): Promise<Request[]> {
    await this.#ledger.sql("TRUNCATE requests");
    const spec = this.#podSpec({ containers: [{ name: "caller" }] }, ["caller.mjs", run, String(tries), ...routes], {});
    await this.#node.apply({ apiVersion: "v1", kind: "Pod", metadata: { name: "caller" }, spec });
    try {
      if (!isDown) await this.#untilServed(routes);
      await action();
      await this.#untilServed(routes);
    } finally {
      await this.#node.sh("kubectl delete pod caller");
    }
    return this.requests();
  }

  requests(): Promise<Request[]> {
    return this.#ledger.sql("SELECT route, key, status, body, at FROM requests ORDER BY at");
  }

  /** The acknowledged keys of the latest traffic that have no effect. */
  async missing(): Promise<string[]> {
    const acknowledged = "SELECT key FROM requests WHERE status = 200 AND route <> 'catalogue'";
    return this.#keys(`${acknowledged} EXCEPT SELECT key FROM effects`);
  }

  /** The keys of any traffic that have several effects. */
  doubled(): Promise<string[]> {
    return this.#keys("SELECT key FROM effects GROUP BY key HAVING count(*) > 1");
  }

  effectsOf(key: string): Promise<string[]> {
    return this.#keys(`SELECT key FROM effects WHERE key = '${key}'`);
  }

  async #keys(query: string): Promise<string[]> {
    return (await this.#ledger.sql<{ key: string }>(query)).map(({ key }) => key);
  }

  async #untilServed(routes: readonly Route[]): Promise<void> {
    const from = (await this.requests()).length;
    const unserved = async () => {
      const served = (await this.requests()).slice(from).filter(({ status }) => status === 200);
      return routes.filter((route) => served.filter((one) => one.route === route).length < 20);
    };
    await expect.poll(unserved, PATIENT).toEqual([]);
  }

  #service(name: string, { metadata, spec }: Manifest, env: Record<string, string>): object[] {
    const selector = { app: name };
    const template = {
      metadata: { ...metadata, labels: { ...metadata.labels, ...selector } },
      spec: this.#podSpec(spec, ["app.mjs"], { ...env, PORT: String(spec.containers[0].ports[0].containerPort) }),
    };
    template.spec.containers[0].readinessProbe = { tcpSocket: { port: "http" }, periodSeconds: 1 };
    // Both replicas leave at the same time, which halves the time of a rollout.
    const strategy = { rollingUpdate: { maxSurge: 2, maxUnavailable: 0 } };
    const ports = [{ port: 80, targetPort: "http" }];
    return [
      {
        ...{ apiVersion: "apps/v1", kind: "Deployment", metadata: named(name) },
        spec: { replicas: 2, strategy, selector: { matchLabels: selector }, template },
      },
      { apiVersion: "v1", kind: "Service", metadata: named(name), spec: { selector, ports } },
    ];
  }

  /** Makes the pod's container run one of the test's programs, on the Node of onceward's image. */
  #podSpec(spec: Manifest, [program, ...args]: readonly string[], env: Record<string, string>): Manifest {
    const paths = Object.entries({ test: this.#node.folder, ledger: this.#ledger.folder });
    const container = {
      ...spec.containers[0],
      image: CURRENT_IMAGE,
      command: ["/nodejs/bin/node", `${MOUNTS.test}/${program}`, ...args],
      env: Object.entries(env).map(([name, value]) => ({ name, value })),
      volumeMounts: Object.entries(MOUNTS).map(([name, mountPath]) => ({ name, mountPath })),
    };
    const volumes = paths.map(([name, path]) => ({ name, hostPath: { path } }));
    return { ...spec, containers: [container], volumes: [...(spec.volumes ?? []), ...volumes] };
  }
}

function named(name: string): object {
  return { name, namespace: NAMESPACE };
}

/** The guide's container with its port and pause, without anything that selects the sidecar. */
function plainPod(): Manifest {
  return { metadata: {}, spec: { containers: parse(block("guard")).spec.containers } };
}

function guardedPod(namespace: string, hasWebhooks: boolean, without: readonly string[]): Manifest {
  const pod = parse(block("guard"));
  pod.metadata.annotations["onceward.dev/http-namespace"] = namespace;
  if (!hasWebhooks) delete pod.metadata.annotations["onceward.dev/config-volume"];
  for (const name of without) delete pod.metadata.annotations[`onceward.dev/${name}`];
  return pod;
}
