import { utcText } from "../../base/clock.ts";
import type { EpochMs } from "../../base/units.ts";
import type { Report } from "./report.ts";
import type { RouteReport } from "./route-summary.ts";
import { suggestRoutes } from "./suggested-settings.ts";

/** A report for programs: instants are RFC 3339, and the routes to insert are in `settings`. */
export function reportJson(report: Report): object {
  const { from, to, timeline, total, ...others } = report;
  const { route: _, ...totals } = routeJson(total);
  const suggested = suggestRoutes(report.routes);
  return {
    from: instant(from),
    to: instant(to),
    ...totals,
    ...others,
    routes: report.routes.map(routeJson),
    timeline: {
      periodMs: timeline.periodMs,
      periods: timeline.periods.map(({ from: start, ...counts }) => ({ from: instant(start), ...counts })),
    },
    settings: { http: { routes: suggested.map(({ notes, ...route }) => route) } },
    notes: suggested.flatMap(({ match, notes }) => notes.map((note) => ({ ...match, ...note }))),
  };
}

/** Currencies are in alphabetical order here, so that the output is stable for programs. */
function routeJson({ settings, hasMixedSettings, ...route }: RouteReport) {
  return { ...route, atStake: route.atStake.toSorted((one, other) => (one.currency < other.currency ? -1 : 1)) };
}

function instant(at: EpochMs): string {
  return `${utcText(Math.floor(at / 1000))}Z`;
}
