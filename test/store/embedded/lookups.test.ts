import { hash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClassicLevel } from "classic-level";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { locationOf, streamLocationOf } from "../../../src/domain/address.ts";
import { ID_KEYS, streamKey, sweepSecondKey } from "../../../src/store/embedded/keys.ts";
import { type Database, openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { scanKeys } from "../../../src/store/embedded/leveldb/frozen-database.ts";
import { KeyFilter } from "../../../src/store/embedded/leveldb/key-filter.ts";
import { PreloadedValues } from "../../../src/store/embedded/leveldb/preload.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { subjectOf } from "../../support/subject.ts";
import { LONG, nothingIsLeft, SWEEP_EVERY_MS } from "../../support/sweep.ts";

// A "lookup" is a synchronous read of one key from LevelDB. Two mechanisms avoid lookups. The key filter is an
// in-memory set of the keys that may exist, so that a key outside it is known to be absent. It is built by scanning a
// snapshot of LevelDB's table files. Preloading reads many values ahead of time, for the sweep: the background job that
// deletes expired records.

const POLL = { timeout: 20_000, interval: 10 };
const [OLD, NEW] = [Buffer.from("old"), Buffer.from("new")];
const keyOf = (n: number) => sweepSecondKey(hash("sha256", String(n), "base64url"));
const keysOf = (from: number, count: number) => Array.from({ length: count }, (_, n) => keyOf(from + n));
const puts = (keys: readonly Buffer[], value = OLD) => keys.map((key) => ({ key, value }));
const ABSENT = keyOf(-1);

let directory: string;
let database: Database | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "onceward-lookups-"));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await database?.close();
  rmSync(directory, { recursive: true, force: true });
});

/** How many lookups reach LevelDB while `act` runs. */
function lookupsOf(act: () => unknown): number {
  const spy = vi.spyOn(ClassicLevel.prototype, "getSync");
  act();
  const count = spy.mock.calls.length;
  spy.mockRestore();
  return count;
}

function waitUntilFilterIsBuilt(open: Database, absent = ABSENT): Promise<void> {
  return expect.poll(() => lookupsOf(() => open.read(absent)), POLL).toBe(0);
}

/** Delays the next write until `release` is called, as a busy thread pool does. */
function holdNextWrite() {
  const { promise, resolve: release } = Promise.withResolvers<void>();
  const spy = vi.spyOn(ClassicLevel.prototype, "batch").mockImplementationOnce(function (this: ClassicLevel) {
    spy.mockRestore();
    const batch = this.batch();
    const write = batch.write.bind(batch);
    return Object.assign(batch, { write: () => promise.then(() => write()) });
  });
  return release;
}

