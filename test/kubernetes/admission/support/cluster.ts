/** A Kubernetes control plane on loopback: etcd, the API server and the controller manager, without a kubelet. */

import { execFile } from "node:child_process";
import { generateKeyPairSync, randomBytes, randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { CONTROL_PLANE_PROGRAMS, HELM_3, HELM_4 } from "../../../../scripts/support/kubernetes.ts";
import { CERTIFICATE, KEY } from "../../../support/certificates.ts";
import { eventually } from "../../../support/eventually.ts";
import { reservePort } from "../../../support/ports.ts";
import { type SidecarProcess, spawnSidecar } from "../../../support/sidecar.ts";
import { Charts, type Ended, type Manifest } from "../../chart/support/helm.ts";

export const SOON = { timeout: 80_000, interval: 100 };

export interface ApiResponse {
  readonly ok: boolean;
  /** The object, or a Status whose `message` is the reason for the rejection. */
  readonly body: Manifest;
  readonly warnings: string;
}

export class Cluster {
  readonly charts = new Charts();
  /** The working directory of commands. It has `charts/`, like a checkout. */
  readonly folder = dirname(this.charts.path);
  readonly #token = randomBytes(16).toString("hex");
  readonly #agent = new Agent({ ca: CERTIFICATE, keepAlive: true });
  readonly #processes: SidecarProcess[] = [];
  #server = "";

  async start(): Promise<void> {
    const [etcd, peer] = [`http://127.0.0.1:${await reservePort()}`, `http://127.0.0.1:${await reservePort()}`];
    const port = await reservePort();
    this.#server = `https://127.0.0.1:${port}`;
    this.#run("etcd", {
      ...{ "data-dir": join(this.folder, "etcd"), "listen-client-urls": etcd, "advertise-client-urls": etcd },
      ...{ "listen-peer-urls": peer, "initial-advertise-peer-urls": peer, "initial-cluster": `default=${peer}` },
    });
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const signer = this.write("accounts.key", String(privateKey.export({ type: "sec1", format: "pem" })));
    const certificate = this.write("server.crt", CERTIFICATE);
    this.#run("kube-apiserver", {
      ...{ "etcd-servers": etcd, "bind-address": "127.0.0.1", "advertise-address": "127.0.0.1", "secure-port": port },
      ...{ "tls-cert-file": certificate, "tls-private-key-file": this.write("server.key", KEY) },
      "token-auth-file": this.write("tokens", `${this.#token},admin,1,system:masters\n`),
      ...{ "authorization-mode": "RBAC", "endpoint-reconciler-type": "none" },
      ...{ "service-account-key-file": signer, "service-account-signing-key-file": signer },
      "service-account-issuer": "https://localhost",
      // Services get loopback addresses, in a range of this cluster's own, so the charts install unchanged.
      "service-cluster-ip-range": `127.${randomInt(64, 255)}.${randomInt(256)}.0/24`,
      "feature-gates": "MutatingAdmissionPolicy=true",
      "runtime-config": "admissionregistration.k8s.io/v1beta1=true",
    });
    const kubeconfig = this.write("kubeconfig", {
      ...{ apiVersion: "v1", kind: "Config", "current-context": "test" },
      clusters: [{ name: "test", cluster: { server: this.#server, "certificate-authority": certificate } }],
      users: [{ name: "test", user: { token: this.#token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    });
    // The controller manager exits if the API server is not healthy within 10 s.
    await this.#waitFor("/readyz");
    this.#run("kube-controller-manager", {
      ...{ kubeconfig, "secure-port": 0, "leader-elect": false },
      controllers:
        "deployment,replicaset,statefulset,serviceaccount,garbagecollector,resourcequota,root-ca-cert-publisher",
    });
    await this.#waitFor("/api/v1/namespaces/default/serviceaccounts/default");
    for (const [major, { helm }] of Object.entries({ 3: HELM_3, 4: HELM_4 })) {
      mkdirSync(join(this.folder, `bin-${major}`));
      symlinkSync(helm, join(this.folder, `bin-${major}`, "helm"));
      symlinkSync(join(CONTROL_PLANE_PROGRAMS, "kubectl"), join(this.folder, `bin-${major}`, "kubectl"));
    }
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    for (const one of this.#processes) one.signal("SIGKILL");
    await Promise.all(this.#processes.map(({ exited }) => exited));
    this.charts.remove();
  }

  /** Writes a file into the working directory, and returns its path. An object is written as JSON. */
  write(name: string, content: string | object): string {
    const path = join(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content), { mode: 0o600 });
    return path;
  }

  /** Runs a shell script whose `helm` and `kubectl` know only this cluster. It stops at the first failure. */
  try(script: string, helm: 3 | 4 = 4): Promise<Ended> {
    const PATH = `${join(this.folder, `bin-${helm}`)}:/usr/bin:/bin`;
    const env = { PATH, HOME: this.folder, KUBECONFIG: join(this.folder, "kubeconfig") };
    return new Promise((resolve) => {
      execFile(
        "bash",
        ["-eo", "pipefail", "-c", script],
        { cwd: this.folder, env, timeout: 120_000 },
        (error, stdout, stderr) => resolve({ ok: error === null, stdout, stderr }),
      );
    });
  }

  /** Like {@link try}, but returns the output, and rejects if the script fails. */
  async sh(script: string, helm: 3 | 4 = 4): Promise<string> {
    const { ok, stdout, stderr } = await this.try(script, helm);
    if (!ok) throw new Error(`${script}\n${stdout}${stderr}`);
    return stdout;
  }

  async call(method: string, path: string, body?: unknown): Promise<ApiResponse> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = { authorization: `Bearer ${this.#token}`, "content-type": type };
    const sent = request(`${this.#server}${path}`, { method, headers, agent: this.#agent });
    const [response] = await once(sent.end(JSON.stringify(body)), "response");
    const message = await text(response);
    const content = response.headers["content-type"]?.includes("json") ? JSON.parse(message) : { message };
    return { ok: response.statusCode < 300, body: content, warnings: response.headers.warning ?? "" };
  }

  async get(path: string): Promise<Manifest> {
    const { ok, body } = await this.call("GET", path);
    if (!ok) throw new Error(body.message);
    return body;
  }

  /** Passes an object through admission and validation without storing it. Unknown fields are rejected. */
  admit(object: Manifest, namespace: string | undefined = object.metadata.namespace): Promise<ApiResponse> {
    const group = object.apiVersion === "v1" ? "/api/v1" : `/apis/${object.apiVersion}`;
    const plural = `${object.kind.toLowerCase().replace(/y$/, "ie")}s`;
    const scope = namespace === undefined ? "" : `/namespaces/${namespace}`;
    return this.call("POST", `${group}${scope}/${plural}?dryRun=All&fieldValidation=Strict`, object);
  }

  async addNamespace(name: string, labels: object = {}): Promise<void> {
    await this.call("POST", "/api/v1/namespaces", { metadata: { name, labels } });
    await this.#waitFor(`/api/v1/namespaces/${name}/serviceaccounts/default`);
    await this.#waitFor(`/api/v1/namespaces/${name}/configmaps/kube-root-ca.crt`);
  }

  #run(program: string, flags: Readonly<Record<string, unknown>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#processes.push(spawnSidecar({}, [join(CONTROL_PLANE_PROGRAMS, program), ...args]));
  }

  async #waitFor(path: string): Promise<void> {
    await eventually(() => this.get(path)).catch((cause) => {
      throw new Error(this.#processes.map(({ stderr }) => stderr().slice(-2000)).join("\n"), { cause });
    });
  }
}
