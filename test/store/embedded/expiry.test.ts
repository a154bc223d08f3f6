import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { parseExpiryKey } from "../../../src/store/embedded/keys.ts";
import { DAY, HOUR, LEASE, MINUTE, RETENTION, resultOf, SECOND } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { bodyOf, narrow, type Subject, subjectOf } from "../../support/subject.ts";
import {
  beginningWith,
  FOR_EVER,
  keysBecome,
  LONG,
  nothingIsLeft,
  SWEEP_EVERY_MS,
  sweptTwice,
} from "../../support/sweep.ts";

// The sweep is the background job that deletes expired records. It finds them through expiry entries: keys that are
// sorted by the second at which a record is due. Keys start with a letter for their kind: `e` is an expiry entry, `r`
// points to a record's expiry entry, `b` is a result body, and `u` is an entry in the index of unfinished records.

describe("the sweep", () => {
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    harness = await openEmbedded({ sweepEveryMs: SWEEP_EVERY_MS });
  });
  afterEach(() => harness.close());

  it("deletes all keys of a record even if it had postponed the record's expiry entry earlier", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    const [entry] = await beginningWith(harness, "e");
    await harness.advance(LEASE + RETENTION.tombstone + MINUTE);
    await keysBecome(harness, (keys) => keys.some((key) => key.startsWith("e")) && !keys.includes(entry ?? ""));
    await subject.finish(record.token);
    expect(await beginningWith(harness, "e")).toHaveLength(2); // the record's and its body's
    await harness.advance(LONG);
    await nothingIsLeft(harness);
  });

  it("deletes all keys of expired records in every state", async () => {
    const started = async () => {
      const subject = subjectOf(harness);
      return { subject, token: (await subject.start()).record.token };
    };
    const ends: readonly ((subject: Subject, token: bigint) => Promise<unknown>)[] = [
      async () => {},
      (subject, token) => subject.finish(token),
      (subject, token) => subject.finish(token, { result: resultOf(5000) }),
      (subject, token) => subject.finish(token, { retentionMs: 90 * DAY, result: resultOf(2000) }),
      (subject, token) => subject.fail(token),
      (subject, token) => subject.release(token),
      (subject, token) => subject.renew(token, { leaseMs: HOUR }),
      (subject, token) => subject.checkpoint(token, { data: Buffer.alloc(3000) }),
      async (subject, token) => {
        await subject.fail(token);
        await subject.begin({ maxAttempts: 1 });
      },
      async (subject, token) => {
        await subject.finish(token, { result: resultOf(5000) });
        await subject.forget();
      },
      async (subject, token) => {
        await subject.finish(token, { result: resultOf(5000) });
        await subject.forget(SECOND);
        await subject.finish((await subject.start()).record.token, { result: resultOf(6000) });
      },
      async (subject, token) => {
        await subject.release(token);
        await subject.finish((await subject.start()).record.token);
        await subject.begin();
      },
    ];
    for (const end of ends) {
      const { subject, token } = await started();
      await end(subject, token);
    }
    await harness.advance(LONG);
    await nothingIsLeft(harness);
  });

  it("deletes a body when its retention ends, and the record when its tombstone expires", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    await subject.finish(record.token, { result: resultOf(5000) });
    expect(await beginningWith(harness, "b")).toHaveLength(1);
    await harness.advance(RETENTION.result + 2 * SECOND);
    await keysBecome(harness, (keys) => !keys.some((key) => key.startsWith("b")));
    const replay = narrow("replay", await subject.begin());
    expect(bodyOf(replay)).toBeUndefined();
    expect(replay.record.result?.bodySize).toBe(5000);
    expect(await beginningWith(harness, "r")).toHaveLength(1);
    await harness.advance(RETENTION.tombstone);
    await harness.advance(2 * MINUTE);
    await nothingIsLeft(harness);
  });

  it("is not needed for an expired record to count as absent", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    const { record: finished } = await subject.finish(record.token);
    await harness.advance(finished.expiresAt - harness.nowUs() / 1000 - 1);
    expect(await subject.state()).toBe("succeeded");
    await harness.advance(1);
    expect(await subject.state()).toBe("absent");
  });

  it("keeps a new record that was created at the address of an expired record", async () => {
    const subject = subjectOf(harness);
    await subject.finish((await subject.start()).record.token);
    await harness.advance(RETENTION.tombstone + HOUR);
    const { record } = await subject.start();
    await sweptTwice();
    expect((await subject.read()).token).toBe(record.token);
    expect(await beginningWith(harness, "e")).toHaveLength(1);
  });

  it("deletes a record that expired before it was written to disk", async () => {
    const [first, second] = [subjectOf(harness), subjectOf(harness)];
    const [firstMay, secondMay] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const gates = [firstMay, secondMay];
    harness.beforeWrite = async () => gates.shift()?.promise;
    const begun = [first.begin()];
    await sweptTwice(); // the sweep waits for the first Begin's write
    begun.push(second.begin({ leaseMs: SECOND, retention: { result: SECOND, tombstone: SECOND } }));
    await harness.advance(MINUTE);
    firstMay.resolve();
    await sweptTwice();
    secondMay.resolve();
    await Promise.all(begun);
    await harness.advance(LONG);
    await nothingIsLeft(harness);
  });

  it("keeps one expiry entry per record, however often its lease is renewed", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start({ leaseMs: LEASE });
    for (let beat = 0; beat < 50; beat++) {
      await harness.advance(LEASE / 2);
      await subject.renew(record.token, { leaseTotalMs: DAY });
      expect(await beginningWith(harness, "e")).toHaveLength(1);
    }
    expect(await beginningWith(harness, "u")).toHaveLength(1);
  });

  it("postpones an expiry entry that comes due before its record has expired", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start({ retention: { tombstone: HOUR, unfinished: 30 * DAY } });
    const [before] = await beginningWith(harness, "e");
    await harness.advance(2 * HOUR);
    await keysBecome(harness, (keys) => keys.filter((key) => key.startsWith("e")).join() !== before);
    const [after] = await beginningWith(harness, "e");
    const { second } = parseExpiryKey(Buffer.from(after ?? "", "latin1"));
    expect(second).toBe(Math.ceil(record.expiresAt / 1000));
    expect((await subject.read()).token).toBe(record.token);
    await harness.advance(31 * DAY);
    await nothingIsLeft(harness);
  });

  it("finds a record at its earlier expiry time if the record's retention is shortened", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start({ retention: { tombstone: 30 * DAY } });
    const { record: finished } = await subject.finish(record.token, {
      retention: { result: SECOND, tombstone: SECOND },
    });
    const entries = await beginningWith(harness, "e");
    expect(entries).toHaveLength(1);
    const { second } = parseExpiryKey(Buffer.from(entries[0] ?? "", "latin1"));
    expect(second).toBe(Math.ceil(finished.expiresAt / 1000));
  });

  it("deletes thousands of records that expire together", async () => {
    const subjects = Array.from({ length: 3000 }, () => subjectOf(harness));
    await Promise.all(subjects.map(async (subject) => subject.finish((await subject.start()).record.token)));
    const lasting = subjectOf(harness);
    await lasting.finish((await lasting.start()).record.token, { retentionMs: 300 * DAY });
    await harness.advance(RETENTION.tombstone + HOUR);
    await keysBecome(harness, (keys) => keys.length === FOR_EVER.length + 2);
    expect(await lasting.state()).toBe("succeeded");
  });

  it("does not wait for each deletion to reach the disk, and uses larger batches when it is behind", async () => {
    const subjects = Array.from({ length: 5000 }, () => subjectOf(harness));
    const withoutBody = { result: resultOf(0) }; // one entry to sweep for each record
    await Promise.all(subjects.map(async (one) => one.finish((await one.start()).record.token, withoutBody)));
    const writes: PromiseWithResolvers<void>[] = [];
    harness.beforeWrite = () => {
      const write = Promise.withResolvers<void>();
      writes.push(write);
      return write.promise;
    };
    const removed = () => harness.store.status().shards[0]?.removed?.expired;
    await harness.advance(LONG);
    for (const upToNow of [500, 1000, 3000, 5000]) {
      await expect.poll(removed, { timeout: 20_000 }).toBe(upToNow);
      await harness.advance(2 * SECOND);
      // The sweep continues when everything that it decided is on disk, in any number of writes.
      while (removed() === upToNow && upToNow < subjects.length) {
        writes.shift()?.resolve();
        await new Promise((resolve) => setImmediate(resolve));
      }
    }
    harness.beforeWrite = async () => {};
    for (const write of writes) write.resolve();
    await nothingIsLeft(harness);
  });

  it("continues after the clock was set back and forward again", async () => {
    await harness.advance(10 * DAY);
    await sweptTwice();
    await harness.advance(-10 * DAY);
    await sweptTwice();
    const subject = subjectOf(harness);
    await subject.finish((await subject.start()).record.token);
    await harness.advance(5 * DAY);
    await nothingIsLeft(harness);
  });

  it("continues after the database was reopened", async () => {
    const subject = subjectOf(harness);
    await subject.finish((await subject.start()).record.token);
    harness.beforeWrite = async () => {
      harness.beforeWrite = async () => {};
      throw new Error("No space left on device");
    };
    await harness.advance(LONG);
    await expect.poll(() => harness.store.status().serving).toBe(false);
    await expect.poll(() => harness.store.status().serving).toBe(true);
    await nothingIsLeft(harness);
  });
});
