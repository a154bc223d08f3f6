/** What only the embedded inbox does. test/conformance/inbox has what both stores do. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { chunkCount } from "../../../src/domain/inbox/event.ts";
import { RESERVED_BYTES, readFreeBytes } from "../../../src/store/embedded/inbox/free-space.ts";
import { openEmbeddedStore } from "../../../src/store/embedded/open.ts";
import { StoreOpenError } from "../../../src/store/port.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { openEmbeddedInbox } from "../../support/inbox-harness.ts";
import { bodyOf, numbered, TestQueue } from "../../support/inbox-queue.ts";
import { live, SOON } from "../../support/redis-lab.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { subjectOf } from "../../support/subject.ts";

// An event has one "entry" for each target that it must still be delivered to. A dead entry is a dead letter. The
// "reserve" is the free disk space that the inbox leaves for records. An operator accepts a data loss by creating a
// file named accept-loss. The list "line" has the entries that are not dead.

const LOAD_SCRIPT = fileURLToPath(new URL("../../support/inbox-load.ts", import.meta.url));
const UNAVAILABLE = { code: "STORE_UNAVAILABLE" };

function newDirectory(): string {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  return path;
}

async function open(directory = newDirectory()) {
  const harness = await openEmbeddedInbox({ directory });
  onTestFinished(harness.close);
  return { ...harness, queue: new TestQueue(harness.inbox, { namespace: "crash" }) };
}

/** Opens the store, but not its inbox. */
async function openStore(directory: string) {
  const store = await openEmbeddedStore({ directory, clock: systemClock, logger: silentLogger });
  onTestFinished(() => store.close());
  return store;
}

describe("the embedded inbox", () => {
  it("creates its directory only for a sidecar that uses the inbox", async () => {
    const directory = newDirectory();
    const { inbox } = await openStore(directory);
    expect([await inbox.find(), await inbox.hasSource({ namespace: "a", source: "b" })]).toEqual([undefined, false]);
    expect(existsSync(join(directory, "inbox"))).toBe(false);
    expect(await inbox.open()).toBe(await inbox.find());
    expect(statSync(join(directory, "inbox")).mode & 0o777).toBe(0o700);
  });

  it("keeps events, dead entries and counts after a restart, and requeues each stream's first entry", async () => {
    const before = await open();
    await before.queue.addAll(["delivered", "dead", "parked"]);
    await before.queue.addAll(numbered(1500), { stream: "s" });
    await before.queue.claim();
    await before.queue.report("done", "delivered");
    for (const kind of ["dead", "parked"] as const) await before.queue.report(kind, kind);
    const status = await before.queue.status();
    await before.close();
    const { queue } = await open(before.directory);
    expect(await queue.status()).toMatchObject({ ...status, queues: [{ waiting: 1501, parked: 0, dead: 1 }] });
    expect([await queue.claim(), await queue.list("dead")]).toEqual([["parked", "e00000"], ["dead"]]);
    await queue.add("new");
    expect((await queue.head("new")).position.arrival).toBe(1504);
  });

  it("keeps every acknowledged change through SIGKILL, and no part of an unfinished upload", async () => {
    const directory = newDirectory();
    const printed = { accepted: [] as string[], done: [] as string[] };
    for (const round of [1, 2, 3]) {
      const child = spawn(process.execPath, [LOAD_SCRIPT, directory, String(round)], {
        stdio: ["ignore", "pipe", "inherit"],
      });
      const closed = once(child, "close");
      let lines = 0;
      for await (const line of createInterface({ input: child.stdout })) {
        const [change, key = "", end] = line.split(" ");
        if (end === ".") printed[change === "done" ? "done" : "accepted"].push(key);
        if (++lines === 17 * round) child.kill("SIGKILL");
      }
      expect(await closed).toEqual([null, "SIGKILL"]);
    }
    const { queue, store, chunkCount: storedChunks } = await open(directory);
    const stored = await queue.events();
    expect(await queue.with({ target: "audit" }).list("line")).toEqual(stored);
    expect(stored).toEqual(expect.arrayContaining(printed.accepted));
    expect((await queue.list("line")).filter((key) => printed.done.includes(key))).toEqual([]);
    for (const key of stored) expect((await queue.body(key)).equals(bodyOf(key))).toBe(true);
    expect(await storedChunks()).toBe(stored.reduce((sum, key) => sum + chunkCount(bodyOf(key).length), 0));
    expect(store.status().gaps).toEqual([]);
  });
});

