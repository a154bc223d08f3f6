import { budgetTable, type Checked } from "../budgets.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { type Spread, spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { ensureRedis } from "../support/servers.ts";
import { embeddedExpiry, redisExpiry } from "./expiry.ts";
import { type LayoutResult, measureLayouts } from "./layouts.ts";
import { expiryTable, layoutsTable, shardsTable, sizesTable, weekFigures, weekTable } from "./report.ts";
import { measureShards } from "./shards.ts";
import { measureSizes, type StoreSizeResult } from "./sizes.ts";
import { embeddedStores, redisStores } from "./store-factory.ts";
import { measureWeek, type WeekResult } from "./week.ts";

/** What a record costs among many, in process and through a sidecar, and a pair on several Redis processes. */
export async function scale(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { workspace } = deps;
  const { size, seed } = options;
  const machine = describeMachine(workspace.directory);
  ensureRedis();
  const week = await measureWeek(deps);
  const layouts = await measureLayouts({ rounds: 2 * size.scaleRounds, seed }, deps);
  const many = { sizes: size.scaleRecords, rounds: size.scaleRounds, seed };
  const sizes = [
    ...(await measureSizes(embeddedStores(workspace), many, deps)),
    ...(await measureSizes(redisStores(workspace), many, deps)),
  ];
  const expiry = [await embeddedExpiry(size.expiring, deps), await redisExpiry(size.expiring, deps)];
  const shards = await measureShards({ rounds: size.scaleRounds, burstMs: size.burstMs, seed }, deps);
  const budgets = [...checksOf(sizes, week), ...layoutChecks(week, layouts)];
  const heading = [...machineLines(machine), `run       ${size.scaleRounds} rounds, seed ${seed}`];
  const tables = [
    layoutsTable(layouts),
    sizesTable(sizes),
    expiryTable(expiry),
    shardsTable(shards),
    budgetTable(budgets),
  ];
  return {
    heading,
    tables: [weekTable(week), ...tables],
    // The week is saved as the figures of the manual's sizing tables.
    sections: new Map([["scale", { heading, tables, figures: weekFigures(week) }]]),
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets,
      variants: [...week, ...layouts, ...sizes, ...expiry, ...shards].map((one) => ({ name: nameOf(one), ...one })),
      run: { records: size.scaleRecords, rounds: size.scaleRounds, seed },
    }),
  };
}

function nameOf(one: object): string {
  if ("resultBytes" in one) return `week-${one.resultBytes}`;
  if ("layout" in one) return `layout-${one.layout}`;
  if ("shards" in one) return `shards-${one.shards}`;
  const store = "store" in one ? one.store : "";
  return "records" in one ? `${store}-${one.records}` : `${store}-expiry`;
}

function layoutChecks(week: readonly WeekResult[], layouts: readonly LayoutResult[]): Checked[] {
  const bytes = (size: number) => spread(week.filter((one) => one.resultBytes === size).map(({ compact }) => compact));
  const named = (name: string) => layouts.find(({ layout }) => layout === name);
  const [full, compact, none] = [named("format 2"), named("compact tombstones"), spread([])];
  return [
    { id: "P11-compact-100", measured: bytes(100) },
    { id: "P11-compact-900", measured: bytes(900) },
    { id: "P11-single", measured: full?.single.ratio ?? none },
    { id: "P11-batched", measured: full?.batched.ratio ?? none },
    { id: "P11-compact-single", measured: compact?.single.ratio ?? none },
    { id: "P11-compact-batched", measured: compact?.batched.ratio ?? none },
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
