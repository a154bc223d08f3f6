/** Open-loop load on the sidecar's two queues, in simulated time. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { seeded } from "../../bench/random.ts";
import { BeginQueue } from "../../src/service/overload/begin-queue.ts";
import { Intake } from "../../src/service/overload/intake.ts";
import { SEED } from "../support/seeded.ts";

const TICK_MS = 24;
/** Under load, the intake starts this many calls per turn, so both bottlenecks serve 2,000 calls per second. */
const PER_TICK = 48;
const TIMEOUT_MS = 5000;

interface Call {
  readonly at: number;
  startedAt?: number;
  rejectedAt?: number;
}

/** Each tick is one turn of the event loop. `arrivals` says how many calls arrive at a time. */
async function simulate(bottleneck: "cpu" | "store", ms: number, arrivals: (now: number) => number) {
  let now = 0;
  let idleMs = 0;
  const [clock, idleClock] = [() => now, () => idleMs];
  const begins = new BeginQueue(16_384, clock);
  const intake = new Intake(begins, { waitingMax: 16_384, isMemoryShort: () => false }, clock, idleClock);
  const [calls, atStore]: [Call[], (() => void)[]] = [[], []];
  let mostAtStore = 0;
  let busyAt = 0;
  for (; now < ms; now += TICK_MS) {
    for (let count = arrivals(now); count > 0; count--) {
      const call: Call = { at: now };
      calls.push(call);
      const timeLeft = () => call.at + TIMEOUT_MS - now;
      busyAt = now;
      const start = () => (call.startedAt = busyAt = now);
      const reject = () => (call.rejectedAt = now);
      const work = () => new Promise<void>((resolve) => atStore.push(resolve)).then(start);
      if (bottleneck === "store") begins.run(1, { timeLeft }, work).catch(reject);
      else
        ({ start, reject, wait: () => intake.hold({ timeLeft, isMultiplexed: true, start, reject }) })[
          intake.decide()
        ]();
    }
    mostAtStore = Math.max(mostAtStore, atStore.length);
    for (const respond of atStore.splice(0, PER_TICK)) respond();
    await nextTurn();
    if (busyAt < now) idleMs += TICK_MS;
  }
  expect(mostAtStore).toBeLessThanOrEqual(1024);
  expect(calls.filter((call) => (call.startedAt === undefined) === (call.rejectedAt === undefined))).toEqual([]);
  return calls;
}

describe.each(["cpu", "store"] as const)("when the %s is the bottleneck", (bottleneck) => {
  it("twice the peak is cut to the peak by immediate rejections, and service is normal 2 s later", async () => {
    const random = seeded(SEED);
    const load = (now: number) => (now < 20_000 ? 2 : now < 24_000 ? 0.5 : 0);
    const calls = await simulate(bottleneck, 25_000, (now) => Math.round(load(now) * PER_TICK * (0.5 + random())));
    const served = calls.filter(({ startedAt = Infinity }) => startedAt < 20_000);
    expect(served.length).toBeGreaterThan(0.9 * 40_000);
    expect(calls.filter(({ at, rejectedAt = at }) => rejectedAt > at)).toEqual([]);
    expect(calls.filter(({ at, startedAt = at }) => startedAt - at > (at < 5000 ? 3000 : 1000))).toEqual([]);
    expect(calls.filter(({ at, startedAt = Infinity }) => at > 22_000 && startedAt - at > TICK_MS)).toEqual([]);
  });

  it.each([2, 4, 21])("after an overload, half of the peak is served in clumps of %i ticks", async (ticks) => {
    const clump = (now: number) => (now % (ticks * TICK_MS) === 0 ? (ticks * PER_TICK) / 2 : 0);
    const calls = await simulate(bottleneck, 13_000, (now) =>
      now < 5000 ? 2 * PER_TICK : now < 12_000 ? clump(now) : 0,
    );
    expect(calls.some(({ rejectedAt }) => rejectedAt !== undefined)).toBe(true);
    expect(calls.filter(({ at, rejectedAt }) => at > 7000 && rejectedAt !== undefined)).toEqual([]);
  });

  it("a burst that finishes within the timeout is served", async () => {
    const calls = await simulate(bottleneck, 6000, (now) => (now < 25 * TICK_MS ? 360 : 0));
    expect(calls.filter(({ rejectedAt }) => rejectedAt !== undefined)).toEqual([]);
  });

  it("a burst right after another is served", async () => {
    const calls = await simulate(bottleneck, 7000, (now) => (now === 0 || now === 134 * TICK_MS ? 6000 : 0));
    expect(calls.filter(({ rejectedAt }) => rejectedAt !== undefined)).toEqual([]);
  });

  it("the part of a burst that would time out is rejected without being started", async () => {
    const calls = await simulate(bottleneck, 10_000, (now) => (now === 0 ? 15_000 : 0));
    expect(calls.filter(({ startedAt }) => startedAt !== undefined).length).toBeGreaterThan(8000);
    expect(calls.filter(({ startedAt = 0 }) => startedAt >= TIMEOUT_MS)).toEqual([]);
  });
});

