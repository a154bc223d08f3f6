import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { resultOf } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { narrow, subjectOf } from "../../support/subject.ts";

const MIB = 1024 * 1024;

/** Holds back every write to the disk until it is released, and counts the writes. */
function holdWrites(harness: EmbeddedHarness) {
  const { promise, resolve } = Promise.withResolvers<void>();
  let count = 0;
  harness.beforeWrite = () => {
    count++;
    return promise;
  };
  return { letGo: resolve, writes: () => count };
}

/** The state of a call after a few turns of the event loop. */
async function stateOf(call: Promise<unknown>): Promise<"answered" | "waiting"> {
  let state: "answered" | "waiting" = "waiting";
  call.then(
    () => {
      state = "answered";
    },
    () => {
      state = "answered";
    },
  );
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  return state;
}

describe("the embedded store", () => {
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    harness = await openEmbedded();
  });
  afterEach(() => harness.close());

  it("does not respond to a call before its write is on disk", async () => {
    const subject = subjectOf(harness);
    const disk = holdWrites(harness);
    const begun = subject.start();
    expect(await stateOf(begun)).toBe("waiting");
    disk.letGo();
    const { record } = await begun;
    const again = holdWrites(harness);
    const calls = [subject.renew(record.token), subject.checkpoint(record.token), subject.complete(record.token)];
    for (const call of calls) expect(await stateOf(call)).toBe("waiting");
    again.letGo();
    expect((await Promise.all(calls)).map(({ kind }) => kind)).toEqual(["renewed", "saved", "stored"]);
  });

  it("does not respond to a call before the data that it read is on disk", async () => {
    const subject = subjectOf(harness);
    const disk = holdWrites(harness);
    const begun = subject.start({ attemptId: "one" });
    const calls = [subject.begin(), subject.begin({ attemptId: "one" }), subject.get(), subject.complete(1n)];
    for (const call of [begun, ...calls]) expect(await stateOf(call)).toBe("waiting");
    disk.letGo();
    expect((await Promise.all(calls)).map(({ kind }) => kind)).toEqual(["in_progress", "started", "found", "fenced"]);
    const { record } = await begun;

    const again = holdWrites(harness);
    const finished = subject.finish(record.token);
    const more = [subject.begin(), subject.complete(record.token), subject.get(), subject.renew(record.token)];
    for (const call of [finished, ...more]) expect(await stateOf(call)).toBe("waiting");
    again.letGo();
    expect((await Promise.all(more)).map(({ kind }) => kind)).toEqual([
      "replay",
      "already_stored",
      "found",
      "finished",
    ]);
    await finished;
  });

  it("serves reads of durable data without waiting for other records' writes", async () => {
    const [subject, other] = [subjectOf(harness), subjectOf(harness)];
    const { record } = await subject.start();
    await subject.finish(record.token);
    const disk = holdWrites(harness);
    const begun = other.start();
    expect(await stateOf(begun)).toBe("waiting");
    expect(await stateOf(subject.get())).toBe("answered");
    expect(await stateOf(subject.begin())).toBe("answered");
    disk.letGo();
    await begun;
  });

  it("combines the record changes of one event-loop turn into one disk write", async () => {
    const disk = holdWrites(harness);
    disk.letGo();
    await Promise.all(Array.from({ length: 100 }, () => subjectOf(harness).start()));
    expect(disk.writes()).toBe(1);
  });

  it("combines record changes that arrive during a disk write into the next write", async () => {
    const disk = holdWrites(harness);
    const first = subjectOf(harness).start();
    expect(await stateOf(first)).toBe("waiting");
    const later: Promise<unknown>[] = [];
    for (let turn = 0; turn < 10; turn++) {
      later.push(subjectOf(harness).start());
      expect(await stateOf(first)).toBe("waiting");
    }
    expect(disk.writes()).toBe(1);
    disk.letGo();
    await Promise.all([first, ...later]);
    expect(disk.writes()).toBe(2);
  });

  it("splits changes into several disk writes if they are too large for one", async () => {
    const subjects = await Promise.all(
      Array.from({ length: 20 }, async () => {
        const subject = subjectOf(harness);
        return { subject, token: (await subject.start()).record.token };
      }),
    );
    const sizes: number[] = [];
    harness.beforeWrite = async (writes) => {
      sizes.push(writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
    };
    const result = resultOf(MIB, MIB);
    await Promise.all(subjects.map(({ subject, token }) => subject.finish(token, { result })));
    expect(sizes.length).toBeGreaterThan(1);
    expect(Math.max(...sizes)).toBeLessThan(6 * MIB);
  });

  it("finishes pending calls when it closes, and rejects later ones", async () => {
    const subject = subjectOf(harness);
    const begun = subject.start();
    const closed = harness.store.close();
    await begun;
    await Promise.all([closed, harness.store.close()]);
    await expect(subject.get()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await expect(subject.begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    expect(harness.store.status().serving).toBe(false);
  });

  it("reports its durability and directory", async () => {
    const status = harness.store.status();
    expect(status).toMatchObject({
      ...{ kind: "embedded", serving: true, reason: "", warnings: [], gaps: [] },
      durability: "group commit, synced to disk before each response",
      shards: [{ name: "main", address: harness.directory, state: "serving", reason: "", slots: 4096 }],
    });
  });

  it("wakes callers that wait for an attempt only once the attempt's end is on disk", async () => {
    const subject = subjectOf(harness);
    const { record } = await subject.start();
    let wakes = 0;
    const watch = harness.store.watch(subject.at, () => {
      wakes++;
    });
    const disk = holdWrites(harness);
    const finished = subject.finish(record.token);
    expect(await stateOf(finished)).toBe("waiting");
    expect(wakes).toBe(0);
    disk.letGo();
    await finished;
    expect(wakes).toBe(1);
    watch.close();
    expect(narrow("replay", await subject.begin()).record.token).toBe(record.token);
  });
});
