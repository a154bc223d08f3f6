/** Which sidecar serves which format. The stores see only bytes, so nothing is encrypted here. */

import { describe, expect, it } from "vitest";
import { StoreOpenError } from "../../../src/store/port.ts";
import { POLL } from "../../copy/lab.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { untilReady } from "../../support/ready.ts";
import { at, begin, countKept, effects } from "../postgres/lab.ts";
import { commandLine, isReadyWithFailOpen, open, ready, STORES } from "./lab.ts";

const NEEDS_UPGRADE = { neverFailOpen: true, message: expect.stringContaining("onceward upgrade --format 3") };

describe.each(Object.entries(STORES))("%s", (kind, newStore) => {
  const isShared = kind !== "embedded";

  it("gets format 3 from a sidecar with an id, and then needs a key file", async () => {
    const url = await newStore();
    const first = await ready(url, "id");
    await effects(first, "k", 10);
    await new TestQueue(await first.inbox.open()).add("event");
    expect(first.formats.current()).toBe(3);
    await first.close();

    const opening = open(url, "none");
    await expect(opening).rejects.toBeInstanceOf(StoreOpenError);
    await expect(opening).rejects.toThrow("set ONCEWARD_ENCRYPTION_KEYS");
    const reader = await ready(url, "file");
    expect([reader.formats.current(), await countKept(reader, "k", 10)]).toEqual([3, 10]);
  });

  it("keeps format 2 with a key file, and a sidecar with an id writes nothing until it has upgraded it", async () => {
    const url = await newStore();
    const first = await ready(url, "file");
    await effects(first, "k", 10);
    expect(first.formats.current()).toBe(2);
    await first.close();

    const store = await open(url, "id");
    const reasons = () => new Set(store.status().shards.map(({ reason }) => reason.includes("--format 3")));
    await expect.poll(reasons, POLL).toEqual(new Set([true]));
    expect(isReadyWithFailOpen(store)).toBe(false);
    const queue = new TestQueue(await store.inbox.open());
    await expect(begin(store, "new")).rejects.toMatchObject(NEEDS_UPGRADE);
    await expect(queue.add("event")).rejects.toMatchObject(NEEDS_UPGRADE);

    expect(await store.formats.check()).toEqual({ format: 2, oldSidecars: [] });
    await store.formats.upgrade();
    await untilReady(store);
    expect(await store.get(at("new"))).toMatchObject({ kind: "not_found" });
    await queue.add("event");
    expect([store.formats.current(), await countKept(store, "k", 10)]).toEqual([3, 10]);
    await store.formats.upgrade();
    expect((await store.formats.check()).format).toBe(3);
  });

  if (!isShared) return;

  it("lists only the sidecars without a key file, which stop serving after the upgrade", async () => {
    const url = await newStore();
    const [plain, withKeys] = [await ready(url, "none"), await ready(url, "file")];
    await effects(withKeys, "a", 200);
    const listed = async () => (await withKeys.formats.check()).oldSidecars.length;
    expect(await listed()).toBe(kind === "postgres" ? 1 : 0); // there, a sidecar writes when it starts
    await effects(plain, "b", 20);
    expect(await listed()).toBe(kind === "shards" ? 2 : 1);
    const queue = new TestQueue(await plain.inbox.open());

    await withKeys.formats.upgrade();
    const code = kind === "postgres" ? "RECORD_TOO_NEW" : "SHARD_TABLE_CHANGED";
    await expect(begin(plain, "a0")).rejects.toMatchObject({ code });
    await expect(queue.add("event")).rejects.toMatchObject({ code });
    await expect.poll(() => begin(plain, "a0").catch(String), POLL).toContain("set ONCEWARD_ENCRYPTION_KEYS");
    expect(isReadyWithFailOpen(plain)).toBe(false);
    expect(await countKept(withKeys, "b", 20)).toBe(20);
  });
});

it("onceward upgrade selects format 3 only on request, and only with key files", async () => {
  const url = await STORES.redis();
  const plain = await ready(url, "none");
  const store = await open(url, "id");
  const [onceward, withoutKeys] = [await commandLine(store), await commandLine(plain)];
  const output = async (run: typeof onceward, ...args: string[]) => {
    const { code, stdout, stderr } = await run("upgrade", "--yes", ...args);
    return `${code} ${stdout}${stderr}`;
  };
  await effects(plain, "k", 1);
  expect(await output(onceward)).toMatch(/^0 CURRENT.*\nformat +2\n/);
  expect((await onceward("info")).stdout).toContain("2 (onceward upgrade --format 3 raises it to 3)");
  expect(await output(withoutKeys, "--format", "3")).toMatch(/^2 .*set ONCEWARD_ENCRYPTION_KEYS/);
  expect(await output(onceward, "--format", "3")).toMatch(/^1 BLOCKED.*without a key file/);
  await plain.close();
  expect(await output(onceward, "--format", "3")).toMatch(/^0 UPGRADED.*\nformat +3\n/);
  await untilReady(store);
});
