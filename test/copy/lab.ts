/** Stores to copy between, sidecars on them, and the command as a user runs it. */

import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { startSidecar } from "../../src/app/sidecar.ts";
import { systemClock } from "../../src/base/clock.ts";
import { durationMs } from "../../src/base/units.ts";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { onceward } from "../cli/process.ts";
import { eventually } from "../support/eventually.ts";
import { openClient, refusalOf } from "../support/grpc.ts";
import { untilReady } from "../support/ready.ts";
import { RedisServer, type RedisServerOptions } from "../support/redis-server.ts";
import { freshFolder, LONG_TIMEOUTS } from "../support/sidecar.ts";

export const POLL = { timeout: 60_000, interval: 25 };
/** For a sidecar on a store with replicas. */
export const NO_DURABILITY = { ONCEWARD_DURABILITY: "none" };
type Environment = Readonly<Record<string, string>>;

/** For running the steps of a copy in this process. */
export const DEPS = {
  ...{ commandTimeout: durationMs(30_000), connectTimeout: durationMs(30_000), random: Math.random },
  postgres: { postgres_password_file: "", postgres_timeout: durationMs(30_000) },
  ...{ addressMap: [], sentinelUsername: "", strict: undefined, clock: systemClock },
};
export const OPTIONS = { finish: true, acceptLostStreams: false, onProgress() {}, onNotice() {} } as const;

export function folder(): string {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  return path;
}

export const embedded = () => `embedded:${folder()}/store`;
export const backupFile = () => `file:${folder()}/onceward.backup`;

export async function redis(options?: RedisServerOptions) {
  const server = await RedisServer.start(options);
  const clients: Redis[] = [];
  onTestFinished(() => {
    for (const client of clients) client.disconnect();
    return server.remove();
  });
  return Object.assign(server, {
    client(db = 0): Redis {
      const client = new Redis({ path: server.socket, db }).on("error", () => {});
      clients.push(client);
      return client;
    },
  });
}

export type Sidecar = Awaited<ReturnType<typeof sidecarOn>>;

/** @param config the contents of a settings file */
export async function sidecarOn(store: string, env: Environment = {}, config?: object) {
  const file = config && join(folder(), "onceward.yaml");
  if (file) writeFileSync(file, JSON.stringify(config));
  const environment = {
    ...{ ONCEWARD_STORE: store, ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" },
    ...LONG_TIMEOUTS,
    ...(file && { ONCEWARD_CONFIG: file }),
    ...env,
  };
  const { settings } = loadSettings(environment, parseYaml);
  const sidecar = await startSidecar(settings, { logger: silentLogger, environment });
  const client = openOnceward({ address: sidecar.listen, timeoutMs: POLL.timeout });
  let stopped: Promise<unknown> | undefined;
  const stop = async () => {
    client.close();
    stopped ??= sidecar.close();
    await stopped;
  };
  onTestFinished(stop);
  const readiness = async () => {
    const response = await fetch(`http://${sidecar.ops}/readyz`);
    return `${response.status} ${await response.text()}`;
  };
  const call: typeof client.call = (...given) => client.call(...given);
  return {
    ...{ address: sidecar.listen, http: sidecar.http ?? "", ops: sidecar.ops, client, call, stop, readiness },
    ready: () => untilReady(sidecar.ops),
  };
}

export async function readySidecar(...given: Parameters<typeof sidecarOn>): Promise<Sidecar> {
  const sidecar = await sidecarOn(...given);
  await sidecar.ready();
  return sidecar;
}

/** Waits until the sidecar has stopped for a loss, and accepts it. */
export async function acceptLoss({ call }: Pick<Sidecar, "call">): Promise<void> {
  await expect.poll(async () => (await call("AdminService/AcceptLoss", {})).shards, POLL).not.toEqual([]);
}

export function runCopy(args: readonly string[], env: Environment = {}) {
  return onceward(["copy", ...args], { env });
}

/** Runs a copy that must succeed, and returns what it prints with `--json`. */
export async function copy(...args: readonly string[]): Promise<Record<string, string | number>> {
  const { code, stdout, stderr } = await runCopy([...args, "--json"]);
  if (code !== 0) throw new Error(`onceward copy exited with ${code}: ${stderr}`);
  return JSON.parse(stdout);
}

/** Runs a copy that must fail with status 1, and returns its message. */
export async function rejection(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runCopy(args);
  if (code !== 1) throw new Error(`onceward copy exited with ${code}: ${stdout}${stderr}`);
  return stderr;
}

/** A sidecar is ready once its first shard or lane serves. Like a client, this retries until the others do too. */
function beginAll(call: Sidecar["call"], addresses: readonly { readonly key: string }[]) {
  const request = { items: addresses.map((address) => ({ address, attemptId: randomUUID() })) };
  return eventually(async () => {
    const { items } = await call("IdempotencyService/BeginBatch", request);
    expect(items.flatMap(({ error }) => error?.message ?? [])).toEqual([]);
    return items;
  });
}

/** Runs the effects `prefix` + 0, 1, ... once. Each one's result is its key. */
export async function runEffects({ call }: Sidecar, count: number, prefix = "k"): Promise<void> {
  for (const addresses of inBatches(count, prefix)) {
    const items = await beginAll(call, addresses);
    const completions = addresses.map((address, n) => {
      const fencingToken = items[n]?.response?.attempt?.fencingToken ?? "";
      return { address, fencingToken, kind: "SUCCEEDED" as const, result: { body: address.key } };
    });
    await call("IdempotencyService/CompleteBatch", { items: completions });
  }
}

/** The reason for which a Begin fails. It uses a plain gRPC client, which does not retry. */
export async function whyNoBegin({ address }: Sidecar): Promise<string | undefined> {
  const client = openClient(address);
  onTestFinished(() => client.close());
  return (await refusalOf(client.begin({ address: { key: "k0" } }))).errorInfo?.reason;
}

/** The number of those effects that replay their own result. */
export async function countReplays({ call }: Sidecar, count: number, prefix = "k"): Promise<number> {
  let replays = 0;
  for (const addresses of inBatches(count, prefix)) {
    const items = await beginAll(call, addresses);
    replays += items.filter(({ response }, n) => response?.record?.result?.body === addresses[n]?.key).length;
  }
  return replays;
}

function* inBatches(count: number, prefix: string) {
  for (let from = 0; from < count; from += 100) {
    yield Array.from({ length: Math.min(100, count - from) }, (_, n) => ({ key: `${prefix}${from + n}` }));
  }
}

/** The gap windows, in ms. */
export async function gapsOf({ call }: Sidecar): Promise<{ from: number; to: number }[]> {
  const { gapWindows } = await call("AdminService/GetServerInfo", {});
  return gapWindows.map(({ beganAt, noticedAt = "" }) => ({
    from: beganAt ? Date.parse(beganAt) : 0,
    to: Date.parse(noticedAt),
  }));
}
