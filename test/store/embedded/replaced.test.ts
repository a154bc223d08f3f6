import { mkdir, mkdtemp, readdir, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { subjectOf } from "../../support/subject.ts";

const UNAVAILABLE = { code: "STORE_UNAVAILABLE", shard: "main" };
/** Longest time until the store checks its directory, ms. It does so every second, but the machine may be busy. */
const SOON = { timeout: 20_000 };

describe("an embedded store whose directory is removed or replaced while it serves", () => {
  let parent: string;
  let directory: string;
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), "onceward-replaced-"));
    directory = join(parent, "store");
    harness = await openEmbedded({ directory });
    await subjectOf(harness).start();
  });
  afterEach(async () => {
    await harness.close();
    await rm(parent, { recursive: true, force: true });
  });

  it("detects the change even while idle, stops serving, and reports the reason", async () => {
    await rm(directory, { recursive: true });
    await expect.poll(() => harness.store.status().serving, SOON).toBe(false);
    const { reason, shards, warnings } = harness.store.status();
    expect(reason).toContain(`${directory} was removed or replaced`);
    expect(shards).toMatchObject([{ state: "unavailable", reason }]);
    expect(warnings).toMatchObject([{ code: "DISK_TROUBLE", message: reason }]);
  });

  it("starts no more attempts, and does not create a new database", async () => {
    await rm(directory, { recursive: true });
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(UNAVAILABLE);
    let opened = 0;
    harness.beforeOpen = async () => void opened++;
    await mkdir(directory);
    // This is longer than the store waits before it reopens after a failed write.
    await new Promise((resolve) => setTimeout(resolve, 500));
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(UNAVAILABLE);
    expect(opened).toBe(0);
    expect(await readdir(directory)).toEqual([]);
  });

  it("does not change another store's files that were moved to its path, even when it closes", async () => {
    const other = await openEmbedded({ directory: join(parent, "other") });
    const subject = subjectOf(other);
    await subject.finish((await subject.start()).record.token);
    await other.close();
    await rename(directory, join(parent, "moved"));
    await rename(other.directory, directory);
    const files = await readdir(directory);
    await harness.close(); // would normally flush memory to files
    expect(await readdir(directory)).toEqual(files);
    const again = await openEmbedded({ directory });
    expect(await subjectOf(again, subject.at).state()).toBe("succeeded");
    await again.close();
  });

  it("also stops if only the LOCK file is deleted, because another process could then open it", async () => {
    await rm(join(directory, "LOCK"));
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(UNAVAILABLE);
    expect(harness.store.status().reason).toContain(`${join(directory, "LOCK")} was removed or replaced`);
  });

  it("does not reopen the database after a write that failed because the directory was removed", async () => {
    harness.beforeWrite = async () => {
      await rm(directory, { recursive: true });
      throw new Error("No such file or directory");
    };
    await expect(subjectOf(harness).begin()).rejects.toMatchObject(UNAVAILABLE);
    expect(harness.store.status().reason).toContain("was removed or replaced");
    expect(await readdir(parent)).toEqual([]);
  });
});