/** An intake whose turns take as long as the test says. */
function timedIntake({ isMultiplexed = true, isBusy = false, isMemoryShort = (): boolean => false } = {}) {
  let now = 0;
  const clock = () => now;
  const intake = new Intake({ rejects: () => false, isBusy }, { waitingMax: 16_384, isMemoryShort }, clock, () => 0);
  onTestFinished(() => {
    now += 60_000; // ends a pause
  });
  const waiting = new Set<object>();
  const [startedAfterMs, rejectedAfterMs]: [number[], number[]] = [[], []];
  /** Returns how many calls started. `afterMs` passes between the last call and the end of the turn. */
  const turn = async (ms: number, arrivals: number, afterMs = 0) => {
    const startedBefore = startedAfterMs.length;
    const decisions = Array.from({ length: arrivals }, () => {
      now += ms / arrivals;
      const decision = intake.decide();
      const leave = () => waiting.delete(call);
      const arrivedAt = now;
      const start = () => leave() && startedAfterMs.push(now - arrivedAt);
      const reject = () => leave() && rejectedAfterMs.push(now - arrivedAt);
      const call = { timeLeft: () => Infinity, isMultiplexed, start, reject };
      if (decision === "wait") intake.hold(call);
      if (decision === "wait") waiting.add(call);
      return decision;
    });
    now += afterMs;
    await nextTurn();
    return decisions.filter((decision) => decision === "start").length + startedAfterMs.length - startedBefore;
  };
  return { intake, turn, waiting, startedAfterMs, rejectedAfterMs };
}

