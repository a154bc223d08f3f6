import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { Redis } from "ioredis";
import { METHODS } from "../../src/api/gen/messages.ts";
import { writeMessage } from "../../src/api/table-codec.ts";
import { openClient } from "../../test/support/grpc.ts";
import { PostgresServer } from "../../test/support/postgres-server.ts";
import { untilReady } from "../../test/support/ready.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { ensureRedis, guardVariables, startRedis, startSidecar } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";

const BATCH = 500;

interface Site {
  readonly workspace: Workspace;
  readonly program: string;
  readonly cleanup: AsyncDisposableStack;
}

interface Case {
  readonly name: string;
  readonly unit: string;
  /** The smaller of the two sizes. */
  readonly size: number;
  measure(count: number, site: Site): Promise<number>;
}

export const CASES: readonly Case[] = [
  {
    name: "Guard: a form with n fields without values",
    unit: "CPU, ms",
    size: 200_000,
    measure: (count, site) => guardCpuMs(site, "form:id", `id=1${"&a".repeat(count)}`),
  },
  {
    name: "Guard: JSON with n nested arrays",
    unit: "CPU, ms",
    size: 1_000_000,
    measure: (count, site) => guardCpuMs(site, "json:/id", `{"a":${"[".repeat(count)}${"]".repeat(count)},"id":1}`),
  },
  { name: "`config`: n namespaces", unit: "time, ms", size: 5000, measure: configMs },
  {
    name: "`inbox list`: n queued events",
    unit: "from Redis, kB",
    size: 1000,
    measure: (count, site) => inboxKb(count, site, ["list", "orders", "--limit", String(count)]),
  },
  {
    name: "`inbox replay`: n queued events",
    unit: "from Redis, kB",
    size: 1000,
    measure: (count, site) => inboxKb(count, site, ["replay", "orders", "--target", "audit", "--dry-run"]),
  },
  { name: "`list`: n held keys, before PostgreSQL's first ANALYZE", unit: "time, ms", size: 12_500, measure: listMs },
  {
    name: "`list`: the same after ANALYZE",
    unit: "time, ms",
    size: 12_500,
    measure: (count, site) => listMs(count, site, true),
  },
];

async function guardCpuMs(site: Site, key: string, text: string): Promise<number> {
  const upstream = await startUpstream(site);
  const settings = { http: { routes: [{ key }] } };
  const { pid, http } = await serve(site, { settings, env: guardVariables(upstream) });
  const headers = {
    authorization: "a",
    "content-encoding": "gzip",
    "content-type": "application/x-www-form-urlencoded",
  };
  const before = cpuUsedUs(pid);
  const response = await fetch(`http://${http}/`, { method: "POST", headers, body: new Uint8Array(gzipSync(text)) });
  if (!response.ok) throw new Error(`the guard returned ${response.status}: ${await response.text()}`);
  return (cpuUsedUs(pid) - before) / 1000;
}

function configMs(count: number, site: Site): Promise<number> {
  const namespaces = Object.fromEntries(Array.from({ length: count }, (_, n) => [`team-${n}`, { lease: "10s" }]));
  const env = { ONCEWARD_CONFIG: settingsFile(site, { namespaces }), ONCEWARD_STORE: embeddedStore(site) };
  return commandMs(site, ["config", "--check"], env);
}

async function inboxKb(count: number, site: Site, args: readonly string[]): Promise<number> {
  ensureRedis();
  const server = await startRedis(site.workspace, randomUUID().slice(0, 8));
  site.cleanup.defer(() => server.end());
  const upstream = await startUpstream(site);
  const targets = { audit: { url: `http://${upstream}/`, sign: "none" } };
  const settings = { topics: [{ name: "orders", namespace: "default", targets: ["audit"] }], targets };
  const { call, address } = await serve(site, { settings, store: `redis+unix://${server.address}` });
  await call("InboxService/PauseQueue", { source: "orders", target: "audit" });
  for (const keys of batchesOfKeys(count))
    await Promise.all(keys.map((key) => call("InboxService/Enqueue", { topic: "orders", key })));
  const redis = site.cleanup.adopt(new Redis({ path: server.address }), (opened) => opened.disconnect());
  await redis.config("RESETSTAT");
  await commandMs(site, ["inbox", ...args], { ONCEWARD_ADDRESS: address });
  return Number(/total_net_output_bytes:(\d+)/.exec(await redis.info("stats"))?.[1]) / 1000;
}

async function listMs(count: number, site: Site, isAnalyzed = false): Promise<number> {
  const server = await PostgresServer.start({ settings: ["autovacuum = off", "shared_buffers = 128MB"] });
  site.cleanup.defer(() => server.remove());
  const database = await server.newDatabase();
  const { call, address } = await serve(site, { store: server.url(database) });
  for (const keys of batchesOfKeys(count)) {
    const items = keys.map((key) => ({ address: { key }, leaseMs: 100, lapsePolicy: "HOLD" }) as const);
    await call("IdempotencyService/BeginBatch", { items });
  }
  if (isAnalyzed) await server.sql("ANALYZE", database);
  return commandMs(site, ["list", "--json", "--limit", String(count)], { ONCEWARD_ADDRESS: address });
}

async function startUpstream({ cleanup }: Site): Promise<string> {
  const server = createServer((request, response) => request.resume().on("end", () => response.end()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.defer(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`; // it listens on a port
}

function batchesOfKeys(count: number): string[][] {
  return Array.from({ length: count / BATCH }, () => Array.from({ length: BATCH }, () => randomUUID()));
}

interface Served {
  readonly settings?: object;
  readonly store?: string;
  readonly env?: Readonly<Record<string, string>>;
}

async function serve(site: Site, { settings = {}, store = embeddedStore(site), env }: Served) {
  const { workspace, program, cleanup } = site;
  const variables = { ...env, ONCEWARD_CONFIG: settingsFile(site, settings), ONCEWARD_POSTGRES_TIMEOUT: "30s" };
  const sidecar = await startSidecar(workspace, "input", { store, program, env: variables });
  cleanup.defer(() => sidecar.end());
  await untilReady(sidecar.ops);
  // The client library would reject the sidecar of an older build.
  const client = cleanup.adopt(openClient(sidecar.address), (opened) => opened.close());
  const call = (method: string, message: object) =>
    client.raw(`/onceward.v1.${method}`, writeMessage(METHODS[`onceward.v1.${method}`]?.request ?? "", message));
  return { ...sidecar, call };
}

function embeddedStore({ workspace }: Site): string {
  return `embedded:${join(workspace.directory, randomUUID())}`;
}

function settingsFile({ workspace }: Site, settings: object): string {
  const file = join(workspace.directory, `${randomUUID()}.yaml`);
  writeFileSync(file, JSON.stringify(settings));
  return file;
}

/** Includes the start of the process. */
async function commandMs({ program }: Site, args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const from = performance.now();
  await promisify(execFile)(process.execPath, [program, ...args], { env, maxBuffer: Infinity });
  return performance.now() - from;
}
