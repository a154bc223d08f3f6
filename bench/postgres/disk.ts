/** Bytes per record while the records turn over five times under a simulated clock, with the default retentions. */
import { eventually } from "../../test/support/eventually.ts";
import { openPostgres } from "../../test/support/postgres-harness.ts";
import { repeat } from "../load/loops.ts";
import { randomKey } from "../load/payloads.ts";
import { RETENTION } from "../load/store-work.ts";
import { spread } from "../statistics.ts";
import type { SuiteDeps } from "../suite.ts";
import { table, whole } from "../table.ts";
import type { Part } from "./part.ts";
import { runEffect } from "./subjects.ts";

const RESULT_SIZES = [100, 900, 4000];
const WEEKS = 5;
const EFFECTS_PER_WEEK = 14_000;
/** A step leaves about 6% of the rows dead, which is just over the table's threshold for autovacuum. */
const STEPS_PER_WEEK = 35;
const CALLERS = 200;

export async function diskUse(deps: SuiteDeps): Promise<Part> {
  const measured = [];
  for (const resultBytes of RESULT_SIZES) measured.push({ resultBytes, ...(await turnOver(resultBytes, deps)) });
  const worst = (ratios: readonly number[]) => spread([Math.max(...ratios)]);
  const last = (weeks: readonly number[]) => weeks.at(-1) ?? Number.NaN;
  const header = ["Result, bytes", ...Array.from({ length: WEEKS }, (_, n) => `Week ${n + 1}`), "After VACUUM FULL"];
  const rows = measured.map(({ resultBytes, weeks, rewritten }) => [resultBytes, ...weeks, rewritten].map(whole));
  return {
    table: `Bytes per record, with indexes and without WAL:\n\n${table(header, rows)}`,
    budgets: [
      { id: "PG-disk-growth", measured: worst(measured.map(({ weeks }) => last(weeks) / (weeks[2] ?? Number.NaN))) },
      { id: "PG-disk-bloat", measured: worst(measured.map(({ weeks, rewritten }) => last(weeks) / rewritten)) },
    ],
    measured,
    figures: Object.fromEntries(
      measured.map(({ resultBytes, weeks }) => [`postgres-bytes-${resultBytes}`, whole(last(weeks))]),
    ),
  };
}

async function turnOver(resultBytes: number, { progress, signal }: SuiteDeps) {
  await using cleanup = new AsyncDisposableStack();
  const harness = await openPostgres({ sweepMs: 20, settings: ["autovacuum = off"] });
  cleanup.defer(() => harness.close());
  const { store, admin } = harness;
  const bytesPerRecord = async () => {
    const { rows } = await admin.query("SELECT pg_total_relation_size('onceward.records') AS bytes");
    return Number(rows[0].bytes) / EFFECTS_PER_WEEK;
  };
  const isSwept = async () => {
    const { rows } = await admin.query("SELECT min(due) AS due FROM onceward.records");
    return Number(rows[0].due) > harness.nowUs() / 1000;
  };
  const weeks: number[] = [];
  while (weeks.length < WEEKS) {
    progress.show(`disk use with ${resultBytes}-byte results: week ${weeks.length + 1} of ${WEEKS}`);
    for (let step = 0; step < STEPS_PER_WEEK; step++) {
      signal.throwIfAborted();
      await harness.advance(RETENTION.tombstone / STEPS_PER_WEEK);
      await repeat(EFFECTS_PER_WEEK / STEPS_PER_WEEK, CALLERS, () => runEffect(store, randomKey(), resultBytes));
      await eventually(isSwept);
      await admin.query("VACUUM onceward.records");
    }
    weeks.push(await bytesPerRecord());
  }
  await admin.query("VACUUM FULL onceward.records");
  return { weeks, rewritten: await bytesPerRecord() };
}
