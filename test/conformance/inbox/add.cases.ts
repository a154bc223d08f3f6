import { describe, expect, it } from "vitest";
import { countedBytes } from "../../../src/domain/inbox/event.ts";
import { GAP_ENTRIES } from "../../../src/domain/inbox/rules.ts";
import type { SetUp } from "../../support/inbox-harness.ts";
import { numbered } from "../../support/inbox-queue.ts";

// An event has one "entry" for each target that it must still be delivered to. A dead entry is a dead letter. A parked
// entry waits for an earlier event of its stream. The backlog is all entries and their events. An event's digest is a
// hash of its content. A replay run is one execution of the `replay` command. The list "line" has the waiting and the
// parked entries.

export function addCases(setUp: SetUp): void {
  describe("adding an event", () => newEventCases(setUp));
  describe("the backlog limit", () => limitCases(setUp));
  describe("replaying a stored event", () => replayCases(setUp));
}

function newEventCases(setUp: SetUp): void {
  it("stores an event with one entry per target", async () => {
    const { queue, store, nowUs } = setUp();
    expect(await store.inbox.hasSource(queue)).toBe(false);
    const options = { stream: "sträm", sequence: 2n ** 64n - 1n, digest: "d", targets: ["main", "audit", "main"] };
    expect(await queue.add("k€y", options)).toBe("accepted");
    expect(await queue.head("k€y")).toMatchObject({
      position: { streamId: queue.streamId("sträm"), sequence: 2n ** 64n - 1n, arrival: 1 },
      acceptedAt: Math.floor(nowUs() / 1000),
      details: { key: "k€y", stream: "sträm" },
      digest: "d",
      openEntries: 2,
      bodyBytes: 5,
    });
    expect(await queue.claim()).toEqual(["k€y"]);
    expect(await queue.with({ target: "audit" }).claim()).toEqual(["k€y"]);
    expect(await store.inbox.hasSource(queue)).toBe(true);
  });

  it("accepts exactly one of many concurrent copies, and keeps only that copy's payload", async () => {
    const { queue, chunkCount } = setUp();
    const before = await chunkCount();
    const outcomes = await Promise.all(numbered(20).map((body) => queue.add("a", { body: Buffer.from(body) })));
    expect(outcomes.toSorted()).toEqual(["accepted", ...Array(19).fill("duplicate")]);
    expect(String(await queue.body("a"))).toBe(numbered(20)[outcomes.indexOf("accepted")]);
    expect(await queue.list("line")).toEqual(["a"]);
    expect(await chunkCount()).toBe(before + 1);
  });

  it("adds entries for the new targets of a duplicate, but does not requeue a dead entry", async () => {
    const { queue } = setUp();
    await queue.add("a");
    await queue.claim();
    await queue.report("dead", "a");
    expect(await queue.add("a", { targets: ["main", "audit"] })).toBe("duplicate");
    expect(await queue.list("line")).toEqual([]);
    expect(await queue.with({ target: "audit" }).claim()).toEqual(["a"]);
    expect((await queue.head("a")).openEntries).toBe(2);
  });

  it("rejects a reused event id with a different digest, unless either digest is empty", async () => {
    const { queue } = setUp();
    await queue.add("a", { digest: "one" });
    await queue.add("b");
    expect(await queue.add("a", { digest: "two", targets: ["audit"] })).toBe("mismatch");
    expect(await queue.add("a", { digest: "one" })).toBe("duplicate");
    expect(await queue.add("a")).toBe("duplicate");
    expect(await queue.add("b", { digest: "two" })).toBe("duplicate");
    expect(await queue.with({ target: "audit" }).list("line")).toEqual([]);
  });

  it("treats the same event id in another source or namespace as a different event", async () => {
    const { queue, inbox } = setUp();
    const [otherSource, otherNamespace] = [queue.with({ source: "orders" }), setUp().queue];
    expect(await Promise.all([queue, otherSource, otherNamespace].map((one) => one.add("a")))).not.toContain(
      "duplicate",
    );
    await queue.drain();
    expect([await otherSource.list("line"), await otherNamespace.list("line")]).toEqual([["a"], ["a"]]);
    expect((await inbox.sources(queue.namespace)).map(({ source }) => source)).toEqual([queue.source, "orders"]);
  });
}

