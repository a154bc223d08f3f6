import { cp, mkdtemp, readdir, readFile, rename, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { type OpenDatabase, openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { openEmbeddedStore } from "../../../src/store/embedded/open.ts";
import { type IdempotencyStore, StoreOpenError } from "../../../src/store/port.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import { address, beginCommand, completeCommand, resultOf } from "../../support/commands.ts";
import { narrow } from "../../support/subject.ts";

// LevelDB keeps older data in table files and recent writes in a log file. The MANIFEST lists those files, and CURRENT
// names the MANIFEST. A "life" of the store lasts from opening it to closing it.

/** Size of a block in LevelDB's log. */
const BLOCK_BYTES = 32 * 1024;
/** Number of effects in each life of the store. Their results fill several blocks. */
const EFFECTS = 30;
const RESULT_BYTES = 5000;
const KEYS = Array.from({ length: 2 * EFFECTS }, (_, n) => `effect-${n}`);

const lines: string[] = [];
const logger = openLogger({ level: "error", out: { write: (line) => void lines.push(line) } });
const open = (directory: string, strict?: boolean, through = openDatabase) =>
  openEmbeddedStore({ directory, clock: systemClock, logger, strict, openDatabase: through });
/** Opens the database on a disk that is full from then on. */
const openOnFullDisk: OpenDatabase = async (directory, options) => ({
  ...(await openDatabase(directory, options)),
  write: () => Promise.reject(new Error("No space left on device")),
});
/** Opens the database while another process tries to open it, too. */
const openWithCompetitor: OpenDatabase = async (directory, options) => {
  const database = await openDatabase(directory, options);
  await expect(openDatabase(directory, options)).rejects.toMatchObject({ cause: { code: "LEVEL_LOCKED" } });
  return database;
};

async function finish(store: IdempotencyStore, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    const { record } = narrow("started", await store.begin(address({ key }), beginCommand()));
    await store.complete(address({ key }), completeCommand(record.token, { result: resultOf(RESULT_BYTES) }));
  }
}

/** Number of finished effects that would run again. */
async function countRunAgain(store: IdempotencyStore): Promise<number> {
  const outcomes = await Promise.all(KEYS.map((key) => store.begin(address({ key }), beginCommand())));
  return outcomes.filter(({ kind }) => kind !== "replay").length;
}

/** All files with their content. */
async function contents(directory: string): Promise<Record<string, string>> {
  const names = await readdir(directory);
  const read = names.map(async (name) => [name, await readFile(join(directory, name), "latin1")] as const);
  return Object.fromEntries(await Promise.all(read));
}

describe("an embedded store with missing or corrupt files", () => {
  let parent = "";
  /** Start of the store's first and second life, ms since 1970. */
  let [firstLife, secondLife] = [0, 0];

  beforeAll(async () => {
    parent = await mkdtemp(join(tmpdir(), "onceward-not-whole-"));
    const live = join(parent, "live");
    const first = await open(live);
    firstLife = Date.now();
    await finish(first, KEYS.slice(0, EFFECTS));
    await first.close();
    const second = await open(live);
    secondLife = Date.now();
    await finish(second, KEYS.slice(EFFECTS));
    // Acknowledged data is in the files: a table and a log, as after a crash.
    await cp(live, join(parent, "crashed"), { recursive: true });
    await second.close();
  });
  afterAll(() => rm(parent, { recursive: true, force: true }));

  /** Copies the crashed database, and finds its files by their endings. */
  async function copy() {
    const directory = await mkdtemp(join(parent, "copy-"));
    await cp(join(parent, "crashed"), directory, { recursive: true });
    const names = await readdir(directory);
    const named = (pattern: RegExp) => join(directory, names.find((name) => pattern.test(name)) ?? "none");
    return { directory, log: named(/\.log$/), table: named(/\.ldb$/), manifest: named(/^MANIFEST/) };
  }

  /** Changes a bit in the middle of a file, but not in the unused bytes at the end of a block. */
  async function damage(path: string): Promise<void> {
    const bytes = await readFile(path);
    const at = BLOCK_BYTES * Math.floor(bytes.length / BLOCK_BYTES / 2) + 20;
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    await writeFile(path, bytes);
  }

  /**
   * The reason why the store does not open. It is checked twice, because the first attempt must not change any file.
   */
  async function openError(directory: string, strict?: boolean): Promise<string> {
    const before = await contents(directory);
    const reasons: string[] = [];
    for (let time = 0; time < 2; time++) {
      const opened = await open(directory, strict).catch((cause: unknown) => cause);
      if (!(opened instanceof StoreOpenError)) throw new Error("it was opened", { cause: opened });
      reasons.push(opened.message);
    }
    expect(await contents(directory)).toEqual(before);
    expect(reasons[1]).toBe(reasons[0]);
    return reasons[0] ?? "";
  }

  it("opens normally after a crash that damaged nothing", async () => {
    const store = await open((await copy()).directory, true);
    expect(await countRunAgain(store)).toBe(0);
    expect(store.status()).toMatchObject({ serving: true, warnings: [], gaps: [] });
    await store.close();
  });

  it.each([
    ["CURRENT is missing", "CURRENT is missing", async ({ directory }) => rm(join(directory, "CURRENT"))],
    [
      "CURRENT is empty",
      "CURRENT does not name a MANIFEST",
      async ({ directory }) => truncate(join(directory, "CURRENT")),
    ],
    ["its MANIFEST is missing", /MANIFEST-\d+ is missing/, async ({ manifest }) => rm(manifest)],
    ["its MANIFEST is corrupt", /MANIFEST-\d+ is damaged/, async ({ manifest }) => damage(manifest)],
    ["a table is missing", /table \d+\.ldb is missing/, async ({ table }) => rm(table)],
    ["a table is truncated", /table \d+\.ldb has 1000 bytes/, async ({ table }) => truncate(table, 1000)],
  ] satisfies ReadonlyArray<
    readonly [string, string | RegExp, (files: Awaited<ReturnType<typeof copy>>) => Promise<void>]
  >)("does not open, and changes no file, if %s", async (_title, what, corrupt) => {
    const files = await copy();
    await corrupt(files);
    const why = await openError(files.directory);
    expect(why).toContain(`${files.directory} is corrupt`);
    expect(why).toMatch(what);
    expect(why).toContain("Copy it again with all its files, or set ONCEWARD_STORE to another directory");
  });

  it("does not open without its log until an operator accepts the loss", async () => {
    const { directory, log } = await copy();
    await rm(log);
    const why = await openError(directory);
    expect(why).toMatch(/the log \d+\.log is missing/);
    const acceptance = join(directory, "accept-loss");
    expect(why).toContain(`create the empty file ${acceptance}`);
    await writeFile(acceptance, "");
    const store = await open(directory, true);
    const [gap, ...others] = store.status().gaps;
    expect(others).toEqual([]);
    // The data in the tables is older.
    expect(gap?.from).toBeLessThanOrEqual(secondLife);
    expect(gap?.from).toBeGreaterThanOrEqual(firstLife);
    expect(gap?.to).toBeGreaterThanOrEqual(secondLife);
    expect(store.status().warnings).toMatchObject([{ code: "DATA_LOST", message: expect.stringContaining("missing") }]);
    expect(await countRunAgain(store)).toBe(EFFECTS);
    await store.close();
    expect(await readdir(directory)).not.toContain("accept-loss");
  });

  it("starts the gap window at time 0 if a log is missing, even if a later log file exists", async () => {
    const { directory, log } = await copy();
    const later = String(Number.parseInt(basename(log), 10) + 1).padStart(6, "0");
    await rename(log, join(directory, `${later}.log`));
    await writeFile(join(directory, "accept-loss"), "");
    const store = await open(directory);
    expect(store.status().gaps).toMatchObject([{ from: 0 }]);
    await store.close();
  });

  it("with ONCEWARD_STRICT=false, skips the corrupt part of its log, and keeps reporting the loss", async () => {
    const { directory, log } = await copy();
    await damage(log);
    const damaged = await readFile(log);
    lines.length = 0;
    const store = await open(directory, false);
    const again = await countRunAgain(store);
    expect(again).toBeGreaterThan(0);
    expect(again).toBeLessThan(EFFECTS);
    const status = store.status();
    expect(status).toMatchObject({
      warnings: [{ code: "DATA_LOST", message: expect.stringMatching(/log \d+\.log is damaged: \d+ bytes/) }],
      gaps: [{ shard: "main" }],
    });
    // Only a part of the data is lost, because the log is intact up to its middle.
    expect(status.gaps[0]?.from).toBeGreaterThanOrEqual(secondLife);
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([{ level: 50, directory }]);
    expect(lines[0]).toContain("acknowledged records are lost");
    await store.close();
    expect(damaged.equals(await readFile(`${log}.damaged`))).toBe(true);
    const restarted = await open(directory, true);
    expect(restarted.status()).toMatchObject({ warnings: status.warnings, gaps: status.gaps });
    await restarted.close();
  });

  it.each([
    ["damaged", ({ log }) => damage(log)],
    ["missing", ({ log }) => rm(log)],
  ] satisfies ReadonlyArray<readonly [string, (files: Awaited<ReturnType<typeof copy>>) => Promise<void>]>)(
    "reports that its log was %s, even if the startup that detected this then failed",
    async (what, corrupt) => {
      const files = await copy();
      await corrupt(files);
      await writeFile(join(files.directory, "accept-loss"), "");
      await expect(open(files.directory, undefined, openOnFullDisk)).rejects.toThrow("the disk is full");
      const store = await open(files.directory);
      expect(store.status()).toMatchObject({ warnings: [{ message: expect.stringContaining(what) }], gaps: [{}] });
      await store.close();
      const restarted = await open(files.directory);
      expect(restarted.status().gaps).toEqual(store.status().gaps);
      await restarted.close();
    },
  );

  it("still reports a loss from a failed startup if the next startup was killed while recording it", async () => {
    const { directory, log } = await copy();
    await damage(log);
    await writeFile(join(directory, "accept-loss"), "");
    await expect(open(directory, undefined, openOnFullDisk)).rejects.toThrow("the disk is full");
    await writeFile(join(directory, "untold-losses.new"), '[{"what":"the lo');
    const store = await open(directory);
    expect(store.status().gaps).toHaveLength(1);
    await store.close();
  });

  it("does not open if the file that lists losses not yet reported (untold-losses) is corrupt", async () => {
    const { directory } = await copy();
    await writeFile(join(directory, "untold-losses"), "[");
    expect(await openError(directory)).toMatch(/untold-losses cannot be read: make it readable, or remove it/);
  });

  it("reports its loss even if another process tries to open it concurrently", async () => {
    const { directory, log } = await copy();
    await damage(log);
    await writeFile(join(directory, "accept-loss"), "");
    const store = await open(directory, undefined, openWithCompetitor);
    expect(store.status().gaps).toHaveLength(1);
    await store.close();
  });

  it.each([undefined, true])(
    "does not open with a corrupt log until the loss is accepted (strict: %s)",
    async (strict) => {
      const { directory, log } = await copy();
      await damage(log);
      const why = await openError(directory, strict);
      expect([why, why.startsWith("strict: ")]).toEqual([
        expect.stringMatching(/is damaged: \d+ bytes/),
        strict === true,
      ]);
      await writeFile(join(directory, "accept-loss"), "");
      const store = await open(directory, strict);
      expect(store.status().gaps).toHaveLength(1);
      await store.close();
      expect(await readdir(directory)).not.toContain("accept-loss");
    },
  );

  it("does not open if a wrong length hides the rest of its log from LevelDB", async () => {
    const { directory, log } = await copy();
    const bytes = await readFile(log);
    await writeFile(log, bytes.fill(0xff, 5, 6).subarray(0, BLOCK_BYTES - 1));
    expect(await openError(directory)).toMatch(/is damaged: \d+ bytes/);
  });

  it.each([
    ["is cut short", (bytes) => bytes.subarray(0, -1000)],
    ["ends in zeros", (bytes) => bytes.fill(0, bytes.length - 1000)],
    ["lacks a sector", (bytes) => bytes.fill(0, bytes.length - 1512, bytes.length - 1000)],
  ] satisfies ReadonlyArray<readonly [string, (bytes: Buffer) => Buffer]>)(
    "needs no operator if its last write %s",
    async (_how, tear) => {
      const { directory, log } = await copy();
      await writeFile(log, tear(await readFile(log)));
      const store = await open(directory);
      const found = await Promise.all(KEYS.map((key) => store.get(address({ key }))));
      const states = found.map((one) => one.kind === "found" && one.record.state);
      expect(states).toEqual([...KEYS.slice(1).map(() => "succeeded"), "in_progress"]);
      await store.close();
    },
  );

  it("reports an unreadable last write, which stops only a strict sidecar", async () => {
    const { directory, log } = await copy();
    const bytes = await readFile(log);
    await writeFile(log, bytes.fill(0, bytes.length - 1000));
    expect(await openError(directory, true)).toMatch(/^strict: .* is damaged/);
    const store = await open(directory);
    expect(store.status().gaps).toHaveLength(1);
    await store.close();
  });

  it("is still recognized as an onceward database if its very first write is lost", async () => {
    const directory = join(parent, "young");
    const young = await open(directory);
    await finish(young, KEYS);
    await cp(directory, join(parent, "young-crashed"), { recursive: true });
    await young.close();
    const [log = ""] = (await readdir(join(parent, "young-crashed"))).filter((name) => name.endsWith(".log"));
    const bytes = await readFile(join(parent, "young-crashed", log));
    await writeFile(join(parent, "young-crashed", log), bytes.fill(0, 0, 100));
    await writeFile(join(parent, "young-crashed", "accept-loss"), "");
    const store = await open(join(parent, "young-crashed"));
    expect(await countRunAgain(store)).toBeLessThan(KEYS.length);
    await store.close();
  });

  it("opens as new if LevelDB never finished creating it", async () => {
    const directory = await mkdtemp(join(parent, "broken-off-"));
    for (const name of ["LOCK", "LOG", "MANIFEST-000001", "000001.dbtmp", "notes.txt"]) {
      await writeFile(join(directory, name), "");
    }
    const store = await open(directory, true);
    expect(await countRunAgain(store)).toBe(KEYS.length);
    await store.close();
  });
});
