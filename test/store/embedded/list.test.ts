import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { locationOf } from "../../../src/domain/address.ts";
import type { RecordState } from "../../../src/domain/record.ts";
import { writeMove } from "../../../src/store/embedded/entry.ts";
import type { Database, Write } from "../../../src/store/embedded/leveldb/database.ts";
import { type DiskEntry, lookUp, lookUpMany } from "../../../src/store/embedded/lookup.ts";
import type { ListQuery } from "../../../src/store/port.ts";
import { freshNamespace, MINUTE } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { subjectOf } from "../../support/subject.ts";

describe("the list of unfinished records", () => {
  let harness: EmbeddedHarness;
  beforeAll(async () => {
    harness = await openEmbedded();
  });
  afterAll(() => harness.close());

  const query = (parts: Partial<ListQuery>): ListQuery => ({
    ...{ namespace: "default", states: new Set(), olderThan: durationMs(0), limit: 100, cursor: "", ...parts },
  });

  /** Begins `count` records, one each millisecond, and returns their keys. */
  async function begin(namespace: string, count: number): Promise<string[]> {
    const subjects = Array.from({ length: count }, () => subjectOf(harness, { namespace }));
    const begun: Promise<unknown>[] = [];
    for (const subject of subjects) {
      await harness.advance(1);
      begun.push(subject.start());
    }
    await Promise.all(begun);
    return subjects.map(({ at }) => at.key);
  }

  async function pages(parts: Partial<ListQuery>): Promise<string[][]> {
    const all: string[][] = [];
    let cursor = "";
    do {
      const page = await harness.store.list(query({ ...parts, cursor }));
      all.push(page.records.map(({ record }) => record.address.key));
      cursor = page.next;
    } while (cursor !== "");
    return all;
  }

  it("pages through records in creation order", async () => {
    const namespace = freshNamespace();
    const keys = await begin(namespace, 25);
    const all = await pages({ namespace, limit: 10 });
    expect(all.map((page) => page.length)).toEqual([10, 10, 5]);
    expect(all.flat()).toEqual(keys);
  });

  it("scans a bounded number of index entries per page, and returns a cursor to continue from", async () => {
    const namespace = freshNamespace();
    const keys = await begin(namespace, 1500);
    const wanted = subjectOf(harness, { namespace });
    await harness.advance(1);
    await wanted.fail((await wanted.start()).record.token);
    const states = new Set<RecordState>(["retryable"]);
    const all = await pages({ namespace, states, limit: 10 });
    expect(all).toEqual([[], [wanted.at.key]]);
    expect((await pages({ namespace })).flat()).toEqual([...keys, wanted.at.key]);
  });

  it("does not scan records that are newer than the age filter", async () => {
    const namespace = freshNamespace();
    const old = await begin(namespace, 3);
    await harness.advance(MINUTE);
    await begin(namespace, 1200);
    const page = await harness.store.list(query({ namespace, olderThan: durationMs(MINUTE) }));
    expect(page.records.map(({ record }) => record.address.key)).toEqual(old);
    expect(page.next).toBe("");
  });

  it("includes a record whose write is still pending", async () => {
    const subject = subjectOf(harness, { namespace: freshNamespace() });
    const begun = subject.start();
    const { records } = await harness.store.list(query({ namespace: subject.at.namespace }));
    expect(records.map(({ record }) => record.token)).toEqual([(await begun).record.token]);
  });

  it("omits a corrupt record", async () => {
    const namespace = freshNamespace();
    const [key] = await begin(namespace, 2);
    const indexKey = (await harness.keys()).filter((one) => one.startsWith("u") && one.includes(namespace))[1] ?? "";
    const record = Buffer.concat([Buffer.from("r"), Buffer.from(indexKey.slice(-24), "latin1")]);
    await harness.tamper([{ key: record, value: Buffer.from("damaged") }]);
    expect(await pages({ namespace })).toEqual([[key]]);
  });

  it("rejects an invalid cursor", async () => {
    const fault = { code: "INVALID_ARGUMENT", violations: [expect.objectContaining({ field: "page_token" })] };
    await expect(harness.store.list(query({ cursor: "nonsense" }))).rejects.toMatchObject(fault);
  });

  it("finds a record even if the expiry job moves it to another key during the lookup", async () => {
    const subject = subjectOf(harness);
    await subject.start();
    const { id } = locationOf(subject.at);
    const database = harness.database();
    const found = lookUp(database, id) as DiskEntry;
    const writes: Write[] = [];
    writeMove(id, found, found.second + 1, writes);
    const movedBetween: Database = {
      ...database,
      snapshot() {
        const snapshot = database.snapshot();
        const readMany = async (keys: readonly Buffer[]) => {
          const values = await snapshot.readMany(keys);
          await database.write(writes);
          return values;
        };
        return { ...snapshot, readMany };
      },
    };
    expect(await lookUpMany(movedBetween, [id])).toEqual([found]);
    expect(await lookUpMany(database, [id])).toEqual([{ ...found, second: found.second + 1 }]);
  });
});
