/** CPU per event with a small and a large backlog, and memory while large payloads arrive on top of the large one. */
import { join } from "node:path";
import type { Options } from "../options.ts";
import { peakResidentMb } from "../process/memory.ts";
import { mergedAndSorted, percentile } from "../statistics.ts";
import type { SuiteDeps } from "../suite.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { Loader } from "../support/loader.ts";
import { startRedis } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";
import { startInbox } from "./sidecar.ts";
import type { Traffic } from "./traffic.ts";

const EVENT_BYTES = 1000;
const LARGE = { events: 20, bytes: 25_000_000, senders: 1 } as const;
/** Senders, and concurrent deliveries. With fewer, the run would mostly wait for disk syncs. */
export const BACKLOG_CALLERS = 64;
const BEGIN_BURST_MS = 500;

type Deps = SuiteDeps & { readonly traffic: Traffic };

export interface Backlog {
  readonly store: string;
  /** CPU per event of the sidecar and Redis together. */
  readonly smallUs: number;
  readonly largeUs: number;
  readonly peakMb: number;
  /** Begin's latency while the large payloads arrived. */
  readonly beginP50Ms: number;
  readonly beginP99Ms: number;
}

export async function measureBacklog(store: "redis" | "embedded", options: Options, deps: Deps): Promise<Backlog> {
  const { workspace, progress, traffic } = deps;
  const { size, profileDirectory } = options;
  const redis = store === "redis" ? await startRedis(workspace, "redis-backlog") : undefined;
  const url = redis ? `redis+unix://${redis.address}` : `embedded:${join(workspace.directory, "store")}`;
  const sidecar = await startInbox(workspace, store, traffic, {
    store: url,
    flags: [],
    profileDirectory,
    concurrency: BACKLOG_CALLERS,
  });
  const cpuOf = async (work: () => Promise<void>) => {
    const used = () => cpuUsedUs(sidecar.pid) + (redis ? cpuUsedUs(redis.pid) : 0);
    const before = used();
    await work();
    return used() - before;
  };
  const costOf = async (events: number, whileWaiting?: () => Promise<void>) => {
    progress.show(`${store}: accepting ${events} events`);
    traffic.hold();
    const acceptUs = await cpuOf(() =>
      traffic.send({ address: sidecar.http, path: "/hooks", events, bytes: EVENT_BYTES, senders: BACKLOG_CALLERS }),
    );
    await whileWaiting?.();
    progress.show(`${store}: delivering ${events} events`);
    const deliverUs = await cpuOf(() => {
      traffic.release();
      return traffic.delivered();
    });
    const costs = `${whole(acceptUs / events)} + ${whole(deliverUs / events)} µs per event`;
    progress.note(`${store}: accepted and delivered ${whole(events)} events at ${costs}`);
    return (acceptUs + deliverUs) / events;
  };
  await costOf(size.backlog / 10); // warms up
  const smallUs = await costOf(size.backlog / 10);
  let begins: Float64Array = new Float64Array();
  const largeUs = await costOf(size.backlog, async () => {
    progress.show(`${store}: sending large payloads`);
    begins = await sendLarge(sidecar, deps);
    progress.note(`${store}: ${whole(peakResidentMb(sidecar.pid))} MB at most until the large payloads were delivered`);
  });
  const peakMb = peakResidentMb(sidecar.pid);
  await sidecar.end();
  await redis?.end();
  return { store, smallUs, largeUs, peakMb, beginP50Ms: percentile(begins, 0.5), beginP99Ms: percentile(begins, 0.99) };
}

/** Returns the sorted latencies of one caller's Begins, until all payloads are delivered. A failed Begin rejects. */
async function sendLarge(sidecar: { readonly address: string; readonly http: string }, { workspace, traffic }: Deps) {
  const loader = await Loader.start(workspace, "the caller of Begin");
  await loader.prepare("begin", { client: "grpc", address: sidecar.address, calls: "pairs" });
  const waiting = traffic.pending;
  const latencies: Float64Array[] = [];
  let isSending = true;
  const callBegin = async () => {
    while (isSending) {
      const burst = await loader.burst("begin", { loops: 1, ms: BEGIN_BURST_MS });
      latencies.push(burst.latencies.Begin ?? new Float64Array());
    }
  };
  const sent = traffic.send({ ...LARGE, address: sidecar.http, path: "/large" }).then(() => traffic.delivered(waiting));
  await Promise.all([callBegin(), sent.finally(() => (isSending = false))]);
  return mergedAndSorted(latencies);
}

export function backlogTable(backlogs: readonly Backlog[], { size }: Options): string {
  const rows = backlogs.map(({ store, smallUs, largeUs, peakMb, beginP50Ms, beginP99Ms }) => [
    store === "redis" ? "Redis" : "Embedded",
    whole(smallUs),
    whole(largeUs),
    decimals(largeUs / smallUs, 2),
    whole(peakMb),
    decimals(beginP50Ms, 1),
    decimals(beginP99Ms, 1),
  ]);
  const backlogColumns = [size.backlog / 10, size.backlog].map((events) => `Backlog of ${whole(events)}, µs`);
  return table(["Store", ...backlogColumns, "Ratio", "Peak memory, MB", "Begin p50, ms", "p99, ms"], rows);
}
