/** A Kubernetes node with a real kubelet, and a Redis beside it. node.sh explains how it is isolated. */
import { execFile } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../../scripts/support/run.ts";
import { reservePort } from "../../support/ports.ts";

const SCRIPT = join(import.meta.dirname, "node.sh");
const COMMAND_MS_MAX = 10 * 60_000;
/** The node's address for its pods. It exists only in the node's network namespace. */
export const NODE_ADDRESS = "10.88.0.1";

export class KubernetesNode {
  readonly #parent = mkdtempSync(join(tmpdir(), "onceward-node-"));
  readonly #state = join(this.#parent, "node");
  /** The working directory of commands. The node's unprivileged user can write to it. */
  readonly folder = join(this.#parent, "work");
  #redisPort = 0;

  async start(): Promise<void> {
    chmodSync(this.#parent, 0o755);
    mkdirSync(this.folder);
    chmodSync(this.folder, 0o777);
    await this.#script("up");
    this.#redisPort = await reservePort();
  }

  async stop(): Promise<void> {
    await this.#script("down");
    rmSync(this.#parent, { recursive: true });
  }

  /** Runs a shell script on the node, with kubectl and helm on the PATH. Rejects at the first command that fails. */
  sh(script: string): Promise<string> {
    return this.#script(
      "in",
      "bash",
      "--norc",
      "-euo",
      "pipefail",
      "-c",
      script.replaceAll(":6379", `:${this.#redisPort}`),
    );
  }

  /** Applies YAML, or objects. */
  async apply(...manifests: readonly (string | object)[]): Promise<void> {
    const documents = manifests.map((one) => (typeof one === "string" ? one : JSON.stringify(one)));
    writeFileSync(join(this.folder, "applied.yaml"), documents.join("\n---\n"));
    await this.sh("kubectl apply -f applied.yaml");
  }

  async load(archive: string): Promise<void> {
    await this.#script("load", archive);
  }

  /** Puts a tree's charts into a folder that Helm can write to. */
  async copyCharts(name: string, tree: string = ROOT): Promise<void> {
    cpSync(join(tree, "charts"), join(this.folder, `${name}.source`), { recursive: true });
    await this.sh(`cp -r ${name}.source ${name}`);
  }

  /** Creates a namespace with a Service `redis`. Its port stands in for 6379 in every script. */
  async addNamespace(namespace: string): Promise<void> {
    const ports = [{ port: this.#redisPort }];
    const metadata = { name: "redis", namespace, labels: { "kubernetes.io/service-name": "redis" } };
    const endpoints = [{ addresses: [NODE_ADDRESS] }];
    await this.apply(
      { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } },
      { apiVersion: "v1", kind: "Service", metadata, spec: { ports } },
      { apiVersion: "discovery.k8s.io/v1", kind: "EndpointSlice", metadata, addressType: "IPv4", ports, endpoints },
    );
  }

  async startRedis(): Promise<void> {
    await this.sh(`redis-server --bind ${NODE_ADDRESS} --port ${this.#redisPort} --protected-mode no --appendonly yes \
      --daemonize yes --pidfile redis.pid`);
  }

  async redis(command: string): Promise<string> {
    return this.sh(`redis-cli -h ${NODE_ADDRESS} -p ${this.#redisPort} ${command}`);
  }

  #script(verb: string, ...args: readonly string[]): Promise<string> {
    const options = { cwd: this.folder, timeout: COMMAND_MS_MAX, maxBuffer: 2 ** 26 };
    return new Promise((resolve, reject) => {
      execFile(SCRIPT, [verb, this.#state, ...args], options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`${verb} ${args.at(-1) ?? ""} failed:\n${stdout}${stderr}`, { cause: error }));
      });
    });
  }
}
