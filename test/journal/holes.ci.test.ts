/** The journal never looks complete when it is not. */
import { afterEach, describe, expect, it } from "vitest";
import { acceptLoss, gapsOf, POLL, readySidecar, redis, runEffects, sidecarOn } from "../copy/lab.ts";
import { killAll } from "../support/sidecar.ts";
import {
  ALL_STORES,
  covers,
  JOURNAL,
  keysIn,
  pay,
  published,
  reasonsIn,
  SHARED_STORES,
  STORES,
  started,
} from "./lab.ts";
import { readJournal } from "./read.ts";
import { released } from "./released.ts";

afterEach(killAll);
const SLOW = { timeout: 180_000 };

describe.each(ALL_STORES)("the journal on the store %s", SLOW, (name) => {
  it("follows the store without the setting, stops with off, and still corrects a row then", async () => {
    const store = await STORES[name]();
    const never = await readySidecar(store);
    await pay(never, "before");
    expect(await readJournal(never)).toEqual({ outcomes: [], holes: [{ reason: "NOT_STARTED" }] });
    await never.stop();
    const first = await readySidecar(store, JOURNAL);
    await published(first);
    await first.stop();
    const follower = await readySidecar(store);
    const fencingToken = await pay(follower, "followed");
    await pay(follower, "elsewhere", { namespace: "other" });
    await follower.stop();
    const off = await readySidecar(store, { ONCEWARD_JOURNAL: "off" });
    await off.call("IdempotencyService/Begin", { address: { key: "first call" } });
    await expect.poll(() => reasonsIn(off), POLL).toEqual(["NOT_STARTED", "OFF"]);
    await pay(off, "unlisted");
    await off.call("AdminService/Resolve", {
      address: { key: "followed" },
      fencingToken,
      amend: true,
      resolution: "FAILED",
    });
    expect((await readJournal(off)).outcomes).toMatchObject([{ address: { key: "followed" }, state: "FAILED" }]);
    expect(await keysIn(off, { namespace: "other" })).toEqual([]);
  });

  it("removes expired rows, and keeps their hole after the setting is raised", async () => {
    const store = await STORES[name]();
    const long = await readySidecar(store, JOURNAL);
    await started(long);
    await runEffects(long, 500);
    const paidAt = Date.now();
    await long.stop();
    await expect.poll(Date.now, POLL).toBeGreaterThan(paidAt + 1000);
    const short = await readySidecar(store, {}, { namespaces: { default: { journal: "1s" } } });
    await expect.poll(() => keysIn(short), POLL).toEqual([]);
    await short.stop();
    const raised = await readySidecar(store, JOURNAL);
    await pay(raised, "new");
    // Under the short setting, the hole would always end a second ago.
    const age = async () => Date.now() - Date.parse((await readJournal(raised)).holes[0]?.to ?? "");
    await expect.poll(age, POLL).toBeGreaterThan(2000);
    const { holes } = await readJournal(raised);
    expect(holes).toMatchObject([{ reason: "EXPIRED" }]);
    expect(covers(holes, "EXPIRED", paidAt)).toBe(true);
  });

  it("shows a rollback to the latest release in which an operator only resolved a record", async () => {
    const store = await STORES[name]();
    const first = await readySidecar(store, JOURNAL);
    const finishedAfterMs = await started(first);
    const address = { key: "held" };
    const { attempt } = await first.call("IdempotencyService/Begin", { address });
    await first.call("IdempotencyService/Renew", {
      address,
      fencingToken: attempt?.fencingToken ?? "",
      endLease: true,
    });
    await first.stop();
    const old = await released(store);
    await old.call("AdminService/Resolve", { address, resolution: "SUCCEEDED", reason: "paid" });
    await old.stop();
    const sidecar = await readySidecar(store, JOURNAL);
    await expect.poll(() => reasonsIn(sidecar, { finishedAfterMs }), POLL).toEqual(["NOT_WRITTEN"]);
  });

  it("shows the time after a rollback to the latest release, and no hole for a restart", async () => {
    const store = await STORES[name]();
    let from = 0;
    for (const key of ["first", "restarted"]) {
      const sidecar = await readySidecar(store, JOURNAL);
      from ||= await started(sidecar);
      await pay(sidecar, key);
      expect(await reasonsIn(sidecar, { finishedAfterMs: from })).toEqual([]);
      await sidecar.stop();
    }
    const stoppedAt = Date.now();
    const old = await released(store);
    await pay(old, "without a row");
    const paidAt = Date.now();
    await old.stop();
    // A caller that retries gets a new token as soon as the store is reached.
    const sidecar = await sidecarOn(store, JOURNAL);
    await sidecar.call("IdempotencyService/Begin", { address: { key: "waiting" }, attemptId: "one" });
    await expect.poll(() => reasonsIn(sidecar, { finishedAfterMs: from }), POLL).toEqual(["NOT_WRITTEN"]);
    const { outcomes, holes } = await readJournal(sidecar, { finishedAfterMs: from });
    expect(outcomes).toHaveLength(2);
    expect([covers(holes, "NOT_WRITTEN", stoppedAt), covers(holes, "NOT_WRITTEN", paidAt)]).toEqual([true, true]);
  });
});