describe("the key filter", () => {
  const open = async (scan = scanKeys, onFailure: (cause: unknown) => void = () => {}) => {
    database = await openDatabase(directory, {
      create: true,
      filter: { range: ID_KEYS, missesMin: 1, scanKeys: scan, onFailure },
    });
    return database;
  };

  it("avoids lookups for absent keys, and never treats a flushed or unflushed key as absent", async () => {
    const db = await open();
    await db.write(puts(keysOf(0, 1000)));
    await db.flush();
    await db.write(puts([...keysOf(1000, 1000), Buffer.from("mother")]));
    await waitUntilFilterIsBuilt(db);
    await db.write(puts(keysOf(2000, 100)));
    expect(keysOf(0, 2100).filter((key) => db.read(key) === undefined)).toEqual([]);
    expect(db.read(Buffer.from("mother"))).toEqual(OLD);
    expect(lookupsOf(() => keysOf(5000, 1000).map(db.read))).toBe(0);
  });

  it("never treats a stored key as absent, whatever its length, shared prefix or table file", async () => {
    const db = await open();
    const texts = ["q", "r", "s", "t"].flatMap((kind) =>
      Array.from({ length: 6000 }, (_, n) => `${kind}${"x".repeat(n % 150)}${n}`),
    );
    const keys = [...texts, "r", "s\xff"].map((text) => Buffer.from(text, "latin1"));
    const deleted = keys.filter((_, n) => n % 7 === 0);
    for (const writes of [puts(keys), deleted.map((key) => ({ key, value: undefined })), puts(deleted)]) {
      await db.write(writes);
      await db.flush();
    }
    await waitUntilFilterIsBuilt(db);
    expect(keys.filter((key) => db.read(key) === undefined)).toEqual([]);
  });

  it("includes a key that is written after the scan has taken its snapshot", async () => {
    const db = await open(async function* (running, ...rest) {
      yield* scanKeys(running, ...rest);
      await running.write(puts([keyOf(1)]));
    });
    await waitUntilFilterIsBuilt(db);
    expect(db.read(keyOf(1))).toEqual(OLD);
  });

  it("delays its scan until a pending write has finished, and then includes the written key", async () => {
    const scan = vi.fn(scanKeys);
    const db = await open(scan);
    const approximateSize = vi.spyOn(ClassicLevel.prototype, "approximateSize").mockResolvedValue(0);
    const release = holdNextWrite();
    const written = db.write(puts([keyOf(1)]));
    db.read(ABSENT);
    await new Promise(setImmediate);
    const [started, scans] = [approximateSize.mock.calls.length, scan.mock.calls.length];
    release();
    await written;
    expect({ started, scans }).toEqual({ started: 1, scans: 0 });
    await waitUntilFilterIsBuilt(db);
    expect(db.read(keyOf(1))).toEqual(OLD);
  });

  it("is not used if a table file is corrupt, and the corruption is reported", async () => {
    const failure = Promise.withResolvers<unknown>();
    const db = await open(scanKeys, failure.resolve);
    await db.write(puts(keysOf(0, 1000)));
    await db.flush();
    const table = join(directory, readdirSync(directory).find((name) => name.endsWith(".ldb")) ?? "");
    writeFileSync(table, readFileSync(table).fill(0xff, 100, 101), { flag: "r+" });
    db.read(ABSENT);
    expect(String(await failure.promise)).toContain(`${table} is corrupt`);
    expect(lookupsOf(() => db.read(ABSENT))).toBe(1);
  });

  it("stays in use while it is rebuilt, and then excludes deleted keys but not newly added keys", async () => {
    let stored = [keyOf(1), keyOf(2)];
    let mayEnd = Promise.resolve();
    const scan = vi.fn(async function* (visit: (key: Buffer) => void) {
      for (const key of stored) visit(key);
      yield mayEnd;
    });
    const filter = new KeyFilter({ range: ID_KEYS, missesMin: 1, onFailure() {}, tableBytes: async () => 0, scan });
    const excluded = () => [1, 2, 3, 4, 5].filter((n) => filter.excludes(keyOf(n)));
    const miss = () => {
      filter.countMiss(ABSENT);
      return new Promise(setImmediate);
    };
    await miss();
    await miss();
    expect(scan).toHaveBeenCalledTimes(1); // no key was added since
    filter.add(puts([keyOf(3)]));
    const end = Promise.withResolvers<void>();
    [stored, mayEnd] = [[keyOf(2), keyOf(3)], end.promise];
    await miss();
    filter.add(puts([keyOf(4)]));
    expect(excluded()).toEqual([5]);
    end.resolve();
    await expect.poll(excluded, POLL).toEqual([1, 5]);
  });

  it("is used by the store for the keys of both records and streams", async () => {
    const harness = await openEmbedded({ filtersEagerly: true });
    try {
      const { at } = subjectOf(harness, { stream: "account" });
      await waitUntilFilterIsBuilt(harness.database(), sweepSecondKey(locationOf(at).id));
      await waitUntilFilterIsBuilt(harness.database(), streamKey(streamLocationOf(at).id));
    } finally {
      await harness.close();
    }
  });
});

