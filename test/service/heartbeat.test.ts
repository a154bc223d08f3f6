import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { monotonicMs } from "../../src/base/clock.ts";
import { durationMs } from "../../src/base/units.ts";
import { LeaseHeartbeat, type LeaseUpdate } from "../../src/service/heartbeat.ts";
import { SECOND } from "../support/commands.ts";
import { breakable, unavailable } from "../support/interposed.ts";
import { serviceOver } from "../support/service.ts";
import { type Stillness, stopTime } from "../support/stillness.ts";
import { narrow } from "../support/subject.ts";

const AT = { namespace: "default", resource: "nightly" };
/** Length of the lease, ms, and what may be relied on of it when no time went into taking it: less 1 % and 2 ms. */
const TTL = 3 * SECOND;
const VALIDITY = 2968;
/** When a loss is told, counted from when such a validity was: an eighth before its end. */
const LOSS = 2597;
/** Steps in which time passes where renewals count on the clock of the store, ms. */
const STEP = 50;

let still: Stillness;
beforeEach(async () => {
  still = await stopTime();
});
afterEach(() => still.resume());

interface Told {
  /** Whole ms since the keeper started. */
  readonly at: number;
  readonly update: LeaseUpdate;
}

/** A lease that is held, and a keeper of it; `isDown`: the store gives no answers from the start. */
async function keep({ isDown = false, ttlMs = TTL, every = 0, validity = 0 } = {}) {
  const { store, broken } = breakable(still.harness.store);
  const deps = serviceOver(store);
  const holder = { leaseId: "the holder's", owner: "" };
  const { token } = narrow("acquired", await deps.leases.acquire(AT, { ...holder, ttlMs: durationMs(ttlMs) }));
  if (isDown) broken.fault = unavailable();
  const told: Told[] = [];
  const startedAt = monotonicMs();
  const call = { address: AT, handle: { leaseId: holder.leaseId, token }, ttlMs: durationMs(ttlMs) };
  const keeper = new LeaseHeartbeat(
    deps,
    { ...call, everyMs: durationMs(every), validityMs: durationMs(validity) },
    {
      report: (update) => told.push({ at: Math.floor(monotonicMs() - startedAt), update }),
      fail: (error) => expect.unreachable(String(error)),
    },
  );
  keeper.start();
  return { told, broken, heard: () => keeper.renewNow(durationMs(0)) };
}

async function pass(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= STEP) await still.pass(Math.min(STEP, left));
}

const renewedAt = (at: number) => ({ at, update: { kind: "renewed", validity: VALIDITY } });

describe("a lease that is kept alive", () => {
  it("is renewed at once, and after each third of its length, for many times its length", async () => {
    const { told } = await keep();
    await pass(10 * TTL);
    expect(told).toEqual(Array.from({ length: 31 }, (_, n) => renewedAt((n * TTL) / 3)));
  });

  it("is told as lost an eighth before the validity told last is over when the store gives no answers", async () => {
    const { told, broken } = await keep();
    await pass(1);
    broken.fault = unavailable();
    await pass(TTL);
    const reason = expect.stringMatching(/^no renewal succeeded in time: the store gave no answer/);
    expect(told).toEqual([renewedAt(0), { at: LOSS, update: { kind: "lost", validity: VALIDITY - LOSS, reason } }]);
  });

  it.each([
    ["what the holder says it has, whatever the length", { validity: 800 }],
    ["a third of the length", { ttlMs: 2400 }],
  ])("is told as lost in time when no renewal succeeds at all: it counts from %s", async (_what, more) => {
    const { told } = await keep({ isDown: true, ...more });
    await pass(TTL);
    const reason = expect.stringMatching(/^no renewal succeeded/);
    expect(told).toEqual([{ at: 700, update: { kind: "lost", validity: 100, reason } }]);
  });

  it("gets over a store that gives no answers for a while", async () => {
    const { told, broken } = await keep();
    await pass(1);
    broken.fault = unavailable();
    await pass(2 * SECOND);
    expect(told).toEqual([renewedAt(0)]);
    broken.fault = undefined;
    await pass(TTL);
    expect(told.length).toBeGreaterThan(2);
    expect(told.every(({ update }) => update.kind === "renewed")).toBe(true);
  });

  it("is renewed no more for a holder who was not heard of for too long, and told as lost in time", async () => {
    const { told } = await keep({ every: 100 });
    await pass(TTL);
    const reason = "no message from the holder for 100 ms";
    expect(told).toEqual([renewedAt(0), { at: LOSS, update: { kind: "lost", validity: VALIDITY - LOSS, reason } }]);
  });

  it("is renewed for a holder who is heard of again in time, each time", async () => {
    const { told, heard } = await keep({ every: 1000 });
    for (let beat = 1; beat <= 8; beat++) {
      await pass(500);
      heard();
    }
    await pass(1);
    expect(told).toEqual(Array.from({ length: 9 }, (_, n) => renewedAt(n * 500)));
  });
});
