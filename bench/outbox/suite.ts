import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { PostgresServer } from "../../test/support/postgres-server.ts";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, STORES } from "../options.ts";
import { serverCpuUs, startServer } from "../postgres/subjects.ts";
import { peakResidentMb } from "../process/memory.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle, checkBuilt, copyBundle } from "../support/bundle.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { ensureRedis } from "../support/servers.ts";
import { whole } from "../table.ts";
import { type Sample, tablesOf, type Variant } from "./report.ts";
import { CONCURRENCY, LIMIT_MIB, type Subject, startGraphile, startOutbox } from "./subjects.ts";
import { Target } from "./target.ts";

const NAMES = { embedded: "Embedded", redis: "Redis", postgres: "PostgreSQL" } as const;
/** The run fails after this long without progress, ms. */
const STALL_MS = 60_000;
/** A full run's warm-up fills the default `keep_bytes`. From then on, each new event also deletes an old one. */
const WARM_UP_BACKLOGS = 6;

type Deps = SuiteDeps & { readonly server: PostgresServer; readonly target: Target };

/** The time from a committed backlog to its last HTTP delivery, beside Graphile Worker and by backlog size. */
export async function outbox(options: Options, suiteDeps: SuiteDeps): Promise<SuiteResult> {
  const { workspace, progress } = suiteDeps;
  const { rounds, backlog: large } = options.size;
  const small = large / 10;
  if (options.against !== undefined) checkBuilt(options.against);
  const machine = describeMachine(workspace.directory);
  progress.show("building the bundle");
  buildBundle();
  await using cleanup = new AsyncDisposableStack();
  const { server } = await startServer(cleanup);
  const deps = { ...suiteDeps, server, target: cleanup.use(new Target()) };
  cleanup.defer(() => workspace.reset()); // the subjects stop before their database
  const runs = (await startSubjects(options, deps)).map((subject) => ({ subject, samples: [] as Sample[] }));
  for (const { subject } of runs) await measure(subject, WARM_UP_BACKLOGS * small, "warm-up", deps);
  for (let round = 1; round <= rounds; round++) {
    for (const { subject, samples } of round % 2 === 0 ? runs.toReversed() : runs) {
      samples.push(await measure(subject, small, `round ${round} of ${rounds}`, deps));
    }
  }
  const variants: Variant[] = [];
  for (const [n, { subject, samples }] of runs.entries()) {
    const sample = n > 0 ? await measure(subject, large, "large backlog", deps) : undefined;
    variants.push({ name: subject.name, samples, large: sample && { ...sample, peakMb: peakResidentMb(subject.pid) } });
  }
  const method = `${rounds} alternating rounds of ${whole(small)} rows, ${CONCURRENCY} deliveries at a time`;
  return {
    heading: [...machineLines(machine), `run       ${method}, a simulated limit of ${LIMIT_MIB} MiB`],
    tables: tablesOf(variants, { small, large }),
    results: resultsOf({ suite: options.suite, machine, budgets: [], variants, run: { rounds, small, large } }),
  };
}

/** Graphile Worker is the first. */
async function startSubjects({ only = STORES, against, profileDirectory }: Options, deps: Deps): Promise<Subject[]> {
  if (only.includes("redis")) ensureRedis();
  const setup = { ...deps, targetUrl: await deps.target.listen() };
  const other = against && copyBundle(against, join(deps.workspace.directory, "other"));
  const subjects = [await startGraphile(setup)];
  for (const store of STORES.filter((one) => only.includes(one))) {
    const own = { name: NAMES[store], store, program: BUNDLE, profileDirectory };
    subjects.push(await startOutbox(setup, own));
    if (other) subjects.push(await startOutbox(setup, { ...own, name: `${own.name}, other build`, program: other }));
  }
  return subjects;
}

/** Afterwards it waits until the table is empty, so that the next subject runs alone. */
async function measure(subject: Subject, rows: number, phase: string, deps: Deps): Promise<Sample> {
  const { server, target, progress } = deps;
  const { name, pid, redisPid, database, publish, cleanUp } = subject;
  const usedUs = () => cpuUsedUs(pid) + serverCpuUs(server) + (redisPid ? cpuUsedUs(redisPid) : 0);
  const first = target.expect(rows);
  const events = `SELECT json_build_object('id', id, 'note', repeat('x', 75)) AS body
    FROM generate_series(${first}, ${first + rows - 1}) id`;
  await server.sql(`WITH events AS (${events}) ${publish}`, database);
  const committedAt = performance.now();
  const beforeUs = usedUs();
  await untilZero(`${phase}, ${name}: rows to deliver`, 20, async () => target.missing(), deps);
  const seconds = (performance.now() - committedAt) / 1000;
  const cpuUs = usedUs() - beforeUs;
  progress.note(`${phase}, ${name}: ${whole(rows)} rows at ${whole(rows / seconds)}/s, ${whole(cpuUs / rows)} µs each`);
  const remaining = async () => Number((await server.sql(cleanUp, database))[0]?.count) + target.missing();
  await untilZero(`${phase}, ${name}: rows to delete`, 250, remaining, deps);
  return { seconds, cpuUs };
}

async function untilZero(label: string, everyMs: number, count: () => Promise<number>, deps: Deps): Promise<void> {
  let last = { left: 0, at: 0 };
  for (let left = await count(); left > 0; left = await count()) {
    if (left !== last.left) last = { left, at: performance.now() };
    if (performance.now() - last.at > STALL_MS) throw new Error(`${label}: stalled at ${whole(left)}`);
    deps.progress.show(`${label}: ${whole(left)}`);
    await pause(everyMs, undefined, { signal: deps.signal });
  }
}
