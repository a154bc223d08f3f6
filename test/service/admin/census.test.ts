import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { sleep } from "../../../src/base/wait.ts";
import { type Census, CensusJob } from "../../../src/service/admin/census.ts";
import type { SourceSettings } from "../../../src/service/inbox/hub.ts";
import { Indexer } from "../../../src/service/indexes/indexer.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { DAY, freshNamespace, LEASE, MINUTE } from "../../support/commands.ts";
import { breakable, interposed, unavailable } from "../../support/interposed.ts";
import { streamOf } from "../../support/ordered.ts";
import { openReference } from "../../support/reference-store.ts";
import { serviceOver } from "../../support/service.ts";
import { subjectOf } from "../../support/subject.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
});
afterEach(() => vi.useRealTimers());

/** A census taker over a store that can be broken, and the namespaces it is to count. */
async function taking(...namespaces: readonly string[]) {
  const harness = await openReference();
  const { store, broken } = breakable(harness.store);
  const names = [...namespaces];
  const parts = { store, clock: systemClock, logger: silentLogger, keepsUnresolved: async () => true };
  const newIndexer = () => new Indexer({ ...parts, auditRetention: durationMs(DAY) });
  const census = new CensusJob({ ...parts, namespaces: () => names, indexer: newIndexer() });
  return { harness, broken, census, names, otherSidecar: newIndexer() };
}

const records = (census: Census | undefined) =>
  Object.fromEntries([...(census?.counted ?? [])].map(([state, counted]) => [state, counted.records]));

