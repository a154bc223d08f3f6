import type { Spread } from "./statistics.ts";
import { table } from "./table.ts";

/** A performance target. It is not a condition for a release. */
interface Budget {
  readonly what: string;
  readonly better: "more" | "less";
  readonly floor: number;
  readonly goal: number;
}

const less = (what: string, floor: number, goal: number): Budget => ({ what, better: "less", floor, goal });
const more = (what: string, floor: number, goal: number): Budget => ({ what, better: "more", floor, goal });

const BUDGETS = {
  "P9-idle": less("resident memory when idle, MB", 90, 75),
  "P9-load": less("resident memory under load, MB", 150, 120),
  P10: less("start to ready, ms", 300, 200),
  P11: less("Redis memory per effect over a week, 900-byte results, bytes", 580, 580),
  "P11-compact-100": less("Redis memory per effect with compact tombstones, 100-byte results, bytes", 170, 170),
  "P11-compact-900": less("Redis memory per effect with compact tombstones, 900-byte results, bytes", 310, 310),
  P12: less("replay latency in process: largest store / smallest", 2, 1.3),
  "P12-served": less("replay latency through a sidecar: largest store / smallest", 2, 1.3),
  P15: more("records per second: KafkaOnce on Redis / without deduplication", 0.5, 0.7),
  "P15-batched": more("records per second: KafkaOnce.runInTx / without deduplication", 0.8, 1),
  P16: less("CPU per request: guard on Redis / plain Node proxy", 1.5, 1.3),
  "growth-writes": less("embedded store with a million records: bytes written / stored", 18, 18),
  "growth-writes-expiring": less("the same while records expire", 18, 18),
  "growth-cpu": less("CPU per effect, at the worse load: large embedded store / small", 1.15, 1.15),
  "growth-tail": less("p99 at half of peak on a large embedded store: this build / 295178a", 0.6, 0.6),
  "growth-memory": less("peak resident memory on a large embedded store, MB", 256, 256),
  "PG-effect-64-database": less("PostgreSQL CPU per effect, 64 callers: store / baseline", 0.25, 0.25),
  "PG-effect-64-node": less("Node CPU per effect, 64 callers: store / baseline", 0.6, 0.6),
  "PG-effect-1-database": less("PostgreSQL CPU per effect, 1 caller: store / baseline", 2.2, 2.2),
  "PG-effect-1-node": less("Node CPU per effect, 1 caller: store / baseline", 2.5, 2.5),
  "PG-replay-64-database": less("PostgreSQL CPU per replay, 64 callers: store / baseline", 0.2, 0.2),
  "PG-replay-64-node": less("Node CPU per replay, 64 callers: store / baseline", 0.6, 0.6),
  "PG-replay-1-database": less("PostgreSQL CPU per replay, 1 caller: store / baseline", 1.2, 1.2),
  "PG-replay-1-node": less("Node CPU per replay, 1 caller: store / baseline", 1.3, 1.3),
  "PG-scale": less("CPU per effect on PostgreSQL: more records / fewer", 1.3, 1.3),
  "PG-disk-growth": less("PostgreSQL disk use: week 5 / week 3", 1.05, 1.05),
  "PG-disk-bloat": less("PostgreSQL disk use: week 5 / after VACUUM FULL", 1.35, 1.35),
  "PG-memory": less("peak resident memory on PostgreSQL, MB", 256, 256),
} as const satisfies Record<string, Budget>;

export type BudgetId = keyof typeof BUDGETS;

export interface Checked {
  readonly id: BudgetId;
  /** NaN = was not measured. */
  readonly measured: Spread;
}

/** A budget as a program reads it. */
export interface BudgetResult extends Budget {
  readonly value: number;
  /** Where the middle half of what was measured lies. */
  readonly iqr: readonly [lower: number, upper: number];
  /** Where the value would lie after endless rounds, with 95 % confidence. */
  readonly confidence: readonly [from: number, to: number];
  /** The value reaches the floor. */
  readonly held: boolean;
}

function reachedMark({ id, measured: { median } }: Checked): "goal" | "floor" | "missed" {
  const budget = BUDGETS[id];
  const reaches = (mark: number) => (budget.better === "more" ? median >= mark : median <= mark);
  if (reaches(budget.goal)) return "goal";
  return reaches(budget.floor) ? "floor" : "missed";
}

/** Those that were measured. */
export function budgetResults(all: readonly Checked[]): Partial<Record<BudgetId, BudgetResult>> {
  const results: Partial<Record<BudgetId, BudgetResult>> = {};
  for (const checked of all.filter(wasMeasured)) {
    const { median, lowerQuartile, upperQuartile, confidence } = checked.measured;
    const held = reachedMark(checked) !== "missed";
    const iqr = [lowerQuartile, upperQuartile] as const;
    results[checked.id] = { ...BUDGETS[checked.id], value: median, iqr, confidence, held };
  }
  return results;
}

function wasMeasured({ measured }: Checked): boolean {
  return Number.isFinite(measured.median);
}

export function isBudgetTable(text: string): boolean {
  return text.startsWith("| target ");
}

/** Empty when none of them was measured. */
export function budgetTable(all: readonly Checked[]): string {
  const rows = all.filter(wasMeasured).map((checked) => {
    const { what, floor, goal } = BUDGETS[checked.id];
    const digits = goal >= 100 ? 0 : 2;
    const { median, lowerQuartile, upperQuartile, confidence } = checked.measured;
    const range = (values: readonly number[]) => values.map((value) => value.toFixed(digits)).join("–");
    const marks = [String(floor), String(goal), reachedMark(checked)];
    const ranges = [range([lowerQuartile, upperQuartile]), range(confidence)];
    return [what, median.toFixed(digits), ...ranges, ...marks];
  });
  const header = ["target", "measured", "quartiles", "95% CI of the median", "floor", "goal", "reaches"];
  return rows.length === 0 ? "" : table(header, rows);
}
