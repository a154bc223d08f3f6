import { randomBytes } from "node:crypto";
import { symlinkSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { openMergeTarget, openSource } from "../../src/app/copy-sides.ts";
import { openStore } from "../../src/app/stores.ts";
import { loadSettings } from "../../src/config/load.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { noCounts } from "../../src/store/copy/items.ts";
import { type MergeOptions, mergeStore } from "../../src/store/copy/merge/merge.ts";
import type { MergeTarget } from "../../src/store/copy/port.ts";
import { Server } from "../../src/store/redis/copy/server.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { keySettings } from "../encryption/keys.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { openClient } from "../support/grpc.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import {
  backupFile,
  copy,
  countReplays,
  DEPS,
  embedded,
  folder,
  gapsOf,
  OPTIONS,
  POLL,
  readySidecar,
  redis,
  rejection,
  runCopy,
  runEffects,
  type Sidecar,
  sidecarOn,
  whyNoBegin,
} from "./lab.ts";
import { openShop } from "./shop.ts";

/** Merges in this process. */
async function merge(from: string, to: string, options: Partial<MergeOptions> = {}, wrap = (_: MergeTarget) => {}) {
  const side = from.startsWith("file:") ? ({ kind: "file", path: from.slice(5) } as const) : parseStore(from);
  await using opened = new AsyncDisposableStack();
  const source = opened.adopt(await openSource(side, DEPS, true), (one) => one.close());
  const target = opened.adopt(await openMergeTarget(parseStore(to), DEPS), (one) => one.close());
  wrap(target);
  return await mergeStore(source, target, { ...OPTIONS, finish: false, check: false, added: noCounts(), ...options });
}

/** By default, a sidecar stops at its next inspection of a Redis that has a memory limit and an eviction policy. */
const ALLOWS_EVICTION = { ONCEWARD_STRICT: "false" };

async function leaveFree(client: Redis, bytes: number): Promise<void> {
  const used = Number(/used_memory:(\d+)/.exec(await client.info("memory"))?.[1]);
  await client.config("SET", "maxmemory", used + bytes);
}

/** Each result has 100 kB, and cannot be compressed. */
async function runLargeEffects({ call }: Sidecar, count: number): Promise<void> {
  for (let n = 0; n < count; n++) {
    const address = { key: `large${n}` };
    const fencingToken = (await call("IdempotencyService/Begin", { address })).attempt?.fencingToken ?? "";
    const result = { body: randomBytes(100_000) };
    await call("IdempotencyService/Complete", { address, fencingToken, kind: "SUCCEEDED", result });
  }
}

const idOf = (key: string) => downstreamKeyOf({ namespace: "default", operation: "", stream: "", key }).slice(0, 48);