describe("the census", () => {
  it("removes old expiry dates on every page, retries a failure, and then lists nothing more", async () => {
    const [namespace, harness] = [freshNamespace(), await openReference()];
    const calls = { keep: 0, list: 0 };
    const store = interposed(harness.store, async (call) => {
      if (call === "list") calls.list++;
      if (call === "keep" && ++calls.keep === 1) throw unavailable();
    });
    const { census } = serviceOver(store, { namespaces: { [namespace]: {} } });
    onTestFinished(() => census.close());
    const subjects = Array.from({ length: 450 }, () => subjectOf(harness, { namespace }));
    for (const subject of subjects) await subject.start({ retention: { unresolved: 30 * DAY } });
    await harness.advance(LEASE);
    census.start();
    await vi.advanceTimersByTimeAsync(10 * MINUTE);
    expect(calls).toEqual({ keep: 451, list: 4 });
    await harness.advance(400 * DAY);
    expect(new Set(await Promise.all(subjects.map((subject) => subject.state())))).toEqual(new Set(["unknown"]));
  });

  it("checks the finished steps of a stuck workflow again after a failure, but not in every round", async () => {
    const [namespace, harness] = [freshNamespace(), await openReference()];
    let reads = 0;
    const store = interposed(harness.store, async (call) => {
      if (call === "get" && ++reads === 1) throw unavailable();
    });
    const { census, indexer } = serviceOver(store, { namespaces: { [namespace]: {} } });
    onTestFinished(() => census.close());
    const step = (name: string) => subjectOf(harness, { namespace, operation: `checkout/${name}`, key: "k" });
    for (const name of ["charge", "ship"]) indexer.noteOperation(step(name).at);
    await step("ship").start();
    await harness.advance(DAY);
    census.start();
    await vi.advanceTimersByTimeAsync(10 * MINUTE);
    expect(reads).toBe(2);
  });

  it("reports the age of the oldest failed event of a synchronous webhook path, until it is delivered", async () => {
    const [namespace, harness] = [freshNamespace(), await openReference()];
    const sources = [
      { namespace, source: "/sync", targets: [] },
      { namespace, source: "/queued", targets: ["upstream"] },
    ] as unknown as SourceSettings[];
    const parts = { store: harness.store, clock: systemClock, logger: silentLogger, keepsUnresolved: async () => true };
    const indexer = new Indexer({ ...parts, auditRetention: durationMs(DAY) });
    const census = new CensusJob({ ...parts, namespaces: () => [namespace], indexer, inbox: { sources } });
    onTestFinished(() => census.close());
    const subjects = ["charge", "/queued", "/sync"].map((operation) => subjectOf(harness, { namespace, operation }));
    for (const subject of subjects) {
      await subject.fail((await subject.start()).record.token);
      await harness.advance(DAY);
    }
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.failedWebhookMs(namespace)).toBe(DAY);
    await subjects[2]!.finish((await subjects[2]!.start()).record.token);
    await vi.advanceTimersByTimeAsync(6 * MINUTE);
    expect(census.failedWebhookMs(namespace)).toBe(0);
  });

  it.for([
    { own: 5n, harmless: 5n, newer: 6n },
    { own: 1_785_251_365_500_000_000n, harmless: 1_785_251_365n, newer: 1_785_251_366n },
    { own: 1_785_251_366n, harmless: 1_785_251_365_500_000_000n, newer: 1_785_251_366_500_000_000n },
  ])("does not report the failed webhook $own once $newer has replaced it", async ({ own, harmless, newer }) => {
    const harness = await openReference();
    const { at, effect, commit } = streamOf(harness, "last_write_wins");
    await commit(1n);
    const failed = effect(own);
    const sources = [{ ...at, source: failed.at.operation, targets: [] }] as unknown as SourceSettings[];
    const parts = { store: harness.store, clock: systemClock, logger: silentLogger, keepsUnresolved: async () => true };
    const indexer = new Indexer({ ...parts, auditRetention: durationMs(DAY) });
    const census = new CensusJob({ ...parts, namespaces: () => [at.namespace], indexer, inbox: { sources } });
    onTestFinished(() => census.close());
    await failed.fail((await failed.start()).record.token);
    await harness.advance(DAY);
    await commit(harmless, { tiebreak: 1n }); // A retry has a higher tiebreak, so it would still be delivered.
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.failedWebhookMs(at.namespace)).toBe(DAY);
    await commit(newer);
    await vi.advanceTimersByTimeAsync(6 * MINUTE);
    expect(census.failedWebhookMs(at.namespace)).toBe(0);
  });

  it("counts the unfinished records of a namespace by what callers see of them, and nothing else", async () => {
    const [namespace, another] = [freshNamespace(), freshNamespace()];
    const { harness, census } = await taking(namespace);
    const begun = async (parts = {}) => {
      const subject = subjectOf(harness, { namespace, ...parts });
      return { subject, token: (await subject.start()).record.token };
    };
    await begun();
    await begun();
    await harness.advance(LEASE);
    await begun();
    const retried = await begun();
    await retried.subject.fail(retried.token);
    const dead = await begun();
    await dead.subject.fail(dead.token);
    await dead.subject.begin({ maxAttempts: 1 });
    const finished = await begun();
    await finished.subject.finish(finished.token);
    await begun({ namespace: another });

    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(records(census.latest(namespace))).toEqual({
      unknown: 2,
      in_progress: 1,
      retryable: 1,
      dead_lettered: 1,
    });
    expect(census.latest(another)).toBeUndefined();
    await census.close();
  });

  it("counts every page of a large namespace, and is taken again and again", async () => {
    const namespace = freshNamespace();
    const { harness, census } = await taking(namespace);
    const begin = (count: number) =>
      Promise.all(Array.from({ length: count }, () => subjectOf(harness, { namespace }).start()));
    await begin(450);
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.latest(namespace)?.counted.get("in_progress")?.records).toBe(450);
    await begin(50);
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.latest(namespace)?.counted.get("in_progress")?.records).toBe(500);
    await census.close();
  });

  it("takes in namespaces that are used later", async () => {
    const namespace = freshNamespace();
    const { harness, census, names } = await taking();
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    await subjectOf(harness, { namespace }).start();
    names.push(namespace);
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.latest(namespace)?.counted.get("in_progress")?.records).toBe(1);
    await census.close();
  });

  it("counts namespaces that it has not served, and reports those beyond 100 if they have records", async () => {
    const { harness, census, otherSidecar } = await taking();
    for (let n = 100; n < 250; n++) otherSidecar.noteNamespace(`tenant-${n}`);
    await otherSidecar.flush();
    await subjectOf(harness, { namespace: "tenant-249" }).start({ lapsePolicy: "hold" });
    await harness.advance(LEASE);
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(records(census.latest("tenant-249"))).toEqual({ unknown: 1, held: 1 });
    expect(census.namespaces().slice(99)).toEqual(["tenant-199", "tenant-249"]);
    await census.close();
  });

  it("reports how long a stream has been blocked, until it moves", async () => {
    const { harness, census, otherSidecar } = await taking();
    const { at, commit } = streamOf(harness, "strict_next");
    const gap = {
      stream: at.stream,
      cause: "gap",
      epoch: "0",
      next: "1",
      sequence: "2",
      operation: "",
      key: "k",
    } as const;
    const now = vi.spyOn(systemClock, "now").mockReturnValue(epochMs(DAY));
    onTestFinished(() => now.mockRestore());
    otherSidecar.noteBlocked(at.namespace, gap);
    await otherSidecar.flush();
    now.mockReturnValue(epochMs(DAY + MINUTE));
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.blockedMs(at.namespace)).toBe(MINUTE);
    await commit(1n);
    await vi.advanceTimersByTimeAsync(5 * MINUTE);
    expect(census.blockedMs(at.namespace)).toBe(0);
    await census.close();
  });

  it.each([1, 1000])(
    "reads the store at most every 15 s for each of %i namespaces, and 5 times a second",
    async (count) => {
      const { harness, census } = await taking(...Array.from({ length: count }, (_, n) => `tenant-${n}`));
      const spies = [vi.spyOn(harness.store, "census"), vi.spyOn(harness.store.indexes, "read")];
      census.start();
      await vi.advanceTimersByTimeAsync(640_000 - 1);
      const reads = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
      expect(reads).toBeLessThanOrEqual(Math.min((count * 640) / 15, 5 * 640));
      expect(reads).toBeGreaterThan(count);
      await census.close();
    },
  );

  it("keeps the count before when the store fails, and goes on by itself", async () => {
    const namespace = freshNamespace();
    const { harness, broken, census } = await taking(namespace);
    await subjectOf(harness, { namespace }).start();
    census.start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    broken.fault = unavailable();
    await subjectOf(harness, { namespace }).start();
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.latest(namespace)?.counted.get("in_progress")?.records).toBe(1);
    broken.fault = undefined;
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(census.latest(namespace)?.counted.get("in_progress")?.records).toBe(2);
    await census.close();
  });

  it("ends at once when it is closed, also in the middle and twice", async () => {
    const { census } = await taking(freshNamespace());
    census.start();
    await Promise.all([census.close(), census.close()]);
    const never = await taking(freshNamespace());
    await never.census.close();
  });
});

