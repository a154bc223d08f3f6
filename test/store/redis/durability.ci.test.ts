import { describe, expect, it } from "vitest";
import { hasRedisVersion, type RedisVersion } from "../../../scripts/support/redis-versions.ts";
import { durationMs } from "../../../src/base/units.ts";
import { parseDurability } from "../../../src/config/redis/durability.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { begin } from "../../../src/service/idempotency/begin.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { RecordLeases } from "../../../src/store/record-leases.ts";
import { recordKey } from "../../../src/store/redis/scripts/keys.ts";
import { HOUR } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { ADDRESS, leaseOf } from "../../support/lease-lab.ts";
import { documentedAcl } from "../../support/redis-acl.ts";
import { ACL_USER } from "../../support/redis-group.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, TESTED_VERSION } from "../../support/redis-server.ts";
import { beginCall, caller, serviceOver } from "../../support/service.ts";
import { subjectOf } from "../../support/subject.ts";

// With ONCEWARD_DURABILITY=replicas:N, the store responds only after N replicas have confirmed the data. To get that
// confirmation it sends a "barrier" after the calls: a small write, followed by WAIT. With synced:N it uses WAITAOF,
// which confirms that the data is on disk. To "fail open" is to let an effect run without deduplication while the store
// is down.

const lab = redisLab();

const TOO_FEW = {
  code: "STORE_UNAVAILABLE",
  refusal: "NOT_DURABLE",
  message: expect.stringContaining(
    "0 of 1 required replicas confirmed within 1500 ms (ONCEWARD_DURABILITY=replicas:1)",
  ),
};

function open(server: Parameters<typeof main>[0], level = "replicas:1", strict?: boolean) {
  return lab.open(main(server), { durability: parseDurability(level), commandTimeout: durationMs(3000), strict });
}

const effectOn = (store: IdempotencyStore, at = {}) => subjectOf(live(store), at);
const serving = (store: IdempotencyStore) => expect.poll(() => store.status().serving, SOON).toBe(true);
const warningCodes = (store: IdempotencyStore) => store.status().warnings.map(({ code }) => code);

// Redis 7.0 makes WAIT cover other clients' writes, which would hide a barrier that does not write.
const VERSIONS: readonly (RedisVersion | undefined)[] = TESTED_VERSION ? [TESTED_VERSION] : [undefined, "redis-8.8"];