describe.each(SHARED_STORES)("the journal on the shared store %s", SLOW, (name) => {
  it("has the rows of a replica without the setting, and a hole only where the latest release pays", async () => {
    const store = await STORES[name]();
    const follower = await readySidecar(store);
    const sidecar = await readySidecar(
      store,
      {},
      { namespaces: { default: { journal: "90d" }, quiet: { journal: "90d" } } },
    );
    await started(sidecar, "quiet");
    const finishedAfterMs = await started(sidecar);
    await pay(follower, "followed");
    expect(await readJournal(sidecar, { finishedAfterMs })).toMatchObject({ outcomes: [{}], holes: [] });
    const old = await released(store);
    await pay(old, "without a row");
    const paidAt = Date.now();
    await expect.poll(() => reasonsIn(sidecar, { finishedAfterMs }), POLL).toEqual(["NOT_WRITTEN"]);
    expect(covers((await readJournal(sidecar)).holes, "NOT_WRITTEN", paidAt)).toBe(true);
    expect(await reasonsIn(sidecar, { namespace: "quiet", finishedAfterMs })).toEqual([]);
  });

  it("warns if two sidecars give a namespace different settings", async () => {
    const store = await STORES[name]();
    const withJournal = (journal: string) => readySidecar(store, {}, { namespaces: { payouts: { journal } } });
    const [first] = [await withJournal("90d"), await withJournal("30d")];
    const warnings = async () => (await first.call("AdminService/GetServerInfo", { listSidecars: true })).warnings;
    await expect.poll(async () => JSON.stringify(await warnings()), POLL).toMatch(/journal.*30d/);
  });

  it("leaves another team's namespace alone", async () => {
    const store = await STORES[name]();
    const ours = await readySidecar(store, JOURNAL);
    await published(ours);
    await pay(ours, "ours", { namespace: "payouts" });
    await published(ours, "payouts");
    const theirs = await readySidecar(
      store,
      { ONCEWARD_JOURNAL: "off" },
      { namespaces: { payouts: { retention: "2d" } } },
    );
    await pay(theirs, "theirs", { namespace: "mail" });
    await theirs.stop();
    for (const namespace of ["default", "payouts"])
      expect(await reasonsIn(ours, { namespace })).toEqual(["NOT_STARTED"]);
    expect([await keysIn(ours, { namespace: "payouts" }), await keysIn(ours, { namespace: "mail" })]).toEqual([
      ["ours"],
      [],
    ]);
  });
});

describe("the journal on Redis", SLOW, () => {
  it("goes on after a flush, and its hole outlasts the gap window", async () => {
    const server = await redis();
    const first = await readySidecar(server.url(), JOURNAL);
    await published(first);
    await pay(first, "lost");
    const paidAt = Date.now();
    await server.client().flushall();
    await acceptLoss(first);
    await pay(first, "after");
    await published(first);
    const marks = () => server.client().zrange("onceward:index:namespaces:journal", 0, -1);
    await expect.poll(async () => String(await marks()), POLL).toContain('"lost"');
    await first.stop();
    const later = await readySidecar(server.url(), { ONCEWARD_RETENTION: "1s", ONCEWARD_TOMBSTONE_RETENTION: "1s" });
    await expect.poll(() => gapsOf(later), POLL).toEqual([]);
    await pay(later, "followed");
    const { outcomes, holes } = await readJournal(later);
    expect(outcomes.map(({ address }) => address?.key)).toEqual(["followed", "after"]);
    expect(covers(holes, "LOST", paidAt)).toBe(true);
  });

  it("stores an outcome with its row when it is full, and frees memory after a shorter setting", async () => {
    const server = await redis();
    const sidecar = await readySidecar(server.url(), JOURNAL);
    await published(sidecar);
    await runEffects(sidecar, 1000);
    const address = { key: "running" };
    const { attempt } = await sidecar.call("IdempotencyService/Begin", { address, leaseMs: 300_000 });
    await server.client().config("SET", "maxmemory", "1");
    await sidecar.call("IdempotencyService/Complete", {
      address,
      fencingToken: attempt?.fencingToken ?? "",
      kind: "SUCCEEDED",
    });
    expect(await keysIn(sidecar, { keyContains: "running" })).toEqual(["running"]);
    const paidAt = Date.now();
    await sidecar.stop();
    await expect.poll(Date.now, POLL).toBeGreaterThan(paidAt + 1000);
    await sidecarOn(server.url(), {}, { namespaces: { default: { journal: "1s" } } });
    const client = server.client();
    await expect.poll(() => client.zcard("onceward:index:journal:default"), POLL).toBe(0);
  });

  it("fails a listing while a shard is down, and shows when a new replica could not read the setting", async () => {
    const [a, b] = [await redis(), await redis()];
    const store = `a=${a.url()},b=${b.url()}`;
    const sidecar = await readySidecar(store, JOURNAL);
    const finishedAfterMs = await started(sidecar);
    await a.stop();
    const follower = await sidecarOn(store);
    await expect.poll(follower.readiness, POLL).toMatch(/^200 /);
    const addresses = Array.from({ length: 40 }, (_, n) => ({ key: `k${n}` }));
    const begin = () =>
      follower.call("IdempotencyService/BeginBatch", {
        items: addresses.map((address) => ({ address, attemptId: "one" })),
      });
    const items = (await begin()).items.flatMap(({ response }, n) => {
      const fencingToken = response?.attempt?.fencingToken;
      return fencingToken ? [{ address: addresses[n], fencingToken, kind: "SUCCEEDED" as const }] : [];
    });
    expect(items.length).toBeGreaterThan(0);
    await follower.call("IdempotencyService/CompleteBatch", { items });
    const listing = sidecar.call("AdminService/ListOutcomes", {}, { timeoutMs: 2000 });
    await expect(listing).rejects.toMatchObject({ reason: "STORE_UNAVAILABLE" });
    await a.restart();
    await expect.poll(() => reasonsIn(sidecar, { finishedAfterMs }), POLL).toEqual(["NOT_WRITTEN"]);
  });
});
