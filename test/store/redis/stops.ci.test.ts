import { cpSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, it } from "vitest";
import { ACCEPT_LOSS_KEY, GENERATION_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { onceward } from "../../cli/process.ts";
import { LATEST_RELEASE } from "../../contract/releases.ts";
import { releasedPath, treeOf } from "../../contract/tree.ts";
import { backupFile, copy, folder, gapsOf, POLL, readySidecar, redis, sidecarOn } from "../../copy/lab.ts";
import { openClient } from "../../support/grpc.ts";
import { untilReady } from "../../support/ready.ts";
import { redisLab } from "../../support/redis-lab.ts";
import { NO_PERSISTENCE } from "../../support/redis-server.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { startCluster } from "./cluster/lab.ts";

// With nothing set, a Redis that has lost records, or is set up to lose them, is not served.

const lab = redisLab();
afterEach(killAll);

const KEYS = Array.from({ length: 20 }, (_, n) => `k${n + 10}`);
const NONE = { ONCEWARD_DURABILITY: "none" };
const FAILS_OPEN = { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" };
const WAITS = /^503 .*first merge a backup .* run onceward accept-loss(?!, or SET)/;

/** A caller's effects, which are counted where they happen. */
function ledger() {
  const effects: string[] = [];
  /** Tries each key once, and returns how many calls failed. */
  async function pay(address: string, keys = KEYS): Promise<number> {
    const client = openClient(address);
    let failed = 0;
    for (const key of keys) {
      const { outcome, attempt } = await client.begin({ address: { key } }).catch(() => ({}) as never);
      if (outcome === undefined) failed += 1;
      if (outcome !== "STARTED") continue;
      effects.push(key);
      await client.complete({ address: { key }, fencingToken: attempt?.fencingToken ?? "", kind: "SUCCEEDED" });
    }
    client.close();
    return failed;
  }
  const payAll = (address: string, keys = KEYS) => expect.poll(() => pay(address, keys), POLL).toBe(0);
  return { effects, pay, payAll };
}

async function acceptLoss(address: string): Promise<void> {
  expect(await onceward(["accept-loss", "--yes", "--address", address])).toMatchObject({ code: 0 });
}

const STORES = {
  async "a flushed Redis"() {
    const server = await redis();
    return { url: server.url(), env: {}, lose: () => server.client().flushall() };
  },
  async "a Redis that restarts empty"() {
    const server = await redis();
    return { url: server.url(), env: NONE, lose: () => server.restartEmpty() };
  },
  async "three flushed shards"() {
    const servers = [await redis(), await redis(), await redis()];
    const url = servers.map((server, n) => `s${n}=${server.url()}`).join();
    return { url, env: {}, lose: () => Promise.all(servers.map((server) => server.client().flushall())) };
  },
  async "a flushed master behind Sentinel"() {
    const sentinel = await lab.sentinel();
    const lose = async () => sentinel.client(await sentinel.master()).flushall();
    return { url: sentinel.url(), env: { ONCEWARD_DURABILITY: "replicas:1" }, lose };
  },
  async "a flushed cluster"() {
    const cluster = await startCluster();
    const lose = () => Promise.all(cluster.nodes.map((node) => cluster.client(node).flushall()));
    return { url: cluster.url(), env: {}, lose };
  },
};

describe("after a proven loss", () => {
  it.for(Object.entries(STORES))("%s stops until a backup is merged and the loss is accepted", async ([, open]) => {
    const [{ url, env, lose }, { effects, pay, payAll }, backup] = [await open(), ledger(), backupFile()];
    const first = await readySidecar(url, env);
    await payAll(first.address);
    const lastWriteAt = Date.now();
    await copy(url, backup);
    await lose();
    expect(await pay(first.address)).toBe(KEYS.length);
    await first.stop();

    // The only sidecar that saw the loss is gone, as after a rollout.
    const second = await sidecarOn(url, env);
    await expect.poll(second.readiness, POLL).toMatch(WAITS);
    expect(await pay(second.address)).toBe(KEYS.length);
    await copy(backup, url, "--merge", "--pause");
    expect(await pay(second.address)).toBe(KEYS.length);
    await acceptLoss(second.address);
    await payAll(second.address);
    expect(effects.toSorted()).toEqual(KEYS);
    const gaps = await gapsOf(second);
    expect(gaps).not.toEqual([]);
    for (const { from } of gaps) expect(from).toBeGreaterThan(lastWriteAt - 60_000);
  });

  it("an idle sidecar that is stopped after the loss still records it", async () => {
    const [server, { effects, pay, payAll }] = [await redis(), ledger()];
    const first = await readySidecar(server.url());
    await payAll(first.address);
    await first.call("AdminService/GetServerInfo", { listSidecars: true });
    await server.client().flushall();
    await first.stop();
    const second = await sidecarOn(server.url());
    await expect.poll(second.readiness, POLL).toMatch(WAITS);
    expect(await pay(second.address)).toBe(KEYS.length);
    expect(effects.toSorted()).toEqual(KEYS);
  });

  it("a spare confirmation does not accept the next loss", async () => {
    const server = await redis();
    await (await readySidecar(server.url())).stop();
    await lab.accept(server);
    await readySidecar(server.url());
    await expect.poll(() => lab.client(server).exists(ACCEPT_LOSS_KEY), POLL).toBe(0);
  });

  it("no call fails open, also while Redis is down afterwards", async () => {
    const [server, { effects, pay, payAll }] = [await redis(), ledger()];
    const sidecar = await readySidecar(server.url(), FAILS_OPEN);
    await payAll(sidecar.address);
    await server.client().flushall();
    expect(await pay(sidecar.address)).toBe(KEYS.length);
    await expect.poll(sidecar.readiness, POLL).toMatch(WAITS);
    await server.kill();
    expect(await pay(sidecar.address)).toBe(KEYS.length);
    expect(effects.toSorted()).toEqual(KEYS);

    await server.restart();
    await expect.poll(sidecar.readiness, POLL).toMatch(WAITS);
    await acceptLoss(sidecar.address);
    await sidecar.ready();
    await server.kill();
    await expect.poll(sidecar.readiness, POLL).toContain("effects run unguarded");
  });

  it("an explicit strict mode keeps its fail_open", async () => {
    const server = await redis();
    const sidecar = await sidecarOn(server.url(), { ...FAILS_OPEN, ONCEWARD_STRICT: "true" });
    await expect.poll(sidecar.readiness, POLL).toMatch(/effects run unguarded\n.*accept-loss/);
    const { attempt } = await sidecar.call("IdempotencyService/Begin", { address: { key: "k" } });
    expect(attempt?.unguarded).toBe(true);
  });

  it("ONCEWARD_STRICT=false serves, and reports the loss", async () => {
    const [server, { effects, payAll }] = [await redis({ args: NO_PERSISTENCE }), ledger()];
    const sidecar = await readySidecar(server.url(), { ONCEWARD_STRICT: "false" });
    await payAll(sidecar.address);
    await server.client().flushall();
    await payAll(sidecar.address);
    expect(effects).toHaveLength(2 * KEYS.length);
    expect(await gapsOf(sidecar)).toHaveLength(1);
  });

  it("the other two of three shards serve", async () => {
    const [servers, { effects, pay, payAll }] = [[await redis(), await redis(), await redis()] as const, ledger()];
    const url = servers.map((server, n) => `s${n}=${server.url()}`).join();
    const first = await readySidecar(url);
    await payAll(first.address);
    await servers[1].client().flushall();
    const lost = await pay(first.address);
    expect(lost).toBeGreaterThan(0);
    expect(lost).toBeLessThan(KEYS.length);
    const second = await sidecarOn(url);
    await expect.poll(second.readiness, POLL).toMatch(/^200 ok\ns1: all its data is gone[^\n]*\n$/);
    expect(await pay(second.address)).toBe(lost);
    expect(effects.toSorted()).toEqual(KEYS);
  });

  it("a sidecar that took the flushed Redis for a new one stops once the first has found the loss", async () => {
    const [server, { effects, pay, payAll }, backup] = [await redis(), ledger(), backupFile()];
    const first = await readySidecar(server.url());
    await payAll(first.address);
    await copy(server.url(), backup);
    await server.client().flushall();
    const second = await readySidecar(server.url());
    expect(await pay(first.address)).toBe(KEYS.length);
    await expect.poll(() => pay(second.address, ["another"]), POLL).toBe(1);
    await expect.poll(second.readiness, POLL).toMatch(WAITS);
    expect(await pay(second.address)).toBe(KEYS.length);
    await copy(backup, server.url(), "--merge");
    await acceptLoss(second.address);
    for (const { address } of [first, second]) await payAll(address);
    expect(effects.filter((key) => key !== "another").sort()).toEqual(KEYS);
  });

  it.skipIf(treeOf(LATEST_RELEASE) === undefined)(
    `a sidecar does not stop alone beside ${LATEST_RELEASE.version}, which records the loss and serves`,
    async () => {
      const [server, { pay, payAll }] = [await redis(), ledger()];
      const program = [process.execPath, releasedPath("src/main.ts"), "serve"] as const;
      const old = (await startProcess({ ONCEWARD_STORE: server.url() }, program)).ready;
      await untilReady(old.ops);
      const sidecar = await readySidecar(server.url());
      for (const findsItFirst of [sidecar.address, old.listen]) {
        for (const address of [old.listen, sidecar.address]) await payAll(address);
        await server.client().flushall();
        await pay(findsItFirst, KEYS.slice(0, 1));
        for (const address of [old.listen, sidecar.address]) await payAll(address);
      }
      expect(await gapsOf(sidecar)).toHaveLength(1);
    },
  );
});

it("a killed Redis with its AOF needs no operator, even if a sidecar was killed with it", async () => {
  const [server, { effects, payAll }] = [await redis(), ledger()];
  const killed = await startProcess({ ONCEWARD_STORE: server.url() });
  const survivor = await readySidecar(server.url());
  await payAll(killed.ready.listen, KEYS.slice(0, 10));
  await payAll(survivor.address);
  killed.signal("SIGKILL");
  await server.restart();
  await expect.poll(() => gapsOf(survivor), POLL).toHaveLength(1);
  for (const { address } of [survivor, await readySidecar(server.url())]) await payAll(address);
  expect(effects.toSorted()).toEqual(KEYS);
});

describe("a Redis with an eviction policy", () => {
  const POLICY = ["--maxmemory-policy", "volatile-lru"];
  const NO_CONFIG = ["--rename-command", "CONFIG", ""];

  it.for([[], NO_CONFIG])("is rejected if it has a memory limit %j", async (more) => {
    const server = await redis({ args: [...POLICY, "--maxmemory", "100mb", ...more] });
    const sidecar = await sidecarOn(server.url(), { ...NONE, ...FAILS_OPEN });
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503 .*maxmemory-policy is volatile-lru.*set noeviction/);
    expect(await ledger().pay(sidecar.address)).toBe(KEYS.length);
    expect(await server.client().dbsize()).toBe(0);
  });

  it.for([POLICY, [...NO_CONFIG, "--maxmemory", "100mb"]])("is served if it cannot evict: %j", async (args) => {
    const { effects, payAll } = ledger();
    await payAll((await readySidecar((await redis({ args })).url())).address);
    expect(effects.toSorted()).toEqual(KEYS);
  });

  it.for(["was emptied", "has evicted records"])("still stops after the fix's restarts if it %s", async (loss) => {
    const [server, { effects, pay, payAll }] = [await redis({ args: POLICY }), ledger()];
    const [first, client] = [await readySidecar(server.url()), server.client()];
    await payAll(first.address);
    if (loss === "was emptied") await client.multi().config("SET", "maxmemory", "100mb").flushall().exec();
    else await client.config("SET", "maxmemory", "1").then(() => client.config("SET", "maxmemory", "100mb"));
    await expect.poll(() => client.get(GENERATION_KEY), POLL).toContain("lacks");
    expect(await first.readiness()).toMatch(/^503 .*set noeviction/);
    await first.stop();
    await server.restart([]);
    const second = await sidecarOn(server.url());
    await expect.poll(second.readiness, POLL).toMatch(WAITS);
    expect(await pay(second.address)).toBe(KEYS.length);
    expect(effects.toSorted()).toEqual(KEYS);
  });

  it("waits for noeviction and then for an operator, once it has evicted records", async () => {
    const [server, { effects, pay, payAll }, backup] = [await redis({ args: POLICY }), ledger(), backupFile()];
    const sidecar = await readySidecar(server.url());
    await payAll(sidecar.address);
    await copy(server.url(), backup);
    // The reconnection causes a check. The periodic one could come later than this test waits.
    await server.client().multi().config("SET", "maxmemory", "1").call("client", "KILL", "TYPE", "normal").exec();
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503 .*set noeviction/);
    await server.client().config("SET", "maxmemory-policy", "noeviction");
    await server.client().config("SET", "maxmemory", "0");
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503 .*has evicted keys.*accept-loss/);
    expect(await pay(sidecar.address)).toBe(KEYS.length);
    await copy(backup, server.url(), "--merge");
    await acceptLoss(sidecar.address);
    for (const { address } of [sidecar, await readySidecar(server.url())]) await payAll(address);
    expect(effects.toSorted()).toEqual(KEYS);
  });
});

