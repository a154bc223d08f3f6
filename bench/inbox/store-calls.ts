/** Counts the inbox's calls to Redis: with many idle queues, and for one healthy delivery. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { Redis } from "ioredis";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { eventually } from "../../test/support/eventually.ts";
import { untilReady } from "../../test/support/ready.ts";
import type { SuiteDeps } from "../suite.ts";
import { startRedis, startSidecar } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";
import type { Traffic } from "./traffic.ts";

const IDLE_QUEUES = 1000;
/** The longest time between two polls of one of these queues, ms. */
const IDLE_MS = 50_000;
const EVENTS = 1000;

type Deps = SuiteDeps & { readonly traffic: Traffic };

interface Calls {
  readonly scripts: number;
  /** Includes the commands inside scripts. */
  readonly commands: number;
}

export interface StoreCalls {
  readonly build: string;
  readonly idlePerSecond: Calls;
  readonly perDelivery: Calls;
}

export async function measureStoreCalls(build: string, program: string, deps: Deps): Promise<StoreCalls> {
  deps.progress.show(`${build}: counting the store calls of deliveries`);
  const perDelivery = await countDeliveries(program, deps);
  deps.progress.show(`${build}: counting the store calls of idle queues`);
  await using site = await startSite(program, IDLE_QUEUES, deps);
  for (const { name } of site.topics) await site.client.enqueue(name, "e", "");
  await site.drained();
  const idlePerSecond = await site.count(IDLE_MS / 1000, () => pause(IDLE_MS, undefined, { signal: deps.signal }));
  return { build, idlePerSecond, perDelivery };
}

/** The events of one stream are sent one at a time, so no batch hides a call. */
async function countDeliveries(program: string, deps: Deps): Promise<Calls> {
  await using site = await startSite(program, 1, deps);
  const queue = { source: "topic-0", target: "sink" };
  await site.client.call("InboxService/PauseQueue", queue);
  for (let sequence = 1; sequence <= EVENTS; sequence++) {
    await site.client.enqueue(queue.source, `e${sequence}`, "", { stream: "s", sequence });
  }
  return await site.count(EVENTS, () => site.client.call("InboxService/ResumeQueue", queue).then(site.drained));
}

async function startSite(program: string, queues: number, { workspace, traffic }: Deps) {
  const server = await startRedis(workspace, "redis-calls");
  const topic = { namespace: "default", order: "next", targets: ["sink"] };
  const topics = Array.from({ length: queues }, (_, n) => ({ ...topic, name: `topic-${n}` }));
  const targets = { sink: { url: `http://127.0.0.1:${traffic.targetPort}/`, sign: "none" } };
  const env = { ONCEWARD_CONFIG: join(workspace.directory, "calls.yaml") };
  writeFileSync(env.ONCEWARD_CONFIG, JSON.stringify({ topics, targets }));
  const sidecar = await startSidecar(workspace, "calls", { store: `redis+unix://${server.address}`, program, env });
  await untilReady(sidecar.ops);
  const client = openOnceward({ address: sidecar.address, timeoutMs: 60_000 });
  const redis = new Redis({ path: server.address });
  const isEmpty = async () =>
    (await client.call("InboxService/ListQueues", {})).queues.every(({ waiting }) => waiting === "0");
  return {
    topics,
    client,
    drained: () => eventually(isEmpty, { interval: 1000 }),
    /** The calls during `work`, divided by `units`. */
    async count(units: number, work: () => Promise<unknown>): Promise<Calls> {
      await redis.config("RESETSTAT");
      await work();
      const stats = await redis.info("commandstats");
      const sum = (names: RegExp) =>
        stats.matchAll(names).reduce((total, [, calls]) => total + Number(calls), 0) / units;
      return { scripts: sum(/^cmdstat_eval\w*:calls=(\d+)/gm), commands: sum(/:calls=(\d+)/g) };
    },
    async [Symbol.asyncDispose](): Promise<void> {
      client.close();
      redis.disconnect();
      await sidecar.end();
      await server.end();
    },
  };
}

export function storeCallsTable(measured: readonly StoreCalls[]): string {
  const rows = measured.map(({ build, idlePerSecond: idle, perDelivery }) => [
    build,
    whole(idle.scripts),
    whole(idle.commands),
    decimals(perDelivery.scripts, 1),
    decimals(perDelivery.commands, 1),
  ]);
  const idle = `Scripts/s with ${whole(IDLE_QUEUES)} idle queues`;
  return table(["Build", idle, "Commands/s", "Scripts per delivery", "Commands per delivery"], rows);
}
