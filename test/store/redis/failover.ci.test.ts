import { cp } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { locationOf } from "../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { recordKey } from "../../../src/store/redis/scripts/keys.ts";
import { address } from "../../support/commands.ts";
import { ACCEPTS_LAG, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// A strict sidecar stops serving after a data loss until an operator accepts the loss. A gap window is a period
// for which the store may have lost records. Each opened store stands for one sidecar, and connects through a proxy
// that the test can point at another server.

const lab = redisLab();

const start = (store: IdempotencyStore, at = address()) => subjectOf(live(store), at).start();

const open = (where: Parameters<typeof main>[0], strict?: boolean) => lab.open(main(where), { ...ACCEPTS_LAG, strict });

const NO_SYNC_DELAY = ["--repl-diskless-sync-delay", "0"];

/** A master and a fully synced replica. */
async function masterAndReplica() {
  const first = await lab.server({ tcp: true, args: [...NO_SYNC_DELAY, ...AOF_ALWAYS] });
  const second = await lab.server({
    tcp: true,
    args: [...NO_SYNC_DELAY, ...AOF_ALWAYS, "--replicaof", "127.0.0.1", String(first.port)],
  });
  const [master, replica] = [lab.client(first), lab.client(second)];
  await expect.poll(() => master.info("replication"), SOON).toContain("state=online");
  // Wait until the initial sync is also on the replica's disk.
  const onDisk = async () => /aof_enabled:1[\s\S]*aof_rewrite_in_progress:0/.test(await replica.info("persistence"));
  await expect.poll(onDisk, SOON).toBe(true);
  return [first, second] as const;
}

/**
 * Starts an attempt that both servers have, then kills the replica so that it misses all later writes. `lastKept` is
 * the time of that attempt. `promote` kills the master, restarts the replica as the new master, and points the proxy
 * at it.
 */
async function masterWithStoppedReplica(strict?: boolean) {
  const [first, second] = await masterAndReplica();
  if (strict) await lab.accept(first);
  const proxy = await lab.proxy(first);
  const store = await open(proxy, strict);
  const { record } = await start(store);
  const lastKept = Date.now();
  const replica = lab.client(second);
  await expect.poll(() => replica.exists(recordKey(locationOf(record.address))), SOON).toBe(1);
  await store.close();
  await second.kill();
  const promote = async () => {
    await first.kill();
    await second.restart();
    await lab.client(second).replicaof("NO", "ONE");
    proxy.retarget(second.socket);
    proxy.cut();
    return second;
  };
  return { first, proxy, record, lastKept, promote };
}

describe("a failover", () => {
  it.each([undefined, true])("that is planned and loses nothing causes no warning (strict: %s)", async (strict) => {
    const [first, second] = await masterAndReplica();
    if (strict) await lab.accept(first);
    const proxy = await lab.proxy(first);
    const stores = [await open(proxy, strict), await open(proxy, strict)] as const;
    const [one, other] = stores.map((store) => subjectOf(live(store)));
    for (const subject of [one, other]) await subject?.finish((await subject.start()).record.token);
    const replica = lab.client(second);
    await lab.client(first).call("FAILOVER", "TO", "127.0.0.1", String(second.port)); // waits for the last write
    await expect.poll(() => replica.info("replication"), SOON).toContain("role:master");
    proxy.retarget(second.socket);
    proxy.cut();
    for (const subject of [one, other]) {
      const again = () => subject?.begin().catch((fault: Error) => fault.message);
      await expect.poll(again, SOON).toMatchObject({ kind: "replay" });
    }
    for (const store of stores) expect(store.status()).toMatchObject({ gaps: [], warnings: [] });
  });

  it("to a replica that missed a result opens a gap window from the replica's last write", async () => {
    const { proxy, record, lastKept, promote } = await masterWithStoppedReplica();
    const [store, idle] = [await open(proxy), await open(proxy)];
    const subject = subjectOf(live(store), record.address);
    expect((await subject.complete(record.token)).kind).toBe("stored");
    await promote();
    await expect.poll(() => idle.status().gaps.length, SOON).toBe(1); // although it wrote nothing itself
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    expect(store.status().gaps[0]?.from).toBeLessThanOrEqual(lastKept);
    expect(store.status().gaps[0]?.from).toBeGreaterThan(lastKept - 60_000);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
  });

  it("opens a gap window from the last replicated write, even if other sidecars have written since", async () => {
    const { first, proxy, lastKept, promote } = await masterWithStoppedReplica();
    const writerProxy = await lab.proxy(first);
    const [writer, other] = [await open(writerProxy), await open(proxy)];
    const { record } = await start(writer);
    const promoted = await promote();
    await expect.poll(() => start(other).catch(() => "not yet"), SOON).toMatchObject({ kind: "started" });
    writerProxy.retarget(promoted.socket);
    writerProxy.cut();
    await expect.poll(() => writer.status().gaps.length, SOON).toBe(1);
    expect(writer.status().gaps[0]?.from).toBeLessThanOrEqual(lastKept);
    await expect.poll(() => writer.status().serving, SOON).toBe(true);
    await subjectOf(live(writer), record.address).finish(record.token);
  });

  it("to a replica that missed a result stops all strict sidecars until the loss is accepted", async () => {
    const { proxy, record, promote } = await masterWithStoppedReplica(true);
    const [writer, idle] = [await open(proxy, true), await open(proxy, true)];
    await subjectOf(live(writer), record.address).finish(record.token);
    const promoted = await promote();
    const lossMessage = /strict: it has lost the writes acknowledged since [-\dT:]+Z; .+ SET onceward:accept-loss yes/;
    const later = await open(proxy, true);
    for (const store of [writer, idle, later]) {
      await expect.poll(() => store.status().reason, SOON).toMatch(lossMessage);
      await expect(subjectOf(live(store), record.address).begin()).rejects.toMatchObject({
        message: expect.stringMatching(lossMessage),
      });
    }
    await lab.accept(promoted);
    for (const store of [writer, idle, later]) {
      await expect.poll(() => store.status().serving, SOON).toBe(true);
      expect(store.status().gaps).toHaveLength(1);
    }
  });

  it("to a new server with an old copy of the data opens a gap window from the copy's last write", async () => {
    const server = await lab.server({ args: AOF_ALWAYS });
    const proxy = await lab.proxy(server);
    const store = await open(proxy);
    await start(store);
    const other = await lab.server({ args: AOF_ALWAYS });
    await other.stop();
    await cp(join(server.directory, "appendonlydir"), join(other.directory, "appendonlydir"), {
      recursive: true,
      force: true,
    });
    await start(store);
    await other.restart();
    proxy.retarget(other.socket);
    proxy.cut();
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    expect(store.status().warnings.at(-1)?.message).toContain("has lost the writes acknowledged since");
  });

  it.each([
    ["reports its role", "+@all"],
    ["denies INFO", "+@all -info"],
  ])("is detected without a disconnect when the old master becomes a replica and %s", async (_what, rights) => {
    const noSyncDelay = ["--repl-diskless-sync-delay", "0"];
    const first = await lab.server({ tcp: true, args: noSyncDelay });
    const second = await lab.server({ tcp: true, args: noSyncDelay });
    const [old, replica] = [lab.client(first), lab.client(second)];
    for (const client of [old, replica])
      await client.acl("SETUSER", "plain", "on", ">pw", "~*", "&*", ...rights.split(" "));
    const proxy = await lab.proxy(first);
    const url = proxy.url().replace("//", "//plain:pw@localhost");
    const store = await lab.open([{ name: "main", url }]);
    const { record } = await start(store);
    await replica.replicaof("127.0.0.1", first.port ?? 0);
    await expect.poll(() => replica.exists(recordKey(locationOf(record.address))), SOON).toBe(1);
    await replica.replicaof("NO", "ONE");
    proxy.retarget(second.socket); // open connections stay
    await old.replicaof("127.0.0.1", second.port ?? 0);
    const begin = () => subjectOf(live(store)).begin();
    await expect.poll(() => begin().catch(() => "not yet"), SOON).toMatchObject({ kind: "started" });
    expect(await subjectOf(live(store), record.address).complete(record.token)).toMatchObject({ kind: "stored" });
  });
});
