import { describe, expect, it } from "vitest";
import { latencyFigures, summarizePaths } from "../../bench/latency/report.ts";
import { WHOLE_STEP } from "../../bench/load/protocol.ts";
import { replaceFigures } from "../../bench/saved-runs.ts";
import { weekFigures } from "../../bench/scale/report.ts";
import type { Measurement } from "../../bench/side-by-side/run.ts";
import { chooseVariants } from "../../bench/side-by-side/variants.ts";

function burst(variant: string, { calls = 2, ms = 99 }): Measurement {
  const latencies = { [WHOLE_STEP]: Float64Array.of(ms) };
  return { round: 1, variant, burst: { calls, seconds: 1, latencies }, serverUs: 1e6, redisUs: 1e5, clientUs: 1 };
}

describe("the figures that the docs quote", () => {
  const paths = summarizePaths(chooseVariants(["client", "client-replay", "guard", "upstream"]), {
    alone: [burst("client", { ms: 0.7 }), burst("guard", { ms: 1.5 }), burst("upstream", { ms: 0.4 })],
    loaded: [
      burst("client", { calls: 20_000 }),
      burst("client-replay", { calls: 20_000 }),
      burst("guard", { calls: 4680 }),
    ],
  });

  it("count two calls for a new key and one for a duplicate", () => {
    expect(paths.slice(0, 2)).toMatchObject([
      { name: "client", perSecond: 10_000, sidecarUs: 100, redisUs: 10 },
      { name: "client-replay", perSecond: 20_000, sidecarUs: 50, redisUs: 5 },
    ]);
  });

  it("subtract the upstream's latency from the guard's", () => {
    expect(latencyFigures(paths)).toEqual({
      "client-ms": "0.7",
      "guard-ms": "1.1",
      "client-rate": "10,000",
      "guard-rate": "2,300",
    });
  });

  it("size a week of 100 effects per second", () => {
    const compact = { compact: 280, "embedded-compact": 250 };
    const figures = weekFigures([{ resultBytes: 900, redis: 540, embedded: 380, powertools: 900, ...compact }]);
    expect(figures).toMatchObject({ "redis-bytes-900": "540", "redis-gb-900": "33", "embedded-gb-900": "23" });
  });

  it("replace every quote of a measured figure and no other", () => {
    const page = (value: string) => `<!--=a-->${value}<!--/--> ms, <!--=b-->2<!--/-->, <!--=a-->${value}<!--/-->`;
    expect(replaceFigures(page("1"), { a: "$&" })).toBe(page("$&"));
  });
});
