import { afterEach, describe, expect, it } from "vitest";
import { locationOf, type RecordAddress } from "../../../src/domain/address.ts";
import type { StoredRecord } from "../../../src/domain/record.ts";
import { bodyLocationOf, tryUnpack } from "../../../src/store/embedded/entry.ts";
import { bodyKey as embeddedBodyKey } from "../../../src/store/embedded/keys.ts";
import { lookUp } from "../../../src/store/embedded/lookup.ts";
import { DUPLICATES_OFFSET, STATES } from "../../../src/store/format/record.ts";
import { recordKey } from "../../../src/store/redis/scripts/keys.ts";
import type { Harness } from "../../conformance/harness.ts";
import { HOUR, LEASE, RETENTION, resultOf } from "../../support/commands.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { bodyKey, openRedis } from "../../support/redis-harness.ts";
import { type Subject, subjectOf } from "../../support/subject.ts";

/** A store, and functions that change its data without its own code. */
interface RawAccess {
  readonly harness: Harness;
  read(at: RecordAddress): Promise<Buffer>;
  write(at: RecordAddress, record: Buffer): Promise<unknown>;
  /** Changes the separately stored body of a record. */
  changeBody(at: RecordAddress): Promise<unknown>;
}

const STATE_OFFSET = 1;

const STORES = {
  embedded: async (): Promise<RawAccess> => {
    const harness = await openEmbedded();
    const value = (key: Buffer) => Buffer.from(harness.database().read(key) ?? []);
    return {
      harness,
      read: async (at) => value(harness.keyOf(at)),
      write: (at, record) => harness.tamper([{ key: harness.keyOf(at), value: record }]),
      changeBody: async (at) => {
        const { id } = locationOf(at);
        const record = tryUnpack(lookUp(harness.database(), id), id)?.record as StoredRecord;
        const key = embeddedBodyKey(...bodyLocationOf(record, id));
        return harness.tamper([{ key, value: flipped(value(key), 7) }]);
      },
    };
  },
  redis: async (): Promise<RawAccess> => {
    const harness = await openRedis(1);
    const get = async (key: string) => (await harness.call("GET", key)) as Buffer;
    const set = (key: string, value: Buffer) => harness.call("SET", key, value, "KEEPTTL");
    return {
      harness,
      read: (at) => get(recordKey(locationOf(at))),
      write: (at, record) => set(recordKey(locationOf(at)), record),
      changeBody: async (at) => set(bodyKey(locationOf(at)), flipped(await get(bodyKey(locationOf(at))), 7)),
    };
  },
};

function flipped(bytes: Buffer, at: number): Buffer {
  const changed = Buffer.from(bytes);
  changed[at] = (changed[at] ?? 0) ^ 1;
  return changed;
}

function withoutDuplicateCount(record: Buffer): string {
  return Buffer.from(record)
    .fill(0, DUPLICATES_OFFSET, DUPLICATES_OFFSET + 4)
    .toString("hex");
}

function inState(record: Buffer, state: (typeof STATES)[number]): Buffer {
  const changed = Buffer.from(record);
  changed[STATE_OFFSET] = STATES.indexOf(state) + 1;
  return changed;
}

const REFUSED = {
  code: "STORE_DAMAGED",
  message: expect.stringMatching(/^unreadable record in shard main, slot \d+$/),
};

