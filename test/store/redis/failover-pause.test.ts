/** The pause's real durations, on a clock that the test moves. sentinel-failover.ci.test.ts has real servers. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Heartbeat } from "../../../clients/typescript/src/heartbeat.ts";
import { within } from "../../../src/base/wait.ts";
import { validityOf } from "../../../src/domain/lease.ts";
import { FailoverPause } from "../../../src/store/redis/shards/failover-pause.ts";
import { NOT_DURABLE, type ShardState } from "../../../src/store/redis/shards/state.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";

const SERVING: ShardState = { kind: "serving", reason: "" };
const DOWN: ShardState = { kind: "down", reason: "it cannot be reached" };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const newPause = (state = SERVING) => new FailoverPause({ name: "main", logger: silentLogger, state: () => state });

async function heldAfter(pause: FailoverPause, ms: number) {
  await vi.advanceTimersByTimeAsync(ms);
  return (["get", "renew", "complete", "begin"] as const).filter((script) => pause.waitFor(script) !== undefined);
}

it("resumes renewals, then results, then Begins if the failover hangs", async () => {
  const pause = newPause();
  pause.started();
  expect(await heldAfter(pause, 1499)).toEqual(["get", "renew", "complete", "begin"]);
  pause.started();
  pause.noteState(SERVING);
  expect(await heldAfter(pause, 1)).toEqual(["complete", "begin"]);
  expect(pause.keepsReady).toBe(true);
  expect(await heldAfter(pause, 2500)).toEqual(["begin"]);
  expect(await heldAfter(pause, 100)).toEqual([]);
  expect(pause.keepsReady).toBe(false);
});

it.each([0, 500, 999, 1001])("keeps a lease of 3 s if a failover hangs from %i ms after its start", async (ms) => {
  const pause = newPause();
  const heartbeat = new Heartbeat({
    lengthMs: 3000,
    validUntil: performance.now() + validityOf(3000, 0),
    async renew(timeoutMs) {
      const sentAt = performance.now();
      if (!(await within(Promise.all([pause.waitFor("renew")]), timeoutMs))) throw new Error("timeout");
      return { kind: "renewed", validMs: validityOf(3000, performance.now() - sentAt) };
    },
  });
  heartbeat.start();
  await vi.advanceTimersByTimeAsync(ms);
  pause.started();
  await vi.advanceTimersByTimeAsync(10_000);
  heartbeat.close();
  expect(heartbeat.signal.reason).toBeUndefined();
});

it.each<ShardState>([SERVING, { kind: "refused", reason: "strict" }, { kind: "serving", reason: "full", code: "OOM" }])(
  "holds every call after the switch, until the new master is $kind $reason",
  async (state) => {
    const pause = newPause();
    pause.started();
    pause.switched();
    pause.noteState({ kind: "serving", reason: "no replica", code: NOT_DURABLE });
    expect(await heldAfter(pause, 2000)).toEqual(["get", "renew", "complete", "begin"]);
    pause.noteState(state);
    expect(await heldAfter(pause, 100)).toEqual([]);
  },
);

it("pauses again for a failover that directly follows another", async () => {
  const pause = newPause();
  pause.started();
  pause.switched();
  await vi.advanceTimersByTimeAsync(3000);
  pause.started();
  expect(await heldAfter(pause, 3999)).toEqual(["complete", "begin"]);
});

it("forbids fail_open for 5 s after the start, and again after a late switch", async () => {
  const pause = newPause();
  for (const step of ["started", "switched"] as const) {
    pause[step]();
    await vi.advanceTimersByTimeAsync(4999);
    expect(pause.forbidsFailOpen).toBe(true);
    await vi.advanceTimersByTimeAsync(1);
    expect(pause.forbidsFailOpen).toBe(false);
  }
});

it("forbids fail_open for 5 s after the switch, although the old master has shut down since the start", async () => {
  const pause = newPause(DOWN);
  pause.started();
  await vi.advanceTimersByTimeAsync(3000);
  pause.switched();
  await vi.advanceTimersByTimeAsync(4999);
  expect(pause.forbidsFailOpen).toBe(true);
});

it("does not hide an outage that began before the failover", () => {
  const pause = newPause(DOWN);
  pause.switched();
  expect(pause.forbidsFailOpen).toBe(false);
  pause.started();
  expect(pause.keepsReady).toBe(false);
});
