/** The restrictions and defaults of managed services, imitated on a real Redis. */
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { begin } from "../../../src/service/idempotency/begin.ts";
import { canServe } from "../../../src/service/readiness.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { page } from "../../docs/followed.ts";
import { address } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { ACCEPTS_LAG, acceptLoss, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, NO_PERSISTENCE, type RedisServer } from "../../support/redis-server.ts";
import { RESTRICTIONS, restrictedRedis } from "../../support/restricted-redis.ts";
import { beginCall, caller, serviceOver } from "../../support/service.ts";
import { subjectOf } from "../../support/subject.ts";

// To "fail open" is to let an effect run without deduplication while the store is down. In strict mode, a sidecar
// rejects an unsafe Redis configuration, and serves an empty store, or one that has lost data, only after an operator's
// confirmation.

const lab = redisLab();
const codes = (store: IdempotencyStore) => store.status().warnings.map(({ code }) => code);
const without = (command: string) => ["--rename-command", command, ""];

async function finishOne(store: IdempotencyStore) {
  const effect = subjectOf(live(store));
  await effect.finish((await effect.start()).record.token);
  return effect.at;
}

function beginFailingOpen(store: IdempotencyStore) {
  const at = address();
  const deps = serviceOver(store, { namespaces: { [at.namespace]: { fail_open: true, lapse_policy: "take_over" } } });
  return begin(deps, beginCall({ address: at }), caller());
}

async function expectNotReady(store: IdempotencyStore, command: string) {
  await expect.poll(() => store.status().reason.toUpperCase(), SOON).toContain(command);
  expect(canServe(store.status(), { fail_open: true })).toBe(false);
  const error = await beginFailingOpen(store).catch((cause: unknown) => cause);
  expect(error).toMatchObject({ code: "STORE_UNAVAILABLE" });
  expect(String(error).toUpperCase()).toContain(command);
}

describe("a store whose Redis cannot run the scripts", () => {
  it.each(["SET", "GET", "MGET", "DEL", "SETRANGE", "PEXPIREAT", "ZADD", "ZREM", "TIME", "EVALSHA", "SCRIPT"])(
    "is not ready if Redis lacks %s, names that command, and does not fail open",
    async (command) => {
      const server = await lab.server({ args: without(command) });
      await expectNotReady(await lab.open(main(server), { firstVerifyTimeout: durationMs(1) }), command);
      expect(await lab.client(server).dbsize()).toBe(0);
    },
  );

  it.each([
    ["REJECTS SET PXAT (ERR SYNTAX ERROR)", RESTRICTIONS.noPxat],
    ["REJECTS TIME", RESTRICTIONS.noTime],
  ])("is not ready if Redis %s in a script, even if the store already has data", async (reason, restriction) => {
    const server = await lab.server();
    await finishOne(await lab.open(main(server)));
    using proxy = await restrictedRedis(server, restriction);
    await expectNotReady(await lab.open(main(proxy)), reason);
  });

  it("stops being ready when a permission is revoked, does not fail open for that, and recovers", async () => {
    const server = await lab.server();
    const [store, redis] = [await lab.open(main(server)), lab.client(server)];
    await redis.acl("SETUSER", "default", "-set");
    await expect(beginFailingOpen(store)).rejects.toMatchObject({ refusal: "NOPERM" });
    await expect.poll(() => store.status().reason, SOON).toContain("+set");
    expect(canServe(store.status(), { fail_open: true })).toBe(false);
    await redis.acl("SETUSER", "default", "+set");
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    await server.kill();
    expect(await beginFailingOpen(store)).toMatchObject({ attempt: { unguarded: true } });
  });
});

describe("a store on a standalone Redis that rejects keys which a script call has not declared", () => {
  it("serves records, operator actions and the inbox", async () => {
    using proxy = await restrictedRedis(await lab.server(), RESTRICTIONS.declaredKeysOnly);
    const store = await lab.open(main(proxy));
    const effect = subjectOf(live(store), await finishOne(store));
    expect((await effect.begin()).kind).toBe("replay");
    expect((await effect.forget()).kind).toBe("forgotten");
    expect(await subjectOf(live(store)).complete((await effect.start()).record.token)).toEqual({ kind: "not_found" });
    expect(await new TestQueue(await store.inbox.open()).add("event")).toBe("accepted");
  });
});

