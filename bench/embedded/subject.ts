/** A sidecar under load from the TypeScript client, and what its turns have cost. */

import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { untilReady } from "../../test/support/ready.ts";
import { type Burst, OFFERED } from "../load/protocol.ts";
import { mergedAndSorted, percentile } from "../statistics.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { Loader } from "../support/loader.ts";
import { NODE_FLAGS, startSidecar } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";

export const PEAK_CALLERS = 64;
/** Lets the timers run that became due while the sidecar was suspended, ms. */
const RESUME_MS = 50;
/** The load fails if this many seconds of it have no response. */
const BACKLOG_SECONDS_MAX = 3;

/** Effects per second, or as many as {@link PEAK_CALLERS} callers achieve. */
export type Rate = number | "peak";

export interface Turn {
  readonly effects: number;
  readonly seconds: number;
  readonly cpuUs: number;
  /** Bytes that the sidecar passed to `write`, which includes its responses. */
  readonly writtenBytes: number;
  /** Bytes that the kernel counted for the disk. Each sync of the log counts whole pages. */
  readonly diskBytes: number;
  /** From each effect's scheduled start, ms. Empty at the peak rate. */
  readonly latencies: Float64Array;
}

interface SubjectOptions {
  readonly program: string;
  readonly url: string;
  readonly flags?: readonly string[];
  readonly profileDirectory: string | undefined;
  /** If set, one call in 20 replays any of this many records of a filled store. */
  readonly oldRecords?: number;
}

export type Subject = Awaited<ReturnType<typeof startSubject>>;

/** The sidecar is suspended between its turns, so that it cannot compact in the time of another one, or while idle. */
export async function startSubject(workspace: Workspace, name: string, options: SubjectOptions) {
  const flags = [...NODE_FLAGS, ...(options.flags ?? [])];
  const sidecar = await startSidecar(workspace, name, { ...options, store: options.url, flags });
  await untilReady(sidecar.ops);
  const loader = await Loader.start(workspace, `${name}-caller`);
  const { address } = sidecar;
  const records = options.oldRecords ?? 0;
  await loader.prepare(
    name,
    records > 0 ? { client: "library-old-keys", address, records } : { client: "library", address, calls: "pairs" },
  );
  sidecar.process.kill("SIGSTOP");
  const whileRunning = async <T>(act: () => Promise<T>): Promise<T> => {
    sidecar.process.kill("SIGCONT");
    await pause(RESUME_MS);
    return act().finally(() => sidecar.process.kill("SIGSTOP"));
  };
  const load = (rate: Rate, ms: number): Promise<Burst> =>
    rate === "peak"
      ? loader.burst(name, { loops: PEAK_CALLERS, ms })
      : loader.offer(name, { stepsPerSecond: rate, ms, unansweredMax: rate * BACKLOG_SECONDS_MAX });
  return {
    pid: sidecar.pid,
    async turn(rate: Rate, ms: number): Promise<Turn> {
      const before = usageOf(sidecar.pid);
      const { calls, seconds, latencies } = await whileRunning(() => load(rate, ms));
      const after = usageOf(sidecar.pid);
      return {
        ...{ effects: calls / 2, seconds, latencies: latencies[OFFERED.step] ?? new Float64Array() },
        cpuUs: after.cpuUs - before.cpuUs,
        writtenBytes: after.writtenBytes - before.writtenBytes,
        diskBytes: after.diskBytes - before.diskBytes,
      };
    },
    /** Records that the sweep has deleted since the start. */
    expired: () =>
      whileRunning(async () => {
        const metrics = await (await fetch(`http://${sidecar.ops}/metrics`)).text();
        const counts = [...metrics.matchAll(/^onceward_removed_records_total\S* (\S+)$/gm)];
        return counts.reduce((sum, [, count]) => sum + Number(count), 0);
      }),
    async [Symbol.asyncDispose](): Promise<void> {
      sidecar.process.kill("SIGCONT");
      await sidecar.end();
    },
  };
}

function usageOf(pid: number) {
  const io = readFileSync(`/proc/${pid}/io`, "utf8");
  const bytes = (field: string) => Number(new RegExp(`^${field}: (\\d+)$`, "m").exec(io)?.[1]);
  return { cpuUs: cpuUsedUs(pid), writtenBytes: bytes("wchar"), diskBytes: bytes("write_bytes") };
}

/** Compaction comes in bursts, so these are totals of all turns, and not medians. */
export function totalOf(turns: readonly Turn[]) {
  const sum = (field: Exclude<keyof Turn, "latencies">) => turns.reduce((total, turn) => total + turn[field], 0);
  const [effects, seconds] = [sum("effects"), sum("seconds")];
  const sorted = mergedAndSorted(turns.map(({ latencies }) => latencies));
  return {
    effects,
    perSecond: effects / seconds,
    cores: sum("cpuUs") / 1e6 / seconds,
    cpuUs: sum("cpuUs") / effects,
    writtenBytes: sum("writtenBytes") / effects,
    diskBytes: sum("diskBytes") / effects,
    p50Ms: percentile(sorted, 0.5),
    p99Ms: percentile(sorted, 0.99),
  };
}
