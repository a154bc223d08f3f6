/** Backups, moves and merges keep the journal and its holes. */
import { describe, expect, it } from "vitest";
import { openSource, openTarget } from "../../src/app/copy-sides.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { isJournalIndex } from "../../src/domain/operator/journal.ts";
import { copyStore } from "../../src/store/copy/copy.ts";
import {
  acceptLoss,
  backupFile,
  copy,
  DEPS,
  embedded,
  OPTIONS,
  POLL,
  readySidecar,
  redis,
  runEffects,
  type Sidecar,
} from "../copy/lab.ts";
import { ALL_STORES, JOURNAL, keysIn, pay, published, reasonsIn, SHARED_STORES, STORES, started } from "./lab.ts";
import { readJournal } from "./read.ts";

const SLOW = { timeout: 180_000 };

async function amend({ call }: Sidecar, key: string, fencingToken: string): Promise<void> {
  const request = { address: { key }, fencingToken, amend: true, result: { body: "returned" } };
  expect(await call("AdminService/Resolve", { ...request, resolution: "FAILED" })).toEqual({ outcome: "RESOLVED" });
}

async function stateOf({ call }: Sidecar, key: string): Promise<string> {
  const { record } = await call("IdempotencyService/Begin", { address: { key } });
  return `${record?.state} ${record?.result?.body}`;
}

describe.each(SHARED_STORES)("a move from the store %s", SLOW, (name) => {
  it("copies the journal before the pause, and later only its new rows", async () => {
    const [from, to] = [await STORES[name](), await STORES[name === "postgres" ? "shards" : "postgres"]()];
    const old = await readySidecar(from, JOURNAL);
    await published(old);
    const token = await pay(old, "amended");
    await runEffects(old, 3000);
    await copy(from, to);
    await pay(old, "a key with spaces\u2028");
    await amend(old, "amended", token);
    const before = await readJournal(old);
    const source = await openSource(parseStore(from), DEPS, false);
    const target = await openTarget(parseStore(to), DEPS);
    let rows = 0;
    const write = target.write.bind(target);
    target.write = (items) => {
      rows += items.filter((item) => item.kind === "row" && isJournalIndex(item.index)).length;
      return write(items);
    };
    await copyStore(source, target, OPTIONS);
    await Promise.all([source.close(), target.close()]);
    expect(rows).toBe(2);
    const next = await readySidecar(to);
    expect(await readJournal(next)).toEqual(before);
    await pay(next, "followed");
    expect(await keysIn(next)).toHaveLength(3003);
  });
});

describe.each(ALL_STORES)("the journal of the store %s", SLOW, (name) => {
  it("is restored from a backup, with a hole for the time after it", async () => {
    const [from, file, to] = [await STORES[name](), backupFile(), await STORES[name]()];
    const old = await readySidecar(from, JOURNAL);
    await published(old);
    await runEffects(old, 300);
    const { outcomes } = await readJournal(old);
    await old.stop();
    await copy(from, file);
    await copy(file, to);
    // The gap window has expired before the first sidecar starts.
    const restoredAt = Date.now();
    await expect.poll(Date.now, POLL).toBeGreaterThan(restoredAt + 1000);
    const next = await readySidecar(to, { ONCEWARD_RETENTION: "1s", ONCEWARD_TOMBSTONE_RETENTION: "1s" });
    expect((await readJournal(next)).outcomes).toEqual(outcomes);
    expect(await reasonsIn(next)).toEqual(expect.arrayContaining(["NOT_STARTED", "LOST"]));
  });

  it("keeps an amendment in a merge with an older and a newer backup, and gains no hole", async () => {
    const [from, older, newer, to] = [await STORES[name](), backupFile(), backupFile(), await STORES[name]()];
    const first = await readySidecar(from, JOURNAL);
    await started(first);
    const token = await pay(first, "po-1");
    // A backup ends at the last write of its idlest shard.
    await runEffects(first, 100);
    await first.stop();
    await copy(from, older);
    const second = await readySidecar(from);
    await amend(second, "po-1", token);
    const amendedAt = Date.now();
    await second.stop();
    await copy(from, newer);
    await copy(older, to);
    const reports = [
      await copy(newer, to, "--merge"),
      await copy(older, to, "--merge"),
      await copy(older, from, "--merge"),
    ];
    expect(reports).toMatchObject([1, 0, 0].map((records) => ({ added: { records }, ranAgainCount: 0 })));
    for (const store of [to, from]) {
      const sidecar = await readySidecar(store);
      expect(await stateOf(sidecar, "po-1")).toBe("FAILED returned");
      expect((await readJournal(sidecar, { keyContains: "po-" })).outcomes).toMatchObject([
        { state: "FAILED", ending: "AMENDED" },
      ]);
      if (store === from) expect(await reasonsIn(sidecar, { finishedBeforeMs: amendedAt })).toEqual(["NOT_STARTED"]);
    }
  });

  it("gets a hole for the records of a merged store without a journal", async () => {
    const [from, to] = [embedded(), await STORES[name]()];
    const [other, sidecar] = [await readySidecar(from), await readySidecar(to, JOURNAL)];
    const finishedAfterMs = await started(sidecar);
    await runEffects(other, 5);
    const paidAt = Date.now();
    await other.stop();
    await copy(from, name === "embedded" ? `sidecar:${sidecar.address}` : to, "--merge");
    expect(await readJournal(sidecar, { finishedAfterMs })).toMatchObject({
      outcomes: [],
      holes: [{ reason: "NOT_WRITTEN" }],
    });
    expect(await reasonsIn(sidecar, { finishedAfterMs: paidAt + 2 })).toEqual([]);
  });

  it("does not take the setting or the coverage of a merged store for its own records", async () => {
    const [from, to] = [embedded(), await STORES[name]()];
    const [sidecar, other] = [await readySidecar(to), await readySidecar(from, JOURNAL)];
    const finishedAfterMs = await started(other);
    await pay(sidecar, "without a row");
    await pay(other, "with a row");
    await other.stop();
    await sidecar.stop();
    await copy(from, to, "--merge");
    const next = await readySidecar(to);
    await pay(next, "still without a row");
    expect(await keysIn(next)).toEqual(["with a row"]);
    expect(await reasonsIn(next, { finishedAfterMs, finishedBeforeMs: finishedAfterMs + 1 })).toEqual(["NOT_STARTED"]);
  });
});

it("a backup that is merged after a flush closes the journal's hole up to its end", SLOW, async () => {
  const [server, file] = [await redis(), backupFile()];
  const sidecar = await readySidecar(server.url(), JOURNAL);
  const finishedAfterMs = await started(sidecar);
  await pay(sidecar, "saved");
  const finishedBeforeMs = Date.now() + 1;
  await expect.poll(Date.now, POLL).toBeGreaterThan(finishedBeforeMs);
  await pay(sidecar, "last");
  await copy(server.url(), file);
  await pay(sidecar, "lost");
  await server.client().flushall();
  await acceptLoss(sidecar);
  await pay(sidecar, "after");
  await copy(file, server.url(), "--merge");
  await expect.poll(() => reasonsIn(sidecar, { finishedAfterMs, finishedBeforeMs }), POLL).toEqual([]);
  expect(await keysIn(sidecar)).toEqual(["after", "last", "saved"]);
  expect(await reasonsIn(sidecar, { finishedAfterMs })).toContain("LOST");
});