describe("strict mode on a Redis without the CONFIG command", () => {
  it("waits for the confirmation of a new store, then serves with a warning, also after a failover", async () => {
    const args = [...without("CONFIG"), ...NO_PERSISTENCE, "--repl-diskless-sync-delay", "0"];
    const first = await lab.server({ tcp: true, args });
    const second = await lab.server({ args: [...args, "--replicaof", "127.0.0.1", String(first.port)] });
    const proxy = await lab.proxy(first);
    const store = await lab.open(main(proxy), { ...ACCEPTS_LAG, strict: true });
    await expect.poll(() => store.lossConfirmation?.waiting().length, SOON).toBe(1);
    await store.lossConfirmation?.accept(["main"]);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(codes(store)).toEqual(["NOT_INSPECTED"]);
    const at = await finishOne(store);
    const tokens = (server: RedisServer) => lab.client(server).getBuffer("onceward:tokens");
    await expect.poll(() => tokens(second), { ...SOON, interval: 100 }).toEqual(await tokens(first));
    await lab.client(second).replicaof("NO", "ONE");
    proxy.retarget(second.socket);
    await first.kill();
    const retry = () => subjectOf(live(store), at).begin();
    await expect.poll(retry, SOON).toMatchObject({ kind: "replay" });
    expect(store.status().gaps).toEqual([]);
  });

  it("still rejects a server that evicts keys", async () => {
    const server = await lab.server({ args: [...without("CONFIG"), "--maxmemory-policy", "volatile-lru"] });
    await lab.accept(server);
    const store = await lab.open(main(server), { strict: true });
    await expect
      .poll(() => store.status().reason, SOON)
      .toMatch(/strict: maxmemory-policy is volatile-lru[^;]*; set \w+$/);
  });
});

describe("keys that Redis has evicted", () => {
  const EVICTING = [...AOF_ALWAYS, "--maxmemory-policy", "volatile-lru"];

  async function evictAll(server: RedisServer) {
    const redis = lab.client(server);
    await redis.config("SET", "maxmemory", "1");
    await expect.poll(() => redis.info("keyspace"), SOON).not.toMatch(/expires=[1-9]/);
    await redis.config("SET", "maxmemory", "0");
  }

  it("are reported as a gap window, which is stored and does not grow without further evictions", async () => {
    const server = await lab.server({ args: EVICTING });
    const store = await lab.open(main(server), { strict: false });
    const at = await finishOne(store);
    const finishedAt = Date.now();
    await evictAll(server);
    await expect.poll(() => store.status().gaps, SOON).toMatchObject([{ from: 0 }]);
    expect((await subjectOf(live(store), at).begin()).kind).toBe("started");
    const { gaps, warnings } = store.status();
    expect(gaps[0]?.to).toBeGreaterThanOrEqual(finishedAt);
    expect(warnings.find(({ code }) => code === "DATA_LOST")?.message).toContain("has evicted keys");
    await store.close();
    expect((await lab.open(main(server))).status().gaps).toEqual(gaps);
  });

  it.each([undefined, true])("need a confirmation, even if no sidecar was running (strict: %s)", async (strict) => {
    const server = await lab.server({ args: EVICTING });
    const before = await lab.open(main(server));
    await finishOne(before);
    await before.close();
    await evictAll(server);
    await lab.client(server).config("SET", "maxmemory-policy", "noeviction");
    const store = await lab.open(main(server), { strict });
    await expect.poll(() => store.lossConfirmation?.waiting()[0]?.reason, SOON).toContain("has evicted keys");
    await store.lossConfirmation?.accept(["main"]);
    await expect.poll(() => store.status(), SOON).toMatchObject({ serving: true, gaps: [{ from: 0 }] });
    await store.close();
    const later = await lab.open(main(server), { strict });
    await expect.poll(() => later.status().serving, SOON).toBe(true);
  });

  it("are not reported as a loss if they were evicted before the store was created", async () => {
    const server = await lab.server({ args: EVICTING });
    await lab.client(server).set("other", "", "EX", 1000);
    await evictAll(server);
    const first = await lab.open(main(server));
    await finishOne(first);
    expect([first.status().gaps, (await lab.open(main(server))).status().gaps]).toEqual([[], []]);
  });
});