describe.each(Object.entries(STORES))("a corrupt record in the %s store", (_name, open) => {
  let close: (() => Promise<void>) | undefined;
  afterEach(() => close?.());

  async function opened() {
    const damaged = await open();
    close = damaged.harness.close;
    const one = subjectOf(damaged.harness);
    /**
     * Expects every call to fail and the record to stay as it is, except for the duplicates that Redis counts.
     */
    const expectRefused = async (token: bigint, record: Buffer) => {
      await expect(one.begin()).rejects.toMatchObject(REFUSED);
      await expect(one.get()).rejects.toMatchObject(REFUSED);
      await expect(one.complete(token, { result: resultOf(9) })).rejects.toMatchObject(REFUSED);
      await expect(one.resolve({ resolution: "retry" })).rejects.toMatchObject(REFUSED);
      expect(withoutDuplicateCount(await damaged.read(one.at))).toEqual(withoutDuplicateCount(record));
    };
    return { ...damaged, one, expectRefused };
  }

  it.each([
    ["its digest", 0],
    ["its inline body", RETENTION.tombstone],
  ])("is not replayed if a byte of %s has changed, and can be forgotten", async (_what, retentionMs) => {
    const { one, read, write, expectRefused } = await opened();
    const { token } = (await one.start()).record;
    await one.finish(token, { result: resultOf(100), retentionMs });
    const record = await read(one.at);
    const changed = flipped(record, record.length - 20);
    await write(one.at, changed);
    await expectRefused(token, changed);
    await expect(one.forget({ token: 17n })).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    expect(await one.forget()).toMatchObject({ kind: "forgotten" });
    expect(await one.begin()).toMatchObject({ kind: "started" });
  });

  it("is not replayed if it holds another record's bytes", async () => {
    const { harness, one, read, write, expectRefused } = await opened();
    const other = subjectOf(harness);
    const { token } = (await one.start()).record;
    await one.finish(token);
    await other.finish((await other.start()).record.token);
    const record = await read(other.at);
    await write(one.at, record);
    await expectRefused(token, record);
  });

  it.each([100, 5000])("is not replayed if its body of %i bytes has changed", async (size) => {
    const { one, read, changeBody, expectRefused } = await opened();
    const { token } = (await one.start()).record;
    await one.finish(token, { result: resultOf(size) });
    await changeBody(one.at);
    await expectRefused(token, await read(one.at));
  });

  const others = STATES.filter((state) => state !== "succeeded");
  it.each(others)("is rejected if its state byte has changed from succeeded to %s", async (state) => {
    const { one, read, write, expectRefused } = await opened();
    const { token } = (await one.start()).record;
    await one.finish(token, { result: undefined });
    const changed = inState(await read(one.at), state);
    await write(one.at, changed);
    await expectRefused(token, changed);
  });
});

describe("a Redis record with a corrupt state byte", () => {
  const others = STATES.filter((state) => state !== "in_progress");
  // The embedded store is left out, because it reads the record from memory.
  it.each(others)("is rejected if the byte has changed from in_progress to %s", async (state) => {
    const { harness, read, write } = await STORES.redis();
    try {
      const one = subjectOf(harness);
      await one.start();
      const changed = inState(await read(one.at), state);
      await write(one.at, changed);
      await expect(one.begin()).rejects.toMatchObject(REFUSED);
      expect((await read(one.at)).equals(changed)).toBe(true);
    } finally {
      await harness.close();
    }
  });

  const endings = {
    lapsed: async ({ one, harness }: { one: Subject; harness: Harness }) => {
      await one.start();
      await harness.advance(LEASE + 1);
    },
    failed: async ({ one, harness }: { one: Subject; harness: Harness }) => {
      await one.fail((await one.start()).record.token);
      await harness.advance(HOUR);
    },
  };
  const changes = Object.keys(endings).flatMap((ending) =>
    (["retryable", "in_progress"] as const).map((state) => ({ ending: ending as keyof typeof endings, state })),
  );
  // The record was dead-lettered after its attempt lapsed or failed, and then its state byte changed.
  it.each(changes)("stays dead-lettered if corrupted to $state ($ending)", async ({ ending, state }) => {
    const { harness, read, write } = await STORES.redis();
    try {
      const one = subjectOf(harness);
      await endings[ending]({ one, harness });
      expect(await one.begin({ maxAttempts: 1 })).toMatchObject({ kind: "unresolved" });
      const changed = inState(await read(one.at), state);
      await write(one.at, changed);
      await expect(one.begin()).rejects.toMatchObject(REFUSED);
      expect((await read(one.at)).equals(changed)).toBe(true);
    } finally {
      await harness.close();
    }
  });
});
