import { utcText } from "../../base/clock.ts";
import { formatDuration, printable } from "../format.ts";
import { formatFields, paint, table } from "../output.ts";
import { formatMoney } from "./money.ts";
import type { Report } from "./report.ts";
import type { RouteReport } from "./route-summary.ts";
import { formatSettings, suggestRoutes } from "./suggested-settings.ts";

/** Most routes that a terminal is given; `--json` has all of them. */
const ROUTES_MAX = 20;
const HEAD = ["ROUTE", "REQUESTS", "DUPLICATES", "SUCCEEDED TWICE", "AT STAKE", "SLOWEST RESPONSE", "FASTEST RETRY"];

/** Formats a report for a terminal. */
export function reportText(report: Report): string {
  const { total, routes, from, to } = report;
  const [first, last] = [from, to].map((at) => `${utcText(Math.floor(at / 1000)).replace("T", " ")} UTC`);
  const harmed = routes.filter(({ duplicates }) => duplicates > 0);
  const more = harmed.length - ROUTES_MAX;
  const summary = formatFields([
    ["requests", `${total.requests}, from ${first} to ${last}`],
    ["duplicates", `${total.duplicates} (identical within ${formatDuration(report.retentionMs)})`],
    ["succeeded twice", paint(total.succeededTwice > 0 ? "bad" : "good", String(total.succeededTwice))],
    total.perhapsTwice > 0 ? ["possibly twice", `${total.perhapsTwice}, after a 5xx or no response`] : undefined,
    total.otherScope > 0
      ? ["token changed", `${total.otherScope} more with the same key, not counted above`]
      : undefined,
    total.withoutScope > 0 ? ["client unknown", `${total.withoutScope}, counted as one client`] : undefined,
    total.atStake.length > 0 ? ["at stake", formatMoney(total.atStake)] : undefined,
  ]);
  if (harmed.length === 0 && total.otherScope === 0) return summary;
  return [
    summary,
    ...(harmed.length === 0 ? [] : [table(HEAD, harmed.slice(0, ROUTES_MAX).map(rowOf))]),
    ...(more > 0 ? [`and ${more} more routes: see --json`] : []),
    formatSettings(suggestRoutes(routes)),
  ].join("\n\n");
}

function rowOf(route: RouteReport): string[] {
  const { slowestAnswerMs, shortestRetryMs = 0 } = route;
  return [
    ...[printable(route.route), route.requests, route.duplicates, route.succeededTwice].map(String),
    formatMoney(route.atStake) || "-",
    formatDuration(slowestAnswerMs),
    formatDuration(shortestRetryMs),
  ];
}
