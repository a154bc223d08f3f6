/** The real sidecar and `copy` of 0.4.0 beside format 3. They would take ciphertext for plain text. */
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { treeOf } from "../../contract/tree.ts";
import { backupFile, copy, embedded, POLL, redis } from "../../copy/lab.ts";
import { openClient, refusalOf } from "../../support/grpc.ts";
import { killAll, LONG_TIMEOUTS, spawnSidecar, startProcess } from "../../support/sidecar.ts";
import { countKept, effects } from "../postgres/lab.ts";
import { ready, STORES } from "./lab.ts";

const tree = treeOf({ commit: "7fbd7c81" });
const released = (...args: string[]) => [process.execPath, `${tree?.path}/src/main.ts`, ...args] as const;

async function exitOfReleased(url: string): Promise<number | null> {
  return (await spawnSidecar({ ONCEWARD_STORE: url, ...LONG_TIMEOUTS }, released("serve")).exited).code;
}

afterEach(killAll);

describe.skipIf(tree === undefined)("0.4.0", { timeout: 120_000 }, () => {
  it.each(["redis", "cluster", "postgres"] as const)(
    "blocks the upgrade of %s, and after --force rejects calls even with fail_open",
    async (kind) => {
      const url = await STORES[kind]();
      const store = await ready(url, "file");
      const old = await startProcess({ ONCEWARD_STORE: url, ONCEWARD_FAIL_OPEN: "true" }, released("serve"));
      const client = openClient(old.ready.listen);
      onTestFinished(() => client.close());
      const beginAt = (key: string) => client.begin({ address: { key } });
      const readiness = async () => (await fetch(`http://${old.ready.ops}/readyz`)).status;
      await expect.poll(async () => (await beginAt(`k${Date.now()}`)).attempt?.unguarded, POLL).toBe(false);
      expect((await store.formats.check(3)).oldSidecars).toHaveLength(1);

      await store.formats.upgrade(3);
      for (const key of ["first", "second"]) {
        expect((await refusalOf(beginAt(key))).errorInfo?.reason).toMatch(/SHARD_TABLE_CHANGED|RECORD_TOO_NEW/);
      }
      expect(await readiness()).toBe(503);
    },
  );

  it.each(["embedded", "redis", "postgres"] as const)("exits with 78 on %s in format 3", async (kind) => {
    const url = await STORES[kind]();
    await (await ready(url, "id")).close();
    expect(await exitOfReleased(url)).toBe(78);
  });

  it("cannot restore a backup in format 3, or stamp an empty Redis into which one was merged", async () => {
    const [source, file, server] = [embedded(), backupFile(), await redis()];
    const store = await ready(source, "id");
    await effects(store, "k", 5);
    await store.close();
    await copy(source, file);
    const restore = spawnSidecar({}, released("copy", file, server.url()));
    expect([(await restore.exited).code, await server.client().dbsize()]).toEqual([1, 0]);

    await copy(file, server.url(), "--merge");
    expect(await exitOfReleased(server.url())).toBe(78);
    expect(await countKept(await ready(server.url(), "file"), "k", 5)).toBe(5);
  });
});
