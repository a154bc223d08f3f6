import { describe, expect, it } from "vitest";
import { CHUNK_BYTES, countedBytes } from "../../../src/domain/inbox/event.ts";
import { TRIM_EVENTS_MAX } from "../../../src/store/inbox-port.ts";
import type { SetUp } from "../../support/inbox-harness.ts";
import { numbered } from "../../support/inbox-queue.ts";

// Trimming deletes delivered events whose retention has ended. An event's payload is stored in chunks. The event has
// one "entry" for each target that it must still be delivered to.

export function trimCases(setUp: SetUp): void {
  describe("trimming", () => {
    retentionCases(setUp);
    backlogCases(setUp);
  });
}

function retentionCases(setUp: SetUp): void {
  it("deletes a delivered event and its chunks after `keep`, so that its id is accepted again", async () => {
    const { queue, advance, chunkCount } = setUp();
    const before = await chunkCount();
    await queue.add("a", { body: Buffer.alloc(3 * CHUNK_BYTES), digest: "one" });
    await advance(999);
    await queue.drain();
    expect(await queue.trim({ keepMs: 1000 })).toEqual({ deleted: 0, more: false });
    await advance(1);
    expect(await queue.trim({ keepMs: 1000 })).toEqual({ deleted: 1, more: false });
    expect([await queue.events(), await chunkCount()]).toEqual([[], before]);
    expect(await queue.status()).toMatchObject({ keptBytes: 0, oldestKeptAt: undefined });
    expect(await queue.add("a", { digest: "two" })).toBe("accepted");
  });

  it("deletes the oldest delivered events until the rest fit into `keep_bytes`", async () => {
    const { queue, advance } = setUp();
    for (const key of ["a", "b", "c", "d"]) await queue.add(key).then(() => advance(1));
    await queue.drain();
    await queue.trim({ keepBytes: 2 * countedBytes(await queue.head("a")) });
    expect(await queue.events()).toEqual(["c", "d"]);
  });

  it("uses the retention given with the last added event if the source is no longer configured", async () => {
    const { queue, advance } = setUp();
    await queue.add("a", { limits: { keepMs: 500 } });
    await queue.drain();
    expect((await queue.trim()).deleted).toBe(0);
    await advance(500);
    expect((await queue.trim()).deleted).toBe(1);
  });

  it("deletes at most 256 events per call, and concurrent trims delete each event only once", async () => {
    const { queue } = setUp();
    await queue.addAll(numbered(TRIM_EVENTS_MAX + 10));
    await queue.drain();
    expect(await queue.trim({ keepMs: 0 })).toEqual({ deleted: TRIM_EVENTS_MAX, more: true });
    const outcomes = await Promise.all([queue.trim({ keepMs: 0 }), queue.trim({ keepMs: 0 })]);
    expect(outcomes.map(({ deleted }) => deleted).toSorted()).toEqual([0, 10]);
  });
}

function backlogCases(setUp: SetUp): void {
  it("never deletes an event that still has an entry, but deletes it once it has been delivered", async () => {
    const { queue, advance } = setUp();
    await queue.addAll(["dead", "parked"]);
    await queue.claim();
    await queue.step({ results: [queue.result("dead", "dead"), queue.result("parked", "parked")] });
    await advance(10);
    await queue.add("partly", { targets: ["main", "audit"] });
    await queue.add("delivered");
    await queue.drain();
    await queue.trim({ keepMs: 0, keepBytes: 0 });
    expect(await queue.events()).toEqual(["dead", "parked", "partly"]);
    await queue.report("done", "dead");
    await queue.trim({ keepMs: 0 });
    expect(await queue.events()).toEqual(["parked", "partly"]);
  });

  it("keeps an event that is replayed during a trim", async () => {
    const { queue } = setUp();
    await queue.addAll(numbered(50));
    await queue.drain();
    const trimmed = queue.trim({ keepMs: 0 });
    const added = [];
    for (const key of numbered(50)) if ((await queue.replay(key)) === "added") added.push(key);
    await trimmed;
    expect(await queue.list("line")).toEqual(added);
    for (const key of added) expect(String(await queue.body(key))).toBe(key);
  });
}