describe.for(VERSIONS)("replicas:1 on %s", (version) => {
  const test = it.skipIf(version !== undefined && !hasRedisVersion(version));

  test("fails every kind of call, even reads, while the replica is paused and cannot confirm", async () => {
    const { master, replicas } = await lab.replicated(1, { version });
    const plain = await open(master, "none");
    const [finished, running] = [effectOn(plain), effectOn(plain)];
    const calls: Record<string, (store: IdempotencyStore, token: bigint) => Promise<unknown>> = {
      begin: (store) => effectOn(store).begin(),
      replay: (store) => effectOn(store, finished.at).begin(),
      get: (store) => effectOn(store, finished.at).get(),
      renew: (store, token) => effectOn(store, running.at).renew(token),
      resolve: (store) => effectOn(store, finished.at).resolve(),
      forget: (store) => effectOn(store).forget(),
      lease: (store) => new RecordLeases(store).acquire(ADDRESS, leaseOf()),
      "inbox accept": async (store) => new TestQueue(await store.inbox.open()).add("new"),
      "inbox duplicate": async (store) => new TestQueue(await store.inbox.open(), { namespace: "n" }).add("known"),
    };
    // One store for each call, so that each is sent and waits for its own barrier.
    const stores = await Promise.all(Object.keys(calls).map(() => open(master)));
    for (const store of stores) {
      await serving(store);
      await effectOn(store).start(); // confirms the store's earlier writes, for which any WAIT would wait
    }
    replicas[0]?.hold();
    await finished.finish((await finished.start()).record.token);
    const { token } = (await running.start()).record;
    await new TestQueue(await plain.inbox.open(), { namespace: "n" }).add("known");

    const results = Object.entries(calls).map(async ([name, call], n) => {
      return [name, await call(stores[n] as IdempotencyStore, token).catch((error: unknown) => error)];
    });
    const expected = Object.keys(calls).map((name) => [name, expect.objectContaining(TOO_FEW)]);
    expect(Object.fromEntries(await Promise.all(results))).toEqual(Object.fromEntries(expected));
  });

  // A Complete is still sent to the master, although it also fails. Begins work again once the replica is back.
  test("rejects Begins without sending them while the replica is paused, and never fails open", async () => {
    const { master, replicas } = await lab.replicated(1, { version });
    const [store, plain] = [await open(master), await open(master, "none")];
    await serving(store);
    const [running, written, unsent] = [effectOn(store), effectOn(store), effectOn(store)];
    const { token } = (await running.start()).record;
    const deps = serviceOver(store, { namespaces: { default: { fail_open: true, lapse_policy: "take_over" } } });
    replicas[0]?.hold();

    const failingOpen = () => begin(deps, beginCall({ address: effectOn(store).at }), caller());
    const sent = Promise.all([
      expect(written.begin({ attemptId: "first", leaseMs: HOUR })).rejects.toMatchObject(TOO_FEW),
      expect(failingOpen()).rejects.toMatchObject(TOO_FEW),
    ]);
    await expect.poll(() => effectOn(plain, written.at).state(), SOON).toBe("in_progress");
    await expect(unsent.begin()).rejects.toMatchObject(TOO_FEW); // queued behind the WAIT
    await sent;
    await expect(unsent.begin()).rejects.toMatchObject(TOO_FEW);
    await expect(failingOpen()).rejects.toMatchObject(TOO_FEW);
    await expect(running.complete(token)).rejects.toMatchObject(TOO_FEW);
    expect(await effectOn(plain, unsent.at).state()).toBe("absent");
    expect(await effectOn(plain, running.at).state()).toBe("succeeded");
    await expect.poll(() => store.status().reason, SOON).toContain("0 of 1 required replicas");
    expect(warningCodes(store)).toContain("NOT_DURABLE");

    replicas[0]?.letGo();
    await serving(store);
    expect(await written.begin({ attemptId: "first" })).toMatchObject({ kind: "started", resumed: true });
  });

  test("sends a new barrier after a script that had to be sent again because of SCRIPT FLUSH", async () => {
    const { group, master } = await lab.replicated(1, { version });
    const store = await open(master);
    await serving(store);
    await effectOn(store).start();
    const monitor = await group.client(master).monitor();
    const commands: string[] = [];
    monitor.on("monitor", (_time, [name = "", ...args]: string[]) => {
      // A probe can run its trial script at any time, and needs no WAIT.
      if (!args.includes("onceward:trial:header")) commands.push(name.toLowerCase());
    });
    await group.client(master).script("FLUSH");
    await effectOn(store).start();
    await group.client(master).echo("end");
    await expect.poll(() => commands, SOON).toContain("echo");
    monitor.disconnect();
    expect(commands.lastIndexOf("wait")).toBeGreaterThan(commands.lastIndexOf("evalsha"));
  });

  test("still serves reads, and still waits for the replica, when Redis is out of memory", async () => {
    const { group, master, replicas } = await lab.replicated(1, { version });
    const store = await open(master);
    await serving(store);
    const effect = effectOn(store);
    await effect.finish((await effect.start()).record.token);
    await group.client(master).config("SET", "maxmemory", "1");
    expect(await effect.get()).toMatchObject({ kind: "found" });
    replicas[0]?.hold();
    await expect(effect.get()).rejects.toMatchObject(TOO_FEW);
  });

  test("reports no data loss if a failover loses only a write that was never acknowledged", async () => {
    const { group, master, replicas } = await lab.replicated(1, { version, aof: "always" });
    const [replica = master] = replicas;
    const proxy = await lab.proxy(master);
    const store = await open(proxy);
    await serving(store);
    const [kept, lost] = [effectOn(store), effectOn(store)];
    await kept.finish((await kept.start()).record.token);
    await group.client(replica).replicaof("NO", "ONE");
    await expect(lost.begin()).rejects.toMatchObject(TOO_FEW);
    await group.client(master).replicaof("127.0.0.1", replica.port ?? 0);
    proxy.retarget(replica.socket);
    proxy.cut();
    await expect.poll(() => kept.begin().catch(String), SOON).toMatchObject({ kind: "replay" });
    expect(await group.client(replica).exists(recordKey(locationOf(lost.at)))).toBe(0);
    expect(store.status().gaps).toEqual([]);
  });
});

