import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { untilReady } from "../../test/support/ready.ts";
import { budgetTable, type Checked } from "../budgets.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { type Spread, spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { Loader } from "../support/loader.ts";
import { ensureRedis, type SidecarOptions, startRedis, startSidecar } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";
import { IDLE_AFTER_MS, residentMb } from "./memory.ts";

const LOOPS = 64;
/** How often memory is looked at under load, ms. */
const LOOK_EVERY_MS = 200;

interface Start {
  readonly name: string;
  readonly program: "sources" | "bundle";
  readonly options: SidecarOptions;
}

interface Memory extends Pick<Start, "name" | "program"> {
  readonly idleMb: Spread;
  readonly loadMb: Spread;
  readonly callsPerSecond: number;
}

interface Starts extends Pick<Start, "name" | "program"> {
  readonly readyMs: Spread;
  /** What the process itself used until then, on all its threads. */
  readonly cpuMs: Spread;
}

/** What a sidecar takes from its host: memory, and time until it serves. */
export async function processSuite(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = deps;
  const { size, loops = LOOPS } = options;
  const machine = describeMachine(workspace.directory);
  progress.show("building the bundle");
  buildBundle();
  ensureRedis();
  const redis = await startRedis(workspace, "redis");
  const kinds = [
    ...startsOf("embedded", `embedded:${join(workspace.directory, "store")}`),
    ...startsOf("redis", `redis+unix://${redis.address}`),
  ];
  const starts = await measureStarts(kinds, size.starts, deps);
  const memory: Memory[] = [];
  for (const kind of kinds) {
    progress.show(`memory: ${kind.name}`);
    memory.push(await measureMemory(kind, { loops, seconds: size.loadSeconds, workspace, signal }));
  }
  const budgets = checksOf(starts, memory);
  const flags = "flags     none on the command line; serve sets five V8 flags at run time, as in production";
  return {
    heading: [...machineLines(machine), flags],
    tables: [startTable(starts), memoryTable(memory, loops), budgetTable(budgets)],
    figures: memoryFigures(memory),
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets,
      variants: [...starts.map((one) => ({ measured: "start", ...one })), ...memory],
      run: { starts: size.starts, loadSeconds: size.loadSeconds, loops, redis: redis.version },
    }),
  };
}

/** No V8 flag is passed on the command line. The bundle has its code cache (`dist/compiled`), as in the image. */
function startsOf(name: string, store: string): Start[] {
  const plain = { store, flags: [] };
  return [
    { name: `${name}, sources`, program: "sources", options: plain },
    { name: `${name}, bundle`, program: "bundle", options: { ...plain, program: BUNDLE } },
  ];
}

/** One start of each kind after the other, again and again, so that what the machine does hits them alike. */
async function measureStarts(kinds: readonly Start[], times: number, deps: SuiteDeps): Promise<Starts[]> {
  const found = kinds.map(() => ({ ready: [] as number[], cpu: [] as number[] }));
  // The first of each fills the page cache, and is not counted.
  for (let time = 0; time <= times; time++) {
    for (const [index, { name, options }] of kinds.entries()) {
      deps.signal.throwIfAborted();
      deps.progress.show(`start ${time} of ${times}: ${name}`);
      const from = performance.now();
      const sidecar = await startSidecar(deps.workspace, name, options);
      const readyMs = performance.now() - from;
      const cpuMs = cpuUsedUs(sidecar.pid) / 1000;
      await sidecar.end();
      if (time === 0) continue;
      found[index]?.ready.push(readyMs);
      found[index]?.cpu.push(cpuMs);
    }
  }
  return kinds.map(({ name, program }, index) => ({
    name,
    program,
    readyMs: spread(found[index]?.ready ?? []),
    cpuMs: spread(found[index]?.cpu ?? []),
  }));
}

interface Load {
  readonly loops: number;
  readonly seconds: number;
  readonly workspace: SuiteDeps["workspace"];
  readonly signal: AbortSignal;
}

async function measureMemory(kind: Start, { loops, seconds, workspace, signal }: Load): Promise<Memory> {
  const sidecar = await startSidecar(workspace, kind.name, kind.options);
  await untilReady(sidecar.ops);
  await pause(IDLE_AFTER_MS, undefined, { signal });
  const idleMb = residentMb(sidecar.pid);
  const loader = await Loader.start(workspace, `the load process (${kind.name})`);
  await loader.prepare(kind.name, { client: "grpc", address: sidecar.address, calls: "mix" });
  const looks: number[] = [];
  const watching = setInterval(() => looks.push(residentMb(sidecar.pid)), LOOK_EVERY_MS);
  const burst = await loader.burst(kind.name, { loops, ms: seconds * 1000 }).finally(() => clearInterval(watching));
  await sidecar.end();
  // The first half is growth, and no state that lasts.
  const settled = looks.slice(Math.floor(looks.length / 2));
  const callsPerSecond = burst.calls / burst.seconds;
  return { name: kind.name, program: kind.program, idleMb: spread([idleMb]), loadMb: spread(settled), callsPerSecond };
}

/** The bundle's memory on each store, as the manual quotes it. */
function memoryFigures(memory: readonly Memory[]): Record<string, string> {
  const figures: Record<string, string> = {};
  for (const { name, idleMb, loadMb } of memory.filter(({ program }) => program === "bundle")) {
    const [store] = name.split(",");
    figures[`${store}-idle`] = whole(idleMb.median);
    figures[`${store}-load`] = whole(loadMb.median);
  }
  return figures;
}

/** The budgets of the bundle. The worse of the two stores counts. */
function checksOf(starts: readonly Starts[], memory: readonly Memory[]): Checked[] {
  const bundle = <One extends { readonly program: string }>(all: readonly One[]) =>
    all.filter(({ program }) => program === "bundle");
  return [
    { id: "P9-idle", measured: largest(bundle(memory).map(({ idleMb }) => idleMb)) },
    { id: "P9-load", measured: largest(bundle(memory).map(({ loadMb }) => loadMb)) },
    { id: "P10", measured: largest(bundle(starts).map(({ readyMs }) => readyMs)) },
  ];
}

function largest(spreads: readonly Spread[]): Spread {
  return spreads.toSorted((a, b) => b.median - a.median)[0] ?? spread([]);
}

function startTable(starts: readonly Starts[]): string {
  const rows = starts.map(({ name, readyMs, cpuMs }) => [
    name,
    whole(readyMs.median),
    `${whole(readyMs.lowerQuartile)}–${whole(readyMs.upperQuartile)}`,
    whole(cpuMs.median),
  ]);
  const header = ["sidecar", "start to ready, ms, median", "quartiles", "startup CPU, ms"];
  return table(header, rows);
}

function memoryTable(memory: readonly Memory[], loops: number): string {
  const rows = memory.map(({ name, idleMb, loadMb, callsPerSecond }) => [
    name,
    decimals(idleMb.median, 1),
    decimals(loadMb.median, 1),
    whole(callsPerSecond),
  ]);
  const header = ["sidecar", "resident when idle, MB", "under load, MB", "calls/s under load"];
  return `Load: ${loops} callers, new keys with 5% duplicates.\n\n${table(header, rows)}`;
}
