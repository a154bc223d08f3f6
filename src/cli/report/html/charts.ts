/** Charts as SVG. All places are percentages, so that bars follow the width of a page, and text keeps its size. */
import { GAP_BOUNDS_MS, type GapCount } from "../report.ts";
import type { Period, Timeline } from "../time-series.ts";
import { html, type Markup } from "./markup.ts";
import { countOf, formatCount, formatDay, formatPeriod, formatTime } from "./words.ts";

const DAY_MS = 86_400_000;
/** Percentages of the height: free room above the highest bar, and where the bars stand. */
const TOP = 6;
const FLOOR = 86;
/** Percentage of the width that the numbers of the scale take. */
const LEFT = 8;
/** Fewer bars than this do not fill the width. */
const BARS_MIN = 12;
/** Most labels below the bars; more would not fit on a phone. */
const LABELS_MAX = 5;

/** Draws how many requests were repeated in each period. */
export function timelineChart({ periodMs, periods }: Timeline): Markup {
  const scale = scaleFor(Math.max(...periods.map(({ duplicates }) => duplicates)));
  const width = (100 - LEFT) / Math.max(periods.length, BARS_MIN);
  const heightOf = (count: number) => (count / scale.max) * (FLOOR - TOP);
  const bars = periods.map(({ from, duplicates, succeededTwice }, n) => {
    const x = percent(LEFT + width * (n + 0.1));
    const wide = percent(width * 0.8);
    const all = heightOf(duplicates);
    const twice = heightOf(succeededTwice);
    const told = `${countsInWords({ duplicates, succeededTwice })} ${formatPeriod(from, periodMs)}`;
    return duplicates === 0
      ? html``
      : html`<g><title>${told}</title>
<rect class="harmless" x="${x}" width="${wide}" y="${percent(FLOOR - all)}" height="${percent(all - twice)}"/>
<rect class="twice" x="${x}" width="${wide}" y="${percent(FLOOR - twice)}" height="${percent(twice)}"/></g>`;
  });
  const lines = scale.marks.map((mark) => {
    const y = percent(FLOOR - heightOf(mark));
    return html`<line class="grid" x1="${percent(LEFT)}" x2="100%" y1="${y}" y2="${y}"/>
<text class="scale" x="${percent(LEFT - 1.5)}" y="${y}" dy="0.35em">${formatCount(mark)}</text>`;
  });
  const labels = labelsFor(periods).map(
    ([n, label]) => html`<text class="label" x="${percent(LEFT + width * (n + 0.5))}" y="97%">${label}</text>`,
  );
  return html`<svg class="timeline" role="img" aria-label="Duplicate requests over time">
${lines}
${bars}
${labels}
</svg>`;
}

/** Labels for some periods, by their place: days where there are several, else times. */
function labelsFor(periods: readonly Period[]): (readonly [place: number, label: string])[] {
  const isMidnight = ({ from }: Period) => from % DAY_MS === 0;
  const span = (periods.at(-1)?.from ?? 0) - (periods[0]?.from ?? 0);
  const hasDays = periods.some(isMidnight);
  const byDay = span > 1.5 * DAY_MS && hasDays;
  const labelled = [...periods.entries()].filter(([, period]) => !byDay || isMidnight(period));
  const every = Math.ceil(labelled.length / LABELS_MAX);
  return labelled
    .filter((_, n) => n % every === 0)
    .map(([place, { from }]) => [place, byDay ? formatDay(from) : formatTime(from)]);
}

/** Draws how soon requests were repeated, a row for each length of time. */
export function gapChart(gaps: readonly GapCount[]): Markup {
  const most = Math.max(1, ...gaps.map(({ duplicates }) => duplicates));
  const rows = gaps.map(({ duplicates, succeededTwice }, n) => {
    const all = (duplicates / most) * 100;
    const twice = (succeededTwice / most) * 100;
    return html`<tr><th scope="row">${GAP_NAMES[n] ?? ""}</th><td class="bar"><svg aria-hidden="true">
<rect class="twice" width="${percent(twice)}" height="100%"/>
<rect class="harmless" x="${percent(twice)}" width="${percent(all - twice)}" height="100%"/>
</svg></td><td class="number" title="${countsInWords({ duplicates, succeededTwice })}">${formatCount(duplicates)}</td>
</tr>`;
  });
  return html`<table class="gaps"><tbody>
${rows}
</tbody></table>`;
}

function countsInWords({ duplicates, succeededTwice }: Pick<Period, "duplicates" | "succeededTwice">): string {
  return `${countOf(duplicates, "duplicate")}, ${formatCount(succeededTwice)} succeeded twice`;
}

/** One name for each of {@link GAP_BOUNDS_MS}, and one for what is later. */
const GAP_NAMES = [
  "under 1 second",
  "1 to 5 seconds",
  "5 to 30 seconds",
  "30 seconds to 2 minutes",
  "2 to 10 minutes",
  "10 minutes to 1 hour",
  "1 to 6 hours",
  "over 6 hours",
] as const satisfies { readonly length: 8 };
GAP_BOUNDS_MS satisfies { readonly length: 7 };

interface Scale {
  readonly max: number;
  readonly marks: readonly number[];
}

/** Round numbers up to `most`: 0, 20, 40, 60. */
function scaleFor(most: number): Scale {
  const rough = Math.max(1, most) / 3;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = Math.max(1, [1, 2, 5, 10].map((factor) => factor * power).find((one) => one >= rough) ?? rough);
  const count = Math.ceil(Math.max(1, most) / step);
  return { max: step * count, marks: Array.from({ length: count + 1 }, (_, n) => n * step) };
}

function percent(value: number): string {
  return `${Math.round(value * 100) / 100}%`;
}