describe("the names of new namespaces", () => {
  /** Notes 1,000 namespaces, and closes the indexer. The store's writes take turns, as on PostgreSQL. */
  async function stopAfterBurst(writeMs: number) {
    const harness = await openReference();
    const { store } = harness;
    const add = store.indexes.add.bind(store.indexes);
    let turn: Promise<unknown> = Promise.resolve();
    vi.spyOn(store.indexes, "add").mockImplementation((...args) => {
      const added = turn.then(() => sleep(writeMs)).then(() => add(...args));
      turn = added;
      return added;
    });
    const warn = vi.spyOn(silentLogger, "warn");
    onTestFinished(() => warn.mockRestore());
    const indexer = new Indexer({ store, clock: systemClock, logger: silentLogger, auditRetention: durationMs(DAY) });
    for (let n = 0; n < 1000; n++) indexer.noteOperation(subjectOf(harness, { namespace: `tenant-${n}` }).at);
    const stored = indexer.close().then(() => indexer.storedNamespaces());
    await vi.advanceTimersByTimeAsync(8000);
    return { stored: (await stored).length, warnings: warn.mock.calls };
  }

  it("are all stored before a shutdown ends", async () => {
    expect(await stopAfterBurst(5)).toEqual({ stored: 1000, warnings: [] });
  });

  it("delay a shutdown for at most 8 s, which then logs the rest", async () => {
    expect(await stopAfterBurst(300)).toMatchObject({ stored: 26, warnings: [[{ count: 974 }, expect.any(String)]] });
  });
});
