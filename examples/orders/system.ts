/** Starts three Redis servers, each a shard and a lease node, and two sidecars that share them. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

const ONCEWARD = join(import.meta.dirname, "../../src/main.ts");
const REDIS_SETTINGS = ["--maxmemory-policy", "noeviction", "--appendonly", "yes", "--appendfsync", "always"];

const children: ChildProcess[] = [];
process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

/** Starts a server, and returns the line of its log that contains `ready`. */
function start(command: string, args: readonly string[], ready: RegExp, env: object = {}): Promise<string> {
  const child = spawn(command, args, { env: { PATH: process.env.PATH, ...env }, stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  const log: string[] = [];
  return new Promise((resolve, reject) => {
    createInterface(child.stdout).on("line", (line) => (ready.test(line) ? resolve(line) : log.push(line)));
    child.once("error", () => reject(new Error(`cannot run ${command}: install it, and put it on the PATH`)));
    child.once("close", () => reject(new Error(`${command} exited:\n${log.join("\n")}`)));
  });
}

async function startRedis(folder: string): Promise<string> {
  mkdirSync(folder);
  const socket = join(folder, "redis.sock");
  const args = ["--port", "0", "--unixsocket", socket, "--dir", folder, ...REDIS_SETTINGS];
  await start("redis-server", args, /ready to accept connections/i);
  return `redis+unix://${socket}`; // in production, redis://host:6379 on three machines
}

/** Returns the addresses of the two sidecars. */
export async function startSystem(folder: string, collector: string): Promise<[string, string]> {
  const [a, b, c] = await Promise.all(["a", "b", "c"].map((name) => startRedis(join(folder, name))));
  const startSidecar = async (name: string): Promise<string> => {
    const ready = await start(process.execPath, [ONCEWARD, "serve"], /onceward is ready/, {
      ONCEWARD_STORE: `a=${a},b=${b},c=${c}`,
      ONCEWARD_LEASE_NODES: `${a},${b},${c}`,
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: collector,
      OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
      OTEL_TRACES_SAMPLER: "parentbased_always_off", // the application decides what to trace
      OTEL_SERVICE_NAME: name,
      // Only for this example: free ports, and no long wait for the killed caller's leases or for spans.
      ONCEWARD_LISTEN: "127.0.0.1:0",
      ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
      ONCEWARD_LEASE: "3s",
      ONCEWARD_LEASE_TTL: "3s",
      OTEL_BSP_SCHEDULE_DELAY: "100",
    });
    return JSON.parse(ready).listen;
  };
  return await Promise.all([startSidecar("sidecar-1"), startSidecar("sidecar-2")]);
}

/** Stops the sidecars, which then export their last spans, and then Redis. */
export async function stopSystem(): Promise<void> {
  for (const child of children.toReversed()) {
    if (child.kill("SIGTERM")) await once(child, "exit");
  }
}
