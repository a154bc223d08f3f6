import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { untilReady } from "../../test/support/ready.ts";
import { Caller } from "../clients/caller.ts";
import { buildCaller, type Command, hasTools, type Language } from "../clients/languages.ts";
import { SLOW_EFFECT_MS } from "../clients/typescript/pair.ts";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, OVERLOAD_PATHS, STORES } from "../options.ts";
import { startServer } from "../postgres/subjects.ts";
import { peakResidentMb } from "../process/memory.ts";
import { resultsOf } from "../results.ts";
import { QUICK } from "../size.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { ensureRedis, guardVariables, startProgram, startRedis, startSidecar } from "../support/servers.ts";
import { CoreSpeed } from "./core-speed.ts";
import { limitFlags, watchAnonymousMb } from "./memory-limit.ts";
import { type OfferedCall, offer } from "./offer.ts";
import { missedTargets, overloadTable, type Row, summarize } from "./report.ts";

type Store = (typeof STORES)[number];
type Path = (typeof OVERLOAD_PATHS)[number];

const CALLERS = 64;
const WARM_UP_PAIRS = 10_000;
/** A shared machine changes its speed every few seconds. */
const PEAK_MS = { full: 8000, quick: 2000 };
const OVERLOAD_MS = { full: 20_000, quick: 7000 };
/** Half of the peak rate follows the overload for this long, which must exceed the time allowed for recovery. */
const NORMAL_MS = 7000;
const BURST = 10_000;
/** From the charts' default memory limit on, both bursts of unary calls must be served whole, MiB. */
const BURST_LIMIT_MIB = 512;
/** The burst may count as an overload, which has ended by then. */
const PAUSE_MS = 1100;
/** Effects that run during the overload, and must keep their short leases. */
const SLOW_EFFECTS = 50;
const LEASE = "3s";
const WATCH_MS = 500;

/** Offers a burst, and then twice the peak rate, to each store through each path. */
export async function overload(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress, signal } = deps;
  const machine = describeMachine(workspace.directory);
  const chosen = <Name extends string>(names: readonly Name[]) =>
    names.some((name) => options.only?.includes(name)) ? names.filter((name) => options.only?.includes(name)) : names;
  buildBundle();
  const rows: Row[] = [];
  for (const path of chosen(OVERLOAD_PATHS)) {
    const language = languageOf(path);
    if (!hasTools(language)) {
      progress.note(`${path} is left out: the tools for ${language} are not installed`);
      continue;
    }
    const command = await buildCaller(language, workspace.directory);
    for (const store of chosen(STORES)) {
      signal.throwIfAborted();
      progress.show(`${path} on ${store}`);
      rows.push(await measure({ store, path, command }, options, deps));
      progress.note(overloadTable(rows).split("\n").at(-1) ?? "");
    }
  }
  const seconds = OVERLOAD_MS[sizeOf(options)] / 1000;
  const limit = options.memoryLimitMiB === undefined ? "" : `, a simulated limit of ${options.memoryLimitMiB} MiB`;
  const method = `a burst of ${BURST}, then twice the peak for ${seconds} s, leases of ${LEASE}${limit}`;
  const mustServeBurst = (options.memoryLimitMiB ?? 0) >= BURST_LIMIT_MIB;
  const lostBursts = rows.filter(
    ({ path, burstLost, beginsLost = 0 }) => mustServeBurst && path === "unary" && burstLost + beginsLost > 0,
  );
  return {
    heading: [...machineLines(machine), `run       ${method}`],
    tables: [overloadTable(rows)],
    failures: [
      ...rows.flatMap(missedTargets),
      ...lostBursts.map(({ store }) => `unary on ${store}: part of a burst was not served`),
    ],
    results: resultsOf({ suite: options.suite, machine, budgets: [], variants: rows, run: { method } }),
  };
}

/** Go sends the raw gRPC calls and HTTP requests, because Node cannot send them faster than the sidecar serves them. */
function languageOf(path: Path): Language {
  return path === "unary" || path === "guard" ? "go" : path;
}

function sizeOf({ size }: Options): "quick" | "full" {
  return size.burstMs === QUICK.burstMs ? "quick" : "full";
}

interface Subject {
  readonly store: Store;
  readonly path: Path;
  readonly command: Command;
}

