import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { locationOf } from "../../../src/domain/address.ts";
import { tryUnpack } from "../../../src/store/embedded/entry.ts";
import { sweepSecondKey } from "../../../src/store/embedded/keys.ts";
import { lookUp } from "../../../src/store/embedded/lookup.ts";
import { HOUR } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { type Subject, subjectOf } from "../../support/subject.ts";

/** More attempts than the cache holds. */
const MANY = 10_000;

describe("the embedded store's cache of running attempts", () => {
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    harness = await openEmbedded();
  });
  afterEach(() => harness.close());

  /** Counts how often the record is read from the database while `act` runs. */
  async function readsOf({ at }: Subject, act: () => Promise<unknown>): Promise<number> {
    const from = harness.reads(at);
    await act();
    return harness.reads(at) - from;
  }

  it("serves a running attempt without a disk read, but not a finished one", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    expect(await readsOf(subject, () => subject.renew(record.token))).toBe(0);
    expect(await readsOf(subject, () => subject.begin())).toBe(0);
    expect(await readsOf(subject, () => subject.finish(record.token))).toBe(0);
    expect(await readsOf(subject, () => subject.begin())).toBe(1);
  });

  it("still holds an attempt after 3000 others have begun", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    await Promise.all(Array.from({ length: 3000 }, () => subjectOf(harness).start()));
    expect(await readsOf(subject, () => subject.finish(record.token))).toBe(0);
  });

  it("copies a fingerprint's digest, so that it does not keep the whole request buffer in memory", async () => {
    const subject = subjectOf(harness);
    const message = Buffer.alloc(100_000, 7);
    await subject.start({ fingerprints: [{ algorithm: "sha256", digest: message.subarray(10, 42) }] });
    const { fingerprint } = await subject.read();
    expect(fingerprint?.digest.buffer.byteLength).toBe(32);
    expect(Buffer.from(fingerprint?.digest ?? [])).toEqual(message.subarray(10, 42));
  });

  it("does not cache a record with an earlier attempt's error, because the error may be long", async () => {
    const subject = subjectOf(harness);
    await subject.fail((await subject.start()).record.token);
    await harness.advance(HOUR);
    const { record } = await subject.start();
    expect(record.lastError).not.toBe("");
    expect(await readsOf(subject, () => subject.renew(record.token))).toBe(1);
  });

  it("does not cache a record with a checkpoint, because the checkpoint may be large", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    await subject.checkpoint(record.token);
    expect(await readsOf(subject, () => subject.renew(record.token))).toBe(1);
    expect((await subject.read()).state).toBe("in_progress");
  });

  it("keeps the count of duplicate Begins up to date, and the count is also written to disk", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    for (let n = 0; n < 3; n++) await subject.begin();
    expect((await subject.read()).duplicates).toBe(3);
    const { id } = locationOf(subject.at);
    const onDisk = () => tryUnpack(lookUp(harness.database(), id), id)?.record.duplicates;
    await expect.poll(onDisk).toBe(3);
    await subject.finish(record.token);
    expect((await subject.read()).duplicates).toBe(3);
  });

  it("is cleared after a failed write", async () => {
    const [subject, other] = [subjectOf(harness), subjectOf(harness)];
    await subject.start();
    // Another process may change the database meanwhile.
    harness.beforeWrite = async () => {
      harness.beforeWrite = async () => {};
      await harness.tamper([{ key: sweepSecondKey(locationOf(subject.at).id), value: undefined }]);
      throw new Error("No space left on device");
    };
    await expect(other.begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await expect.poll(() => harness.store.status().serving).toBe(true);
    expect((await subject.get()).kind).toBe("not_found");
  });

  it("is bounded, and evicted attempts are read from disk", async () => {
    const all = Array.from({ length: MANY }, () => subjectOf(harness));
    const begun = await Promise.all(all.map((subject) => subject.start()));
    const [first, last] = [all[0] as Subject, all[MANY - 1] as Subject];
    expect(await readsOf(first, () => first.renew(begun[0]?.record.token ?? 0n))).toBe(1);
    expect(await readsOf(last, () => last.renew(begun[MANY - 1]?.record.token ?? 0n))).toBe(0);
    const ended = await Promise.all(all.map((subject, n) => subject.complete(begun[n]?.record.token ?? 0n)));
    expect(new Set(ended.map(({ kind }) => kind))).toEqual(new Set(["stored"]));
    const replayed = await Promise.all(all.map((subject) => subject.begin()));
    expect(new Set(replayed.map(({ kind }) => kind))).toEqual(new Set(["replay"]));
  });
});
