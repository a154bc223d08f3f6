/**
 * `SENTINEL FAILOVER` with two replicas. These failovers hang until the test promotes the replica, so that nothing
 * depends on speed. `npm run chaos -- store --store sentinel-spare` runs the race itself.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { parseDurability } from "../../../src/config/redis/durability.ts";
import { beginBatch } from "../../../src/service/idempotency/batch.ts";
import { begin } from "../../../src/service/idempotency/begin.ts";
import type { RedisStoreOptions } from "../../../src/store/redis/open.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { HOUR } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";
import { documentedSentinelAcl } from "../../support/redis-acl.ts";
import { acceptLoss, live, main, redisLab } from "../../support/redis-lab.ts";
import type { RedisSentinel, SentinelOptions } from "../../support/redis-sentinel.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { beginCall, caller } from "../../support/service.ts";
import { serveStore } from "../../support/sidecar.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();

const ENDLESS = { pauseMs: HOUR, renewalMs: HOUR, guardedMs: HOUR };

function startGroup({ sentinelConfig = [], ...options }: SentinelOptions = {}) {
  const patient = [`sentinel failover-timeout payments ${HOUR}`, ...sentinelConfig];
  return lab.sentinel({ replicas: 2, aof: "everysec", failAfterMs: HOUR, sentinelConfig: patient, ...options });
}

/** A sidecar with `replicas:1` and `fail_open`. */
async function openSidecar(group: RedisSentinel, options: Partial<RedisStoreOptions> = {}) {
  const logger = { ...silentLogger, info: vi.fn(), warn: vi.fn() };
  const store = await lab.open(main(group), { durability: parseDurability("replicas:1"), logger, ...options });
  const { deps, address, stop } = await serveStore(store, {
    env: { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" },
  });
  const client = openOnceward({ address });
  onTestFinished(() => stop().then(() => client.close()));
  const logged = (text: string) =>
    [...logger.info.mock.calls, ...logger.warn.mock.calls].filter(([, message]) => message.includes(text)).length;
  const effect = (key: string) => subjectOf(live(store), { key });
  return { store, deps, client, logged, effect, paused: () => eventually(() => logged("calls wait") > 0) };
}

/** Starts a failover whose replica ignores the sentinel. */
async function hangFailover(group: RedisSentinel) {
  const replicas = group.nodes.slice(1);
  const leader = group.client(group.sentinels[2] as RedisServer);
  const setAcl = (...rules: string[]) =>
    Promise.all(replicas.map((one) => group.client(one).call("acl", "setuser", "default", ...rules)));
  await setAcl("-slaveof", "-replicaof");
  await eventually(() => leader.call("sentinel", "failover", "payments"));
  const chosen = await eventually(async () => {
    const denials = await Promise.all(replicas.map((one) => group.client(one).call("acl", "log")));
    return replicas.find((_, n) => (denials[n] as unknown[]).length > 0) ?? false;
  });
  await setAcl("+@all");
  return {
    chosen,
    /** From now on the replica gets no writes, as between its promotion and the sentinel's report of that. */
    detach: async () => group.client(chosen).call("replicaof", "127.0.0.1", await reservePort()),
    promote: () => group.client(chosen).call("replicaof", "no", "one"),
  };
}

it("holds calls until the new master confirms them, and stays ready", async () => {
  const group = await startGroup();
  const { store, deps, effect, paused, logged } = await openSidecar(group, { failoverTimes: ENDLESS });
  const charge = effect("charge");
  const { token } = (await charge.start({ leaseMs: 100 })).record;
  await group.settled(2);
  const failover = await hangFailover(group);
  await paused();
  await failover.detach();
  const late = await openSidecar(group, { failoverTimes: ENDLESS });
  await late.paused();
  const readiness = new Set<boolean>();
  const watching = setInterval(() => readiness.add(store.status().serving), 1);
  onTestFinished(() => clearInterval(watching));
  const calls = [
    charge.begin(), // it arrives first, and the lease has lapsed
    charge.finish(token),
    begin(deps, beginCall(), caller()),
    late.effect("late").begin(),
    store.firstLeases?.("a write outside of a batch"),
  ];
  expect(await Promise.race([...calls, sleep(300, "waiting")])).toBe("waiting");
  await failover.promote();
  const [duplicate, , begun] = await Promise.all(calls);
  expect(duplicate).toMatchObject({ kind: "replay" });
  expect(begun).toMatchObject({ outcome: "STARTED", attempt: expect.not.objectContaining({ unguarded: true }) });
  expect(await effect("late").get()).toMatchObject({ kind: "found" });
  expect(store.status()).toMatchObject({ gaps: [], shards: [{ address: `127.0.0.1:${failover.chosen.port}` }] });
  expect([[...readiness], logged("calls wait")]).toEqual([[true], 1]);
});

it("starts no attempt for a caller that cannot wait, and does not fail open", async () => {
  const group = await startGroup();
  const { deps, effect, paused } = await openSidecar(group, { failoverTimes: ENDLESS });
  const failover = await hangFailover(group);
  await paused();
  const request = beginCall({ address: effect("charge").at });
  const unavailable = { code: "STORE_UNAVAILABLE", isNotStored: true };
  await expect(begin(deps, request, caller({ timeLeft: 50 }))).rejects.toMatchObject(unavailable);
  await expect(beginBatch(deps, { items: [request] }, caller({ timeLeft: 50 }))).rejects.toMatchObject(unavailable);
  const left = begin(deps, request, caller({ signal: AbortSignal.abort() })).catch((error) => error);
  await failover.promote();
  expect(await left).toMatchObject(unavailable);
  expect(await effect("charge").state()).toBe("absent");
});

it("renews a lease on the old master while a failover hangs and other calls wait", async () => {
  const group = await startGroup();
  const { store, client, paused } = await openSidecar(group, { failoverTimes: { ...ENDLESS, renewalMs: 100 } });
  const lease = { resource: "ledger", ttlMs: 120_000 };
  const { leaseId, fencingToken } = await client.call("LeaseService/Acquire", lease);
  const failover = await hangFailover(group);
  await paused();
  const renewed = await client.call("LeaseService/Renew", { ...lease, leaseId, fencingToken }, { timeoutMs: 60_000 });
  expect(renewed).toMatchObject({ outcome: "RENEWED" });
  expect(store.whenResumed?.()).toBeDefined();
  await failover.promote();
  await store.whenResumed?.();
});

it("pauses once for a failover that hangs, never fails open, and stops at the writes that are lost later", async () => {
  const group = await startGroup();
  const failoverTimes = { pauseMs: 200, renewalMs: 100, guardedMs: HOUR };
  const { store, deps, effect, paused, logged } = await openSidecar(group, { failoverTimes });
  await group.settled(2);
  const failover = await hangFailover(group);
  await paused();
  await failover.detach();
  const charge = effect("charge");
  await charge.finish((await charge.start()).record.token);
  // The reconnection queries the sentinels, which still show this failover.
  await group.client(group.nodes[0] as RedisServer).call("client", "kill", "type", "normal");
  await eventually(() => charge.get());
  await failover.promote();
  while (store.lossConfirmation?.waiting().length === 0) {
    const response = await begin(deps, beginCall({ address: effect("other").at }), caller()).catch(() => undefined);
    expect(response?.attempt?.unguarded).not.toBe(true);
    await sleep(5);
  }
  await acceptLoss(store);
  expect(store.status().gaps).toHaveLength(1);
  expect(await eventually(() => charge.state())).toBe("absent");
  expect([logged("calls wait"), logged("the failover hangs")]).toEqual([1, 1]);
});

it("does not pause without a durability that asks for a replica", async () => {
  const group = await startGroup();
  await hangFailover(group);
  const { effect, logged } = await openSidecar(group, { durability: parseDurability("none"), failoverTimes: ENDLESS });
  await effect("charge").start();
  expect(logged("calls wait")).toBe(0);
});

it("serves with the ACL of 0.8.0, logs what it lacks, and listens once the documented ACL is granted", async () => {
  const released = documentedSentinelAcl().replace(" &+try-failover &+promoted-slave", "");
  const group = await startGroup({ sentinelPassword: "admin", sentinelConfig: [`user watcher on >pw ${released}`] });
  const sentinelPassword = group.group.file("password");
  writeFileSync(sentinelPassword, "pw");
  const files = { ca: "", certificate: "", privateKey: "", password: "", sentinelPassword };
  const { store, effect, logged } = await openSidecar(group, { files, sentinelUsername: "watcher" });
  await effect("charge").start();
  expect(store.status().warnings).toEqual([]);
  await expect.poll(() => logged("grant &+try-failover &+promoted-slave")).toBe(3);
  const sentinel = group.client(group.sentinels[0] as RedisServer);
  await sentinel.call("acl", "setuser", "watcher", ...documentedSentinelAcl().split(" "));
  await expect.poll(() => sentinel.call("client", "list")).toContain(" sub=3 ");
  expect(logged("grant &+try-failover")).toBe(3);
});

const GUIDE = readFileSync(new URL("../../../docs/redis.md", import.meta.url), "utf8");
const PAUSED = [...GUIDE.matchAll(/^redis-cli -h (master|sentinel)-host (?:-p \d+ )?(\w+) (.*)$/gm)];
const COORDINATED = [...GUIDE.matchAll(/`((SENTINEL) (FAILOVER \w+ COORDINATED))`/g)];
const PROCEDURES = [
  { name: "procedure", steps: PAUSED, length: 2 },
  // `npm run test:redis-versions` selects Valkey.
  ...(process.env.TEST_REDIS?.startsWith("valkey")
    ? [{ name: "command for Valkey", steps: COORDINATED, length: 1 }]
    : []),
];

it.each(PROCEDURES)(
  "loses nothing in the guide's $name, even if a sidecar does not pause",
  async ({ steps, length }) => {
    const group = await startGroup();
    const { store, effect } = await openSidecar(group, { failoverTimes: { pauseMs: 0, renewalMs: 0, guardedMs: 0 } });
    const acknowledged: string[] = [];
    let isRunning = true;
    onTestFinished(() => {
      isRunning = false;
    });
    const traffic = (async () => {
      for (let n = 0; isRunning; n++) {
        const [begun] = await Promise.allSettled([effect(`k${n}`).start(), sleep(20)]);
        if (begun.status === "fulfilled") acknowledged.push(`k${n}`);
      }
    })();
    await eventually(() => acknowledged.length > 5);
    await group.settled(2); // the guide requires replicas that are in sync
    const old = await group.master();
    expect(steps).toHaveLength(length);
    for (const [, host, command = "", args = ""] of steps) {
      await group
        .client(host === "master" ? old : (group.sentinels[0] as RedisServer))
        .call(command, ...args.split(" "));
    }
    await eventually(() => store.status().shards[0]?.address !== `127.0.0.1:${old.port}`);
    const atSwitch = acknowledged.length;
    await eventually(() => acknowledged.length > atSwitch + 5);
    isRunning = false;
    await traffic;
    expect(await Promise.all(acknowledged.map((key) => effect(key).state()))).not.toContain("absent");
    expect(store.status().gaps).toEqual([]);
  },
);
