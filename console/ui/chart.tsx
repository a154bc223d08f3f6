import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { formatLocalTime } from "../lib/format.ts";
import { useStore } from "../lib/store.ts";
import { isDark } from "../lib/theme.ts";
import type { Plot, Points } from "./plot.ts";

interface ChartProps {
  readonly title: string;
  readonly points: Points;
  readonly format: (value: number) => string;
  /** The smallest top of the value axis. */
  readonly top: number;
  /** Names the lines if there are several. */
  readonly lines?: readonly string[];
  readonly tone?: "warn";
}

/** The last hour of a value. The caption has the latest value, or the one under the pointer. */
export function Chart({ title, points, format, top, lines = [""], tone }: ChartProps): VNode {
  const element = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<Plot>();
  const [hovered, setHovered] = useState<number>();
  const dark = useStore(isDark);
  // A canvas does not follow the theme, so it is drawn again.
  useEffect(() => {
    const drawing = import("./plot.ts").then(({ drawPlot }) => {
      const drawn =
        element.current && drawPlot(element.current, { lines: lines.length, format, top, onHover: setHovered });
      setPlot(drawn ?? undefined);
      return drawn;
    });
    return () => void drawing.then((drawn) => drawn?.destroy());
  }, [dark]);
  useEffect(() => plot?.show(points), [plot, points]);
  const [times, ...series] = points;
  const index = hovered ?? series[0]?.findLastIndex((value) => value !== null) ?? -1;
  return (
    <figure class={`card chart ${tone ?? ""}`}>
      <figcaption>
        <span class="tile-label">{hovered === undefined ? title : formatLocalTime((times[hovered] ?? 0) * 1000)}</span>
        {lines.map((name, line) => {
          const value = series[line]?.[index] ?? null;
          return (
            <strong key={name}>
              {name && <small class={`key line-${line}`}>{name}</small>} {value === null ? "–" : format(value)}
            </strong>
          );
        })}
      </figcaption>
      <div ref={element} class="plot" role="img" aria-label={`${title} in the last hour`} />
    </figure>
  );
}
