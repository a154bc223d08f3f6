/** The report as one file that anybody can open: no script, nothing from elsewhere. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { readErrorReason } from "../../../base/file-text.ts";
import { sha256 } from "../../../base/sha256.ts";
import { usageError } from "../../exit.ts";
import { printable } from "../../format.ts";
import type { Report } from "../report.ts";
import type { RouteReport } from "../route-summary.ts";
import { formatSettings, suggestRoutes } from "../suggested-settings.ts";
import { gapChart, timelineChart } from "./charts.ts";
import { html, type Markup } from "./markup.ts";
import { linesOf, routeTable } from "./route-table.ts";
import { STYLE } from "./style.ts";
import { countOf, formatCount, formatLength, formatPeriod, formatShare, formatSpan, formatSums } from "./words.ts";

const START = '<!doctype html>\n<html lang="en" data-report="onceward">';

interface PageOptions {
  readonly path: string;
  readonly title: string;
}

/**
 * Writes the page, also over an earlier report.
 * @throws {CommandFailed} if another file is there, or none can be written.
 */
export function writeReportPage(report: Report, { path, title }: PageOptions): void {
  try {
    if (existsSync(path) && !readFileSync(path, "utf8").startsWith(START)) {
      throw usageError(`${printable(path)} exists and is not a report: choose another path`);
    }
    writeFileSync(path, reportPage(report, title));
  } catch (error) {
    if (error instanceof Error && "code" in error) {
      throw usageError(`cannot write ${printable(path)}: ${readErrorReason(error)}`, error);
    }
    throw error;
  }
}

/** The page as text. */
function reportPage(report: Report, title: string): string {
  const style = `style-src 'sha256-${sha256(STYLE).toString("base64")}'`;
  const policy = `default-src 'none'; ${style}; base-uri 'none'; form-action 'none'`;
  const { total } = report;
  const body = total.duplicates === 0 ? [summary(report, title)] : [summary(report, title), ...details(report)];
  // The style must be the very text whose digest the policy has.
  return `${START}
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
${html`<title>${title}: ${headline(total).text}</title>`.markup}
<style>${STYLE}</style>
</head>
<body>
${
  html`<main>
${body}
</main>
${footer(report)}`.markup
}
</body>
</html>
`;
}

function headline({ succeededTwice: twice, perhapsTwice: perhaps }: RouteReport): { text: string; markup: Markup } {
  const [count, verb] = twice > 0 ? [twice, "succeeded twice"] : [perhaps, "may have succeeded twice"];
  if (count === 0) return { text: "no request succeeded twice", markup: html`No request succeeded twice` };
  const rest = `${count === 1 ? "request" : "requests"} ${verb}`;
  return {
    text: `${formatCount(count)} ${rest}`,
    markup: html`<span class="count">${formatCount(count)}</span> ${rest}`,
  };
}

function summary({ total, from, to }: Report, title: string): Markup {
  const { requests, duplicates, succeededTwice: twice, perhapsTwice: perhaps, atStake } = total;
  const worth = atStake.length === 0 ? html`` : html` The total amount is <strong>${formatSums(atStake)}</strong>.`;
  const meaning = html` Of those, ${formatCount(twice)} succeeded after the original had also succeeded.
Unless the service deduplicates them itself, each may be a double charge or a duplicate order.${worth}`;
  const doubtful = html` For ${formatCount(perhaps)} of them the outcome is unknown, because the service failed or
did not respond.`;
  return html`<header>
<p class="period">${title}, ${formatSpan(from, to)}</p>
<h1>${headline(total).markup}</h1>
<p class="lead">The service received ${countOf(requests, "write request")},
${duplicates === 0 ? "with no duplicates" : `including ${countOf(duplicates, "duplicate")}`}.
${twice > 0 ? meaning : perhaps > 0 ? doubtful : html``}</p>
<dl>
<div><dt>Requests</dt><dd>${formatCount(requests)}</dd></div>
<div><dt>Duplicates</dt><dd>${formatCount(duplicates)} <small>${formatShare(duplicates, requests)}</small></dd></div>
<div><dt>Succeeded twice</dt><dd>${formatCount(twice)}</dd></div>
${perhaps === 0 ? html`` : html`<div><dt>Possibly twice</dt><dd>${formatCount(perhaps)}</dd></div>`}
${atStake.length === 0 ? html`` : html`<div><dt>At stake</dt><dd>${linesOf(atStake)}</dd></div>`}
</dl>
</header>`;
}

const sampleOf = (name: string) =>
  html`<svg aria-hidden="true"><rect class="${name}" width="100%" height="100%"/></svg>`;
const LEGEND = html`<p class="legend"><span>${sampleOf("twice")}succeeded twice</span>
<span>${sampleOf("harmless")}other duplicates</span></p>`;

function details(report: Report): Markup[] {
  const { total, routes, timeline, gaps } = report;
  const { periods, periodMs } = timeline;
  const worst = periods.reduce((most, one) => (one.duplicates > most.duplicates ? one : most));
  const soon = gaps.slice(0, 3).reduce((sum, { duplicates }) => sum + duplicates, 0);
  return [
    html`<section><h2>Duplicates over time</h2>
<p>The peak was ${formatPeriod(worst.from, periodMs)}:
${formatCount(worst.duplicates)} of ${formatCount(total.duplicates)}.</p>
${LEGEND}
${timelineChart(timeline)}</section>`,
    html`<section><h2>Time between duplicates</h2>
<p>${soon === total.duplicates ? "All" : formatShare(soon, total.duplicates)} arrived within 30 seconds.
A gap under a second usually means a double click, up to a few minutes a retry after a timeout, and anything longer
a job that ran again.</p>
${LEGEND}
${gapChart(gaps)}</section>`,
    html`<section><h2>Duplicates by route</h2>
${routeTable(routes.filter(({ duplicates }) => duplicates > 0))}</section>`,
    prevention(report),
  ];
}

function prevention({ total, routes }: Report): Markup {
  const { duplicates, duplicatesWithKey: withKey } = total;
  const advice = withKey === duplicates ? "" : " Clients that send no key need to add one.";
  return html`<section><h2>Preventing duplicates</h2>
<p>In guard mode, onceward returns the stored response to a duplicate instead of forwarding it. It recognizes duplicates
by their idempotency key; ${formatCount(withKey)} of ${formatCount(duplicates)} had one.${advice}</p>
<details><summary>Suggested routes</summary>
<pre>${formatSettings(suggestRoutes(routes))}</pre></details></section>`;
}

function footer({ total, retentionMs }: Report): Markup {
  const perhaps =
    total.perhapsTwice === 0 ? "" : " “Possibly twice” means that the outcome is unknown after a 5xx or no response.";
  const unknown =
    total.withoutScope === 0
      ? ""
      : ` ${countOf(total.withoutScope, "request")} had no client identity; such requests count as one client's.`;
  const token =
    total.otherScope === 0
      ? ""
      : ` Not counted: ${countOf(total.otherScope, "request")} with the same key but a different token.`;
  return html`<footer class="soft"><p>A duplicate has the same client, URL, body and idempotency key as a request
up to ${formatLength(retentionMs)} earlier. Requests were forwarded unchanged, and their bodies were not
stored.${perhaps}${unknown}${token}</p></footer>`;
}
