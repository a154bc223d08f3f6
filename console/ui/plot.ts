/** The only file that knows uPlot. It is loaded after the page has appeared. */
import uPlot from "uplot";

/** Times in seconds since 1970, then the values of each line. Null = no value. */
export type Points = readonly [times: number[], ...lines: (number | null)[][]];

export interface Plot {
  show(points: Points): void;
  destroy(): void;
}

interface PlotOptions {
  readonly lines: number;
  readonly top: number;
  readonly format: (value: number) => string;
  readonly onHover: (index: number | undefined) => void;
}

const HOUR_S = 3600;
/** A sidecar that has just started gets a shorter time axis, so that its few samples can be seen. */
const SPAN_S_MIN = 300;
const CLOCK = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

/** The values without a neighbour, which a line would not show. */
function isolated({ data }: uPlot, series: number): number[] {
  const values = Array.from(data[series] ?? [], (value) => typeof value === "number");
  return values.flatMap((isSet, index) => (isSet && !values[index - 1] && !values[index + 1] ? [index] : []));
}

export function drawPlot(element: HTMLElement, { lines, top, format, onHover }: PlotOptions): Plot {
  // A canvas cannot use CSS variables, so .plot carries its colours in properties that it does not otherwise need.
  const { color, caretColor, borderTopColor, outlineColor, fontFamily } = getComputedStyle(element);
  const axis = { stroke: caretColor, font: `11px ${fontFamily}`, ticks: { show: false } };
  const size = () => ({ width: element.clientWidth, height: element.clientHeight });
  const fill = color.replace(/^rgb\((.*)\)$/, "rgba($1, 0.1)");
  const line = (index: number) => ({
    width: 1.5,
    points: { show: false, size: 5, filter: isolated },
    ...(index === 0 ? { stroke: color, fill } : { stroke: outlineColor }),
  });
  const options: uPlot.Options = {
    ...size(),
    legend: { show: false },
    padding: [8, 16, 0, 0],
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const [first = 0, last = Date.now() / 1000] = [times[0], times[times.length - 1]];
          return [Math.max(last - HOUR_S, Math.min(first, last - SPAN_S_MIN)), last];
        },
      },
      y: { range: (_, __, max) => [0, Math.max(top, uPlot.rangeNum(0, max || top, 0, true)[1] ?? top)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 70,
        incrs: [60, 120, 300, 600, 900, 1800],
        grid: { show: false },
        values: (_, ticks) => ticks.map((at) => CLOCK.format(at * 1000)),
      },
      {
        ...axis,
        size: 60,
        space: 28,
        grid: { stroke: borderTopColor, width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [{}, ...Array.from({ length: lines }, (_, index) => line(index))],
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? undefined)] },
  };
  const plot = new uPlot(options, [[], ...Array.from({ length: lines }, () => [])], element);
  const resizes = new ResizeObserver(() => plot.setSize(size()));
  resizes.observe(element);
  return {
    show: (points) => plot.setData([...points]),
    destroy() {
      resizes.disconnect();
      plot.destroy();
    },
  };
}
