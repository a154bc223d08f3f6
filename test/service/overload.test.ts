/** Open-loop load on the sidecar's two queues, in simulated time. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { getHeapStatistics } from "node:v8";
import { describe, expect, it } from "vitest";
import { seeded } from "../../bench/random.ts";
import { BeginQueue } from "../../src/service/overload/begin-queue.ts";
import { Intake } from "../../src/service/overload/intake.ts";
import { memoryCheck } from "../../src/service/overload/memory.ts";
import { openLogger, silentLogger } from "../../src/telemetry/logger.ts";
import { SEED } from "../support/seeded.ts";

const TICK_MS = 24;
/** The intake starts this many calls per turn, so both bottlenecks serve 2,000 calls per second. */
const PER_TICK = 48;
/** A rejection costs about 30% of a call. */
const REJECTION_MS = (0.3 * TICK_MS) / PER_TICK;
const TIMEOUT_MS = 5000;
const LIMITS = { waitingMax: 4096, isMemoryShort: (): boolean => false };

interface Call {
  readonly at: number;
  startedAt?: number;
  rejectedAt?: number;
}

/**
 * Each tick is one turn of the event loop. `arrivals` returns the number of new calls in a tick.
 * During a stall, calls keep arriving and none is served.
 */
async function simulate(
  bottleneck: string,
  ms: number,
  arrivals: (now: number) => number,
  { isStalled = (_: number): boolean => false, limits = LIMITS, deadlineMs = Infinity } = {},
) {
  let now = 0;
  let rejectingMs = 0;
  const clock = () => now + rejectingMs;
  const begins = new BeginQueue(limits, clock);
  const intake = new Intake(begins, limits, clock);
  const calls: Call[] = [];
  const atStore: (() => void)[] = [];
  let read = 0;
  let mostAtStore = 0;
  for (; now < ms; now += TICK_MS) {
    for (let count = arrivals(now); count > 0; count--) calls.push({ at: now });
    rejectingMs = 0;
    if (bottleneck === "cpu" && isStalled(now)) continue;
    for (const call of calls.slice(read)) {
      const timeLeft = () => call.at + deadlineMs - now;
      const start = () => (call.startedAt = now);
      const reject = () => {
        call.rejectedAt = now;
        if (bottleneck === "cpu") rejectingMs = Math.min(TICK_MS, rejectingMs + REJECTION_MS);
      };
      const work = () => new Promise<void>((resolve) => atStore.push(resolve)).then(start);
      if (bottleneck === "store") begins.run(1, { timeLeft }, work).catch(reject);
      else ({ start, reject, wait: () => intake.hold({ timeLeft, start, reject }) })[intake.decide()]();
    }
    read = calls.length;
    mostAtStore = Math.max(mostAtStore, atStore.length);
    if (!isStalled(now)) for (const respond of atStore.splice(0, PER_TICK)) respond();
    await nextTurn();
  }
  expect(mostAtStore).toBeLessThanOrEqual(1024);
  expect(calls.filter((call) => (call.startedAt === undefined) === (call.rejectedAt === undefined))).toEqual([]);
  return calls;
}

const isRejected = ({ rejectedAt }: Call) => rejectedAt !== undefined;