async function measure({ store, path, command }: Subject, options: Options, deps: SuiteDeps): Promise<Row> {
  await using cleanup = new AsyncDisposableStack();
  const sidecar = await startSubject({ store, path, command }, options, { ...deps, cleanup });
  const sidecarMb =
    options.memoryLimitMiB === undefined ? () => peakResidentMb(sidecar.pid) : watchAnonymousMb(sidecar.pid, cleanup);
  const way = path === "unary" || path === "guard" ? path : "client";
  const address = sidecar.http ?? sidecar.address;
  // A generator that is not measured itself must not take the sidecar's CPU.
  const role = way === "client" ? undefined : "caller";
  const caller = await Caller.start(deps.workspace, { language: languageOf(path), way, command, address, role });
  cleanup.defer(() => caller.end());
  const { admin } = cleanup.adopt(openOnceward({ address: sidecar.address }), (client) => client.close());
  const keysIn = (...states: ("unknown" | "inProgress")[]) =>
    Array.fromAsync(admin.list({ states, timeoutMs: 60_000 }), (record) => record.address.key);
  // A client's peak depends on both cores, so its rate stays fixed.
  const core = new CoreSpeed();
  if (way !== "client" && deps.workspace.pins) cleanup.defer((await core.startProbe(deps.workspace)).end);

  await caller.warmUp(CALLERS, WARM_UP_PAIRS);
  const peakMs = PEAK_MS[sizeOf(options)];
  const [{ pairs }, peakSpeed] = await core.during(caller.burst(CALLERS, peakMs));
  const [burst, burstSpeed] = await core.during(offerBurst(caller));
  const done = burst.filter(({ outcome }) => outcome === "done");
  const burstMs = Math.max(1, ...done.map(({ latencyMs }) => latencyMs));
  const peak = Math.round(1000 * Math.max(pairs / peakMs, (done.length / burstMs) * (peakSpeed / burstSpeed)));
  core.onChange = (speed) => caller.send(`pace ${speed / peakSpeed}`);
  await sleep(PAUSE_MS);

  const phase = (rate: number, ms: number) => ({ count: Math.round((rate * ms) / 1000), rate: Math.round(rate) });
  const overloadMs = OVERLOAD_MS[sizeOf(options)];
  const slow = overloadMs > SLOW_EFFECT_MS ? SLOW_EFFECTS : 0;
  const offered = core.during(offer(caller, slow, phase(2 * peak, overloadMs), phase(peak / 2, NORMAL_MS)));
  const lapsed = new Set<string>();
  while (!(await Promise.race([offered, sleep(WATCH_MS)]))) for (const key of await keysIn("unknown")) lapsed.add(key);
  const [calls, speed] = await offered;
  const summary = summarize(calls, peak, overloadMs);
  const unresolved = (await keysIn("unknown", "inProgress")).length;
  // This burst is last, because it leaves its keys unresolved.
  const beginsLost = path === "unary" ? await countLostBegins(command, address, deps) : undefined;
  const memory = { callerMb: peakResidentMb(caller.pid), sidecarMb: sidecarMb() };
  const counts = { lapsed: lapsed.size, unresolved, burstLost: BURST - done.length, beginsLost };
  return { store, path, peak, pace: speed / peakSpeed, ...summary, ...memory, ...counts, burstMs };
}

function offerBurst(caller: Caller): Promise<OfferedCall[]> {
  return offer(caller, 0, { count: BURST, rate: 1e9 }, { count: 0, rate: 1 });
}

async function countLostBegins(command: Command, address: string, { workspace }: SuiteDeps): Promise<number> {
  const caller = await Caller.start(workspace, { language: "go", way: "begins", command, address, role: "caller" });
  const calls = await offerBurst(caller).finally(() => caller.end());
  return calls.filter(({ outcome }) => outcome !== "done").length;
}

type SubjectDeps = SuiteDeps & { readonly cleanup: AsyncDisposableStack };

/** The sidecar has its default settings, except for the lease. */
async function startSubject(subject: Subject, { profileDirectory, memoryLimitMiB }: Options, deps: SubjectDeps) {
  const { workspace, cleanup } = deps;
  const env: Record<string, string> = { ONCEWARD_LEASE: LEASE, ONCEWARD_REDIS_COMMAND_TIMEOUT: "" };
  if (subject.path === "guard") {
    const upstream = await startProgram(workspace, "service", "caller");
    Object.assign(env, guardVariables(upstream.address));
  }
  const flags = memoryLimitMiB === undefined ? [] : limitFlags(memoryLimitMiB);
  const settings = { store: await startStore(subject, deps), program: BUNDLE, flags, env, profileDirectory };
  const sidecar = await startSidecar(workspace, "sidecar", settings);
  cleanup.defer(sidecar.end);
  sidecar.process.once("exit", (_, signal) => {
    if (signal === "SIGABRT") deps.progress.note(`the sidecar crashed:\n${sidecar.stderr()}`);
  });
  await untilReady(sidecar.ops);
  return sidecar;
}

async function startStore({ store, path }: Subject, { workspace, cleanup }: SubjectDeps): Promise<string> {
  switch (store) {
    case "embedded":
      return `embedded:${join(workspace.directory, path)}`;
    case "redis": {
      ensureRedis();
      const redis = await startRedis(workspace, "redis");
      cleanup.defer(redis.end);
      return `redis+unix://${redis.address}`;
    }
    case "postgres": {
      const { server, database } = await startServer(cleanup);
      return server.url(database);
    }
  }
}
