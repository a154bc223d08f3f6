import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { PayloadFiles } from "../../../src/store/embedded/inbox/payload-files.ts";
import { EVERY_KEY } from "../../../src/store/embedded/keys.ts";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { freezeDatabase } from "../../../src/store/embedded/leveldb/frozen-database.ts";
import { freshFolder } from "../../support/sidecar.ts";

// For backups, `freezeDatabase` takes a read-only snapshot of a running LevelDB database. It first flushes LevelDB's
// memory to table files, and then reads those files directly. An inbox event's large payload is a separate file, which
// is deleted when the event is trimmed (its retention has ended) or erased (an operator deletes it for privacy).

const KEYS = 3000;
const keyOf = (n: number) => Buffer.from([97 + (n % 3), n % 251, n >> 8, n & 255]);

async function open() {
  const { path, remove } = freshFolder();
  const tuning = { maxOpenFiles: 74, maxFileSize: 1024 * 1024, writeBufferSize: 64 * 1024 };
  const database = await openDatabase(path, { create: true, tuning });
  onTestFinished(() => database.close().finally(remove));
  return { database, path };
}

it("a snapshot returns the data from when it was taken, even after later writes and a compaction", async () => {
  const { database, path } = await open();
  const change = (round: number) => {
    const writes = Array.from({ length: 400 }, (_, n) => {
      const key = keyOf((round * 613 + n * 7) % KEYS);
      return { key, value: n % 5 === 0 ? undefined : Buffer.alloc(n === 1 ? 100_000 : 1 + n * 5, round) };
    });
    return database.write(writes);
  };
  for (let round = 0; round < 30; round++) await change(round);
  const all = Array.from({ length: KEYS }, (_, n) => keyOf(n));
  const range = { gte: keyOf(1000), lt: keyOf(2000) };
  const read = async (from: typeof database) => ({
    keys: (await Array.fromAsync(from.keyPages(EVERY_KEY))).flat().map((key) => key.toString("hex")),
    some: (await from.keys(range, 300)).map((key) => key.toString("hex")),
    values: all.map((key) => from.read(key)?.toString("base64")),
  });
  const expected = await read(database);
  const frozen = await freezeDatabase(database, path);
  onTestFinished(frozen.close);
  expect(readdirSync(path).filter((name) => name.endsWith(".ldb")).length).toBeGreaterThan(2);
  for (let round = 30; round < 40; round++) await change(round);
  await database.compact(EVERY_KEY);
  expect(await read(frozen)).toEqual(expected);
  expect(expected.some).toHaveLength(300);
});

it("taking a snapshot fails if the flush did not move the data from memory to table files", async () => {
  const { database, path } = await open();
  await database.write([{ key: keyOf(1), value: keyOf(1) }]);
  await expect(freezeDatabase({ ...database, flush: async () => {} }, path)).rejects.toThrow("could not be moved");
});

it("open snapshots delay the deletion of a trimmed event's payload file, but not of an erased event's", async () => {
  const { database, path } = await open();
  const files = new PayloadFiles(path);
  await files.cleanUp(database);
  for (const id of ["trimmed", "erased"]) await files.write(id, [Buffer.from(id)]);
  // An open snapshot holds the files like this. Calling the result releases them.
  const [first, second] = [files.hold(), files.hold()];
  await Promise.all([files.delete("trimmed"), files.erase("erased"), first()]);
  expect(readdirSync(join(path, "payloads"))).toEqual(["trimmed"]);
  await second();
  expect(readdirSync(join(path, "payloads"))).toEqual([]);
});
