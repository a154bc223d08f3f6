import { printable } from "../../format.ts";
import type { Money } from "../money.ts";
import type { RouteReport } from "../route-summary.ts";
import { html, type Markup } from "./markup.ts";
import { countOf, formatCount, formatLength, formatSum } from "./words.ts";

/** Most routes in the table: those with most harm. */
const ROUTES_MAX = 30;
/** Makes the table of the routes that have duplicates. */
export function routeTable(routes: readonly RouteReport[]): Markup {
  const rows = routes.slice(0, ROUTES_MAX).map((one) => {
    const { route, requests, duplicates, succeededTwice: twice, atStake, slowestAnswerMs, shortestRetryMs = 0 } = one;
    return html`<tr><th scope="row">${breakable(route)}</th><td class="number wide">${formatCount(requests)}</td>
<td class="number">${formatCount(duplicates)}</td>
<td class="number${twice > 0 ? " harmed" : ""}">${formatCount(twice)}</td>
<td class="number">${atStake.length === 0 ? "–" : linesOf(atStake)}</td>
<td class="number wide">${formatLength(slowestAnswerMs)}</td>
<td class="number wide">${formatLength(shortestRetryMs)}</td></tr>`;
  });
  const more = routes.length - rows.length;
  return html`<div class="scroll" tabindex="0" role="region" aria-label="Duplicates by route">
<table class="routes"><thead><tr><th scope="col">Route</th><th scope="col" class="number wide">Requests</th>
<th scope="col" class="number">Duplicates</th><th scope="col" class="number">Twice</th>
<th scope="col" class="number">At stake</th><th scope="col" class="number wide">Slowest response</th>
<th scope="col" class="number wide">Fastest retry</th></tr></thead><tbody>
${rows}
</tbody></table></div>
${more > 0 ? html`<p class="soft">${countOf(more, "more route")} not shown.</p>` : html``}`;
}

/** Sums below each other. */
export function linesOf(sums: readonly Money[]): readonly Markup[] {
  return sums.map((sum) => html`<span class="sum">${formatSum(sum)}</span>`);
}

/** A route that may be broken before each part of its path. */
function breakable(route: string): readonly Markup[] {
  return printable(route)
    .split(/(?=\/)/)
    .map((part) => html`${part}<wbr>`);
}
