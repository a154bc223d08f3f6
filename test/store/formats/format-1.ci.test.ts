/** A store of format 1 is raised when it opens. test/contract/ opens the stores that the first releases wrote. */
import { once } from "node:events";
import { watch } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, afterEach, describe, expect, it, onTestFinished } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { openEmbeddedSource } from "../../../src/store/embedded/copy/source.ts";
import { FIRST_LAYOUT, LAYOUT_KEY, LAYOUTS } from "../../../src/store/embedded/keys.ts";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { GENERATION_KEY, HEADER_KEY, ShardKeys, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { restoreBackup } from "../../contract/backup.ts";
import { buildIn } from "../../contract/builds.ts";
import { PLACES } from "../../contract/places.ts";
import { folderOf, LATEST_RELEASE, readRelease } from "../../contract/releases.ts";
import { storedCases } from "../../contract/stored.cases.ts";
import { ROOT, treeOf } from "../../contract/tree.ts";
import {
  acceptLoss,
  backupFile,
  copy,
  countReplays,
  embedded,
  folder,
  gapsOf,
  POLL,
  readySidecar,
  redis,
  rejection,
  runEffects,
  sidecarOn,
  whyNoBegin,
} from "../../copy/lab.ts";
import { holdAt } from "../../copy/valve.ts";
import { MINUTE } from "../../support/commands.ts";
import { openClient } from "../../support/grpc.ts";
import { untilReady } from "../../support/ready.ts";
import { killAll, LONG_TIMEOUTS, spawnSidecar, startProcess } from "../../support/sidecar.ts";
import { formatOfShard, lowerEmbedded, lowerShard } from "./format-1.ts";

afterEach(killAll);

const EFFECTS = 20;

/** Runs the effects, and stops. */
async function fill(url: string): Promise<void> {
  const sidecar = await readySidecar(url);
  await runEffects(sidecar, EFFECTS);
  await sidecar.stop();
}

async function expectRaisedAndWhole(url: string): Promise<void> {
  const sidecar = await readySidecar(url);
  expect(await countReplays(sidecar, EFFECTS)).toBe(EFFECTS);
  expect(await sidecar.call("AdminService/GetServerInfo", {})).toMatchObject({ storeFormat: 2, gapWindows: [] });
  await sidecar.stop();
}

async function redisInFormat1() {
  const server = await redis();
  await fill(server.url());
  await lowerShard(server.client());
  return server;
}

it("ONCEWARD_STORE_FORMAT accepts 2, and rejects 1 with the fix", () => {
  expect(loadSettings({ ONCEWARD_STORE_FORMAT: "2" }).settings.store_format).toBe(2);
  expect(() => loadSettings({ ONCEWARD_STORE_FORMAT: "1" })).toThrow(/STORE_FORMAT: is 1.*remove the setting/);
});

async function layoutOf(directory: string): Promise<string> {
  const database = await openDatabase(directory, { create: false });
  const layout = String(database.read(LAYOUT_KEY));
  await database.close();
  return layout;
}

describe("an embedded store of format 1", () => {
  it("keeps its format through every copy, until a sidecar raises it and logs that", async () => {
    const [directory, file, other] = [join(folder(), "store"), backupFile(), embedded()];
    const from = `embedded:${directory}`;
    await fill(from);
    await lowerEmbedded(directory);
    await copy(from, other, "--check");
    await copy(from, file);
    const moving = await openEmbeddedSource({ directory, clock: systemClock, strict: undefined });
    await moving.start({ id: "interrupted", to: other, isMoved: false });
    await moving.close();
    await copy(from, other, "--abort");
    expect(await rejection(file, from, "--merge", "--check")).toMatch(/store format 1: start a sidecar/);
    expect(await layoutOf(directory)).toBe(FIRST_LAYOUT);
    const restored = embedded();
    await copy(file, restored);
    expect(await countReplays(await readySidecar(restored), EFFECTS)).toBe(EFFECTS);
    for (const isLogged of [true, false]) {
      const sidecar = await startProcess({ ONCEWARD_STORE: from });
      sidecar.signal("SIGTERM");
      await sidecar.exited;
      expect(`${sidecar.stdout()}${sidecar.stderr()}`.includes("raised store format 1 to 2")).toBe(isLogged);
    }
    await expectRaisedAndWhole(from);
  });

  it("is raised and whole after a kill at any point of its start", async () => {
    const directory = join(folder(), "store");
    await fill(`embedded:${directory}`);
    // The open takes a few ms from its first change in the directory.
    for (const afterMs of [0, 2, 5, 10, 20, 50]) {
      await lowerEmbedded(directory);
      const watcher = watch(directory);
      const sidecar = spawnSidecar({ ONCEWARD_STORE: `embedded:${directory}` });
      await once(watcher, "change").finally(() => watcher.close());
      await pause(afterMs);
      sidecar.signal("SIGKILL");
      await sidecar.exited;
      await expectRaisedAndWhole(`embedded:${directory}`);
      expect(await layoutOf(directory)).toBe(LAYOUTS[2]);
    }
  });

  it("needs --accept-lost-streams on Redis for the records from before the raise, also through a backup", async () => {
    const [server, directory, file] = [await redis(), join(folder(), "store"), backupFile()];
    const from = `embedded:${directory}`;
    await fill(from);
    await lowerEmbedded(directory);
    const sidecar = await readySidecar(from);
    await pause(2); // a record of the raise's own millisecond counts as earlier
    await runEffects(sidecar, 2, "later");
    await sidecar.stop();
    const message = /\b20 finished records were written in format 1.*expires at 20\d\d-.*--accept-lost-streams/;
    expect(await rejection(from, server.url())).toMatch(message);
    await copy(from, file);
    expect(await rejection(file, server.url())).toMatch(message);
    await copy(from, server.url(), "--accept-lost-streams");
    await expectRaisedAndWhole(server.url());
  });
});

// 0.11.0 made this backup from the embedded store in test/contract/stored/0.1.0.
describe.each(["restored", "merged"])("a %s backup of format 1", (how) => {
  const closing: (() => unknown)[] = [];
  afterAll(() => Promise.all(closing.map((close) => close())));
  storedCases("in an embedded store", async () => {
    const { stored } = readRelease(folderOf("0.1.0"));
    const [place, today] = [await PLACES.embedded(), await buildIn(ROOT)];
    closing.push(place.remove);
    if (how === "merged") await (await place.serve(today, stored.nowUs)).stop();
    const backup = { folder: join(import.meta.dirname, "format-1"), url: place.url, nowUs: stored.nowUs };
    await restoreBackup({ ...backup, expiresHolds: () => true }, how === "merged");
    return { ...stored, serving: await place.serve(today, stored.nowUs) };
  });
});

describe("a Redis store of format 1", () => {
  it("is raised on the remaining shard after a kill between two shards, without a new generation", async () => {
    const [a, b] = [await redis(), await redis()];
    const url = `a=${a.url()},b=${b.url()}`;
    await fill(url);
    const generation = async () => JSON.parse((await b.client().get(GENERATION_KEY)) ?? "").generation;
    const before = await generation();
    for (const server of [a, b]) await lowerShard(server.client());
    const valve = await holdAt(b.socket, "(update onceward)");
    const sidecar = spawnSidecar({ ONCEWARD_STORE: `a=${a.url()},b=${valve.url}`, ...LONG_TIMEOUTS });
    await valve.held;
    await expect.poll(() => formatOfShard(a.client()), POLL).toBe(2);
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    expect(await formatOfShard(b.client())).toBe(1);
    await expectRaisedAndWhole(url);
    expect([await formatOfShard(b.client()), await generation()]).toEqual([2, before]);
  });

  it("is raised while it is full, and replays", async () => {
    const server = await redisInFormat1();
    await server.client().config("SET", "maxmemory", "1");
    const sidecar = await sidecarOn(server.url());
    await expect.poll(() => formatOfShard(server.client()), POLL).toBe(2);
    expect(await countReplays(sidecar, EFFECTS)).toBe(EFFECTS);
  });

  it.each([GENERATION_KEY, HEADER_KEY])("is raised without its key %s, which is reported as a loss", async (key) => {
    const server = await redisInFormat1();
    await server.client().del(key);
    const sidecar = await sidecarOn(server.url());
    await acceptLoss(sidecar);
    expect([await formatOfShard(server.client()), await countReplays(sidecar, EFFECTS)]).toEqual([2, EFFECTS]);
    expect(await gapsOf(sidecar)).toHaveLength(1);
  });

  it("is raised again if a failover behind a proxy loses the raise, and nothing fails open", async () => {
    const server = await redis();
    const sidecar = await readySidecar(server.url(), {
      ONCEWARD_FAIL_OPEN: "true",
      ONCEWARD_LAPSE_POLICY: "take_over",
    });
    await runEffects(sidecar, EFFECTS);
    await lowerShard(server.client());
    expect([await countReplays(sidecar, EFFECTS), await formatOfShard(server.client())]).toEqual([EFFECTS, 2]);
  });

  it("is not served while an early build writes to it, even with fail_open, and then needs no operator", async () => {
    const server = await redisInFormat1();
    // Such a build records the time of its last write under its index, and registers no format.
    const writeAt = (ms: number) => {
      const lastWrite = Buffer.alloc(8);
      lastWrite.writeBigUInt64BE(BigInt(ms) * 1000n);
      return server.client().setrange(TOKENS_KEY, 7 * 8, lastWrite);
    };
    await server.client().del(new ShardKeys().sidecars);
    await writeAt(Date.now());
    const sidecar = await sidecarOn(server.url(), { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" });
    await expect.poll(sidecar.readiness, POLL).toMatch(/^503 .*an early build of 0.1.0 still writes to it: stop/s);
    expect([await whyNoBegin(sidecar), await formatOfShard(server.client())]).toEqual(["STORE_UNAVAILABLE", 1]);
    await writeAt(Date.now() - 11 * MINUTE);
    await sidecar.ready();
    expect([await countReplays(sidecar, EFFECTS), await formatOfShard(server.client())]).toEqual([EFFECTS, 2]);
  });

  it("is backed up as it is, but neither moved nor merged into before a sidecar has raised it", async () => {
    const [server, file, to] = [await redisInFormat1(), backupFile(), embedded()];
    await copy(server.url(), file);
    const fix = "has store format 1: start a sidecar of this version on it first";
    expect(await rejection(server.url(), to)).toContain(fix);
    expect(await rejection(file, server.url(), "--merge")).toContain(fix);
    expect(await formatOfShard(server.client())).toBe(1);
    await copy(file, to);
    expect(await countReplays(await readySidecar(to), EFFECTS)).toBe(EFFECTS);
  });
});

const released = treeOf(LATEST_RELEASE);

describe.skipIf(released === undefined)("a rolling update from 0.11.0 with ONCEWARD_STORE_FORMAT=1", () => {
  const serve = [process.execPath, join(released?.path ?? "", "src/main.ts"), "serve"] as const;

  async function start(url: string, version: "old" | "new") {
    const settings = { ONCEWARD_STORE: url, ...LONG_TIMEOUTS };
    const sidecar = await (version === "old"
      ? startProcess({ ...settings, ONCEWARD_STORE_FORMAT: "1" }, serve)
      : startProcess(settings));
    await untilReady(sidecar.ready.ops);
    const client = openClient(sidecar.ready.listen);
    onTestFinished(() => client.close());
    return { ...sidecar, client };
  }

  type Started = Awaited<ReturnType<typeof start>>;

  /** Runs an effect with a stream and a compressible result, unless it has run. Returns the outcome of its Begin. */
  async function pay({ client }: Started, key: string, paid: string[]) {
    const [address, body] = [{ key, stream: key }, Buffer.from(key.repeat(2000))];
    const { outcome, attempt, record } = await client.begin({ address, lapsePolicy: "HOLD" });
    if (outcome === "REPLAY") expect(record?.result?.body).toEqual(body);
    if (outcome !== "STARTED") return outcome;
    paid.push(key);
    await client.complete({ address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED", result: { body } });
    return outcome;
  }

  it("fails no call, and runs each effect once", async () => {
    const server = await redis();
    const sidecars = [await start(server.url(), "old")];
    expect(await formatOfShard(server.client())).toBe(1);
    const paid: string[] = [];
    let [keys, endAt] = [0, Infinity];
    const traffic = Array.from({ length: 4 }, async () => {
      while (keys < endAt) {
        const key = `k${keys++}`;
        await Promise.all(sidecars.map((sidecar) => pay(sidecar, key, paid)));
      }
    });
    const update = async () => {
      await expect.poll(() => paid.length, POLL).toBeGreaterThan(20);
      sidecars.push(await start(server.url(), "new"));
    };
    await Promise.all([...traffic, update().finally(() => (endAt = keys + 100))]);
    for (const key of paid.slice(0, 50).concat(paid.slice(-50))) {
      for (const sidecar of sidecars) expect(await pay(sidecar, key, paid)).toBe("REPLAY");
    }
    expect([paid.length, new Set(paid).size, await formatOfShard(server.client())]).toEqual([keys, keys, 2]);
  });

  it("raises the format again after a flush, if an old sidecar was the first to stamp the empty Redis", async () => {
    const server = await redis();
    const [paid, fresh] = [[] as string[], await start(server.url(), "new")];
    await pay(fresh, "before", paid);
    fresh.signal("SIGSTOP");
    await server.client().flushall();
    const old = await start(server.url(), "old");
    await pay(old, "between", paid);
    expect(await formatOfShard(server.client())).toBe(1);
    fresh.signal("SIGCONT");
    await expect.poll(() => pay(fresh, "between", paid), POLL).toBe("REPLAY");
    await pay(fresh, "after", paid);
    expect([await pay(old, "after", paid), await formatOfShard(server.client())]).toEqual(["REPLAY", 2]);
    expect(paid).toEqual(["before", "between", "after"]);
    expect((await fresh.client.getServerInfo({})).gapWindows).toHaveLength(1);
  });
});
