import { once } from "node:events";
import { readFileSync, statSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { startLoad } from "../../test/copy/load.ts";
import { RedisCluster } from "../../test/support/redis-cluster.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { ensureRedis, startRedis, startSidecar } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";
import { BODY_BYTES, writeEffects } from "./backup.ts";

const CALLERS = 16;
const SAMPLE_MS = 50;

interface Step {
  readonly name: string;
  readonly records: number;
  readonly seconds: number;
  /** Without mapped files, which the kernel can reclaim. */
  readonly peakMb: number;
}

/** `onceward copy` from a backup through every kind of store, the last step under load. */
export async function copySuite(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(deps.workspace.directory);
  ensureRedis();
  buildBundle();
  const runs: Awaited<ReturnType<typeof measure>>[] = [];
  for (const records of options.size.scaleRecords.slice(-2)) {
    runs.push(await measure(records, deps));
    await deps.workspace.reset();
  }
  const cell = ({ seconds, peakMb }: Step) => `${decimals(seconds, 1)} s, ${whole(peakMb)} MB`;
  const rows = [
    ...(runs[0]?.steps ?? []).map(({ name }, n) => [
      name,
      ...runs.map(({ steps }) => (steps[n] ? cell(steps[n]) : "")),
    ]),
    ["longest pause that callers saw", ...runs.map(({ pauseMs }) => `${decimals(pauseMs / 1000, 2)} s`)],
    ["effects run during the move", ...runs.map(({ effects }) => whole(effects))],
    ["size of the backup", ...runs.map(({ fileBytes }) => `${whole(fileBytes / 1e6)} MB`)],
  ];
  const title =
    `Time and peak memory of the command, with results of ${BODY_BYTES} bytes. ` +
    `The last two steps run while ${CALLERS} callers use the store without a break.`;
  return {
    heading: machineLines(machine),
    tables: [`${title}\n\n${table(["", ...runs.map(({ records }) => `${whole(records)} records`)], rows)}`],
    results: resultsOf({
      ...{ suite: options.suite, machine, budgets: [], variants: runs.flatMap(({ steps }) => steps) },
      run: { callers: CALLERS, pausesMs: runs.map(({ pauseMs }) => pauseMs) },
    }),
  };
}

async function measure(records: number, deps: SuiteDeps) {
  const { workspace, progress } = deps;
  const { directory } = workspace;
  const steps: Step[] = [];
  const step = async (name: string, ...args: string[]) => {
    progress.show(`${whole(records)} records: ${name}`);
    steps.push({ name, records, ...(await runCopy(args, records, deps)) });
  };
  progress.show(`writing ${whole(records)} records`);
  await writeEffects(`${directory}/first.backup`, records);
  const redis = `redis+unix://${(await startRedis(workspace, "source")).address}`;
  await step("backup to embedded", "file:first.backup", "embedded:store");
  await step("embedded to Redis", "embedded:store", redis);
  await step("Redis to backup", redis, "file:second.backup");
  const cluster = await RedisCluster.start();
  try {
    const addresses = [(await startSidecar(workspace, "old", { store: redis })).address];
    const load = startLoad(addresses, CALLERS);
    await step("Redis to a cluster of three", redis, cluster.url());
    addresses.push((await startSidecar(workspace, "new", { store: cluster.url() })).address);
    await step("the same with --finish", redis, cluster.url(), "--finish");
    while (load.servedByNew() < 1000) await pause(SAMPLE_MS, undefined, { signal: deps.signal });
    const { effects, wrongStarts, overlaps, longestPauseMs } = await load.stop();
    if (wrongStarts + overlaps > 0) throw new Error(`${wrongStarts} wrong starts, ${overlaps} calls to a moved store`);
    return { records, steps, effects, pauseMs: longestPauseMs, fileBytes: statSync(`${directory}/second.backup`).size };
  } finally {
    await cluster.remove();
  }
}

async function runCopy(args: readonly string[], records: number, { workspace, signal }: SuiteDeps) {
  const from = performance.now();
  const command = await workspace.start("copy", process.execPath, [BUNDLE, "copy", ...args, "--json"]);
  let peakMb = 0;
  const sampler = setInterval(() => {
    const isRunning = command.process.exitCode === null && command.process.signalCode === null;
    const status = isRunning ? readFileSync(`/proc/${command.pid}/status`, "utf8") : "";
    peakMb = Math.max(peakMb, Number(/RssAnon:\s*(\d+)/.exec(status)?.[1] ?? 0) * 1.024e-3);
  }, SAMPLE_MS).unref();
  const [output] = await Promise.all([command.process.stdout?.toArray(), once(command.process, "close", { signal })]);
  clearInterval(sampler);
  const copied = Number(/"records":(\d+)/.exec(String(output))?.[1] ?? 0);
  if (copied < records) throw new Error(`${copied} of ${records} records were copied: ${command.stderr()}`);
  return { seconds: (performance.now() - from) / 1000, peakMb };
}