describe("preloaded values", () => {
  const open = async (keys: readonly Buffer[]) => {
    database = await openDatabase(directory, { create: true });
    await database.write(keys.map((key) => ({ key, value: key })));
    return database;
  };

  it("serve the first read of each key without a lookup, but not the second read", async () => {
    const [scattered, adjacent] = [keysOf(0, 100), keysOf(100, 300).sort(Buffer.compare)];
    const keys = [...scattered, ...adjacent];
    const db = await open(keys);
    await db.preload([...scattered, ABSENT], adjacent);
    expect(lookupsOf(() => expect(keys.map(db.read)).toEqual(keys))).toBe(0);
    expect(lookupsOf(() => expect(keys.map(db.read)).toEqual(keys))).toBe(keys.length);
    expect(db.read(ABSENT)).toBeUndefined();
  });

  // Preloading a range of adjacent keys reads at most 4 MiB. Any values after that are read by lookups.
  it.each([
    { extraBytes: 0, lookups: 0 },
    { extraBytes: 1, lookups: 1 },
  ])("stop at 4 MiB: $lookups lookups with $extraBytes bytes above that", async ({ extraBytes, lookups }) => {
    const keys = keysOf(0, 256).sort(Buffer.compare);
    const writes = keys.map((key, n) => ({ key, value: Buffer.alloc(16_384 + (n === 0 ? extraBytes : 0), key) }));
    const db = await open([]);
    await db.write(writes);
    await db.preload([], keys);
    const wrong = () => writes.filter(({ key, value }) => !db.read(key)?.equals(value));
    expect(lookupsOf(() => expect(wrong()).toEqual([]))).toBe(lookups);
  });

  it("are discarded if a write to their keys started before the preload and finishes after it", async () => {
    const keys = keysOf(0, 2);
    const db = await open(keys);
    const release = holdNextWrite();
    const written = db.write([...puts([keyOf(0)], NEW), { key: keyOf(1), value: undefined }]);
    await db.preload(keys);
    release();
    await written;
    expect(keys.map(db.read)).toEqual([NEW, undefined]);
  });

  it("are discarded if a write to their keys finishes during the preload", async () => {
    const values = new PreloadedValues();
    const keys = keysOf(0, 2);
    const entries = Promise.withResolvers<[Buffer, Buffer][]>();
    const loaded = values.load(() => entries.promise, keys);
    values.drop(puts([keyOf(0)], NEW));
    entries.resolve(keys.map((key) => [key, OLD]));
    await loaded;
    expect(keys.map((key) => values.take(key))).toEqual([undefined, OLD]);
  });

  it("are not required: if the preload fails, reads fall back to lookups", async () => {
    const db = await open([keyOf(0)]);
    vi.spyOn(ClassicLevel.prototype, "hasMany").mockRejectedValue(new Error("Corruption: bad block"));
    await db.preload([keyOf(0)]);
    expect(lookupsOf(() => expect(db.read(keyOf(0))).toEqual(keyOf(0)))).toBe(1);
  });
});

describe("the sweep", () => {
  it("deletes records without a lookup", async () => {
    const harness = await openEmbedded({ sweepEveryMs: SWEEP_EVERY_MS });
    try {
      const subjects = Array.from({ length: 100 }, () => subjectOf(harness));
      await Promise.all(subjects.map(async (subject) => subject.finish((await subject.start()).record.token)));
      const lookup = vi.spyOn(ClassicLevel.prototype, "getSync");
      await harness.advance(LONG);
      await nothingIsLeft(harness);
      expect(lookup).not.toHaveBeenCalled();
    } finally {
      await harness.close();
    }
  });

  it("keeps a new record that was begun after the expired record at its address was preloaded", async () => {
    const harness = await openEmbedded({ sweepEveryMs: SWEEP_EVERY_MS });
    try {
      const subject = subjectOf(harness);
      await subject.finish((await subject.start()).record.token);
      const restarted = Promise.withResolvers<bigint>();
      const nextBatch = Promise.withResolvers<void>();
      harness.afterPreload = async (keys) => {
        if (keys.length === 0) return;
        harness.afterPreload = async () => nextBatch.resolve();
        // The Begin takes the first preloaded values, so they are loaded again while its write is under way.
        harness.beforeWrite = () => harness.database().preload(keys, [harness.keyOf(subject.at)]);
        restarted.resolve((await subject.start()).record.token);
        harness.beforeWrite = async () => {};
      };
      await harness.advance(LONG);
      const token = await restarted.promise;
      await nextBatch.promise;
      expect(await subject.read()).toMatchObject({ state: "in_progress", token });
    } finally {
      await harness.close();
    }
  });
});
