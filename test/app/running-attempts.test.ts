import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { ATTEMPTS_MAX, RunningAttempts } from "../../src/app/running-attempts.ts";
import { fencingToken } from "../../src/base/units.ts";
import { observedStore } from "../../src/store/observed.ts";
import { openTelemetry } from "../../src/telemetry/telemetry.ts";
import { address, beginCommand, completeCommand, LEASE, SECOND } from "../support/commands.ts";
import { breakable, unavailable } from "../support/interposed.ts";
import { openReference } from "../support/reference-store.ts";
import { narrow, subjectOf } from "../support/subject.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

async function open() {
  const harness = await openReference();
  const { store: breakableStore, broken } = breakable(harness.store);
  const { transitions: durations, tracing } = openTelemetry();
  const attempts = new RunningAttempts(observedStore(breakableStore, { durations, tracing }));
  const store = attempts.trackedFor("remote");
  const deadline = new AbortController();
  /** Starts the wait, and returns a function that tells whether it has ended a second later. */
  const stop = () => {
    let hasEnded = false;
    void attempts.ended(deadline.signal).then(() => (hasEnded = true));
    return () => vi.advanceTimersByTimeAsync(SECOND).then(() => hasEnded);
  };
  return { harness, broken, attempts, store, deadline, stop, subject: () => subjectOf({ ...harness, store }) };
}

it("does not read the store if every attempt was completed, alone or in a batch", async () => {
  const { harness, store, stop, subject } = await open();
  const [one, at] = [subject(), address()];
  await one.finish((await one.start()).record.token);
  await store.beginMany([{ at, command: beginCommand() }]);
  const { token } = await subjectOf(harness, at).read();
  await store.completeMany([{ at, command: completeCommand(token) }]);
  const get = vi.spyOn(harness.store, "get");
  expect(await stop()()).toBe(true);
  expect(get).not.toHaveBeenCalled();
});

it("waits for a renewed attempt and for one that it starts meanwhile, and then rejects remote Begins", async () => {
  const { harness, attempts, store, stop, subject } = await open();
  const [outer, inner] = [subject(), address()];
  const { token } = (await outer.start()).record;
  const hasEnded = stop();
  await harness.advance(LEASE - 1);
  await outer.renew(token);
  await harness.advance(SECOND);
  expect(await hasEnded()).toBe(false);
  await store.beginMany([{ at: inner, command: beginCommand() }]);
  await outer.release(token);
  expect(await hasEnded()).toBe(false);
  await harness.advance(LEASE);
  expect(await hasEnded()).toBe(true);
  await expect(subject().begin()).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
  expect((await attempts.trackedFor("in-process").begin(address(), beginCommand())).kind).toBe("started");
});

it("waits for a Begin that is at the store", async () => {
  const { stop, subject } = await open();
  const begun = subject().begin();
  expect(await stop()()).toBe(false);
  expect((await begun).kind).toBe("started");
});

it("does not wait for the attempt of another sidecar, or for one that was completed there", async () => {
  const { harness, stop, subject } = await open();
  await subjectOf(harness).start();
  const own = subject();
  await subjectOf(harness, own.at).finish((await own.start()).record.token);
  expect(await stop()()).toBe(true);
});

it("waits until the deadline while the store is unavailable", async () => {
  const { harness, broken, deadline, stop, subject } = await open();
  await subject().start();
  await harness.advance(LEASE);
  broken.fault = unavailable();
  const hasEnded = stop();
  expect(await hasEnded()).toBe(false);
  deadline.abort();
  expect(await hasEnded()).toBe(true);
});

it("forgets the oldest attempts if many never end", async () => {
  const { harness, store, stop, subject } = await open();
  const outcome = narrow("started", await subjectOf(harness).begin());
  const calls = Array.from({ length: ATTEMPTS_MAX }, (_, n) => ({
    ...outcome.record,
    token: fencingToken(BigInt(n + 1)),
  }));
  vi.spyOn(harness.store, "beginMany").mockResolvedValue(
    calls.map((record) => ({ status: "fulfilled", value: { ...outcome, record } })),
  );
  await store.beginMany([]);
  await subject().start();
  await harness.advance(LEASE);
  const get = vi.spyOn(harness.store, "get");
  expect(await stop()()).toBe(true);
  expect(get).toHaveBeenCalledTimes(ATTEMPTS_MAX / 2 + 1);
});

it("rejects Begins near the deadline, unless an attempt from before the shutdown may need one", async () => {
  const { attempts, deadline, subject } = await open();
  const [outer, late] = [subject(), subject()];
  const { token } = (await outer.start()).record;
  let hasEnded = false;
  void attempts.ended(deadline.signal, AbortSignal.abort()).then(() => (hasEnded = true));
  await vi.advanceTimersByTimeAsync(SECOND);
  const lateToken = (await late.start()).record.token;
  await outer.finish(token);
  await vi.advanceTimersByTimeAsync(SECOND);
  await expect(subject().begin()).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
  expect(hasEnded).toBe(false);
  await late.finish(lateToken);
  await vi.advanceTimersByTimeAsync(SECOND);
  expect(hasEnded).toBe(true);
});