describe("onceward copy --merge", { timeout: 180_000 }, () => {
  it("adds every kind of data to an embedded store, several shards and a cluster, and then nothing", async () => {
    const [server, cluster] = [await redis(), await RedisCluster.start()];
    onTestFinished(() => cluster.remove());
    const targets = [embedded(), `a=${server.url(1)},b=${server.url(2)}`, cluster.url()];
    const merges = targets.map(async (to, n) => {
      const [shop, from] = [await openShop(), n === 0 ? server.url() : embedded()];
      const filled = await shop.fill(from);
      const before = await readySidecar(to);
      await runEffects(before, 5);
      if (n === 0) await before.stop();
      const checked = await merge(from, to, { check: true });
      expect(checked.added).toEqual({ ...checked.read, events: 6 });
      expect((await merge(from, to)).added).toEqual(checked.added);
      expect(await merge(from, to)).toMatchObject({ added: noCounts(), ranAgainCount: 0 });
      await before.stop();
      const sidecar = await shop.start(to);
      await shop.verify(sidecar, filled);
      expect(await countReplays(sidecar, 5)).toBe(5);
    });
    await Promise.all(merges);
  });

  it("after a total loss under traffic, runs no effect again that is neither listed nor in a gap window", async () => {
    const [server, file] = [await redis(), backupFile()];
    const sidecar = await readySidecar(server.url(), { ONCEWARD_STRICT: "false" }); // it serves until the merge
    const runs = new Map<string, number[]>();
    const once = (key: string) =>
      sidecar.client.once("", key, async () => void runs.set(key, [...(runs.get(key) ?? []), Date.now()]));
    let [count, isStopping] = [0, false];
    // Each caller also retries an earlier key, as a sender would.
    const callers = Array.from({ length: 4 }, async () => {
      for (; !isStopping; await sleep(5)) {
        for (const n of [count++, Math.floor(count / 7)]) await once(`k${n}`).catch(() => {});
      }
    });
    const traffic = async () => {
      const until = runs.size + 100;
      await expect.poll(() => runs.size, POLL).toBeGreaterThan(until);
      return Date.now();
    };
    await traffic();
    const backedUp = [...runs.keys()].slice(0, 50);
    await copy(server.url(), file);
    await traffic();
    await server.restartEmpty();
    await traffic();
    await once("k0");
    expect(await rejection(file, server.url())).toMatch(/is not empty: pass --merge/);
    const { outcome, ranAgain } = JSON.parse((await runCopy([file, server.url(), "--merge", "--json"])).stdout);
    const mergedAt = await traffic();
    isStopping = true;
    await Promise.all(callers);
    await Promise.all(Array.from({ length: count }, (_, n) => once(`k${n}`).catch(() => {})));

    const listed = new Set(ranAgain.map(({ id }: { id: string }) => id));
    const gaps = await gapsOf(await readySidecar(server.url()));
    const repeated = [...runs].filter(([, times]) => times.length > 1);
    const isInGap = (time = 0) => gaps.some(({ from, to }) => from <= time && time <= to);
    expect([outcome, gaps.length]).toEqual(["MERGED", 1]);
    expect(repeated.filter(([key, [first]]) => !listed.has(idOf(key)) && !isInGap(first))).toEqual([]);
    expect(repeated.filter(([, times]) => times.length > 2)).toEqual([]);
    for (const key of backedUp) {
      const times = runs.get(key) ?? [];
      expect([isInGap(times[0]), listed.has(idOf(key)), times.every((time) => time < mergedAt)], key).toEqual([
        false,
        times.length > 1,
        true,
      ]);
    }
    expect(listed).toContain(idOf("k0"));
  });

  it.each(["redis", "embedded"])("keeps newer and erased records, and takes higher streams on %s", async (kind) => {
    const [server, file] = [await redis(), backupFile()];
    const to = kind === "redis" ? server.url(1) : embedded();
    const begin = ({ call }: Sidecar, key: string, more = {}) =>
      call("IdempotencyService/Begin", { address: { key }, ...more });
    const advance = ({ call }: Sidecar, stream: string, sequence: string) =>
      call("SequenceService/Advance", { stream, sequence, mode: "MONOTONIC" });
    const old = await readySidecar(server.url());
    await runEffects(old, 4);
    await Promise.all([advance(old, "higher", "9"), advance(old, "lower", "1")]);
    await copy(server.url(), file);

    const before = await readySidecar(to);
    await runEffects(before, 2);
    await before.call("AdminService/Erase", { address: { key: "k1" }, reason: "a request" });
    const fencingToken = (await begin(before, "k2")).attempt?.fencingToken ?? "";
    await Promise.all([advance(before, "higher", "5"), advance(before, "lower", "5")]);
    await before.stop();
    const { stdout } = await runCopy([file, to, "--merge"]);
    expect(stdout).toMatch(/^MERGED .*\nrecords +4, of which 1 added\nstreams +2, of which 1 added\n.*ran again +3\n/s);
    expect(stdout).toMatch(new RegExp(`${idOf("k2")} +succeeded \\S+ +in_progress \\S+ +.*"key":"k2"`));
    expect(stdout).toMatch(/"onceward resolve".*Repeat each of these commands.*\nerase, /s);

    const after = await readySidecar(to);
    const bodies = ["k1", "k3"].map(async (key) => (await begin(after, key)).record?.result?.body ?? "");
    expect(await Promise.all(bodies)).toEqual(["", "k3"]);
    const completion = { address: { key: "k2" }, fencingToken, kind: "SUCCEEDED" } as const;
    expect(await after.call("IdempotencyService/Complete", completion)).toMatchObject({ outcome: "STORED" });
    const steps = [await advance(after, "higher", "9"), await advance(after, "lower", "5")];
    expect(steps.map(({ outcome }) => outcome)).toEqual(["DUPLICATE", "DUPLICATE"]);
  });

  it("writes no record or compact tombstone over one that appears after it was read", async () => {
    const [server, from] = [await redis(), embedded()];
    const compact = { ONCEWARD_TOMBSTONES: "compact", ONCEWARD_RETENTION: "1s" };
    const old = await readySidecar(from, compact);
    await runEffects(old, 3);
    await old.stop();
    const [sidecar, client] = [await readySidecar(server.url(), compact), server.client()];
    const report = await merge(from, server.url(), {}, (target) => {
      vi.spyOn(target, "swap").mockImplementationOnce(async (swaps) => {
        await runEffects(sidecar, 1);
        await expect.poll(() => client.keys("{ow*}r*"), POLL).toEqual([]);
        await sidecar.call("IdempotencyService/Begin", { address: { key: "k1" } });
        return target.swap(swaps);
      });
    });
    expect(report.added.records).toBe(1);
    expect(report.ranAgain.map(({ id }) => id).sort()).toEqual([idOf("k0"), idOf("k1")].sort());
    const begins = ["k0", "k1", "k2"].map((key) => sidecar.call("IdempotencyService/Begin", { address: { key } }));
    expect((await Promise.all(begins)).map(({ outcome }) => outcome)).toEqual(["REPLAY", "IN_PROGRESS", "REPLAY"]);
  });

  it("can stop after any script, and delivers each event once although the sidecar serves", async () => {
    const [server, receiver, file] = [await redis(), await openReceiver({ onTestFinished }), backupFile()];
    const delivered: string[] = [];
    receiver.respond = async ({ body }) => delivered.push(body.toString()) && 200;
    const config = {
      topics: [{ name: "orders", namespace: "default", targets: ["a"], order: "next" }],
      targets: { a: { url: `http://${receiver.address}/a`, sign: "none" } },
    };
    const enqueue = ({ client }: Sidecar, sequence: number) =>
      client.enqueue("orders", `o${sequence}`, `o${sequence}`, { stream: "order-1", sequence });
    const old = await readySidecar(server.url(), {}, config);
    for (const sequence of [1, 3, 4]) await enqueue(old, sequence);
    await expect.poll(async () => (await old.call("InboxService/ListQueues", {})).queues[0]?.parked, POLL).toBe("1");
    await runEffects(old, 20);
    await old.stop();
    await copy(server.url(), file);
    const sidecar = await readySidecar(server.url(1), {}, config);
    await enqueue(sidecar, 2);

    const run = Server.prototype.run;
    const spy = vi.spyOn(Server.prototype, "run");
    onTestFinished(() => spy.mockRestore());
    let stops = 0;
    for (let isComplete = false; !isComplete; stops++) {
      let left = stops;
      spy.mockImplementation(function (this: Server, ...given) {
        return left-- > 0 ? run.apply(this, given) : Promise.reject(new Error("killed"));
      });
      isComplete = await merge(file, server.url(1)).then(Boolean, () => false);
    }
    expect(stops).toBeGreaterThan(3);
    expect(await countReplays(sidecar, 20)).toBe(20);
    await enqueue(sidecar, 1);
    await expect.poll(() => delivered, POLL).toEqual(["o1", "o2", "o3", "o4"]);
  });

  it("fills an empty Redis before a strict sidecar serves it, and reports the gap", async () => {
    const [server, file] = [await redis({ args: ["--appendonly", "yes"] }), backupFile()];
    const startedAt = Date.now();
    await runEffects(await readySidecar(server.url()), 5);
    await copy(server.url(), file);
    const strict = await sidecarOn(server.url(1), { ONCEWARD_STRICT: "true" });
    await merge(file, server.url(1));
    expect(await strict.readiness()).toMatch(/^503/);
    await strict.call("AdminService/AcceptLoss", {});
    await strict.ready();
    expect(await countReplays(strict, 5)).toBe(5);
    expect(await gapsOf(strict)).toEqual([{ from: expect.toSatisfy((at) => at >= startedAt), to: expect.anything() }]);
  });

  async function strictSidecarWithBackup(env = {}) {
    const [server, file] = [await redis({ args: ["--appendonly", "yes"] }), backupFile()];
    const strict = await sidecarOn(server.url(), { ONCEWARD_STRICT: "true", ...env });
    const acceptLoss = async () => {
      await expect.poll(() => strict.readiness(), POLL).toContain("accept-loss");
      await strict.call("AdminService/AcceptLoss", {});
      await strict.ready();
    };
    await acceptLoss();
    const startedAt = Date.now();
    await runEffects(strict, 5);
    await copy(server.url(), file);
    return { server, file, strict, acceptLoss, startedAt };
  }

  it.each([2, 3])("starts the gap at the backup if accept-loss follows the merge, format %i", async (format) => {
    const env = format === 3 ? keySettings(folder()) : {};
    const { server, file, strict, acceptLoss, startedAt } = await strictSidecarWithBackup(env);
    await server.client().flushall();
    await merge(file, server.url());
    expect(await whyNoBegin(strict)).toBe("STORE_UNAVAILABLE");
    const mergedAt = Date.now();
    await acceptLoss();
    expect(await countReplays(strict, 5)).toBe(5);
    const [from, to] = [expect.toSatisfy((at) => at >= startedAt), expect.toSatisfy((at) => at >= mergedAt)];
    expect(await gapsOf(strict)).toEqual([{ from, to }]);
  });

  it("does not take a list of losses that outlived all other data for a merge", async () => {
    const { server, strict, acceptLoss } = await strictSidecarWithBackup();
    const client = server.client();
    await client.del((await client.keys("*")).filter((key) => key !== "onceward:losses"));
    expect(await whyNoBegin(strict)).toBe("STORE_UNAVAILABLE");
    await acceptLoss();
    expect(await gapsOf(strict)).toEqual([{ from: 0, to: expect.anything() }]);
  });

  it("moves a source into a target that a sidecar took too early", async () => {
    const server = await redis();
    const [old, early] = [await readySidecar(server.url()), await readySidecar(server.url(1))];
    await runEffects(old, 5);
    await runEffects(early, 5, "early");
    expect(await copy(server.url(), server.url(1), "--merge", "--finish")).toMatchObject({ added: { records: 5 } });
    expect([await countReplays(early, 5), await countReplays(early, 5, "early")]).toEqual([5, 5]);
    const withoutRetries = openClient(old.address);
    onTestFinished(() => withoutRetries.close());
    await expect(withoutRetries.begin({ address: { key: "k0" } })).rejects.toThrow("has been moved");
  });

  it("leaves a store serving that is both source and target under two addresses", async () => {
    const server = await redis();
    const sidecar = await readySidecar(server.url());
    await runEffects(sidecar, 5);
    const alias = `${folder()}/alias.sock`;
    symlinkSync(server.socket, alias);
    const merged = merge(server.url(), server.url().replace(server.socket, alias), { finish: true });
    await expect(merged).rejects.toThrow("under another address");
    expect(await server.client().exists("onceward:copying")).toBe(0);
    expect(await countReplays(sidecar, 5)).toBe(5);
  });

  it("reopens a PostgreSQL store that is both source and target", async () => {
    const db = await PostgresServer.start();
    onTestFinished(() => db.remove());
    const [url, alias] = [db.url(await db.newDatabase()), `${folder()}/alias`];
    const env = { ONCEWARD_POSTGRES_TIMEOUT: "30s" };
    await runEffects(await readySidecar(url, env), 5);
    symlinkSync(db.folder, alias);
    const to = url.replace(encodeURIComponent(db.folder), encodeURIComponent(alias));
    await expect(merge(url, to, { finish: true })).rejects.toThrow("under another address");
    expect(await countReplays(await readySidecar(url, env), 5)).toBe(5);
  });

  it("moves a source that is out of memory, and reports that it no longer serves", async () => {
    const [old, server, notices] = [await redis(), await redis(), [] as string[]];
    await runEffects(await readySidecar(old.url()), 5);
    const early = await readySidecar(server.url());
    await old.client().config("SET", "maxmemory", "1");
    await merge(old.url(), server.url(), { finish: true, onNotice: (text) => notices.push(text) });
    expect(notices).toContainEqual(expect.stringContaining("no longer serves"));
    expect(await countReplays(early, 5)).toBe(5);
  });

  it("rejects what does not fit before it writes or stops the source, and counts only what is missing", async () => {
    const [old, server, file] = [await redis(), await redis(), backupFile()];
    const [source, sidecar] = [await readySidecar(old.url()), await readySidecar(server.url(), ALLOWS_EVICTION)];
    await Promise.all([runLargeEffects(source, 30), runEffects(sidecar, 100, "new")]);
    await copy(old.url(), file);
    const client = server.client();
    await client.config("SET", "maxmemory-policy", "volatile-lru");
    await leaveFree(client, 4_700_000);
    const notices: string[] = [];
    for (const [from, options] of [
      [file, { check: true }],
      [file, {}],
      [old.url(), { finish: true }],
    ] as const) {
      const merged = merge(from, server.url(), { ...options, onNotice: (text) => notices.push(text) });
      await expect(merged).rejects.toThrow(/has 0\.\d MB of free memory, and the copy needs about 3\.0 MB: raise its/);
    }
    expect(notices).toContainEqual(expect.stringContaining("maxmemory-policy is volatile-lru"));
    expect(await client.keys("{ow*}r*")).toHaveLength(100);
    await runEffects(source, 1);
    expect(await countReplays(source, 1)).toBe(1);

    await leaveFree(client, 9_000_000);
    expect((await merge(file, server.url())).added.records).toBe(30);
    await leaveFree(client, 4_700_000);
    expect((await merge(file, server.url())).added.records).toBe(0);
    expect(await countReplays(sidecar, 100, "new")).toBe(100);
  });

  it.each(["records", "events"])("stops before its %s fill one of several servers", async (kind) => {
    const [large, small, from] = [await redis(), await redis(), embedded()];
    const targets = { a: { url: `http://${(await openReceiver({ onTestFinished })).address}/a`, sign: "none" } };
    const source = await readySidecar(
      from,
      {},
      { topics: [{ name: "orders", namespace: "default", targets: ["a"] }], targets },
    );
    if (kind === "records") await runLargeEffects(source, 100);
    else
      for (let n = 0; n < 30; n++) await source.client.enqueue("orders", `o${n}`, randomBytes(150_000).toString("hex"));
    await source.stop();
    // The shard b has the inbox of the default namespace.
    const to = `a=${large.url()},b=${small.url()}`;
    const [sidecar, client] = [await readySidecar(to, ALLOWS_EVICTION), small.client()];
    await runEffects(sidecar, 100, "new");
    await client.config("SET", "maxmemory-policy", "volatile-lru");
    await leaveFree(client, 4_700_000);
    await expect(merge(from, to)).rejects.toThrow(/stopped before it fills Redis at .*: raise its maxmemory/);
    expect(await client.info("stats")).toContain("evicted_keys:0\r");
    expect(await countReplays(sidecar, 100, "new")).toBe(100);
    await client.config("SET", "maxmemory", "0");
    await merge(from, to);
    expect((await merge(from, to, { check: true })).added).toEqual(noCounts());
  });

  it("is named in the log of a sidecar that takes an empty database as a new store", async () => {
    const [server, lines] = [await redis(), [] as unknown[]];
    const { settings } = loadSettings({ ONCEWARD_STORE: server.url() }, parseYaml);
    for (let start = 0; start < 2; start++) {
      const store = await openStore(settings, {
        ...silentLogger,
        info: (...given: unknown[]) => void lines.push(given.at(-1)),
      });
      await expect.poll(() => store.status().serving, POLL).toBe(true);
      await store.close();
    }
    expect(lines.filter((line) => /is now a new store.*--merge/.test(String(line)))).toHaveLength(1);
  });

  it("rejects a target that is part of a copy, missing or of another shard table", async () => {
    const [server, file] = [await redis(), backupFile()];
    await readySidecar(server.url());
    await copy(server.url(), file);
    await readySidecar(server.url(1));
    await expect(merge(file, `a=${server.url(1)},b=${server.url(2)}`)).rejects.toThrow("is stamped for");
    await expect(merge(file, embedded())).rejects.toThrow("there is no embedded store");
    await copy(server.url(), server.url(3));
    await expect(merge(file, server.url())).rejects.toThrow("is being copied");
    await expect(merge(file, server.url(3))).rejects.toThrow("is receiving a copy");
    expect(await runCopy([server.url(), backupFile(), "--merge"])).toMatchObject({ code: 2 });
  });
});
