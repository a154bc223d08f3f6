import { budgetTable, type Checked } from "../budgets.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { type Spread, spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { ensureRedis } from "../support/servers.ts";
import { sizesTable, weekFigures, weekTable } from "./report.ts";
import { measureSizes, type StoreSizeResult } from "./sizes.ts";
import { embeddedStores, redisStores } from "./store-factory.ts";
import { measureWeek, type WeekResult } from "./week.ts";

/** Bytes per effect over a week, and latency by the number of records, in process and through a sidecar. */
export async function scale(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace } = deps;
  const { size, seed } = options;
  const machine = describeMachine(workspace.directory);
  ensureRedis();
  const week = await measureWeek(deps);
  const many = { sizes: size.scaleRecords, rounds: size.scaleRounds, seed };
  const sizes = [
    ...(await measureSizes(embeddedStores(workspace), many, deps)),
    ...(await measureSizes(redisStores(workspace), many, deps)),
  ];
  const budgets = [...checksOf(sizes, week), ...compactChecks(week)];
  const heading = [...machineLines(machine), `run       ${size.scaleRounds} rounds, seed ${seed}`];
  return {
    heading,
    tables: [weekTable(week), sizesTable(sizes), budgetTable(budgets)],
    figures: weekFigures(week),
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets,
      variants: [
        ...week.map((one) => ({ name: `week-${one.resultBytes}`, ...one })),
        ...sizes.map((one) => ({ name: `${one.store}-${one.records}`, ...one })),
      ],
      run: { records: size.scaleRecords, rounds: size.scaleRounds, seed },
    }),
  };
}

function compactChecks(week: readonly WeekResult[]): Checked[] {
  const bytes = (size: number) => spread(week.filter((one) => one.resultBytes === size).map(({ compact }) => compact));
  return [
    { id: "P11-compact-100", measured: bytes(100) },
    { id: "P11-compact-900", measured: bytes(900) },
  ];
}

/** The budgets of the largest size; the worse of the two stores counts. Nothing is compared with a single size. */
export function checksOf(sizes: readonly StoreSizeResult[], week: readonly WeekResult[]): Checked[] {
  const most = Math.max(...sizes.map(({ records }) => records));
  const largest = sizes.filter(({ records }) => records === most);
  const several = new Set(sizes.map(({ records }) => records)).size > 1;
  const worst = (ratios: readonly Spread[]) =>
    (several ? ratios.toSorted((a, b) => b.median - a.median)[0] : undefined) ?? spread([]);
  return [
    { id: "P11", measured: spread(week.filter(({ resultBytes }) => resultBytes === 900).map(({ redis }) => redis)) },
    { id: "P12", measured: worst(largest.map(({ replayRatio }) => replayRatio)) },
    { id: "P12-served", measured: worst(largest.map(({ served }) => served.ratio)) },
  ];
}
