import { describe, expect, it } from "vitest";
import { readOptions } from "../../bench/options.ts";
import { trendOf } from "../../bench/soak/level.ts";
import { Load } from "../../bench/soak/load.ts";
import { judge, type Sample, type Soak } from "../../bench/soak/report.ts";
import { Upstream } from "../../bench/soak/upstream.ts";

const SAMPLES = 240;

/** `at` is the share of the run that has passed. */
function verdictOf(value: (at: number, n: number) => number, slack = 0): string {
  const series = Array.from({ length: SAMPLES }, (_, n) => value(n / SAMPLES, n));
  return trendOf(series, { share: 0.05, slack }).verdict;
}

const sawtooth = (n: number, period: number): number => (40 * (n % period)) / period;

describe("the soak's rule", () => {
  it.each<[string, (at: number, n: number) => number]>([
    ["a constant", () => 100],
    ["growth that slows down to a plateau", (at) => 100 * (1 - Math.exp(-10 * at))],
    ["a decline", (at) => 200 - 100 * at],
    ["a single step in the middle", (at) => (at < 0.5 ? 100 : 130)],
    ["a minute of interference at the end", (at) => (at > 0.95 ? 1000 : 100)],
    ["a series with missing samples", (_, n) => (n % 3 === 0 ? Number.NaN : 100)],
  ])("accepts %s", (_, value) => {
    expect(verdictOf(value)).toBe("level");
  });

  it("accepts a sawtooth of 40% in any phase, and finds a leak under it", () => {
    for (const period of [3, 7, 13, 22, 31]) {
      for (let phase = 0; phase < period; phase++) {
        expect(verdictOf((_, n) => 100 + sawtooth(n + phase, period))).toBe("level");
        expect(verdictOf((at, n) => 100 + 30 * at + sawtooth(n + phase, period))).toBe("grows");
      }
    }
  });

  it.each<[string, (at: number, n: number) => number]>([
    ["a leak of 0.6% per minute", (at) => 100 + 12 * at],
    ["a leak that starts in the last quarter", (at) => 100 + Math.max(0, at - 0.75) * 100],
    ["a leak after a high start", (at) => (at < 0.2 ? 300 : 100 + 20 * at)],
  ])("rejects %s", (_, value) => {
    expect(verdictOf(value)).toBe("grows");
  });

  it("judges a slow, deep sawtooth by its top", () => {
    const tolerance = { share: 0.15, slack: 0, rank: 0.9 };
    for (let phase = 0; phase < 45; phase++) {
      const series = Array.from({ length: SAMPLES }, (_, n) => 40 + 2 * sawtooth(n + phase, 45));
      const leaking = series.map((value, n) => value + n / 3);
      expect([series, leaking].map((one) => trendOf(one, tolerance).verdict)).toEqual(["level", "grows"]);
    }
  });

  it("allows a small value to vary by the slack", () => {
    expect(verdictOf((at) => 2 + 4 * at, 5)).toBe("level");
    expect(verdictOf((at) => 2 + 12 * at, 5)).toBe("grows");
  });

  it("does not accept a series that stops", () => {
    expect(verdictOf((at) => (at < 0.7 ? 100 : Number.NaN))).toBe("no data");
  });
});

describe("a soak", () => {
  const sample: Sample = {
    ...{ seconds: 5, operations: 500, cpu: 0.5, generatorMb: 50, anonymousMb: 80, mappedMb: 60, descriptors: 40 },
    ...{ redisMb: 30, redisKeys: 9000, grpcP99Ms: 2, guardP99Ms: 3, inboxP99Ms: 9 },
  };
  const samples = Array.from({ length: 8 }, () => sample);
  const counts = { errors: 0, messages: [], lost: 0, repeated: 0 };
  const passed: Soak = { store: "redis", peak: 200, offered: 100, seconds: 40, samples, ...counts };

  it("passes if everything is level and served", () => {
    expect(judge(passed)).toMatchObject({
      failures: [],
      tables: [expect.any(String), expect.stringMatching(/passed/)],
    });
  });

  it.each<[string, Partial<Soak>]>([
    ["guard: status 503", { errors: 1, messages: ["guard: status 503"] }],
    ["lost deliveries: 1", { lost: 1 }],
    ["repeated deliveries: 2", { repeated: 2 }],
    ["only 4,000 of 4,080 operations succeeded", { offered: 102 }],
    ["Redis keys: grows", { samples: samples.map((one, n) => ({ ...one, redisKeys: 9000 + 200 * n })) }],
    ["Redis keys: no data", { samples: [] }],
  ])("fails with %s, and still has its table", (failure, change) => {
    const { failures, tables } = judge({ ...passed, ...change });
    expect(failures).toContain(failure);
    expect(tables.join("\n")).toMatch(/Redis keys[\s\S]*The run failed/);
  });

  it("counts a request that reaches the upstream twice", async () => {
    using upstream = await Upstream.start();
    const post = async () => {
      const headers = { "idempotency-key": "a" };
      await (await fetch(`http://${upstream.address}`, { method: "POST", headers, body: "12345" })).text();
    };
    expect(await upstream.expect("a", post)).toBe(5);
    expect(upstream.repeated).toBe(0);
    await post();
    expect(upstream.repeated).toBe(1);
  });

  it("does not count a request as repeated if it arrives after its sender gave up", async () => {
    using upstream = await Upstream.start();
    await expect(upstream.expect("a", () => Promise.reject(new Error("timeout")))).rejects.toThrow("timeout");
    await (await fetch(`http://${upstream.address}`, { method: "POST", headers: { "idempotency-key": "a" } })).text();
    expect(upstream.repeated).toBe(0);
  });

  it("keeps offering load after an error, and counts latency from the scheduled start", async () => {
    let steps = 0;
    const work = { step: async () => (++steps === 1 ? Promise.reject(new Error("rejected")) : undefined) };
    const load = new Load({ grpc: work, guard: work, inbox: work }, new AbortController().signal);
    const served = await load.offer("guard", { from: performance.now() - 60_000, ms: 2000, perSecond: 2 });
    expect(served.operations).toBe(3);
    expect(served.p99Ms).toBeGreaterThanOrEqual(60_000);
    expect([...load.errors.messages]).toEqual(["guard: rejected"]);
  });

  it("takes a store and a length", () => {
    expect(readOptions(["soak"])).toMatchObject({ minutes: 20, only: undefined });
    expect(readOptions(["soak", "--only", "redis", "--minutes", "3"])).toMatchObject({ minutes: 3, only: ["redis"] });
    expect(() => readOptions(["soak", "--only", "echo"])).toThrow("echo");
  });
});
