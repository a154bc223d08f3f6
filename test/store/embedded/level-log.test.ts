import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { bytesAfterDamage, readLevelLog } from "../../../src/store/embedded/leveldb/level-log.ts";
import { readManifest } from "../../../src/store/embedded/leveldb/manifest.ts";
import { SEED } from "../../support/seeded.ts";

const CORRUPTIONS_PER_TEST = 30;
const BLOCK_BYTES = 32 * 1024;
/**
 * Lengths of values: some fit into one block of the log, some need several, and one fills its block except for a few
 * bytes.
 */
const VALUE_BYTES = [10, 1000, 20_000, 11_600, 100_000, 10, 70_000, 300];
/** Files of a new database that was opened once. */
const [LOG, MANIFEST] = ["000003.log", "MANIFEST-000002"];

function read(file: Buffer) {
  const all = [...readLevelLog(file)];
  const lostBytes = all.reduce((sum, one) => sum + ("lostBytes" in one ? one.lostBytes : 0), 0);
  return { entries: all.filter((one) => "parts" in one).length, lostBytes };
}

describe(`the reader of LevelDB's log format, seed ${SEED}`, () => {
  let parent = "";
  let log: Buffer;
  let seed = SEED;
  const randomBelow = (limit: number) => {
    seed = (seed * 1_103_515_245 + 12_345) % 2 ** 31;
    return Math.floor((seed / 2 ** 31) * limit);
  };

  beforeAll(async () => {
    parent = await mkdtemp(join(tmpdir(), "onceward-log-"));
    const database = await openDatabase(join(parent, "live"), { create: true });
    for (const [n, length] of VALUE_BYTES.entries()) {
      await database.write([{ key: Buffer.from(`key ${n}`), value: Buffer.alloc(length, n + 1) }]);
    }
    // The data is in the files by now, as after a crash.
    await cp(join(parent, "live"), join(parent, "crashed"), { recursive: true });
    await database.close();
    log = await readFile(join(parent, "crashed", LOG));
  });
  afterAll(() => rm(parent, { recursive: true, force: true }));

  /**
   * Lets LevelDB open the crashed database with one file replaced. Returns the number of bytes that it drops; undefined
   * if it fails to open.
   */
  async function droppedByLevelDb(name: string, content: Buffer): Promise<number | undefined> {
    const directory = await mkdtemp(join(parent, "damaged-"));
    await cp(join(parent, "crashed"), directory, { recursive: true });
    await writeFile(join(directory, name), content);
    const opened = await openDatabase(directory, { create: false }).then(
      (database) => database.close().then(() => true),
      () => false,
    );
    const levelDbLog = await readFile(join(directory, "LOG"), "utf8");
    return opened
      ? [...levelDbLog.matchAll(/: dropping (\d+) bytes/g)].reduce((sum, [, n]) => sum + Number(n), 0)
      : undefined;
  }

  it("finds every entry in an intact log", () => {
    expect(read(log)).toEqual({ entries: VALUE_BYTES.length, lostBytes: 0 });
  });

  it("drops as many bytes as LevelDB itself drops after a flipped bit or a zeroed range", async () => {
    let lost = 0;
    for (let n = 0; n < CORRUPTIONS_PER_TEST; n++) {
      const damaged = Buffer.from(log);
      const at = randomBelow(log.length);
      if (n % 2 === 0) damaged[at] = (damaged[at] ?? 0) ^ (1 << randomBelow(8));
      else damaged.fill(0, at, Math.min(at + randomBelow(2 * BLOCK_BYTES), log.length));
      const { lostBytes } = read(damaged);
      expect({ at, lostBytes }).toEqual({ at, lostBytes: await droppedByLevelDb(LOG, damaged) });
      lost += lostBytes;
    }
    expect(lost).toBeGreaterThan(0);
  });

  it("reports no loss for a truncated log or trailing zeros", async () => {
    for (let n = 0; n < CORRUPTIONS_PER_TEST; n++) {
      const cut = log.subarray(0, randomBelow(log.length));
      expect(read(cut).lostBytes).toBe(0);
    }
    expect(read(Buffer.concat([log, Buffer.alloc(100_000)]))).toEqual({ entries: VALUE_BYTES.length, lostBytes: 0 });
  });

  it("proves the damage of any flipped bit before the last entry", () => {
    const headers = [0, 1, 2, 3, 4, 5, 6].flatMap((n) => [n, log.length - (log.length % BLOCK_BYTES) + n]);
    for (const at of [
      ...headers,
      ...Array.from({ length: CORRUPTIONS_PER_TEST }, () => randomBelow(log.length - 400)),
    ]) {
      const damaged = Buffer.from(log);
      damaged[at] = (damaged[at] ?? 0) ^ (1 << randomBelow(8));
      expect(bytesAfterDamage(damaged), `at ${at}`).toBeGreaterThanOrEqual(log.length - at);
    }
  });

  it("proves no damage wherever a sector of the last entry is missing, also in its header", async () => {
    for (let shift = 0; shift < 16; shift++) {
      const directory = await mkdtemp(join(parent, "torn-"));
      const database = await openDatabase(directory, { create: true });
      await database.write([{ key: Buffer.from("a"), value: Buffer.alloc(476 + shift, 1) }]);
      const start = (await readFile(join(directory, LOG))).length;
      await database.write([{ key: Buffer.from("b"), value: Buffer.alloc(2000, 2) }]);
      await database.close();
      const whole = await readFile(join(directory, LOG));
      for (let sector = 0; sector < whole.length; sector += 512) {
        const torn = Buffer.from(whole).fill(0, Math.max(start, sector), Math.min(sector + 512, whole.length));
        expect([start, sector, bytesAfterDamage(torn)]).toEqual([start, sector, 0]);
      }
    }
  });

  it("rejects exactly the corrupt MANIFESTs that LevelDB rejects", async () => {
    const manifest = await readFile(join(parent, "crashed", MANIFEST));
    expect(readManifest(manifest)).toEqual({ log: Number.parseInt(LOG, 10), tables: new Map() });
    for (let at = 0; at < manifest.length; at++) {
      const damaged = Buffer.from(manifest);
      damaged[at] = (damaged[at] ?? 0) ^ (1 << randomBelow(8));
      const refused = (await droppedByLevelDb(MANIFEST, damaged)) === undefined;
      expect({ at, refused }).toEqual({ at, refused: readManifest(damaged) === undefined });
    }
  });
});