describe("the intake during an overload", () => {
  it("rejects new calls once more have arrived than a burst has", async () => {
    const calls = await simulate("cpu", 6000, (now) => (now < 5000 ? 240 : 0));
    expect(calls.findIndex(({ at, rejectedAt }) => rejectedAt === at)).toBe(128 + 11_000);
    expect(calls.filter(({ startedAt = Infinity }) => startedAt < 5000).length).toBeGreaterThan(0.9 * 10_000);
  });

  it("shortens a line that is served too slowly from half of the longest wait on", async () => {
    const { turn, waiting, rejectedAfterMs } = timedIntake();
    for (let n = 0; n < 12; n++) await turn(100, 1000);
    for (let n = 0; n < 33; n++) await turn(100, 1000);
    expect(Math.min(...rejectedAfterMs)).toBeCloseTo(4500 / 2, -1);
    expect(rejectedAfterMs.length).toBeGreaterThan(5000);
    expect(waiting.size).toBeGreaterThan(1000);
  });

  it("serves the whole line if turns are short again after a slow start", async () => {
    const { turn, waiting, rejectedAfterMs } = timedIntake();
    for (let n = 0; n < 20; n++) await turn(100, 700);
    expect(waiting.size).toBeGreaterThan(7000);
    for (let n = 0; n < 200; n++) await turn(16, 112);
    expect([waiting.size, rejectedAfterMs.length]).toEqual([0, 0]);
  });

  it("is behind only during a long turn with rejections", async () => {
    const { intake, turn } = timedIntake();
    const isBehindDuring = async (ms: number, arrivals: number) => {
      const ended = turn(ms, arrivals);
      const { isBehind } = intake;
      await ended;
      return isBehind;
    };
    expect([await isBehindDuring(1000, 10), intake.hasBacklog]).toEqual([false, false]);
    expect([await isBehindDuring(1000, 5000), intake.hasBacklog]).toEqual([false, true]);
    expect(await isBehindDuring(1000, 10_000)).toBe(true);
    expect(await isBehindDuring(100, 1000)).toBe(false);
    await turn(0, 0, 60_000);
    expect(await isBehindDuring(0, 0)).toBe(false);
  });

  it.each([
    ["short", 100, 10],
    ["too long to start any", 4000, 400],
  ])("rejects at most 256 overdue calls per turn while turns are %s", async (_, arrivals, turnMs) => {
    const { turn, waiting, startedAfterMs, rejectedAfterMs } = timedIntake();
    for (let n = 0; n < 12; n++) await turn(100, 1000);
    const rejected: number[] = [];
    for (let n = 0; n < 50; n++) {
      await turn(turnMs, arrivals, n === 0 ? TIMEOUT_MS : 0);
      rejected.push(rejectedAfterMs.splice(0).length);
    }
    expect(Math.max(...rejected)).toBe(256);
    expect(waiting.size).toBe(0);
    expect(startedAfterMs.filter((ms) => ms > TIMEOUT_MS)).toEqual([]);
  });

  it("rejects waiting HTTP/1 requests before their timeout while turns are long", async () => {
    const { turn, waiting, rejectedAfterMs } = timedIntake({ isMultiplexed: false });
    for (let n = 0; n < 12; n++) await turn(100, 1000);
    for (let n = 0; n < 12; n++) await turn(400, 4000);
    expect(waiting.size).toBe(0);
    expect(rejectedAfterMs.length).toBeGreaterThan(10_000);
    expect(Math.max(...rejectedAfterMs)).toBeLessThan(TIMEOUT_MS);
  });

  it.each([true, false])(
    "serves the calls that one long turn has accepted (multiplexed: %s)",
    async (isMultiplexed) => {
      const { turn, startedAfterMs, rejectedAfterMs } = timedIntake({ isMultiplexed });
      await turn(1400, 10_000);
      for (let n = 0; n < 250; n++) await turn(0, 0, 12);
      expect(rejectedAfterMs).toEqual([]);
      expect(startedAfterMs.length).toBeGreaterThan(8900);
    },
  );

  it("leaves a waiting call three turns before its timeout", async () => {
    const { turn, waiting, startedAfterMs } = timedIntake();
    for (let n = 0; n < 12; n++) await turn(100, 1000);
    for (let n = 0; n < 90; n++) await turn(TICK_MS, 240);
    for (let n = 0; n < 40; n++) await turn(200, 2000);
    expect(waiting.size).toBe(0);
    expect(Math.floor((4500 - Math.max(...startedAfterMs)) / 200)).toBe(3);
  });

  it.each([0, 100])("starts nothing after a long turn that ends with %i ms of other work", async (afterMs) => {
    const { turn, waiting } = timedIntake();
    await turn(1500, 15_000, afterMs);
    // Overdue calls would take the turns that are counted below.
    while (waiting.size > 0) await turn(100, 1000);
    await turn(800 - afterMs, 8000, afterMs);
    const started: number[] = [];
    for (let n = 0; n < 5; n++) started.push(await turn(60, 100));
    expect(started).toEqual([0, 0, 0, 0, PER_TICK]);
  });
});

describe("the intake near the memory limit", () => {
  it.each([
    [0, 1024],
    [3000, 3072],
  ])("stops a burst that fills memory with %i calls at %i, and serves those", async (fitting, held) => {
    const timed = timedIntake({ isMemoryShort: () => timed.waiting.size >= fitting });
    await timed.turn(100, 10_000);
    while (timed.waiting.size > 0) await timed.turn(1, 0);
    expect([timed.startedAfterMs.length, timed.rejectedAfterMs.length]).toEqual([held, 0]);
  });

  it("accepts a whole burst again once memory is free", async () => {
    let isShort = true;
    const { turn, waiting, startedAfterMs } = timedIntake({ isMemoryShort: () => isShort });
    const servedFromLine = async () => {
      await turn(100, 128 + 5000);
      while (waiting.size > 0) await turn(1, 0);
      return startedAfterMs.splice(0).length;
    };
    expect(await servedFromLine()).toBe(1024);
    isShort = false;
    await turn(0, 0, 2000);
    expect(await servedFromLine()).toBeGreaterThanOrEqual(5000);
  });
});

describe("a busy store", () => {
  it("has 128 calls running, however many Begins each has", async () => {
    const queue = new BeginQueue(16_384);
    const run = (count: number) => queue.run(count, { timeLeft: () => Infinity }, nextTurn);
    const running = Array.from({ length: 127 }, () => run(4));
    expect(queue.isBusy).toBe(false);
    running.push(run(1));
    expect(queue.isBusy).toBe(true);
    await Promise.all(running);
    expect(queue.isBusy).toBe(false);
  });

  it("gets 16 waiting calls every 5 ms, however short the turns are", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const { turn, waiting } = timedIntake({ isBusy: true });
    await turn(1, 128 + 3 * 16);
    for (const left of [2, 1, 0]) {
      for (let n = 0; n < 5; n++) await turn(0, 0);
      expect(waiting.size).toBe(left * 16);
      vi.advanceTimersByTime(5);
    }
  });
});