describe.each(["cpu", "store"])("when the %s is the bottleneck", (bottleneck) => {
  it("twice the peak is cut to the peak, no response is late, and service is normal 5 s later", async () => {
    const random = seeded(SEED);
    const load = (now: number) => (now < 20_000 ? 2 : now < 27_000 ? 0.5 : 0);
    const calls = await simulate(bottleneck, 28_000, (now) => Math.round(load(now) * PER_TICK * (0.5 + random())));
    const served = calls.filter(({ startedAt = Infinity }) => startedAt < 20_000);
    expect(served.length).toBeGreaterThan(0.9 * 40_000);
    expect(
      calls.filter(({ at, startedAt, rejectedAt = Infinity }) => (startedAt ?? rejectedAt) - at >= TIMEOUT_MS),
    ).toEqual([]);
    expect(calls.filter(({ at, startedAt = Infinity }) => at > 25_500 && startedAt - at > TICK_MS)).toEqual([]);
  });

  it("a stall of 2 s at half of the peak fails no call", async () => {
    const isStalled = (now: number) => now > 1000 && now < 3000;
    const calls = await simulate(bottleneck, 9000, (now) => (now < 6000 ? PER_TICK / 2 : 0), { isStalled });
    expect(calls.filter(isRejected)).toEqual([]);
  });

  it.each([2, 4, 21])("after an overload, half of the peak is served in clumps of %i ticks", async (ticks) => {
    const clump = (now: number) => (now % (ticks * TICK_MS) === 0 ? (ticks * PER_TICK) / 2 : 0);
    const calls = await simulate(bottleneck, 16_000, (now) =>
      now < 5000 ? 2 * PER_TICK : now < 15_000 ? clump(now) : 0,
    );
    expect(calls.some(isRejected)).toBe(true);
    expect(calls.findLast(isRejected)?.at).toBeLessThan(10_000);
  });

  it("a burst that finishes within the timeout is served", async () => {
    const calls = await simulate(bottleneck, 6000, (now) => (now < 25 * TICK_MS ? 360 : 0));
    expect(calls.filter(isRejected)).toEqual([]);
  });

  it("a burst right after another is served", async () => {
    const calls = await simulate(bottleneck, 7000, (now) => (now === 0 || now === 134 * TICK_MS ? 6000 : 0));
    expect(calls.filter(isRejected)).toEqual([]);
  });

  it("the part of a burst that would time out is rejected without being started", async () => {
    const calls = await simulate(bottleneck, 10_000, (now) => (now === 0 ? 15_000 : 0));
    expect(calls.filter(({ startedAt }) => startedAt !== undefined).length).toBeGreaterThan(8000);
    expect(calls.filter(({ startedAt = 0 }) => startedAt >= TIMEOUT_MS)).toEqual([]);
  });

  it("a call with a deadline waits for at most half of it, because it may have been read late", async () => {
    const calls = await simulate(bottleneck, 6000, (now) => (now === 0 ? 10_000 : 0), { deadlineMs: 5000 });
    const lastStart = Math.max(...calls.map(({ startedAt = 0 }) => startedAt));
    // In the simulated store, a call counts as started when it has finished, which takes about half a second.
    expect(lastStart).toBeGreaterThan(2400);
    expect(lastStart).toBeLessThan(bottleneck === "cpu" ? 2500 : 3100);
  });

  it.each([
    ["four times the limit", false, 4 * 1000],
    ["the limit if memory is short", true, 1000],
  ])("a burst waits up to %s", async (_, isShort, waiting) => {
    const limits = { waitingMax: 1000, isMemoryShort: () => isShort };
    const calls = await simulate(bottleneck, 4000, (now) => (now === 0 ? 6000 : 0), { limits });
    const running = bottleneck === "cpu" ? PER_TICK : 1024;
    expect(calls.findIndex(isRejected)).toBe(running + waiting);
    expect(calls.slice(running + waiting).every(({ rejectedAt }) => rejectedAt === 0)).toBe(true);
  });

  it("a whole burst is served again once memory is free", async () => {
    let isShort = true;
    const arrivals = (now: number) => {
      isShort = now < 3000;
      return now === 0 || now === 125 * TICK_MS ? 4000 : 0;
    };
    const limits = { waitingMax: 1000, isMemoryShort: () => isShort };
    const calls = await simulate(bottleneck, 6000, arrivals, { limits });
    expect(new Set(calls.filter(isRejected).map(({ at }) => at))).toEqual(new Set([0]));
  });
});

describe("the queue of Begins in front of a hanging store", () => {
  it("counts every Begin of a batch, and is full at its limit once the oldest has waited a second", async () => {
    let now = 0;
    const queue = new BeginQueue(LIMITS, () => now);
    const hang = Promise.withResolvers<void>();
    const run = (count: number) => queue.run(count, { timeLeft: () => Infinity }, () => hang.promise);
    const calls = [run(1024), run(4095)];
    now = 1001;
    expect(queue.rejects()).toBe(false);
    calls.push(run(1));
    expect(queue.rejects()).toBe(true);
    hang.resolve();
    await Promise.all(calls);
    expect(queue.rejects()).toBe(false);
  });
});

