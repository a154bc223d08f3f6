import { afterAll, expect, it } from "vitest";
import { EVERY_KEY } from "../../../src/store/embedded/keys.ts";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { freshFolder } from "../../support/sidecar.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

it("the database stores an empty value as one zero byte, because empty values leak in classic-level", async () => {
  const database = await openDatabase(folder.path, { create: true });
  const [marker, other] = [Buffer.from("marker"), Buffer.from("other")];
  try {
    await database.write([
      { key: marker, value: Buffer.alloc(0) },
      { key: other, value: Buffer.from("ab") },
    ]);
    expect(await database.keys(EVERY_KEY, 10)).toEqual([marker, other]);
    expect(await database.readMany([marker, other])).toEqual([Buffer.of(0), Buffer.from("ab")]);
  } finally {
    await database.close();
  }
});
