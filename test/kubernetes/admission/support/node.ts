/**
 * Stands in for the kubelet and kube-proxy. It runs the onceward containers of the cluster's pods as local processes,
 * reports their status, and forwards each Service's address to a ready pod. It does not run application images.
 */

import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { pipeline } from "node:stream";
import { setTimeout } from "node:timers/promises";
import { eventually } from "../../../support/eventually.ts";
import type { RunningSidecar } from "../../../support/sidecar.ts";
import type { Manifest } from "../../chart/support/helm.ts";
import { LocalPod, type Objects } from "../../chart/support/kubelet.ts";
import { type Cluster, SOON } from "./cluster.ts";

export interface RunningPod {
  readonly object: Manifest;
  readonly local: LocalPod;
  /** The injector or the sidecar. */
  readonly process: RunningSidecar | undefined;
}

const POLL_MS = 100;

export class LocalNode {
  /** Local addresses that stand for addresses in the pods' arguments and environment, such as that of a Redis. */
  readonly addresses: Record<string, string> = {};
  /** The entry point of each image that is not today's program. */
  readonly programs: Record<string, string> = {};
  readonly #cluster: Cluster;
  /** By uid; undefined until the pod has started. */
  readonly #pods = new Map<string, RunningPod | undefined>();
  readonly #services = new Map<string, Server>();
  readonly #errors = new Set<string>();
  #loop: Promise<void> | undefined;
  #isStopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  start(): void {
    this.#loop = (async () => {
      for (; !this.#isStopped; await setTimeout(POLL_MS))
        await this.#sync().catch((error) => this.#errors.add(`${error}`));
    })();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
    for (const pod of this.#pods.values()) pod?.process?.signal("SIGKILL");
    for (const server of this.#services.values()) server.close();
  }

  running(namespace: string, labels: Readonly<Record<string, string>>): RunningPod[] {
    return [...this.#pods.values()].filter((pod): pod is RunningPod => {
      const { metadata } = pod?.object ?? {};
      const matches = Object.entries(labels).every(([name, value]) => metadata?.labels?.[name] === value);
      return metadata?.namespace === namespace && matches;
    });
  }

  /** Waits for a pod that runs an injector or a sidecar. */
  pod(namespace: string, labels: Readonly<Record<string, string>>): Promise<RunningPod & { process: RunningSidecar }> {
    return eventually(() => {
      const pod = this.running(namespace, labels).findLast(({ process }) => process !== undefined);
      if (pod?.process === undefined) throw new Error(`no such pod runs. Errors: ${[...this.#errors].join("\n")}`);
      return { ...pod, process: pod.process };
    }, SOON);
  }

  async #sync(): Promise<void> {
    const { items: services } = await this.#cluster.get("/api/v1/services");
    for (const [uid, server] of this.#services) {
      if (services.some(({ metadata }: Manifest) => metadata.uid === uid)) continue;
      server.close();
      this.#services.delete(uid);
    }
    for (const service of services)
      if (service.spec.selector?.["app.kubernetes.io/name"] === "onceward") await this.#route(service);
    const { items } = await this.#cluster.get("/api/v1/pods");
    for (const [uid, pod] of this.#pods) {
      if (items.some(({ metadata }: Manifest) => metadata.uid === uid)) continue;
      pod?.process?.signal("SIGKILL");
      this.#pods.delete(uid);
    }
    for (const pod of items.filter(({ metadata }: Manifest) => !this.#pods.has(metadata.uid))) {
      this.#pods.set(pod.metadata.uid, undefined);
      void this.#run(pod).catch((error) => this.#log(pod, error));
    }
  }

  async #run(object: Manifest): Promise<void> {
    const { metadata, spec } = object;
    // Like the kubelet, this retries until the volumes' Secrets and ConfigMaps exist.
    const mount = async () => new LocalPod(spec, await this.#objectsIn(metadata.namespace), this.#cluster.folder);
    const local = await eventually(mount, SOON);
    Object.assign(local, { metadata, addresses: this.addresses, programs: this.programs });
    const name = ["injector", "onceward"].find((one) => local.container(one) !== undefined);
    const process = name === undefined ? undefined : await local.start(name);
    if (!this.#pods.has(metadata.uid) || this.#isStopped) return process?.signal("SIGKILL");
    this.#pods.set(metadata.uid, { object, local, process });
    if (local.container("check") !== undefined) {
      const { code, output } = await local.run("check");
      process?.signal("SIGKILL");
      return this.#report(object, { phase: code === 0 ? "Succeeded" : "Failed", message: output });
    }
    if (name !== undefined) {
      const url = `http://${process?.ready.ops}${local.container(name).readinessProbe.httpGet.path}`;
      await eventually(async () => (await fetch(url)).ok, SOON);
    }
    // A Deployment's `minReadySeconds` counts from this time.
    const ready = { type: "Ready", status: "True", lastTransitionTime: new Date().toISOString() };
    await this.#report(object, { phase: "Running", conditions: [ready] });
  }

  /** A pod that cannot start stays pending, as with a kubelet. */
  #log({ metadata }: Manifest, error: unknown): void {
    if (!this.#isStopped && this.#pods.has(metadata.uid)) process.stderr.write(`${metadata.name}: ${error}\n`);
  }

  async #report({ metadata }: Manifest, status: object): Promise<void> {
    await this.#cluster.call("PATCH", `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/status`, {
      status,
    });
  }

  async #objectsIn(namespace: string): Promise<Objects> {
    const read = async (kind: string, encoding: BufferEncoding) =>
      (await this.#cluster.get(`/api/v1/namespaces/${namespace}/${kind}`)).items.map(
        ({ metadata, data = {} }: Manifest) => {
          const keys = Object.entries<string>(data).map(([key, value]) => [
            key,
            Buffer.from(value, encoding).toString(),
          ]);
          return [metadata.name, Object.fromEntries(keys)];
        },
      );
    return Object.fromEntries([...(await read("secrets", "base64")), ...(await read("configmaps", "utf8"))]);
  }

  /** Listens on the Service's own loopback address. The injector's port is 443, which needs root. */
  async #route({ metadata, spec }: Manifest): Promise<void> {
    const [host, port] = [spec.clusterIP, spec.ports[0].port];
    if (this.#services.has(metadata.uid)) return;
    const server = createServer((socket) => {
      const listen = this.running(metadata.namespace, spec.selector).at(-1)?.process?.ready.listen;
      if (listen === undefined) socket.destroy();
      else pipeline(socket, connect(Number(listen.split(":").at(-1)), "127.0.0.1"), socket, () => {});
    });
    // The API server calls a webhook at exactly this address. Other clients get theirs from `addresses`.
    await once(port === 443 ? server.listen(port, host) : server.listen(0, "127.0.0.1"), "listening");
    this.#services.set(metadata.uid, server);
    const { port: local } = server.address() as { port: number }; // a TCP server
    if (port !== 443) this.addresses[`${metadata.name}.${metadata.namespace}.svc:${port}`] = `127.0.0.1:${local}`;
  }
}
