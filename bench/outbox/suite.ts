import { join } from "node:path";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, STORES } from "../options.ts";
import { startServer } from "../postgres/subjects.ts";
import { peakResidentMb } from "../process/memory.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle, checkBuilt, copyBundle } from "../support/bundle.ts";
import { ensureRedis } from "../support/servers.ts";
import { whole } from "../table.ts";
import { type Deps, measureBacklog, measureDelays, measureStream, ROWS_PER_SECOND } from "./measure.ts";
import { type Sample, type StreamSample, tablesOf, type Variant } from "./report.ts";
import { CONCURRENCY, LIMIT_MIB, type Subject, startGraphile, startOutbox } from "./subjects.ts";
import { Target } from "./target.ts";

const NAMES = { embedded: "Embedded", redis: "Redis", postgres: "PostgreSQL" } as const;
/** A full run's warm-up fills the default `keep_bytes`. From then on, each new event also deletes an old one. */
const WARM_UP_BACKLOGS = 6;
/** The rows of one round that are committed one by one. */
const SINGLE_ROWS = 40;
const MANY_TOPICS = 10;

/** The time from a commit to its HTTP deliveries, for backlogs, one stream and single rows, beside Graphile Worker. */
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
  const stream = small / 20;
  const runs = (await startSubjects(options, deps)).map((subject) => {
    return { subject, samples: [] as Sample[], streams: [] as StreamSample[], delaysMs: [] as number[] };
  });
  for (const { subject } of runs) await measureBacklog(subject, { rows: WARM_UP_BACKLOGS * small }, "warm-up", deps);
  for (let round = 1; round <= rounds; round++) {
    const phase = `round ${round} of ${rounds}`;
    for (const { subject, samples, streams, delaysMs } of round % 2 === 0 ? runs.toReversed() : runs) {
      samples.push(await measureBacklog(subject, { rows: small }, phase, deps));
      if (subject.measuresAll) streams.push(await measureStream(subject, stream, `${phase}, one stream`, deps));
      delaysMs.push(...(await measureDelays(subject, { rows: SINGLE_ROWS, seed: options.seed + round }, phase, deps)));
    }
  }
  const variants: Variant[] = [];
  for (const { subject, ...measured } of runs) {
    const sample = subject.measuresAll
      ? await measureBacklog(subject, { rows: large }, "large backlog", deps)
      : undefined;
    const { name, pid } = subject;
    variants.push({ name, ...measured, large: sample && { ...sample, peakMb: peakResidentMb(pid) } });
  }
  const method =
    `${rounds} alternating rounds of ${whole(small)} rows, ${whole(stream)} of one stream and ${SINGLE_ROWS} at ` +
    `${ROWS_PER_SECOND}/s, ${CONCURRENCY} deliveries at a time`;
  return {
    heading: [...machineLines(machine), `run       ${method}, a simulated limit of ${LIMIT_MIB} MiB`],
    tables: tablesOf(variants, { small, large, stream }),
    results: resultsOf({ suite: options.suite, machine, budgets: [], variants, run: { rounds, small, large, stream } }),
  };
}

/** Graphile Worker is the first. */
async function startSubjects({ only = STORES, against, profileDirectory }: Options, deps: Deps): Promise<Subject[]> {
  if (only.includes("redis")) ensureRedis();
  const setup = { ...deps, targetUrl: await deps.target.listen() };
  const other = against && copyBundle(against, join(deps.workspace.directory, "other"));
  const subjects = [await startGraphile(setup)];
  for (const store of STORES.filter((one) => only.includes(one))) {
    for (const topics of [1, MANY_TOPICS]) {
      const name = topics === 1 ? NAMES[store] : `${NAMES[store]}, ${topics} topics`;
      const own = { name, store, topics, program: BUNDLE, profileDirectory };
      subjects.push(await startOutbox(setup, own));
      if (other) subjects.push(await startOutbox(setup, { ...own, name: `${name}, other build`, program: other }));
    }
  }
  return subjects;
}
