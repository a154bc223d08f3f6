import { describe, expect, it } from "vitest";
import { sleep } from "../../src/base/wait.ts";
import type { RecordAddress } from "../../src/domain/address.ts";
import { LEASE } from "../support/commands.ts";
import { reach } from "../support/situations.ts";
import { type Subject, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

/** Asks the store to wake the address's watchers when the attempt ends. A "wake" is a call of a watcher's callback. */
const NOTIFY = { notifyWhenEnded: true } as const;
/** How long a test checks that no wake arrives, ms. */
const QUIET_MS = 100;

/** Watch: a caller that waits for an attempt is woken when the attempt ends. */
export function watchCases(on: () => Harness): void {
  describe("a watcher, which is a caller that waits for an attempt to end,", () => wakes(on));
}

const FAST_POLL = { interval: 5 };

/** Waits until wakes arrive from the shard of an address. A store may first have to subscribe to them. */
async function waitUntilSubscribed(on: Harness, at: RecordAddress): Promise<void> {
  let probe = subjectOf(on);
  while (on.store.shardOf(probe.at) !== on.store.shardOf(at)) probe = subjectOf(on);
  const { record } = await probe.start();
  const { promise, resolve } = Promise.withResolvers<void>();
  const watch = on.store.watch(probe.at, resolve);
  await probe.get(NOTIFY);
  await probe.finish(record.token);
  await promise;
  watch.close();
}

/** Counts the wakes of an address. */
async function countingWatcher(on: Harness, at: RecordAddress) {
  await waitUntilSubscribed(on, at);
  let wakes = 0;
  const watch = on.store.watch(at, () => {
    wakes += 1;
  });
  return { wakes: () => wakes, close: () => watch.close() };
}

/** Ways to end an attempt whose lease is live. */
const ENDINGS: readonly (readonly [string, (subject: Subject, token: bigint) => Promise<unknown>])[] = [
  ["a success", (subject, token) => subject.complete(token)],
  ["a failure", (subject, token) => subject.complete(token, { kind: "failed" })],
  ["a retryable failure", (subject, token) => subject.complete(token, { kind: "retryable" })],
  ["a release", (subject, token) => subject.release(token)],
  ["a Renew with end_lease", (subject, token) => subject.renew(token, { endLease: true })],
  ["a Forget", (subject) => subject.forget()],
];
const RESOLUTIONS = ["succeeded", "failed", "retry"] as const;

function wakes(on: () => Harness): void {
  it.each(ENDINGS)("is woken by %s after its Begin found the attempt running", async (_how, end) => {
    const subject = await reach(on(), "with a live lease");
    const watcher = await countingWatcher(on(), subject.at);
    expect((await subject.begin({}, NOTIFY)).kind).toBe("in_progress");
    await end(subject, subject.token);
    await expect.poll(watcher.wakes, FAST_POLL).toBeGreaterThan(0);
    watcher.close();
  });

  it.each(ENDINGS)("is woken by %s after it read the record with Get", async (_how, end) => {
    const subject = await reach(on(), "with a live lease");
    const watcher = await countingWatcher(on(), subject.at);
    expect((await subject.get(NOTIFY)).kind).toBe("found");
    await end(subject, subject.token);
    await expect.poll(watcher.wakes, FAST_POLL).toBeGreaterThan(0);
    watcher.close();
  });

  it.each(RESOLUTIONS)("is woken by a Resolve with %s", async (resolution) => {
    const subject = await reach(on(), "with a live lease");
    const watcher = await countingWatcher(on(), subject.at);
    await subject.begin({}, NOTIFY);
    await on().advance(LEASE);
    await subject.resolve({ resolution });
    await expect.poll(watcher.wakes, FAST_POLL).toBeGreaterThan(0);
    watcher.close();
  });

  it("is woken by the attempt's end, but not by a renewal, checkpoint, duplicate or read", async () => {
    const subject = await reach(on(), "with a live lease", { attemptId: "mine" });
    const watcher = await countingWatcher(on(), subject.at);
    await subject.begin({}, NOTIFY);
    await subject.renew(subject.token);
    await subject.checkpoint(subject.token, { name: "sent", step: 2n });
    await subject.checkpoint(subject.token, { name: "older", step: 1n });
    await subject.start({ attemptId: "mine" });
    await subject.begin();
    await subject.get();
    await subject.complete(subject.token - 1n);
    await sleep(QUIET_MS);
    expect(watcher.wakes()).toBe(0);
    await subject.finish(subject.token);
    await expect.poll(watcher.wakes, FAST_POLL).toBeGreaterThan(0);
    watcher.close();
  });

  it("is woken together with all watchers of its address, but not with those of another address", async () => {
    const subject = await reach(on(), "with a live lease");
    const unrelated = await reach(on(), "with a live lease");
    const watchers = [await countingWatcher(on(), subject.at), await countingWatcher(on(), subject.at)];
    const unrelatedWatcher = await countingWatcher(on(), unrelated.at);
    await subject.begin({}, NOTIFY);
    await unrelated.begin({}, NOTIFY);
    await subject.finish(subject.token);
    for (const watcher of watchers) await expect.poll(watcher.wakes, FAST_POLL).toBeGreaterThan(0);
    expect(unrelatedWatcher.wakes()).toBe(0);
    for (const watcher of [...watchers, unrelatedWatcher]) watcher.close();
  });

  it("is not woken after it is closed; closing twice is harmless, also for other watchers", async () => {
    const subject = await reach(on(), "with a live lease");
    const [closed, open] = [await countingWatcher(on(), subject.at), await countingWatcher(on(), subject.at)];
    await subject.begin({}, NOTIFY);
    closed.close();
    closed.close();
    await subject.finish(subject.token);
    await expect.poll(open.wakes, FAST_POLL).toBeGreaterThan(0);
    expect(closed.wakes()).toBe(0);
    open.close();
  });

  it("may watch an address before there is a record", async () => {
    const subject = subjectOf(on());
    const watcher = await countingWatcher(on(), subject.at);
    expect(await subject.get(NOTIFY)).toEqual({ kind: "not_found" });
    const { record } = await subject.start();
    await subject.get(NOTIFY);
    await subject.finish(record.token);
    await expect.poll(watcher.wakes, FAST_POLL).toBeGreaterThan(0);
    watcher.close();
  });
}
