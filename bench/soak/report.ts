/** Judges a soak and writes its table. */
import { spread } from "../statistics.ts";
import { decimals, table, whole } from "../table.ts";
import { type Tolerance, trendOf } from "./level.ts";
import type { Kind } from "./mix.ts";
import type { Store, Usage } from "./sidecar.ts";

export interface Sample extends Partial<Usage>, Readonly<Record<`${Kind}P99Ms`, number>> {
  /** Since the start of the offered load, at the end of the sample's interval. */
  readonly seconds: number;
  /** Successful operations of the interval. */
  readonly operations: number;
  /** Share of one core that the sidecar used in the interval. */
  readonly cpu: number;
  /** Share of the interval in which its event loop waited for the core, which other threads or processes had. */
  readonly cpuWait?: number;
  readonly generatorMb: number;
}

export interface Soak {
  readonly store: Store;
  /** Operations per second. */
  readonly peak: number;
  readonly offered: number;
  /** As planned. */
  readonly seconds: number;
  readonly samples: readonly Sample[];
  readonly errors: number;
  /** Of the first errors. */
  readonly messages: readonly string[];
  readonly lost: number;
  readonly repeated: number;
}

interface Measure extends Tolerance {
  readonly field: keyof Sample;
  readonly name: string;
  readonly digits: number;
  /** Undefined = both. */
  readonly store?: Store;
}

const SERVED_SHARE_MIN = 0.99;
/** Compactions make a sawtooth whose top is up to three times its bottom. The top is steadier than the median. */
const LEVELDB = { rank: 0.9, share: 0.15, slack: 8, digits: 1 } as const;
/** Other work on the machine moves a p99 far more than a size. */
const LATENCY = { share: 0.5, slack: 5, digits: 1 } as const;

const MEASURES: readonly Measure[] = [
  { field: "anonymousMb", name: "Anonymous memory, MB", share: 0.05, slack: 0, digits: 1 },
  { field: "mappedMb", name: "Resident mapped files, MB", ...LEVELDB },
  { field: "descriptors", name: "File descriptors", rank: 0.1, share: 0.1, slack: 16, digits: 0 },
  { field: "recordsMb", name: "Records on disk, MB", store: "embedded", ...LEVELDB },
  { field: "inboxMb", name: "Inbox on disk, MB", store: "embedded", ...LEVELDB },
  { field: "payloadFiles", name: "Inbox payload files", store: "embedded", share: 0.1, slack: 4, digits: 0 },
  { field: "sweepLagSeconds", name: "Expiry lag, s", store: "embedded", share: 0, slack: 2, digits: 1 },
  { field: "redisMb", name: "Redis used_memory, MB", store: "redis", share: 0.05, slack: 1, digits: 1 },
  { field: "redisKeys", name: "Redis keys", store: "redis", share: 0.05, slack: 0, digits: 0 },
  { field: "grpcP99Ms", name: "gRPC p99, ms", ...LATENCY },
  { field: "guardP99Ms", name: "Guard p99, ms", ...LATENCY },
  { field: "inboxP99Ms", name: "Inbox p99, ms", ...LATENCY },
];

interface Judgement {
  readonly tables: readonly string[];
  readonly failures: readonly string[];
}

export function judge(soak: Soak): Judgement {
  const { samples, offered, errors, lost, repeated } = soak;
  const trends = MEASURES.filter(({ store = soak.store }) => store === soak.store).map((measure) => {
    const series = samples.map((sample) => sample[measure.field] ?? Number.NaN);
    return { ...measure, ...trendOf(series, measure), highest: Math.max(...series.filter(Number.isFinite)) };
  });
  const rows = trends.map(({ name, verdict, quarters, highest, allowed, digits }) => [
    name,
    verdict,
    ...[...quarters, highest, allowed].map((value) => (digits === 0 ? whole(value) : decimals(value, digits))),
  ]);
  const served = samples.reduce((sum, { operations }) => sum + operations, 0);
  const planned = offered * soak.seconds;
  const failures = [
    ...trends.filter(({ verdict }) => verdict !== "level").map(({ name, verdict }) => `${name}: ${verdict}`),
    ...(served < planned * SERVED_SHARE_MIN ? [`only ${whole(served)} of ${whole(planned)} operations succeeded`] : []),
    ...(lost > 0 ? [`lost deliveries: ${whole(lost)}`] : []),
    ...(repeated > 0 ? [`repeated deliveries: ${whole(repeated)}`] : []),
    ...(errors > 0 ? [`errors: ${whole(errors)}`, ...soak.messages] : []),
  ];
  const cpu = whole(100 * spread(samples.map((sample) => sample.cpu)).median);
  const summary =
    `The run ${failures.length === 0 ? "passed" : "failed"}: ${whole(served)} of ${whole(planned)} operations ` +
    `succeeded, with the sidecar at ${cpu}% of a core.\n` +
    `Errors: ${whole(errors)}. Lost deliveries: ${whole(lost)}. Repeated deliveries: ${whole(repeated)}.`;
  const historyMb = samples.at(-1)?.historyMb;
  const history = historyMb ? `\nLevelDB's LOG and MANIFEST files reached ${decimals(historyMb, 1)} MB.` : "";
  const header = ["Measure", "Trend", "1st quarter", "2nd", "3rd", "4th", "Highest", "Tolerance"];
  const verdict = summary + describeSlowest(samples) + history;
  return { tables: [table(header, rows, 2), verdict], failures };
}

/** A sidecar that waits for its core without filling it is slowed by another process. */
function describeSlowest(samples: readonly Sample[]): string {
  const p99Of = ({ grpcP99Ms, guardP99Ms, inboxP99Ms }: Sample) =>
    Math.max(0, ...[grpcP99Ms, guardP99Ms, inboxP99Ms].filter(Number.isFinite));
  const [slowest] = samples.toSorted((a, b) => p99Of(b) - p99Of(a));
  if (slowest === undefined) return "";
  return (
    `\nThe slowest sample had a p99 of ${whole(p99Of(slowest))} ms, ` +
    `with the sidecar at ${whole(100 * slowest.cpu)}% of a core ` +
    `and waiting for it ${whole(100 * (slowest.cpuWait ?? Number.NaN))}% of the time.`
  );
}
