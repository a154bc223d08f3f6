import { compose } from "../../src/app/compose.ts";
import { durationMs } from "../../src/base/units.ts";
import { sleep } from "../../src/base/wait.ts";
import { loadSettings } from "../../src/config/load.ts";
import { UNFINISHED_RETENTION } from "../../src/domain/record.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { RecordLeases } from "../../src/store/record-leases.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { randomFingerprint, randomKey } from "../load/payloads.ts";
import { beginCommand, openStoreOf, RETENTION } from "../load/store-work.ts";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, STORES } from "../options.ts";
import { startServer } from "../postgres/subjects.ts";
import { resultsOf } from "../results.ts";
import { embeddedStores, redisStores } from "../scale/store-factory.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { ensureRedis } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";

const namespace = "default";
const BATCH = 200;
const POLL_MS = 100;

/** The time that start-up, a census, a listing and the removal of old expiry dates take, by number of held keys. */
export async function holds({ size, suite, only }: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(deps.workspace.directory);
  const variants = [];
  for (const name of STORES.filter((store) => only?.includes(store) ?? true)) {
    for (const records of size.scaleRecords.slice(-2)) {
      deps.progress.show(`${name} with ${whole(records)} held keys`);
      await using cleanup = new AsyncDisposableStack();
      const url = await newStore(name, `${name}-${records}`, cleanup, deps);
      variants.push({ name, records, ...(await measure(url, records, deps.signal)) });
    }
  }
  const rows = variants.map(({ name, records, openMs, firstPageMs, censusMs, listMs, keepMs }) => [
    name,
    ...[records, openMs, firstPageMs].map(whole),
    ...[censusMs, listMs, keepMs].map((ms) => decimals(ms / 1000, 1)),
  ]);
  const header = ["store", "held keys", "open, ms", "first page, ms", "census, s", "list all, s", "remove expiry, s"];
  return {
    heading: machineLines(machine),
    tables: [table(header, rows)],
    results: resultsOf({ suite, machine, budgets: [], variants, run: {} }),
  };
}

async function newStore(kind: string, name: string, cleanup: AsyncDisposableStack, { workspace }: SuiteDeps) {
  if (kind === "postgres") {
    const { server, database } = await startServer(cleanup);
    return server.url(database);
  }
  if (kind === "redis") ensureRedis();
  const location = await (kind === "redis" ? redisStores : embeddedStores)(workspace).prepare(name);
  cleanup.defer(() => location.close());
  return location.url;
}

async function measure(url: string, records: number, signal: AbortSignal) {
  await fill(url, records, signal);
  const from = performance.now();
  const store = await openStoreOf(url);
  const openMs = performance.now() - from;
  const query = { namespace, limit: BATCH, states: new Set<never>(), olderThan: durationMs(0) };
  const list = async (cursor: string) => {
    const page = await store.list({ ...query, cursor });
    return { found: page.records.length, next: page.next };
  };
  const count = (state: "held" | "to_keep") => async (cursor: string) => {
    const page = await store.census({ ...query, cursor });
    return { found: page.counted.get(state)?.records ?? 0, next: page.next };
  };
  try {
    const firstPageMs = await timed(() => list(""));
    const censusMs = await timed(() => expectAll(count("held"), records));
    const listMs = await timed(() => expectAll(list, records));
    const keepMs = await timed(() => runCensusJob(store, signal));
    await expectAll(count("to_keep"), 0);
    return { openMs, firstPageMs, censusMs, listMs, keepMs };
  } finally {
    await store.close();
  }
}

/** Stores holds that expire after 30 days, as 0.11.0 did. */
async function fill(url: string, records: number, signal: AbortSignal): Promise<void> {
  const store = await openStoreOf(url);
  const begin = beginCommand(randomFingerprint(), { ...RETENTION, unresolved: UNFINISHED_RETENTION });
  const command = { ...begin, lapsePolicy: "hold", leaseMs: durationMs(1) } as const;
  const beginOne = () => store.begin({ namespace, operation: "charge", stream: "", key: randomKey() }, command);
  try {
    for (let stored = 0; stored < records; stored += BATCH) {
      signal.throwIfAborted();
      await Promise.all(Array.from({ length: Math.min(BATCH, records - stored) }, beginOne));
    }
  } finally {
    await store.close();
  }
}

/** Runs a sidecar's own census job, with its pauses, for one round. */
async function runCensusJob(store: IdempotencyStore, stopping: AbortSignal): Promise<void> {
  const settings = { ...loadSettings({}).settings, namespaces: new Map([[namespace, {}]]) };
  const { census } = compose(settings, { store, leases: new RecordLeases(store), logger: silentLogger, stopping });
  census.start();
  while (census.latest(namespace) === undefined && !stopping.aborted) await sleep(POLL_MS, stopping);
  await census.close();
  stopping.throwIfAborted();
}

async function expectAll(read: (cursor: string) => Promise<{ found: number; next: string }>, expected: number) {
  let total = 0;
  let cursor = "";
  do {
    const { found, next } = await read(cursor);
    total += found;
    cursor = next;
  } while (cursor !== "");
  if (total !== expected) throw new Error(`found ${total} records instead of ${expected}`);
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const from = performance.now();
  await work();
  return performance.now() - from;
}