function limitCases(setUp: SetUp): void {
  it("backlog_entries is enforced exactly, and counts one entry per target, dead entries included", async () => {
    const { queue, chunkCount } = setUp();
    const [before, limits] = [await chunkCount(), { backlogEntries: 5 }];
    const outcomes = await Promise.all(numbered(4).map((key) => queue.add(key, { targets: ["main", "b"], limits })));
    expect(outcomes).toEqual(["accepted", "accepted", "backlog_entries", "backlog_entries"]);
    expect(await queue.add("fits", { limits })).toBe("accepted");
    await queue.claim();
    await queue.report("dead", "fits");
    expect(await queue.add("late", { limits })).toBe("backlog_entries");
    expect(await chunkCount()).toBe(before + 3);
    await queue.report("done", "fits");
    expect(await queue.add("late", { limits })).toBe("accepted");
  });

  it("backlog_bytes is enforced exactly, and counts an event until its last target has received it", async () => {
    const { queue } = setUp();
    await queue.add("a", { targets: ["main", "audit"] });
    const size = countedBytes(await queue.head("a"));
    expect(await queue.add("b", { limits: { backlogBytes: 2 * size - 1 } })).toBe("backlog_bytes");
    expect(await queue.add("b", { limits: { backlogBytes: 2 * size } })).toBe("accepted");
    await queue.drain();
    expect(await queue.status()).toMatchObject({ backlogBytes: size, backlogEntries: 1, keptBytes: size });
    await queue.with({ target: "audit" }).drain();
    expect(await queue.status()).toMatchObject({ backlogBytes: 0, backlogEntries: 0, keptBytes: 2 * size });
  });

  it("does not reject a duplicate when the backlog is full, but the duplicate adds no entries", async () => {
    const { queue } = setUp();
    await queue.add("a");
    expect(await queue.add("a", { targets: ["main", "audit"], limits: { backlogEntries: 1 } })).toBe("duplicate");
    expect(await queue.status()).toMatchObject({ backlogEntries: 1 });
  });

  it("leaves no trace of a source whose only event it rejected", async () => {
    const { queue, store } = setUp();
    expect(await queue.add("a", { limits: { backlogBytes: 1 } })).toBe("backlog_bytes");
    expect([await queue.status(), await store.inbox.hasSource(queue)]).toEqual([undefined, false]);
  });

  it("may be exceeded, by a bounded amount, by an event that a parked entry is waiting for", async () => {
    const { queue } = setUp();
    await queue.add("last", { stream: "s", sequence: 5000 });
    const backlogBytes = countedBytes(await queue.head("last"));
    const early = { stream: "s", sequence: 1, limits: { backlogBytes, bodyBytesMax: 100 } };
    expect(await queue.add("early", early)).toBe("backlog_bytes");
    await queue.claim();
    await queue.report("parked", "last");
    expect(await queue.add("after", { ...early, sequence: 5001 })).toBe("backlog_bytes");
    expect(await queue.add("other", { ...early, stream: "t" })).toBe("backlog_bytes");
    expect(await queue.add("early", { ...early, body: Buffer.alloc(101) })).toBe("backlog_bytes");
    expect(await queue.add("early", { ...early, body: Buffer.alloc(100) })).toBe("accepted");
    await queue.addAll(numbered(GAP_ENTRIES + 5), { stream: "s", sequence: 2, limits: { backlogEntries: 2 } });
    expect(await queue.status()).toMatchObject({ backlogEntries: 2 + GAP_ENTRIES });
  });
}

function replayCases(setUp: SetUp): void {
  it("moves a delivered event back into the backlog", async () => {
    const { queue } = setUp();
    await queue.add("a");
    expect([await queue.replay("a"), await queue.replay("unknown")]).toEqual(["present", "missing"]);
    await queue.drain();
    expect(await queue.replay("a", "", { limits: { backlogBytes: 1 } })).toBe("backlog_bytes");
    expect(await queue.replay("a")).toBe("added");
    expect(await queue.status()).toMatchObject({ backlogEntries: 1, keptBytes: 0, oldestKeptAt: undefined });
    expect(await queue.drain()).toEqual(["a"]);
  });

  it("adds one entry per replay run, and the event stays in the backlog until all are delivered", async () => {
    const { queue } = setUp();
    await queue.add("a");
    const outcomes = await Promise.all(["r1", "r1", "r2"].map((run) => queue.replay("a", run)));
    expect(outcomes).toEqual(["added", "present", "added"]);
    expect(await queue.drain()).toEqual(["a", "a#r1", "a#r2"]);
    const head = await queue.head("a");
    expect(head.openEntries).toBe(0);
    expect(await queue.status()).toMatchObject({ backlogBytes: 0, keptBytes: countedBytes(head) });
  });

  it("creates the queue of a target that was added later", async () => {
    const { queue } = setUp();
    await queue.add("a");
    await queue.drain();
    await queue.replay("a", "", { targets: ["new"] });
    expect((await queue.status())?.queues).toMatchObject([{ target: "new", waiting: 1 }]);
  });
}
