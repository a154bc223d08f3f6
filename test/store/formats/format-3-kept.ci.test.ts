/** Data in format 3 never ends up in a store or backup of a lower format, which sidecars without keys would serve. */

import { rmSync, symlinkSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { openMergeTarget, openSource, openTarget } from "../../../src/app/copy-sides.ts";
import { parseStore } from "../../../src/config/store-setting.ts";
import { abortCopy, copyStore } from "../../../src/store/copy/copy.ts";
import { noCounts } from "../../../src/store/copy/items.ts";
import { mergeStore } from "../../../src/store/copy/merge/merge.ts";
import type { CopySource, MergeTarget } from "../../../src/store/copy/port.ts";
import { FORMAT_KEY, LAYOUT_KEY } from "../../../src/store/embedded/keys.ts";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { GENERATION_KEY, HEADER_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { backupFile, copy, DEPS, embedded, folder, OPTIONS, POLL, redis } from "../../copy/lab.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { untilReady } from "../../support/ready.ts";
import { acceptLoss } from "../../support/redis-lab.ts";
import { begin, countKept, effect, effects, owned, server as postgres } from "../postgres/lab.ts";
import { open, ready, STORES } from "./lab.ts";

const NEEDS_KEYS = "set ONCEWARD_ENCRYPTION_KEYS";
const STRICT = { ONCEWARD_STRICT: "true" };

/** Fills a store with the effects k0 to k4 and one event. */
async function filled(url: string, keys: "file" | "id"): Promise<string> {
  const store = await ready(url, keys);
  await effects(store, "k", 5);
  await new TestQueue(await store.inbox.open()).add("event");
  await store.close();
  return url;
}

async function expectFormat3(url: string): Promise<void> {
  await expect(open(url, "none")).rejects.toThrow(NEEDS_KEYS);
  const store = await ready(url, "id");
  expect(await countKept(store, "k", 5)).toBe(5);
  await store.close();
}

async function upgrade(url: string): Promise<void> {
  const store = await ready(url, "file");
  await store.formats.upgrade();
  await store.close();
}

/** Like `onceward copy`, in this process. `onOpened` runs after the source has been opened. */
async function run(from: string, to: string, how: "finish" | "start" | "abort", onOpened = async () => {}) {
  const [source, target] = [await openSource(parseStore(from), DEPS, false), await openTarget(parseStore(to), DEPS)];
  try {
    await onOpened();
    if (how === "abort") await abortCopy(source, target);
    else await copyStore(source, target, { ...OPTIONS, finish: how === "finish" });
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}

async function merge(from: string, to: string, onOpened = async (_source: CopySource, _target: MergeTarget) => {}) {
  const source = await openSource(parseStore(from), DEPS, true);
  const target = await openMergeTarget(parseStore(to), DEPS);
  try {
    await onOpened(source, target);
    await mergeStore(source, target, { ...OPTIONS, finish: false, check: false, added: noCounts() });
  } finally {
    await Promise.all([source.close(), target.close()]);
  }
}

describe("copies", { timeout: 120_000 }, () => {
  it("carry format 3 through a move to each kind of store, a backup and a restore", async () => {
    let from = await filled(embedded(), "id");
    for (const kind of ["shards", "postgres", "cluster", "embedded"] as const) {
      const to = await STORES[kind]();
      await run(from, to, "finish");
      await expectFormat3(to);
      from = to;
    }
    const [file, restored] = [backupFile(), await STORES.redis()];
    await copy(from, file);
    await copy(file, restored);
    await expectFormat3(restored);
  });

  it("restore format 3 when a stopped source is reopened", async () => {
    const from = await filled(await STORES.shards(), "id");
    const to = embedded();
    await run(from, to, "start");
    const source = await openSource(parseStore(from), DEPS, false);
    await source.freeze();
    await source.close();
    await run(from, to, "abort");
    await expectFormat3(from);
  });

  it.each(["redis", "postgres"] as const)("follow an upgrade of a %s source", async (kind) => {
    const from = await filled(await STORES[kind](), "file");
    const [to, other] = [embedded(), await STORES.redis()];
    const reader = await ready(other, "none");
    await run(from, to, "start");
    const whileMerging = () => merge(from, other, () => upgrade(from));
    await expect(run(from, to, "finish", () => expect(whileMerging()).rejects.toThrow("format of"))).rejects.toThrow(
      "has changed",
    );
    expect(await countKept(reader, "k", 5)).toBe(0);
    await run(from, to, "finish");
    await expectFormat3(to);
  });
});

describe("a merge of format 3", { timeout: 120_000 }, () => {
  it.each(["embedded", "redis", "postgres"] as const)("is rejected by %s in format 2", async (kind) => {
    const [from, to] = [await filled(embedded(), "id"), await STORES[kind]()];
    await (await ready(to, "none")).close();
    await expect(merge(from, to)).rejects.toThrow('run "onceward upgrade --format 3" first');
    await upgrade(to);
    await merge(from, to);
    await expectFormat3(to);
  });

  it.each(["shards", "cluster", "postgres"] as const)(
    "marks an empty store (%s), so that a sidecar with only a key file does not give it format 2",
    async (kind) => {
      const [from, to] = [await filled(embedded(), "id"), await STORES[kind]()];
      await merge(from, to);
      await expect(open(to, "none")).rejects.toThrow(NEEDS_KEYS);
      const store = await ready(to, "file");
      expect([store.formats.current(), await countKept(store, "k", 5)]).toEqual([3, 5]);
    },
  );

  it.each(["flushed", "back at format 2"])("precedes accept-loss in a strict Redis that is %s", async (loss) => {
    const from = await filled(embedded(), "id");
    const server = await redis({ args: ["--appendonly", "yes"] });
    if (loss !== "flushed") {
      await (await ready(server.url(), "none")).close();
      await server.client().del(HEADER_KEY); // as a strict sidecar does when it finds writes missing
    }
    await merge(from, server.url());
    await expect(open(server.url(), "none")).rejects.toThrow(NEEDS_KEYS);
    const store = await open(server.url(), "file", STRICT);
    await expect.poll(() => store.lossConfirmation?.waiting(), POLL).toHaveLength(1);
    await expect(begin(store, "k0")).rejects.toThrow("accept-loss");
    await store.lossConfirmation?.accept(["main"]);
    await untilReady(store);
    expect([store.formats.current(), (await begin(store, "k0")).kind]).toEqual([3, "replay"]);
  });

  it.each(["redis", "postgres"] as const)("stops if a sidecar gives an empty %s format 2 first", async (kind) => {
    const [from, to] = [await filled(embedded(), "id"), await STORES[kind]()];
    const claim = async () => (await ready(to, "none")).close();
    await expect(merge(from, to, claim)).rejects.toThrow("has changed during this command");
    expect(await countKept(await ready(to, "none"), "k", 5)).toBe(0);
  });

  it("writes nothing more after Redis was flushed", async () => {
    const [from, server] = [await filled(embedded(), "id"), await redis()];
    const flushBeforeRecords = async (_source: CopySource, target: MergeTarget) => {
      const swap = target.swap.bind(target);
      target.swap = async (swaps) => (await server.client().flushall()) && swap(swaps);
    };
    await expect(merge(from, server.url(), flushBeforeRecords)).rejects.toThrow("has changed during this command");
    expect(await server.client().dbsize()).toBe(0);
  });
});

describe("after a loss", { timeout: 120_000 }, () => {
  it("a sidecar that has served format 3 gives it to a flushed Redis", async () => {
    const server = await redis();
    const store = await ready(await filled(server.url(), "id"), "file");
    await server.client().flushall();
    await expect(begin(store, "new")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await acceptLoss(store);
    expect(await begin(store, "new")).toMatchObject({ kind: "started" });
    await expect(open(server.url(), "none")).rejects.toThrow(NEEDS_KEYS);
  });

  it("a sidecar with an id writes nothing while another one has given a flushed Redis format 2", async () => {
    const server = await redis();
    const store = await ready(server.url(), "id");
    const queue = new TestQueue(await store.inbox.open());
    await server.client().flushall();
    const plain = await ready(server.url(), "none");
    const rejected = { status: "rejected", reason: { neverFailOpen: true } };
    expect(await Promise.allSettled([begin(store, "new"), queue.add("event")])).toMatchObject([rejected, rejected]);
    // Only the event's upload is there. No event refers to it, and it expires.
    const [upload = "", ...others] = await server.client().keys("{ow*");
    expect([upload, others]).toEqual([expect.stringMatching(/:p[\w-]{22}0$/), []]);
    expect(await server.client().pttl(upload)).toBeGreaterThan(0);

    await acceptLoss(store);
    await untilReady(store);
    await effect(store, "new");
    await expect(begin(plain, "new")).rejects.toMatchObject({ code: "SHARD_TABLE_CHANGED" });
  });

  it("a sidecar repeats the upgrade that a PostgreSQL failover has lost", async () => {
    const primary = await postgres();
    const database = await primary.newDatabase();
    await filled(primary.url(database), "file");
    const replica = owned(await primary.baseBackup());
    const name = join(folder(), "primary");
    symlinkSync(primary.folder, name);
    const url = primary.url(database).replace(encodeURIComponent(primary.folder), encodeURIComponent(name));
    const store = await ready(url, "file");
    await store.formats.upgrade();
    await Promise.all([primary.stop(), replica.resume()]);
    const versions = () => replica.sql("SELECT version FROM onceward.meta", database);
    expect(await versions()).toEqual([{ version: 1 }]);
    rmSync(name);
    symlinkSync(replica.folder, name);
    await expect.poll(versions, POLL).toEqual([{ version: 2 }]);
  });

  it("a sidecar repeats the upgrade that a Redis failover has lost", async () => {
    const server = await redis();
    const store = await ready(await filled(server.url(), "file"), "file");
    const client = server.client();
    const [header, marker] = await Promise.all([client.getBuffer(HEADER_KEY), client.get(GENERATION_KEY)]);
    await store.formats.upgrade();
    await client.mset(HEADER_KEY, header ?? "", GENERATION_KEY, marker ?? "");
    await client.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
    await expect.poll(() => client.get(GENERATION_KEY), POLL).toContain('"format":3');
    await expectFormat3(server.url());
  });

  it("an embedded store keeps format 3 without its layout key, and with only its inbox", async () => {
    const url = await filled(embedded(), "id");
    const directory = url.slice("embedded:".length);
    const database = await openDatabase(directory, { create: false });
    await database.write([{ key: LAYOUT_KEY, value: undefined }]);
    await database.close();
    await expectFormat3(url);

    for (const name of await readdir(directory))
      if (name !== "inbox") rmSync(join(directory, name), { recursive: true });
    await expect((await ready(url, "none")).inbox.open()).rejects.toThrow(NEEDS_KEYS);
  });
});

it("format 3 is marked with these bytes, which later versions must keep reading", async () => {
  const [server, url] = [await redis(), await filled(embedded(), "id")];
  await filled(server.url(), "id");
  const stamp = (await server.client().getrangeBuffer(HEADER_KEY, 0, 15)).toString("hex");
  expect(stamp).toBe("5e2a84b0319baebb41efca7b2a3c4dbb");
  const marker = JSON.parse((await server.client().get(GENERATION_KEY)) ?? "");
  expect(marker).toMatchObject({ stamp, format: 3, table: ["format 3 (update onceward)"], shards: ["main"] });
  const database = await openDatabase(url.slice("embedded:".length), { create: false });
  onTestFinished(() => database.close());
  expect([LAYOUT_KEY, FORMAT_KEY].map((key) => `${key} ${database.read(key)}`)).toEqual(["mlayout 4", "mformat 3"]);
});