describe("restoring an older copy of the data directory of a Redis with appendfsync always", () => {
  it.each([
    ["is reported by a sidecar that kept running", false, 1],
    ["cannot be detected if every sidecar was stopped, as documented", true, 0],
  ])("%s", async (_title, isStopped, gapCount) => {
    const server = await lab.server({ args: AOF_ALWAYS });
    const [log, older] = [join(server.directory, "appendonlydir"), join(server.directory, "older")];
    const hasSingleAofFile = (await lab.client(server).info("server")).includes("redis_version:6.");
    const data = hasSingleAofFile ? join(server.directory, "appendonly.aof") : log;
    const first = await lab.open(main(server));
    await finishOne(first);
    await cp(data, older, { recursive: true });
    const at = await finishOne(first);
    if (isStopped) await first.close();
    await server.stop();
    await rm(data, { recursive: true });
    await cp(older, data, { recursive: true });
    await server.restart();
    const store = isStopped ? await lab.open(main(server), { strict: true }) : first;
    if (!isStopped) await acceptLoss(store);
    await expect.poll(() => subjectOf(live(store), at).begin(), SOON).toMatchObject({ kind: "started" });
    expect(store.status().gaps).toHaveLength(gapCount);
  });
});

describe("the advice to turn on AOF", () => {
  it("says to use CONFIG SET first, and following it keeps the records through the next restart", async () => {
    const server = await lab.server({ args: NO_PERSISTENCE });
    const store = await lab.open(main(server), ACCEPTS_LAG);
    const at = await finishOne(store);
    await store.inbox.open();
    const advice = store.status().warnings.filter(({ message }) => message.includes("CONFIG SET appendonly yes first"));
    expect(advice.map(({ code }) => code).sort()).toEqual(["INBOX_NOT_DURABLE", "NO_PERSISTENCE"]);
    const redis = lab.client(server);
    await redis.config("SET", "appendonly", "yes");
    await expect.poll(() => redis.info("persistence"), SOON).toMatch(/rewrite_in_progress:0\s+aof_rewrite_scheduled:0/);
    await server.stop();
    await server.restart(AOF_ALWAYS);
    await expect.poll(() => subjectOf(live(store), at).begin(), SOON).toMatchObject({ kind: "replay" });
  });
});

describe("the warnings for a Redis that hides CONFIG", () => {
  it.each([
    ["no", ["NOT_INSPECTED", "NOT_SERVED", "UNCONFIRMED_REPLICAS"]],
    ["yes", ["NOT_SERVED", "UNCONFIRMED_REPLICAS"]],
  ])("link to the table of services, and advise nothing that it may forbid (appendonly %s)", async (aof, expected) => {
    const args = [...without("CONFIG"), "--appendonly", aof, "--repl-diskless-sync-delay", "0"];
    const master = await lab.server({ tcp: true, args });
    await lab.server({ args: ["--replicaof", "127.0.0.1", String(master.port)] });
    const redis = lab.client(master);
    await expect.poll(() => redis.info("replication"), SOON).toContain("state=online");
    const [rejected, served] = [await lab.open(main(master)), await lab.open(main(master), ACCEPTS_LAG)];
    await served.inbox.open();
    expect(codes(rejected).sort()).toEqual(expected);
    expect(codes(served)).toContain("INBOX_NOT_DURABLE");
    for (const { message } of [rejected, served].flatMap((store) => store.status().warnings)) {
      expect(message).toContain("docs/reference/redis.md#managed-redis-services");
      expect(message).not.toMatch(/CONFIG SET|appendfsync|redis\.conf|replicas:1/);
    }
    expect(page("docs/reference/redis.md")).toContain("\n## Managed Redis services\n");
  });
});