describe("ONCEWARD_DURABILITY", () => {
  it("shares one WAIT among concurrent calls", async () => {
    const { group, master } = await lab.replicated(1);
    const store = await open(master);
    await serving(store);
    await group.client(master).config("RESETSTAT");
    await Promise.all(Array.from({ length: 500 }, () => effectOn(store).start()));
    const { cmdstat_wait: stats = "" } = await group.info(master, "info", "commandstats");
    expect(Number(/calls=(\d+)/.exec(stats)?.[1])).toBeLessThanOrEqual(3);
  });

  it("is shown in the status, and only warns, even in strict mode, if there is no spare replica", async () => {
    const { group, master, startReplica } = await lab.replicated(1, { aof: "everysec" });
    await lab.accept(master);
    const store = await open(master, "replicas:1", true);
    await serving(store);
    await store.inbox.open();
    expect(store.status().durability).toMatch(/^replicas:1: every acknowledged write is also on 1 replica; .*everysec/);
    expect(warningCodes(store)).toEqual(["NO_SPARE_REPLICA"]);
    await startReplica();
    await group.replicated(master, 2);
    expect(warningCodes(await open(master))).toEqual([]);
  });

  it("works with the documented ACL, and names the missing permission if WAIT is denied", async () => {
    const { group, master } = await lab.replicated(1, { acl: documentedAcl() });
    const store = await open({
      url: () => `redis://${ACL_USER.username}:${ACL_USER.password}@127.0.0.1:${master.port}`,
    });
    expect(store.status()).toMatchObject({ serving: false, reason: expect.stringContaining("grant +wait") });
    await expect(effectOn(store).begin()).rejects.toMatchObject({ refusal: "NOPERM" });
    await group.client(master).call("acl", "setuser", ACL_USER.username, ...documentedAcl("durability").split(" "));
    await serving(store);
    await effectOn(store).start();
  });

  it("with synced:0 does not serve from a server that cannot run WAITAOF", async () => {
    const store = await open(await lab.server(), "synced:0");
    expect(store.status().serving).toBe(false);
    expect(store.status().reason).toContain(
      "synced:0 needs a master with WAITAOF, Redis 7.2 or later and appendonly yes",
    );
    await expect(effectOn(store).begin()).rejects.toMatchObject({ refusal: "NOT_DURABLE" });
  });
});

const WITH_WAITAOF = TESTED_VERSION === undefined || TESTED_VERSION === "redis-6.2" ? "redis-8.8" : TESTED_VERSION;

describe.skipIf(!hasRedisVersion(WITH_WAITAOF))(`synced:N on ${WITH_WAITAOF}`, () => {
  it("responds only after the replica has synced the write to disk", async () => {
    const { master, replicas } = await lab.replicated(1, { version: WITH_WAITAOF, aof: "always" });
    const store = await open(master, "synced:1");
    await serving(store);
    const effect = effectOn(store);
    await effect.finish((await effect.start()).record.token);
    expect(store.status().durability).toContain("on the disk of the master and of 1 replica");
    replicas[0]?.hold();
    await expect(effect.begin()).rejects.toThrow("0 of 1 required replicas");
  });

  it("warns that it is slow unless the master syncs every write (appendfsync always)", async () => {
    const [always, everysec] = await Promise.all(
      [AOF_ALWAYS, ["--appendonly", "yes"]].map(async (args) =>
        open(await lab.server({ args, version: WITH_WAITAOF }), "synced:0"),
      ),
    );
    expect(warningCodes(always as IdempotencyStore)).toEqual([]);
    expect(warningCodes(everysec as IdempotencyStore)).toContain("SLOW_SYNC");
  });
});
