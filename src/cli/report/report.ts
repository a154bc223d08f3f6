import { type DurationMs, type EpochMs, epochMs } from "../../base/units.ts";
import { DuplicateFinder } from "../../domain/observation/duplicates.ts";
import type { Observation } from "../../domain/observation/observation.ts";
import { type RouteReport, RouteSummary } from "./route-summary.ts";
import { type Timeline, TimeSeries } from "./time-series.ts";

const SECOND = 1000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
/** How soon a duplicate came: below 1 s, below 5 s, and so on, ms; the last count is of all that came later. */
export const GAP_BOUNDS_MS = [SECOND, 5 * SECOND, 30 * SECOND, 2 * MINUTE, 10 * MINUTE, HOUR, 6 * HOUR] as const;
/** Most routes that are told apart. A path whose ids look like words makes one route of each. */
const ROUTES_MAX = 10_000;
const OTHER_ROUTES = "(other routes)";

export interface GapCount {
  /** Duplicates that came sooner than this, and not sooner than the bound before, ms; absent for the last count. */
  readonly belowMs?: number;
  readonly duplicates: number;
  readonly succeededTwice: number;
}

/** What the logs of observe mode say. */
export interface Report {
  /** When the first and the last request came. */
  readonly from: EpochMs;
  readonly to: EpochMs;
  /** For how long after a request an equal one was taken for its duplicate. */
  readonly retentionMs: DurationMs;
  readonly total: RouteReport;
  /** Most that succeeded twice first, then most duplicates. */
  readonly routes: readonly RouteReport[];
  readonly timeline: Timeline;
  readonly gaps: readonly GapCount[];
}

interface ReportOptions {
  readonly retention: DurationMs;
  /** True if amounts are in the smallest unit of their currency. */
  readonly inMinorUnits: boolean;
}

/** Makes a report of observations that are added one by one. It keeps none of them for longer than the retention. */
export class ReportBuilder {
  readonly #options: ReportOptions;
  readonly #finder: DuplicateFinder;
  readonly #total = new RouteSummary("");
  readonly #routes = new Map<string, RouteSummary>();
  readonly #series = new TimeSeries();
  readonly #gaps = [...GAP_BOUNDS_MS, undefined].map((belowMs) => ({ belowMs, duplicates: 0, succeededTwice: 0 }));
  #first = Number.POSITIVE_INFINITY;
  #last = 0;

  constructor(options: ReportOptions) {
    this.#options = options;
    this.#finder = new DuplicateFinder(options.retention);
  }

  add(observation: Observation): void {
    const { at, route } = observation;
    const finding = this.#finder.add(observation);
    this.#first = Math.min(this.#first, at);
    this.#last = Math.max(this.#last, at);
    this.#total.add(observation, finding);
    this.#summaryOf(route).add(observation, finding);
    if (finding?.kind !== "duplicate") return;
    const isTwice = finding.repeated === "done";
    this.#series.add(at, isTwice);
    const gap = this.#gaps.find(({ belowMs }) => belowMs === undefined || finding.gap < belowMs);
    if (gap === undefined) return;
    gap.duplicates++;
    if (isTwice) gap.succeededTwice++;
  }

  /** The report; undefined if there was no request. */
  finish(): Report | undefined {
    if (this.#last === 0) return undefined;
    const { retention, inMinorUnits } = this.#options;
    const routes = [...this.#routes.values()].map((summary) => summary.report(inMinorUnits));
    return {
      from: epochMs(this.#first),
      to: epochMs(this.#last),
      retentionMs: retention,
      total: this.#total.report(inMinorUnits),
      routes: routes.sort(byHarm),
      timeline: this.#series.between(this.#first, this.#last),
      gaps: this.#gaps.map(({ belowMs, ...counts }) => ({ ...(belowMs !== undefined && { belowMs }), ...counts })),
    };
  }

  #summaryOf(route: string): RouteSummary {
    const known = this.#routes.get(route);
    if (known !== undefined) return known;
    const name = this.#routes.size < ROUTES_MAX ? route : OTHER_ROUTES;
    const summary = this.#routes.get(name) ?? new RouteSummary(name);
    this.#routes.set(name, summary);
    return summary;
  }
}

function byHarm(one: RouteReport, other: RouteReport): number {
  return (
    other.succeededTwice - one.succeededTwice ||
    other.duplicates - one.duplicates ||
    other.requests - one.requests ||
    (one.route < other.route ? -1 : 1)
  );
}
