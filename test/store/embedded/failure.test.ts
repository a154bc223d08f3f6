import { stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { monotonicMs } from "../../../src/base/clock.ts";
import { epochMs, fencingToken } from "../../../src/base/units.ts";
import { GroupCommit } from "../../../src/store/embedded/group-commit.ts";
import { RunningRecordCache } from "../../../src/store/embedded/running-cache.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { bodyOf, narrow, subjectOf } from "../../support/subject.ts";

const UNAVAILABLE = { code: "STORE_UNAVAILABLE", shard: "main" };

/** Lets the next write fail as on a full disk, and the following ones succeed. */
function failOnce(harness: EmbeddedHarness): void {
  harness.beforeWrite = async () => {
    harness.beforeWrite = async () => {};
    throw new Error("No space left on device");
  };
}

async function waitUntilServing(harness: EmbeddedHarness): Promise<void> {
  await expect.poll(() => harness.store.status().serving).toBe(true);
}

describe("a failed write", () => {
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    harness = await openEmbedded();
  });
  afterEach(() => harness.close());

  it("fails every call in its batch, including reads of the unwritten data", async () => {
    const subject = subjectOf(harness);
    const other = subjectOf(harness);
    failOnce(harness);
    const calls = [subject.begin(), subject.begin(), subject.get(), subject.complete(1n), other.begin()];
    const told = await Promise.allSettled(calls);
    expect(told.map(({ status }) => status)).toEqual(calls.map(() => "rejected"));
    for (const call of calls) await expect(call).rejects.toMatchObject(UNAVAILABLE);
  });

  it("also fails the calls that are queued behind it, because they may depend on its data", async () => {
    const [subject, other] = [subjectOf(harness), subjectOf(harness)];
    const { promise, reject } = Promise.withResolvers<void>();
    harness.beforeWrite = () => promise;
    const first = subject.begin();
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    const behind = [subject.begin(), other.begin()];
    harness.beforeWrite = async () => {};
    reject(new Error("Input/output error"));
    for (const call of [first, ...behind]) await expect(call).rejects.toMatchObject(UNAVAILABLE);
  });

  it("makes the store unavailable, with a reason, until the database is reopened", async () => {
    const subject = subjectOf(harness);
    failOnce(harness);
    await expect(subject.begin()).rejects.toMatchObject({ ...UNAVAILABLE, isNotStored: false });
    await expect(subject.begin()).rejects.toMatchObject({ ...UNAVAILABLE, isNotStored: true });
    const status = harness.store.status();
    expect(status).toMatchObject({ serving: false, shards: [{ state: "unavailable" }] });
    expect(status.reason).toContain("the disk is full: free at least 2 MiB");
    expect(status.warnings).toEqual([
      { code: "DISK_TROUBLE", message: status.reason, since: epochMs(Math.floor(harness.nowUs() / 1000)) },
    ]);
    await expect(subject.get()).rejects.toMatchObject(UNAVAILABLE);
    await expect(harness.store.list(listQuery(subject.at.namespace))).rejects.toMatchObject(UNAVAILABLE);
    await waitUntilServing(harness);
    expect(harness.store.status()).toMatchObject({ reason: "", warnings: [], shards: [{ state: "serving" }] });
  });

  it("stores nothing, and loses no acknowledged record", async () => {
    const [kept, lost] = [subjectOf(harness), subjectOf(harness)];
    const { record } = await kept.start();
    await kept.finish(record.token);
    failOnce(harness);
    await expect(lost.begin()).rejects.toMatchObject(UNAVAILABLE);
    await waitUntilServing(harness);
    expect(await lost.get()).toEqual({ kind: "not_found" });
    expect(bodyOf(narrow("replay", await kept.begin()))).toBe("done");
  });

  it("can be retried, and the retry gets a higher token than the failed Begin had", async () => {
    const subject = subjectOf(harness);
    const { record: before } = await subjectOf(harness).start();
    failOnce(harness);
    await expect(subject.begin({ attemptId: "one" })).rejects.toMatchObject(UNAVAILABLE);
    await waitUntilServing(harness);
    const { record, resumed } = await subject.start({ attemptId: "one" });
    expect(resumed).toBe(false);
    // Even if no caller received the token of the failed attempt, it is not used again.
    expect(record.token).toBeGreaterThan(before.token + 1n);
  });

  it("may still reach the disk, and then a retry with the same attempt id resumes that attempt", async () => {
    const subject = subjectOf(harness);
    harness.beforeWrite = async (writes) => {
      harness.beforeWrite = async () => {};
      await harness.tamper(writes);
      throw new Error("Input/output error");
    };
    await expect(subject.begin({ attemptId: "one" })).rejects.toMatchObject(UNAVAILABLE);
    await waitUntilServing(harness);
    expect((await subject.start({ attemptId: "one" })).resumed).toBe(true);
  });

  it("makes the store try to reopen the database until that succeeds", async () => {
    const subject = subjectOf(harness);
    let tries = 0;
    harness.beforeOpen = async () => {
      if (++tries < 3) throw new Error("Read-only file system");
    };
    failOnce(harness);
    await expect(subject.begin()).rejects.toMatchObject(UNAVAILABLE);
    await expect.poll(() => harness.store.status().reason).toContain("the file system is read-only");
    await expect(subject.begin()).rejects.toMatchObject(UNAVAILABLE);
    await waitUntilServing(harness);
    expect(tries).toBe(3);
    expect((await subject.start()).record.attempts).toBe(1);
  });

  it("is reported with advice on how to fix it, also while the database cannot be reopened", async () => {
    const fail = () => Promise.reject(new Error("ENOTDIR: not a directory"));
    Object.assign(harness, { beforeWrite: fail, beforeOpen: fail });
    const remedy = "part of the path is a file (ENOTDIR): remove it, or set ONCEWARD_STORE to another directory";
    const told = { message: `the embedded store cannot serve: ${remedy}` };
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(told);
    await expect.poll(() => harness.store.status().reason).toBe(`cannot reopen the database: ${remedy}`);
    const still = { message: `the embedded store cannot serve: cannot reopen the database: ${remedy}` };
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(still);
    harness.beforeOpen = async () => {};
  });

  it("does not prevent the store from closing", async () => {
    harness.beforeOpen = async () => {
      throw new Error("Read-only file system");
    };
    failOnce(harness);
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(UNAVAILABLE);
    await harness.store.close();
    expect(harness.store.status().serving).toBe(false);
  });
});

