import { describe, expect, it } from "vitest";
import { CALLERS_MAX } from "../../../src/telemetry/retries/anomalies.ts";
import { CallerCounts, CallerTable } from "../../../src/telemetry/retries/callers.ts";
import { findingsOf, POPULATIONS } from "./populations.ts";
import { type Habit, plantedAbusers, Traffic } from "./traffic.ts";

/** The detector was tuned on seeds 1 to 30. */
const HELD_OUT_SEEDS = Array.from({ length: 10 }, (_, n) => 1001 + n);

const shops = (traffic: Traffic, count: number) =>
  Array.from({ length: count }, (_, n) => traffic.ordinary(`shop-${n}`));
const inOutage = (habit: Habit) => ({ ...habit, replays: habit.replays + 25, failures: 0.9 });
const anomaliesOf = (traffic: Traffic) => traffic.analytics.detector.anomalies();

describe("the anomaly detector on synthetic traffic", () => {
  it.each(HELD_OUT_SEEDS)("flags at least 18 of 20 abusers and at most 2 of 1,000 others, seed %i", (seed) => {
    const { abusers, others } = plantedAbusers(seed);
    expect(abusers.length).toBeGreaterThanOrEqual(18);
    expect(others.length).toBeLessThanOrEqual(2);
    for (const { caller, feature } of abusers) expect(caller).toContain(feature);
  });

  it("finds an abuser in the first window if there are enough other callers", () => {
    const traffic = new Traffic(1);
    traffic.window([...shops(traffic, 100), traffic.abuser("replayer", "keys_per_request")]);
    expect(anomaliesOf(traffic)).toMatchObject([
      { caller: "replayer", explanation: expect.stringMatching(/^\d{2,3} keys for one request; normal is 1 to \d$/) },
    ]);
  });

  it.each([1, 0.3])("reports an outage of a share of %d of the callers as one finding", (share) => {
    const traffic = new Traffic(2);
    const habits = shops(traffic, 300);
    for (let n = 0; n < 3; n++) traffic.window(habits);
    const before = anomaliesOf(traffic).length;
    traffic.window(habits.map((habit, n) => (n < share * habits.length ? inOutage(habit) : habit)));
    const [outage, ...others] = anomaliesOf(traffic);
    expect(outage).toMatchObject({ caller: undefined, feature: "duplicates", isActive: true });
    expect(outage?.callers).toBeGreaterThan(0.7 * share * habits.length);
    expect(others.length).toBeLessThanOrEqual(before);
  });

  it("still reports a tampering caller during an outage", () => {
    const traffic = new Traffic(3);
    const habits = shops(traffic, 200);
    traffic.window(habits);
    traffic.window([...habits.map(inOutage), traffic.abuser("tamperer", "mismatches")]);
    const active = anomaliesOf(traffic).filter(({ isActive }) => isActive);
    expect(active.map(({ caller }) => caller)).toEqual(["tamperer", undefined]);
  });

  it("learns a lone caller's habit from its own past, however odd that habit is", () => {
    const traffic = new Traffic(4);
    const habit = { ...traffic.ordinary("worker"), keys: 200, replays: 20, failures: 0.02 };
    for (let n = 0; n < 8; n++) traffic.window([habit]);
    expect(anomaliesOf(traffic)).toEqual([]);
    traffic.window([{ ...habit, failures: 0.8 }]);
    expect(anomaliesOf(traffic)).toMatchObject([{ caller: "worker", feature: "failures", isActive: true }]);
    traffic.window([habit]);
    expect(anomaliesOf(traffic)).toMatchObject([{ caller: "worker", isActive: false }]);
    traffic.now += 24 * 3_600_000;
    expect(anomaliesOf(traffic)).toEqual([]);
  });
});

describe("the findings in other populations", () => {
  it.each(Object.entries(POPULATIONS))("are right for %s", (_, population) => {
    for (const seed of HELD_OUT_SEEDS.slice(0, 2)) {
      expect(findingsOf(population, seed), `seed ${seed}`).toMatch(population.finds ?? /^$/);
    }
  });

  it("name a stuck key among more repeated keys than the sidecar can remember", () => {
    const traffic = new Traffic(1);
    for (let n = 0; n < 300_000; n++) traffic.repeat("pod", n % 1000 === 0 ? "stuck" : `old-${n >> 1}`);
    expect(anomaliesOf(traffic)).toMatchObject([{ explanation: expect.stringContaining('the key "stuck"') }]);
  });
});

describe("the table of callers", () => {
  it("keeps a busy caller while a flood of new names passes through", () => {
    const table = new CallerTable<string>(CALLERS_MAX);
    for (let n = 0; n < 10 * CALLERS_MAX; n++) {
      table.countsOf("charge", `visitor-${n}`).begins++;
      if (n % 1000 === 0) table.countsOf("charge", "busy").begins += 2;
    }
    const callers = new Map(table.entries()).get("charge");
    expect(callers?.size).toBeLessThanOrEqual(CALLERS_MAX);
    expect(callers?.get("busy")?.begins).toBe(120);
  });

  it("keeps long names apart that differ only at their end", () => {
    const table = new CallerTable<string>(10);
    for (const end of ["a", "b"]) table.countsOf("charge", "x".repeat(255) + end);
    expect([...(new Map(table.entries()).get("charge")?.keys() ?? [])].map((name) => name.length)).toEqual([64, 64]);
  });

  it("counts the keys of a replayed request among other requests, and never too many", () => {
    const counts = new CallerCounts();
    for (let n = 1; n <= 900; n++) counts.addFingerprint(n % 3 === 0 ? n : -7);
    expect(counts.topKeys).toBe(600);
  });
});