it("Begins that fail at the store make room for waiting and later Begins", async () => {
  const queue = new BeginQueue(LIMITS, () => 0);
  const started: string[] = [];
  const run = (count: number, work: () => Promise<unknown>) => queue.run(count, { timeLeft: () => Infinity }, work);
  const failing = run(1024, () => Promise.reject(new Error("the store is unavailable")));
  void run(1, async () => started.push("waiting"));
  expect(started).toEqual([]);
  await expect(failing).rejects.toThrow("the store is unavailable");
  void run(1, async () => started.push("later"));
  await nextTurn();
  expect(started).toEqual(["waiting", "later"]);
});

describe("the intake", () => {
  /** Holds `count` calls. `turn` lets `ms` pass, and returns what happened to calls at the end of that turn. */
  function backlog(count: number) {
    let now = 0;
    const intake = new Intake({ rejects: () => false }, LIMITS, () => now);
    let seen = { started: 0, rejected: 0 };
    const call = { timeLeft: () => Infinity, start: () => seen.started++, reject: () => seen.rejected++ };
    while (intake.decide() === "start");
    for (let n = 0; n < count; n++) intake.hold(call);
    const turn = async (ms: number) => {
      now += ms;
      seen = { started: 0, rejected: 0 };
      await nextTurn();
      return seen;
    };
    return { intake, turn };
  }

  it("rejects at most 256 overdue calls per turn", async () => {
    const { turn } = backlog(600);
    const rejected = [await turn(TIMEOUT_MS), await turn(1), await turn(1)].map((seen) => seen.rejected);
    expect(rejected).toEqual([256, 256, 88]);
  });

  it("starts waiting calls after one long turn, which was a stall", async () => {
    const { turn } = backlog(48);
    expect(await turn(3000)).toEqual({ started: 48, rejected: 0 });
  });

  it("starts no call that has less than three long turns left", async () => {
    const { turn } = backlog(200);
    const started = [await turn(900), await turn(900), await turn(900)].map((seen) => seen.started);
    expect(started).toEqual([48, 48, 0]);
  });

  it("lets nothing wait after its line was full, until busy turns take under a third of the time", async () => {
    const { intake, turn } = backlog(4 * 4096);
    expect(intake.decide()).toBe("reject");
    while ((await turn(1)).started > 0);
    /** Returns the decision for the first call that cannot start in a turn of `busyMs`, which follows an idle time. */
    const clump = async (idleMs: number, busyMs: number) => {
      await turn(idleMs);
      let decision = intake.decide();
      while (decision === "start") decision = intake.decide();
      await turn(busyMs);
      return decision;
    };
    for (let n = 0; n < 100; n++) expect(await clump(60, 40)).toBe("reject");
    expect(intake.hasBacklog).toBe(true);
    for (let n = 0; n < 25; n++) await clump(80, 20);
    expect([await clump(80, 20), intake.hasBacklog]).toEqual(["wait", false]);
  });
});

describe("the memory check", () => {
  it("reports a nearly empty heap as short only if the reserve no longer fits", () => {
    const free = getHeapStatistics().heap_size_limit - getHeapStatistics().used_heap_size;
    const margin = 100 * 2 ** 20;
    expect(memoryCheck(silentLogger, free - margin)()).toBe(false);
    expect(memoryCheck(silentLogger, free + margin)()).toBe(true);
  });

  it("names the heap's settings in its warning, because a higher memory limit alone leaves the heap as it is", () => {
    const lines: string[] = [];
    memoryCheck(openLogger({ level: "warn", out: { write: (line: string) => lines.push(line) } }), Infinity)();
    expect(lines).toEqual([expect.stringContaining("heapMiB in the charts, or --max-old-space-size")]);
  });
});
