/** Publishes rows for one subject, and times their deliveries. */
import { setTimeout as pause } from "node:timers/promises";
import type { PostgresServer } from "../../test/support/postgres-server.ts";
import { serverCpuUs } from "../postgres/subjects.ts";
import { seeded } from "../random.ts";
import type { SuiteDeps } from "../suite.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { whole } from "../table.ts";
import type { Sample, StreamSample } from "./report.ts";
import type { Subject } from "./subjects.ts";
import type { Target } from "./target.ts";

/** The run fails after this long without progress, ms. */
const STALL_MS = 60_000;
export const ROWS_PER_SECOND = 10;

export type Deps = SuiteDeps & { readonly server: PostgresServer; readonly target: Target };

interface Backlog {
  readonly rows: number;
  /** How many of the first rows are in one stream. The others have none. */
  readonly inStream?: number;
}

export async function measureBacklog(subject: Subject, backlog: Backlog, phase: string, deps: Deps): Promise<Sample> {
  const { server, target, progress } = deps;
  const { name, pid, redisPid, database, prepare = "" } = subject;
  const { rows } = backlog;
  const usedUs = () => cpuUsedUs(pid) + serverCpuUs(server) + (redisPid ? cpuUsedUs(redisPid) : 0);
  await server.sql(`${publishSql(subject, target.expect(rows), backlog)}; ${prepare}`, database);
  const committedAt = performance.now();
  const beforeUs = usedUs();
  await untilZero(`${phase}, ${name}: rows to deliver`, 20, async () => target.missing(), deps);
  const seconds = (performance.now() - committedAt) / 1000;
  const cpuUs = usedUs() - beforeUs;
  progress.note(`${phase}, ${name}: ${whole(rows)} rows at ${whole(rows / seconds)}/s, ${whole(cpuUs / rows)} µs each`);
  await untilEmpty(subject, phase, deps);
  return { seconds, cpuUs };
}

/** Commits the rows of one stream, and after them one row without a stream. */
export async function measureStream(subject: Subject, rows: number, phase: string, deps: Deps): Promise<StreamSample> {
  const arrivals = new Map<number, number>();
  deps.target.arrivals = arrivals;
  const { seconds } = await measureBacklog(subject, { rows: rows + 1, inStream: rows }, phase, deps);
  deps.target.arrivals = undefined;
  const unrelatedAt = arrivals.get(Math.max(...arrivals.keys())) ?? Number.NaN;
  return { seconds, waitSeconds: seconds - (Math.max(...arrivals.values()) - unrelatedAt) / 1000 };
}

/** The time from each row's commit to its arrival, ms. The gaps between commits are random, unlike those of polls. */
export async function measureDelays(
  subject: Subject,
  { rows, seed }: { readonly rows: number; readonly seed: number },
  phase: string,
  deps: Deps,
): Promise<number[]> {
  const { server, target, progress, signal } = deps;
  const random = seeded(seed);
  const commits = new Map<number, number>();
  const arrivals = new Map<number, number>();
  target.arrivals = arrivals;
  progress.show(`${phase}, ${subject.name}: single rows`);
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.adopt(await server.connect(subject.database), (one) => one.end());
  while (commits.size < rows) {
    await pause((-Math.log(1 - random()) * 1000) / ROWS_PER_SECOND, undefined, { signal });
    const id = target.expect(1);
    await client.query(publishSql(subject, id, { rows: 1 }));
    commits.set(id, performance.now());
  }
  await untilZero(`${phase}, ${subject.name}: rows to deliver`, 20, async () => target.missing(), deps);
  await untilEmpty(subject, phase, deps);
  target.arrivals = undefined;
  return [...commits].map(([id, at]) => Math.max(0, (arrivals.get(id) ?? Number.NaN) - at));
}

function publishSql({ publish }: Subject, firstId: number, { rows, inStream = 0 }: Backlog): string {
  return `WITH events AS (SELECT id, json_build_object('id', id, 'note', repeat('x', 75)) AS body,
    CASE WHEN id < ${firstId + inStream} THEN 'one' END AS stream
    FROM generate_series(${firstId}, ${firstId + rows - 1}) id) ${publish}`;
}

/** Waits until the table is empty, so that the next measurement runs alone. */
function untilEmpty({ name, database, cleanUp }: Subject, phase: string, deps: Deps): Promise<void> {
  const remaining = async () => Number((await deps.server.sql(cleanUp, database))[0]?.count) + deps.target.missing();
  return untilZero(`${phase}, ${name}: rows to delete`, 250, remaining, deps);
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
