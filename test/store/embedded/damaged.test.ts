import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { locationOf } from "../../../src/domain/address.ts";
import { encodeSecond, sweepSecondKey } from "../../../src/store/embedded/keys.ts";
import { LEASE, MINUTE, RETENTION, resultOf } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { subjectOf } from "../../support/subject.ts";
import { beginningWith, keysBecome, LONG, nothingIsLeft, SWEEP_EVERY_MS } from "../../support/sweep.ts";

// The sweep is the background job that deletes expired records. It finds them through expiry entries: keys that are
// sorted by the second at which a record is due. A record's location pointer is a separate key that holds that second.
// The keys of expiry entries start with `e`, and those of location pointers with `r`.

/**
 * Lets records expire, and resolves when the sweep has begun to write. The returned function lets the write continue.
 */
async function holdNextWrite(harness: EmbeddedHarness): Promise<() => void> {
  const written = Promise.withResolvers<void>();
  const mayWrite = Promise.withResolvers<void>();
  harness.beforeWrite = () => {
    written.resolve();
    return mayWrite.promise;
  };
  await harness.advance(LEASE + RETENTION.tombstone + MINUTE);
  await written.promise;
  return mayWrite.resolve;
}

describe("the sweep with corrupt data", () => {
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    harness = await openEmbedded({ sweepEveryMs: SWEEP_EVERY_MS });
  });
  afterEach(() => harness.close());

  it("keeps the corrupt record of a running attempt, whose Complete is then rejected", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    const key = harness.keyOf(subject.at);
    const value = Buffer.from(harness.database().read(key) ?? []);
    value[0] = 99; // the version of the layout
    await harness.tamper([{ key, value }]);
    const [entry] = await beginningWith(harness, "e");
    await harness.advance(LEASE + RETENTION.tombstone + MINUTE);
    await keysBecome(harness, (keys) => keys.some((one) => one.startsWith("e")) && !keys.includes(entry ?? ""));
    await expect(subject.complete(record.token)).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    expect(await beginningWith(harness, "r")).toHaveLength(1);
  });

  it("does not let a corrupt result be replayed while the sweep moves the record's expiry entry", async () => {
    const subject = subjectOf(harness);
    await subject.finish((await subject.start()).record.token, { retentionMs: LONG });
    const key = harness.keyOf(subject.at);
    const value = Buffer.from(harness.database().read(key) ?? []);
    value[value.length - 1] = (value.at(-1) ?? 0) ^ 1; // flips a bit of the body
    await harness.tamper([{ key, value }]);
    const [entry] = await beginningWith(harness, "e");
    const mayWrite = await holdNextWrite(harness);
    const begun = subject.begin();
    mayWrite();
    await expect(begun).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    await keysBecome(harness, (keys) => keys.some((one) => one.startsWith("e")) && !keys.includes(entry ?? ""));
    await expect(subject.begin()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
  });

  it("does not undo a concurrent Forget of a corrupt record", async () => {
    const subject = subjectOf(harness);
    await subject.finish((await subject.start()).record.token, { retentionMs: LONG });
    await harness.tamper([{ key: harness.keyOf(subject.at), value: Buffer.from("no record") }]);
    const mayWrite = await holdNextWrite(harness);
    const forgotten = subject.forget();
    mayWrite();
    expect(await forgotten).toEqual({ kind: "forgotten" });
    expect(await subject.begin()).toMatchObject({ kind: "started" });
    await harness.advance(2 * LONG);
    await nothingIsLeft(harness);
  });

  it("keeps a record with a wrong location pointer; calls for it fail until it is forgotten", async () => {
    const [subject, intact] = [subjectOf(harness), subjectOf(harness)];
    await subject.finish((await subject.start()).record.token, { result: resultOf(0) });
    await harness.tamper([{ key: sweepSecondKey(locationOf(subject.at).id), value: encodeSecond(7) }]);
    const before = await harness.keys();
    await harness.advance(MINUTE);
    await intact.finish((await intact.start()).record.token);
    await harness.advance(LONG);
    // Later records have been removed, so the sweep has passed.
    await keysBecome(harness, (keys) => keys.join() === before.join());
    await expect(subject.begin()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    expect(await subject.forget()).toEqual({ kind: "forgotten" });
    expect(await subject.begin()).toMatchObject({ kind: "started" });
  });

  it("skips a record that cannot be read from disk, and deletes the other expired records", async () => {
    const [damaged, intact] = [subjectOf(harness), subjectOf(harness)];
    for (const subject of [damaged, intact]) await subject.finish((await subject.start()).record.token);
    const unreadableKey = harness.keyOf(damaged.at);
    harness.beforeRead = (key) => {
      if (key.equals(unreadableKey)) throw new Error("Corruption: block checksum mismatch");
    };
    await harness.advance(LONG);
    await keysBecome(harness, (keys) => keys.filter((key) => key.startsWith("e")).length === 1);
    expect(await harness.keys()).toContain(unreadableKey.toString("latin1"));
  });

  it("deletes the remaining keys, such as the body, of a record that was lost", async () => {
    const subject = subjectOf(harness);
    await subject.finish((await subject.start()).record.token, { result: resultOf(5000) });
    await subject.lose();
    await harness.advance(LONG);
    await nothingIsLeft(harness);
  });

  it("leaves a corrupt record for an operator to forget, and deletes the other expired records", async () => {
    const [damaged, intact] = [subjectOf(harness), subjectOf(harness)];
    for (const subject of [damaged, intact]) await subject.finish((await subject.start()).record.token);
    const key = harness.keyOf(damaged.at);
    const value = harness.database().read(key) as Buffer;
    value[0] = 99; // the layout version
    await harness.tamper([{ key, value }]);
    await harness.advance(LONG);
    await keysBecome(harness, (keys) => keys.filter((one) => one.startsWith("r")).length === 1);
    await expect(damaged.get()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    await expect(damaged.begin()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    expect(await damaged.forget()).toEqual({ kind: "forgotten" });
    expect((await damaged.start()).record.attempts).toBe(1);
    await harness.advance(LONG);
    await nothingIsLeft(harness);
  });
});
