/** How the queues of one target share its 16 slots, on a simulated clock. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { TargetSettings } from "../../../src/config/target.ts";
import { Delivery } from "../../../src/proxy/inbox/delivery.ts";
import type { DispatchContext, Route } from "../../../src/proxy/inbox/request.ts";
import { Turns } from "../../../src/proxy/inbox/turns.ts";
import { TargetWorker } from "../../../src/proxy/inbox/worker.ts";
import type { StepOutcome } from "../../../src/store/inbox-port.ts";
import { InboxCounters } from "../../../src/telemetry/inbox-counters.ts";

const STEP_MS = 2;
/** The worker waits this long for further results before it claims. */
const COLLECT_MS = 5;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Runs queues that never run out for a second, beside the empty queue `quiet`. */
async function openWorker({ busy = 9, deliveryMs = 10, rate = 0 } = {}) {
  const names = Array.from({ length: busy }, (_, n) => `busy-${n}`);
  const waiting = new Map(names.map((name) => [name, Infinity]));
  const claimed: { source: string; count: number; at: number }[] = [];
  const target = { hanging: [] as string[], running: 0, most: 0 };
  const starting: string[] = [];
  const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
  let entries = 0;
  const step = async ({ source }: Route["queue"], request: { count: number }) => {
    const count = Math.min(request.count, waiting.get(source) ?? 0);
    waiting.set(source, (waiting.get(source) ?? 0) - count);
    if (count > 0) claimed.push({ source, count, at: performance.now() });
    await pause(STEP_MS);
    starting.push(...Array(count).fill(source));
    const claims = Array.from({ length: count }, () => ({ entry: String(entries++), head: {} }));
    return { claims, nextInMs: waiting.get(source) ? 0 : undefined };
  };
  vi.spyOn(Delivery.prototype, "run").mockImplementation(async () => {
    target.most = Math.max(target.most, ++target.running);
    await pause(target.hanging.includes(starting.shift() ?? "") ? 30_000 : deliveryMs);
    target.running--;
    return { next: "done" };
  });
  const deps = { inboxCounters: new InboxCounters(), stopping: new AbortController().signal, random: () => 0 };
  const worker = new TargetWorker({ deps, inbox: { step } } as unknown as DispatchContext);
  const routeOf = (source: string) => ({ queue: { source, target: "t" }, target: { concurrency: 16, rate } }) as Route;
  worker.configure([...names, "quiet"].map(routeOf));
  /** Returns the claims of that time. */
  const run = async (ms: number) => {
    claimed.length = 0;
    await vi.advanceTimersByTimeAsync(ms);
    return claimed;
  };
  /** Adds events to the quiet queue, and returns how long it takes to claim the last one, ms. */
  const quietWait = async (events = 1) => {
    const addedAt = performance.now();
    waiting.set("quiet", events);
    worker.nudge("quiet");
    const own = (await run(73)).filter(({ source }) => source === "quiet");
    return total(own) === events ? Math.max(...own.map(({ at }) => at)) - addedAt : Infinity;
  };
  await run(1000);
  return { names, target, run, quietWait };
}

const total = (claims: readonly { count: number }[]) => claims.reduce((sum, { count }) => sum + count, 0);

it("lets busy queues take equal turns with large claims, within the concurrency", async () => {
  const { names, target, run } = await openWorker();
  const claims = await run(2000);
  expect(total(claims) / claims.length).toBeGreaterThan(3);
  const shares = names.map((name) => total(claims.filter(({ source }) => source === name)));
  expect(Math.min(...shares)).toBeGreaterThan(0.5 * Math.max(...shares));
  expect(target.most).toBeLessThanOrEqual(16);
});

it("gives a quiet queue the next slot beside nine busy queues", async () => {
  const { quietWait } = await openWorker();
  for (let n = 0; n < 20; n++) expect(await quietWait()).toBeLessThanOrEqual(COLLECT_MS);
});

it("does not make a short burst wait for a turn", async () => {
  const { quietWait } = await openWorker();
  for (let n = 0; n < 20; n++) expect(await quietWait(4)).toBeLessThanOrEqual(4 * (COLLECT_MS + STEP_MS));
});

it.for([20, 49, 51, 30_000])("keeps a slot free beside three busy queues whose deliveries take %i ms", async (ms) => {
  const { quietWait } = await openWorker({ busy: 3, deliveryMs: ms });
  for (let n = 0; n < 20; n++) {
    expect(await quietWait()).toBeLessThanOrEqual(COLLECT_MS);
    await vi.advanceTimersByTimeAsync(ms);
  }
});

it.for([
  ["slow deliveries", { deliveryMs: 51 }],
  ["a rate, which the first queue would use up", { rate: 1000 }],
] as const)("shares the slots instead with %s", async ([, options]) => {
  const { run } = await openWorker(options);
  expect(Math.max(...(await run(2000)).map(({ count }) => count))).toBeLessThanOrEqual(2);
});

it("gives the last slot to a busy queue while two others hang", async () => {
  const { target, run } = await openWorker({ busy: 3 });
  target.hanging = ["busy-0", "busy-1"];
  await run(1000);
  expect(target.running).toBeGreaterThanOrEqual(14);
  expect(total(await run(1000))).toBeGreaterThan(40);
});

it("takes turns for 250 ms after a claim of several entries, once a backlog has filled the concurrency", () => {
  const turns = new Turns();
  const claim = (count: number, now: number, nextInMs = 0) => {
    const outcome = { claims: Array(count), nextInMs } as unknown as StepOutcome;
    turns.noteClaim(outcome, { concurrency: 16, rate: 0 } as TargetSettings, now);
    return turns.until;
  };
  turns.noteDelivery(49);
  expect([claim(14, 1), claim(1, 2), claim(2, 3), claim(1, 4), claim(2, 5)]).toEqual([0, 0, 253, 253, 255]);
  // The backlog ends, and a new one begins.
  expect([claim(2, 6, 1), claim(14, 7), claim(2, 8)]).toEqual([0, 0, 258]);
  turns.noteDelivery(50);
  expect(claim(2, 9)).toBe(0);
});