describe("the embedded inbox with missing or corrupt files", () => {
  /** A copy of a running store, as a crash would leave it, and the path of a file in its inbox. */
  async function crashed(file: RegExp) {
    const { queue, directory: original } = await open();
    for (const key of numbered(10)) await queue.add(key, { body: Buffer.alloc(10_000) });
    const directory = newDirectory();
    // Closing any descriptor of LOCK would release the lock of the running store.
    cpSync(original, directory, { recursive: true, filter: (path) => !path.endsWith("LOCK") });
    const name = readdirSync(join(directory, "inbox")).find((one) => file.test(one));
    return { directory, path: join(directory, "inbox", name ?? "") };
  }

  it.each([/CURRENT/, /MANIFEST/, /\.log$/])("does not open without the LevelDB file %s", async (file) => {
    const { directory, path } = await crashed(file);
    rmSync(path);
    const { inbox } = await openStore(directory);
    await expect(inbox.open()).rejects.toThrow(StoreOpenError);
    const message = expect.stringContaining(`${join(directory, "inbox")} is corrupt`);
    await expect(inbox.find()).rejects.toMatchObject({ ...UNAVAILABLE, message });
  });

  it("waits until the loss of a corrupt log is accepted, and reports it as a gap window", async () => {
    const { directory, path } = await crashed(/\.log$/);
    writeFileSync(path, readFileSync(path).fill(7, 40_000, 40_100));
    const store = await openStore(directory);
    await expect(store.inbox.open()).rejects.toThrow(join(directory, "inbox", "accept-loss"));
    writeFileSync(join(directory, "inbox", "accept-loss"), "");
    const queue = new TestQueue(await store.inbox.open(), { namespace: "crash" });
    const { acceptedAt } = await queue.head("e00002");
    const { serving, warnings, gaps } = store.status();
    expect([serving, warnings]).toMatchObject([
      true,
      [{ code: "DATA_LOST", message: expect.stringMatching(/^inbox/) }],
    ]);
    expect(gaps[0]?.from).toBeGreaterThanOrEqual(acceptedAt);
    const survivors = await queue.drain();
    expect(survivors).not.toContain("e00003");
    for (const key of survivors) expect(await queue.body(key)).toHaveLength(10_000);
    await queue.trim({ keepMs: 0 });
    expect(await queue.status()).toMatchObject({ backlogBytes: 0, backlogEntries: 0, keptBytes: 0 });
  });
});

describe("the embedded inbox on a full or failing disk", () => {
  it("reads the free space of a real directory", () => {
    expect(readFreeBytes(newDirectory())).toSatisfy((bytes: number) => bytes > 0 && bytes < Infinity);
  });

  it("rejects events that would leave less than the reserve, while Begin is still served", async () => {
    const { queue, disk, advance, store } = await open();
    disk.freeBytes = RESERVED_BYTES + 1.5 * bodyOf("large").length;
    const add = (key: string) => queue.add(key, { body: bodyOf(key) });
    expect([await add("large-1"), await add("large-2"), await add("small")]).toEqual(["accepted", "disk", "accepted"]);
    disk.freeBytes = RESERVED_BYTES - 1;
    await advance(1000);
    expect([await add("other"), await add("small"), (await queue.status())?.shortage]).toEqual([
      "disk",
      "duplicate",
      "disk",
    ]);
    await subjectOf(live(store)).start();
    disk.freeBytes = Infinity;
    await advance(1000);
    expect(await add("other")).toBe("accepted");
  });

  it("deletes delivered events when free space is below the reserve, and keeps undelivered events", async () => {
    const before = await open();
    await before.queue.add("large", { body: bodyOf("large") });
    await before.queue.drain();
    await before.queue.add("waiting");
    await before.close();
    const { queue, disk, directory } = await open(before.directory);
    disk.freeBytes = RESERVED_BYTES - 1;
    expect((await queue.trim({})).deleted).toBe(1);
    await expect.poll(() => disk.compactions, SOON).toBe(1);
    // Only now, because LevelDB keeps the files that an open iterator reads.
    expect(await queue.events()).toEqual(["waiting"]);
    const sizes = readdirSync(join(directory, "inbox")).map((name) => statSync(join(directory, "inbox", name)).size);
    expect(Math.max(...sizes)).toBeLessThan(bodyOf("large").length / 10);
  });

  it("is not ready after a failed write, and recovers with exactly the acknowledged events", async () => {
    const { queue, disk, store, chunkCount: storedChunks } = await open();
    await queue.addAll(["a", "b"]);
    await queue.claim();
    disk.beforeWrite = () => Promise.reject(new Error("IO error: No space left on device"));
    const diskFull = { ...UNAVAILABLE, message: expect.stringContaining("the disk is full") };
    await expect(queue.add("large", { body: bodyOf("large") })).rejects.toMatchObject(diskFull);
    await expect(queue.report("done", "a")).rejects.toMatchObject(UNAVAILABLE);
    expect(store.status()).toMatchObject({ serving: false, reason: diskFull.message });
    await subjectOf(live(store)).start();
    disk.beforeWrite = () => {};
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect([await queue.drain(), await storedChunks()]).toEqual([["a", "b"], 2]);
    expect(await queue.add("large", { body: bodyOf("large") })).toBe("accepted");
  });

  it("rejects a large event whose file cannot be written, and keeps accepting others", async () => {
    const { queue, directory } = await open();
    rmSync(join(directory, "inbox", "payloads"), { recursive: true });
    await expect(queue.add("large", { body: bodyOf("large") })).rejects.toMatchObject(UNAVAILABLE);
    expect([await queue.add("small"), await queue.events()]).toEqual(["accepted", ["small"]]);
  });

  it("does not acknowledge a duplicate of an event whose write fails", async () => {
    const { queue, disk, store } = await open();
    disk.beforeWrite = () => Promise.reject(new Error("IO error"));
    const outcomes = await Promise.allSettled([queue.add("a"), queue.add("a"), queue.step()]);
    expect(outcomes.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"]);
    disk.beforeWrite = () => {};
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect([await queue.status(), await queue.add("a")]).toEqual([undefined, "accepted"]);
  });
});