describe("without ONCEWARD_DURABILITY", () => {
  it("a Redis with only snapshots is rejected, and the message's fix keeps its records", async () => {
    const [server, { effects, payAll }] = [await redis({ args: [...NO_PERSISTENCE, "--save", "3600 1"] }), ledger()];
    await payAll((await readySidecar(server.url(), NONE)).address);
    const sidecar = await sidecarOn(server.url());
    const fix =
      /^503 .*run CONFIG SET appendonly yes first, and set it in redis.conf once INFO shows (\S+), (\S+) and (\S+),/;
    await expect.poll(sidecar.readiness, POLL).toMatch(fix);
    const [, ...shown] = fix.exec(await sidecar.readiness()) ?? [];
    await server.client().config("SET", "appendonly", "yes");
    const client = server.client();
    await expect.poll(async () => (await client.info()).split("\r\n"), POLL).toEqual(expect.arrayContaining(shown));
    await sidecar.ready();
    await server.restart([]);
    await payAll(sidecar.address);
    expect(effects.toSorted()).toEqual(KEYS);
  });

  it("a master with a replica is rejected, also after a sidecar with that setting has served it", async () => {
    const { master } = await lab.replicated(1);
    for (const durability of ["none", "replicas:1"]) {
      await readySidecar(master.url(), { ONCEWARD_DURABILITY: durability });
      const sidecar = await sidecarOn(master.url(), FAILS_OPEN);
      await expect
        .poll(sidecar.readiness, POLL)
        .toMatch(/^503 .*set ONCEWARD_DURABILITY=replicas:1, or set it to none/);
    }
  });

  it("a cluster with replicas is rejected", async () => {
    const sidecar = await sidecarOn((await startCluster({ replicas: 1 })).url());
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503 .*set ONCEWARD_DURABILITY=replicas:1/);
  });

  it.for([{}, NONE])("a sidecar restarts after a replica was added to a store that began with %j", async (env) => {
    const { master, group, startReplica } = await lab.replicated(0);
    await (await readySidecar(master.url(), env)).stop();
    await (await readySidecar(master.url())).stop();
    await startReplica();
    await group.replicated(master, 1);
    const { warnings } = await (await readySidecar(master.url())).call("AdminService/GetServerInfo", {});
    expect(warnings.map(({ code }) => code)).toContain("UNCONFIRMED_REPLICAS");
  });
});

