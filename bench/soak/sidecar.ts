/** Starts the sidecar of a soak and its store, and reads what they use. */

import { existsSync, globSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../../scripts/support/run.ts";
import { untilReady } from "../../test/support/ready.ts";
import { SECRET } from "../inbox/traffic.ts";
import type { Options, SOAK_STORES } from "../options.ts";
import { anonymousMb, mappedMb } from "../process/memory.ts";
import { RedisInfo } from "../scale/redis-info.ts";
import { copyBundle } from "../support/bundle.ts";
import { bytesIn } from "../support/files.ts";
import { guardVariables, startRedis, startSidecar } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";

export type Store = (typeof SOAK_STORES)[number];
export type SoakSidecar = Awaited<ReturnType<typeof startSoakSidecar>>;

export interface Usage {
  readonly anonymousMb: number;
  readonly mappedMb: number;
  readonly descriptors: number;
  readonly recordsMb?: number;
  /** Including the payload files. */
  readonly inboxMb?: number;
  readonly payloadFiles?: number;
  /** LevelDB's LOG and MANIFEST files, which only a restart resets. They are part of the sizes above. */
  readonly historyMb?: number;
  readonly sweepLagSeconds: number;
  readonly redisMb?: number;
  readonly redisKeys?: number;
}

const MB = 1e6;
/** How often the records are replaced in a run that is long enough. */
const TURNOVERS = 30;
const RECORD_SECONDS_MIN = 10;
const SCRAPE_MS_MAX = 30_000;
const DELIVERY_CONCURRENCY = 64;
/** The lower limit of a webhook's `remember` in the minified bundle. */
const REMEMBER_MIN = /min:[\w$]+(?=,max:[\w$]+\}\),"30d","How long an event is deduplicated)/;

export async function startSoakSidecar(workspace: Workspace, store: Store, upstream: string, options: Options) {
  const recordMs = Math.max(RECORD_SECONDS_MIN, (options.minutes * 60) / TURNOVERS) * 1000;
  const retention = { recordMs, resultMs: recordMs / 2 };
  const [result, record] = [`${retention.resultMs}ms`, `${recordMs}ms`];
  const webhook = { path: "/hooks", scheme: "github", secrets: "env:GITHUB_SECRET", targets: ["upstream"] };
  const settings = {
    retention: result,
    tombstone_retention: record,
    webhooks: [{ ...webhook, remember: record, inbox: { keep: result } }],
    targets: { upstream: { concurrency: DELIVERY_CONCURRENCY } },
  };
  const file = join(workspace.directory, "soak.yaml");
  writeFileSync(file, JSON.stringify(settings));
  const directory = join(workspace.directory, "store");
  const redis = store === "redis" ? await startRedis(workspace, "redis") : undefined;
  const sidecar = await startSidecar(workspace, `soak-${store}`, {
    store: redis ? `redis+unix://${redis.address}` : `embedded:${directory}`,
    program: bundleWithShortRemember(join(workspace.directory, "program")),
    flags: [],
    profileDirectory: options.profileDirectory,
    env: { GITHUB_SECRET: SECRET, ONCEWARD_CONFIG: file, ...guardVariables(upstream) },
  });
  await untilReady(sidecar.ops);
  const info = redis && new RedisInfo(redis.address);
  const usage = async (): Promise<Usage> => ({
    anonymousMb: anonymousMb(sidecar.pid),
    mappedMb: mappedMb(sidecar.pid),
    descriptors: readdirSync(`/proc/${sidecar.pid}/fd`).length,
    sweepLagSeconds: await scrapeSweepLag(sidecar.ops),
    ...(info ? { redisMb: (await info.usedMemory()) / MB, redisKeys: await info.keys() } : diskUsage(directory)),
  });
  const close = () => info?.close();
  return { ...sidecar, http: sidecar.http ?? "", retention, redis: redis?.version, usage, [Symbol.dispose]: close };
}

function diskUsage(directory: string): Partial<Usage> {
  const inbox = join(directory, "inbox");
  const payloads = join(inbox, "payloads");
  if (!existsSync(payloads)) return {};
  return {
    recordsMb: bytesIn(directory) / MB,
    inboxMb: (bytesIn(inbox) + bytesIn(payloads)) / MB,
    payloadFiles: readdirSync(payloads).length,
    historyMb: (historyBytes(directory) + historyBytes(inbox)) / MB,
  };
}

function historyBytes(database: string): number {
  const names = readdirSync(database).filter((name) => /^(LOG|MANIFEST)/.test(name));
  return names.reduce((sum, name) => sum + statSync(join(database, name)).size, 0);
}

/** Reads all metrics, as Prometheus does, so that scrapes are part of the load. NaN on Redis. */
async function scrapeSweepLag(ops: string): Promise<number> {
  // A new connection each time, because the server could close an idle one just as it is reused.
  const init = { headers: { connection: "close" }, signal: AbortSignal.timeout(SCRAPE_MS_MAX) };
  const metrics = await (await fetch(`http://${ops}/metrics`, init)).text();
  return Number(/^onceward_sweep_lag_seconds\S* (\S+)$/m.exec(metrics)?.[1]);
}

/**
 * Copies the bundle, and lets the copy accept a `remember` of seconds. With the real minimum of an hour, no record of a
 * delivery would expire during the run.
 */
function bundleWithShortRemember(folder: string): string {
  const program = copyBundle(ROOT, folder);
  // The sidecar and the commands each have a copy of the limit.
  const paths = globSync(join(dirname(program), "*.mjs")).filter((path) =>
    REMEMBER_MIN.test(readFileSync(path, "utf8")),
  );
  if (paths.length === 0)
    throw new Error("cannot find the limit of `remember` in the bundle: update REMEMBER_MIN in bench/soak/sidecar.ts");
  for (const path of paths) writeFileSync(path, readFileSync(path, "utf8").replace(REMEMBER_MIN, "min:1000"));
  return program;
}
