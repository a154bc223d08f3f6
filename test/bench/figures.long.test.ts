import { describe, expect, it } from "vitest";
import { addedTo } from "../../bench/guard/suite.ts";
import { type PathSummary, quotedFigures, summarizePaths } from "../../bench/latency/report.ts";
import { WHOLE_STEP } from "../../bench/load/protocol.ts";
import { replaceFigures } from "../../bench/saved-runs.ts";
import { weekFigures } from "../../bench/scale/report.ts";
import type { Measurement } from "../../bench/side-by-side/run.ts";
import { variantsNamed } from "../../bench/side-by-side/variants.ts";

function burst(variant: string, { calls = 2, ms = 99 }): Measurement {
  const latencies = { [WHOLE_STEP]: Float64Array.of(ms) };
  return { round: 1, variant, burst: { calls, seconds: 1, latencies }, serverUs: 1e6, redisUs: 1e5 };
}

describe("the figures that the docs quote", () => {
  const paths = summarizePaths(variantsNamed(["client", "client-replay", "guard", "service", "service-idempotency"]), {
    alone: [burst("client", { ms: 0.7 }), burst("guard", { ms: 1.5 }), burst("service", { ms: 0.4 })],
    loaded: [
      burst("client", { calls: 20_000 }),
      burst("client-replay", { calls: 20_000 }),
      burst("guard", { calls: 5000 }),
      burst("service", { calls: 40_000 }),
      burst("service-idempotency", { calls: 25_000 }),
    ],
  });
  const [, , guard, service, library] = paths as [PathSummary, PathSummary, PathSummary, PathSummary, PathSummary];

  it("count two calls for a new key and one for a duplicate", () => {
    expect(paths.slice(0, 2)).toMatchObject([
      { name: "client", perSecond: 10_000, serverUs: 100, redisUs: 10 },
      { name: "client-replay", perSecond: 20_000, serverUs: 50, redisUs: 5 },
    ]);
  });

  it("are those of the embedded store in the README, with two digits of the rate", () => {
    const embedded = { ...guard, name: "embedded-client", p50Ms: 2.04, perSecond: 1234 };
    expect(quotedFigures([...paths, embedded])).toEqual({ "client-ms": "2.0", "client-rate": "1,200" });
  });

  it("subtract the service's latency from the guard's", () => {
    expect(addedTo(service, guard).p50Ms).toBeCloseTo(1.1);
  });

  it("subtract the service's CPU from a library inside it, but not from a proxy", () => {
    expect(addedTo(service, library).serverUs).toBe(80 - 50);
    expect(addedTo(service, guard).serverUs).toBe(400);
  });

  it("name the bytes per effect by store and result size", () => {
    const compact = { compact: 280, "embedded-compact": 250 };
    const figures = weekFigures([{ resultBytes: 900, redis: 540, embedded: 380, powertools: 900, ...compact }]);
    expect(figures).toMatchObject({ "redis-bytes-900": "540", "embedded-compact-bytes-900": "250" });
  });

  it("replace every quote of a measured figure and no other", () => {
    const page = (value: string) => `<!--=a-->${value}<!--/--> ms, <!--=b-->2<!--/-->, <!--=a-->${value}<!--/-->`;
    expect(replaceFigures(page("1"), { a: "$&" })).toBe(page("$&"));
  });
});
