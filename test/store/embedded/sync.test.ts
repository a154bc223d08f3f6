// SIGKILL keeps the page cache, so the crash tests cannot show that a change would survive a power failure. These
// tests check the sync calls instead.

import { fstatSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { setImmediate } from "node:timers/promises";
import { ClassicLevel } from "classic-level";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { CHUNK_BYTES } from "../../../src/domain/inbox/event.ts";
import { LEASE, resultOf } from "../../support/commands.ts";
import { type EmbeddedHarness, openEmbedded } from "../../support/embedded-harness.ts";
import { openEmbeddedInbox } from "../../support/inbox-harness.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { streamOf } from "../../support/ordered.ts";
import { subjectOf } from "../../support/subject.ts";

const SYNCED = "database synced";
/** What the disk has finished, in order. */
let finished: string[] = [];

/** Reports a disk operation several turns late, so that a caller that does not wait for it overtakes it. */
async function slowly(operation: Promise<void>, name: string): Promise<void> {
  await operation;
  for (let turn = 0; turn < 5; turn++) await setImmediate();
  finished.push(name);
}

beforeEach(async () => {
  const { batch } = ClassicLevel.prototype;
  vi.spyOn(ClassicLevel.prototype, "batch").mockImplementation(function (this: ClassicLevel<unknown, unknown>) {
    const chained = batch.call(this);
    const write = chained.write.bind(chained);
    chained.write = (options: { sync?: boolean | undefined } = {}) =>
      slowly(write(options), options.sync ? SYNCED : "database written without a sync");
    return chained;
  });
  await using handle = await open(import.meta.filename);
  const prototype: FileHandle = Object.getPrototypeOf(handle);
  for (const method of ["sync", "datasync"] as const) {
    const sync = prototype[method];
    vi.spyOn(prototype, method).mockImplementation(function (this: FileHandle) {
      const stats = fstatSync(this.fd);
      return slowly(sync.call(this), stats.isDirectory() ? "directory synced" : `file synced at ${stats.size}`);
    });
  }
});
afterEach(() => vi.restoreAllMocks());

/** What the disk has finished between the start of a call and its response. */
async function diskOperationsDuring(call: () => Promise<unknown>): Promise<string[]> {
  finished = [];
  await call();
  return [...finished];
}

describe("the embedded store syncs to disk before it responds", () => {
  let harness: EmbeddedHarness;
  beforeEach(async () => {
    harness = await openEmbedded();
  });
  afterEach(() => harness.close());

  it("to a call that changes a record", async () => {
    const subject = subjectOf(harness);
    let token = 0n;
    const begin = async () => {
      token = (await subject.start()).record.token;
    };
    const calls: Record<string, () => Promise<unknown>> = {
      begin,
      renew: () => harness.advance(1).then(() => subject.renew(token)),
      checkpoint: () => subject.checkpoint(token),
      release: () => subject.release(token),
      "begin again": begin,
      "take over": () => harness.advance(LEASE).then(begin),
      resolve: () => harness.advance(LEASE).then(() => subject.resolve()),
      "begin after a resolve": begin,
      complete: () => subject.finish(token, { result: resultOf(20_000) }),
      erase: () => harness.store.erase(subject.at),
      forget: () => subject.forget(),
    };
    for (const [name, call] of Object.entries(calls)) expect(await diskOperationsDuring(call), name).toEqual([SYNCED]);
  });

  it("to a call that changes a stream", async () => {
    const stream = streamOf(harness, "strict_next");
    expect(await diskOperationsDuring(() => stream.advance(1n))).toEqual([SYNCED]);
    expect(await diskOperationsDuring(() => stream.effect(2n).start())).toEqual([SYNCED]);
  });
});

describe("the embedded inbox syncs to disk before it responds", () => {
  let harness: Awaited<ReturnType<typeof openEmbeddedInbox>>;
  let queue: TestQueue;
  beforeEach(async () => {
    harness = await openEmbeddedInbox();
    queue = new TestQueue(harness.inbox);
  });
  afterEach(() => harness.close());

  it("to a call that changes an event or pauses a queue", async () => {
    const calls: Record<string, () => Promise<unknown>> = {
      add: () => queue.add("a"),
      done: () => queue.claim().then(() => queue.report("done", "a")),
      erase: () => queue.inbox.erase(queue, queue.eventId("a")),
      pause: () => queue.inbox.setPaused(queue, true),
    };
    for (const [name, call] of Object.entries(calls)) expect(await diskOperationsDuring(call), name).toEqual([SYNCED]);
  });

  it("to a large event: first the payload file, then its directory, and then the database", async () => {
    const steps = await diskOperationsDuring(() => queue.add("large", { body: Buffer.alloc(2 * CHUNK_BYTES + 1) }));
    expect(steps.slice(0, 2)).toEqual([`file synced at ${CHUNK_BYTES + 1}`, "directory synced"]);
    expect(new Set(steps.slice(2))).toEqual(new Set([SYNCED]));
  });
});