describe("closing the store", () => {
  it("flushes LevelDB's memtable to disk unless the disk has failed", async () => {
    const [healthy, failing] = [await openEmbedded(), await openEmbedded()];
    for (const { store } of [healthy, failing]) await subjectOf({ ...healthy, store }).start();
    failOnce(failing);
    failing.beforeOpen = async () => {
      throw new Error("Input/output error");
    };
    await expect(subjectOf(failing).begin()).rejects.toMatchObject(UNAVAILABLE);
    for (const harness of [healthy, failing]) await harness.close();
    expect([healthy.flushes(), failing.flushes()]).toEqual([1, 0]);
  });
});

describe("a write that does not finish", () => {
  it("is given more time if the process itself was paused", async () => {
    const failures: unknown[] = [];
    const commit = new GroupCommit({
      running: new RunningRecordCache(),
      write: async () => void (await stat(tmpdir())),
      onFailure: (cause) => failures.push(cause),
      toError: (cause) => new Error("unknown", { cause }),
      writeMsMax: 80,
    });
    const { done } = commit.add({ id: "a", entry: undefined, writes: [], lastToken: fencingToken(1n) });
    await new Promise((resolve) => setImmediate(resolve));
    for (const end = monotonicMs() + 400; monotonicMs() < end;);
    await done;
    expect(failures).toEqual([]);
  });

  it("fails after the timeout, and nothing changes if the write finishes later", async () => {
    const failures: unknown[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    const commit = new GroupCommit({
      running: new RunningRecordCache(),
      write: () => promise,
      onFailure: (cause) => failures.push(cause),
      toError: (cause) => new Error("unknown", { cause }),
      writeMsMax: 10,
    });
    const { done } = commit.add({ id: "a", entry: undefined, writes: [], lastToken: fencingToken(1n) });
    await expect(done).rejects.toThrow("unknown");
    expect(failures).toHaveLength(1);
    expect(commit.pending("a")).toBeUndefined();
    resolve();
    await promise;
    expect(failures).toHaveLength(1);
  });
});

function listQuery(namespace: string) {
  return { namespace, states: new Set<never>(), olderThan: 0 as never, limit: 1, cursor: "" };
}
