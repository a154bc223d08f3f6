/** CPU per event of the inbox and of BullMQ, in alternating rounds on one Redis. */
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Options } from "../options.ts";
import { pairedRatios, type Spread, spread } from "../statistics.ts";
import type { SuiteDeps } from "../suite.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { listenOf, NODE_FLAGS, type RedisServer, type Server, startRedis } from "../support/servers.ts";
import { lineOf } from "../support/workspace.ts";
import { ratio, table, whole } from "../table.ts";
import { startInbox } from "./sidecar.ts";
import { CONCURRENCY, type Traffic } from "./traffic.ts";

const BULLMQ_SERVER = fileURLToPath(new URL("./bullmq-server.ts", import.meta.url));
/** The inbox's default `keep_bytes`. BullMQ keeps as many completed jobs. */
const KEEP_BYTES = 64 * 1024 * 1024;
const EVENT_OVERHEAD_BYTES = 1400;
/** Rounds that are not counted, in which V8 optimizes both programs. */
const WARM_UP_ROUNDS = 3;
/** The inbox trims once a second, so a round lasts until its events can have been trimmed, ms. */
const SETTLE_MS = 1100;

interface Cost {
  readonly processUs: number;
  readonly redisUs: number;
}

export interface Comparison {
  readonly bytes: number;
  /** Medians. */
  readonly inbox: Cost;
  readonly bullmq: Cost;
  readonly ratio: Spread;
}

export async function compare(bytes: number, options: Options, deps: SuiteDeps & { readonly traffic: Traffic }) {
  const { workspace, progress, traffic } = deps;
  const { size, profileDirectory } = options;
  const redis = await startRedis(workspace, `redis-${bytes}`);
  const store = `redis+unix://${redis.address}`;
  const sidecar = await startInbox(workspace, `inbox-${bytes}`, traffic, {
    store,
    profileDirectory,
    concurrency: CONCURRENCY,
  });
  const keptJobs = Math.round(KEEP_BYTES / (bytes + EVENT_OVERHEAD_BYTES));
  const args = [...NODE_FLAGS, BULLMQ_SERVER, "hooks", redis.address, String(traffic.targetPort), String(keptJobs)];
  const started = await workspace.start("BullMQ", process.execPath, args, { role: "server" });
  const servers = {
    inbox: { pid: sidecar.pid, address: sidecar.http },
    bullmq: { pid: started.pid, address: await lineOf(started, listenOf) },
  };
  const costs = { inbox: [] as Cost[], bullmq: [] as Cost[] };
  for (let round = -WARM_UP_ROUNDS; round < size.rounds; round++) {
    progress.show(`${bytes} bytes: ${round < 0 ? "warming up" : `round ${round + 1} of ${size.rounds}`}`);
    for (const name of round % 2 === 0 ? (["inbox", "bullmq"] as const) : (["bullmq", "inbox"] as const)) {
      const cost = await measure(servers[name], redis, { traffic, bytes, events: eventsPerRound(options) });
      if (round >= 0) costs[name].push(cost);
    }
  }
  for (const server of [sidecar, started, redis]) await server.end();
  const totals = (all: readonly Cost[]) => all.map(({ processUs, redisUs }) => processUs + redisUs);
  const ratios = spread(pairedRatios(totals(costs.inbox), totals(costs.bullmq)));
  return { bytes, inbox: medianOf(costs.inbox), bullmq: medianOf(costs.bullmq), ratio: ratios } satisfies Comparison;
}

export function eventsPerRound({ size }: Options): number {
  return size.backlog / 50;
}

async function measure(
  { pid, address }: Server,
  redis: RedisServer,
  { traffic, bytes, events }: { readonly traffic: Traffic; readonly bytes: number; readonly events: number },
): Promise<Cost> {
  const [processBefore, redisBefore] = [cpuUsedUs(pid), cpuUsedUs(redis.pid)];
  await traffic.send({ address, path: "/hooks", events, bytes });
  await traffic.delivered();
  await pause(SETTLE_MS);
  return {
    processUs: (cpuUsedUs(pid) - processBefore) / events,
    redisUs: (cpuUsedUs(redis.pid) - redisBefore) / events,
  };
}

function medianOf(costs: readonly Cost[]): Cost {
  const median = (field: keyof Cost) => spread(costs.map((cost) => cost[field])).median;
  return { processUs: median("processUs"), redisUs: median("redisUs") };
}

export function comparisonTable(comparisons: readonly Comparison[]): string {
  const cell = ({ processUs, redisUs }: Cost) => `${whole(processUs)} + ${whole(redisUs)}`;
  const rows = comparisons.map((one) => [
    `${one.bytes / 1000} kB`,
    cell(one.inbox),
    cell(one.bullmq),
    ratio(one.ratio),
  ]);
  return table(["Payload", "Sidecar + Redis, µs", "BullMQ + Redis, µs", "Ratio (quartiles)"], rows);
}