describe("a failover", () => {
  /** A store whose replica was added after its first start. With `lags`, that replica misses the last ten effects. */
  async function failOver(env: Record<string, string>, { lags, kills }: { lags: boolean; kills: boolean }) {
    const { master, group, startReplica } = await lab.replicated(0);
    const [proxy, paid] = [await lab.proxy(master), ledger()];
    const writer = await startProcess({ ONCEWARD_STORE: proxy.url(), ...env });
    await paid.payAll(writer.ready.listen, KEYS.slice(0, 10));
    const replica = await startReplica();
    if (!lags) await paid.payAll(writer.ready.listen);
    await group.replicated(master, 1);
    await group.client(replica).replicaof("NO", "ONE");
    await paid.payAll(writer.ready.listen);
    if (kills) writer.signal("SIGKILL");
    proxy.retarget(replica.socket);
    proxy.cut();
    const { listen, ops } = (kills ? await startProcess({ ONCEWARD_STORE: proxy.url(), ...env }) : writer).ready;
    const readiness = () => fetch(`http://${ops}/readyz`).then(async (one) => `${one.status} ${await one.text()}`);
    return { ...paid, listen, readiness };
  }

  it.for([false, true])("that loses the latest writes stops the store (their sidecar is gone: %s)", async (kills) => {
    const { effects, pay, listen, readiness } = await failOver({}, { lags: true, kills });
    expect(await pay(listen)).toBe(KEYS.length);
    await expect.poll(readiness, POLL).toMatch(WAITS);
    expect(await pay(listen)).toBe(KEYS.length);
    expect(effects.toSorted()).toEqual(KEYS);
    await acceptLoss(listen);
    await expect.poll(readiness, POLL).toMatch(/^200/);
  });

  it.for([false, true])("with an explicit none is served and reported (sidecar is gone: %s)", async (kills) => {
    const { effects, payAll, listen } = await failOver(NONE, { lags: true, kills });
    await payAll(listen);
    expect(effects.toSorted()).toEqual([...KEYS, ...KEYS.slice(10)].sort());
    await expect.poll(async () => (await onceward(["info", "--address", listen])).stdout, POLL).toMatch(/\ngap /);
  });

  it("that loses nothing needs no operator", async () => {
    const { effects, payAll, listen } = await failOver({}, { lags: false, kills: false });
    await payAll(listen);
    expect(effects.toSorted()).toEqual(KEYS);
  });
});

it("a Redis that restarts with an older log stops", async () => {
  const [server, { effects, pay, payAll }, older] = [await redis(), ledger(), folder()];
  const sidecar = await readySidecar(server.url());
  const log = join(server.directory, "appendonlydir");
  await payAll(sidecar.address, KEYS.slice(0, 10));
  cpSync(log, older, { recursive: true });
  await payAll(sidecar.address);
  await server.kill();
  cpSync(older, log, { recursive: true });
  await server.restart();
  await expect.poll(sidecar.readiness, POLL).toMatch(WAITS);
  expect(await pay(sidecar.address)).toBe(KEYS.length);
  expect(effects.toSorted()).toEqual(KEYS);
});
