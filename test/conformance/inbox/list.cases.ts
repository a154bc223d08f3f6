import { describe, expect, it } from "vitest";
import { LAG_SCAN_MAX, LIST_SCAN_MAX } from "../../../src/store/inbox-port.ts";
import type { SetUp } from "../../support/inbox-harness.ts";
import { nameOf, numbered } from "../../support/inbox-queue.ts";

// An event has one "entry" for each target that it must still be delivered to. An entry is waiting, parked (it waits
// for an earlier event of its stream) or dead (a dead letter). The list "line" has the waiting and the parked entries.

export function listCases(setUp: SetUp): void {
  describe("listing an inbox", () => pageCases(setUp));
  describe("the status of a source", () => statusCases(setUp));
}

function pageCases(setUp: SetUp): void {
  it("returns every entry and every event exactly once across its pages", async () => {
    const { queue, inbox } = setUp();
    await queue.addAll(numbered(300));
    const [entries, events]: [string[][], string[]] = [[], []];
    for (let cursor = ""; cursor !== "" || entries.length === 0;) {
      const page = await queue.page("line", { limit: 30, cursor });
      const eventPage = await inbox.events(queue, { limit: 30, cursor });
      entries.push(page.items.map(nameOf));
      events.push(...eventPage.items.map(({ details }) => details.key));
      expect(eventPage.next).toBe(page.next);
      cursor = page.next;
    }
    expect([entries.length, entries.flat(), events]).toEqual([10, numbered(300), numbered(300)]);
  });

  it("filters by stream, by key, and by the time at which an event was accepted", async () => {
    const { queue, advance, nowUs } = setUp();
    const startMs = nowUs() / 1000;
    for (const [key, stream] of Object.entries({ a: "s", b: "t", c: "s", d: "" })) {
      await queue.add(key, { stream });
      await advance(10);
    }
    const selections = [
      [{ streamId: queue.streamId("s") }, ["a", "c"]],
      [{ streamId: queue.streamId("unknown") }, []],
      [{ streamId: queue.streamId("s"), cursor: "\u0100" }, []],
      [{ key: "d" }, ["d"]],
      [{ key: "d", streamId: queue.streamId("s") }, []],
      [{ fromMs: startMs + 10, toMs: startMs + 30 }, ["b", "c"]],
    ] as const;
    for (const [selection, keys] of selections) {
      expect((await queue.list("line", selection)).toSorted()).toEqual(keys);
      expect((await queue.events(selection)).toSorted()).toEqual(keys);
    }
  });

  it("ends a page after reading 1000 entries that do not match, and the next page continues there", async () => {
    const { queue } = setUp();
    await queue.addAll([...numbered(LIST_SCAN_MAX), "wanted"]);
    const first = await queue.page("line", { key: "wanted", limit: 1 });
    expect(first.items).toEqual([]);
    const second = await queue.page("line", { key: "wanted", limit: 1, cursor: first.next });
    expect([second.items.map(nameOf), second.next]).toEqual([["wanted"], ""]);
  });
}

function statusCases(setUp: SetUp): void {
  it("counts the entries in each state, in agreement with the lists", async () => {
    const { queue } = setUp();
    await queue.addAll(["a", "b", "c", "d"]);
    await queue.claim();
    await queue.step({ results: [queue.result("parked", "a"), queue.result("dead", "b"), queue.result("done", "c")] });
    const states = (await queue.page("line")).items.map((item) => `${nameOf(item)} ${item.state}`);
    expect(states).toEqual(["a parked", "d waiting"]);
    expect([await queue.list("waiting"), await queue.list("parked"), await queue.list("dead")]).toEqual([
      ["d"],
      ["a"],
      ["b"],
    ]);
    expect(await queue.events()).toEqual(["a", "b", "c", "d"]);
    expect(await queue.status()).toMatchObject({
      backlogEntries: 3,
      oldestKeptAt: (await queue.head("c")).acceptedAt,
      shortage: undefined,
      queues: [{ target: "main", waiting: 1, parked: 1, dead: 1, lagMs: 0 }],
    });
  });

  it("reports the age of the oldest waiting event, even while that event is being sent or backs off", async () => {
    const { queue, advance } = setUp();
    const lag = async () => (await queue.status())?.queues.map(({ lagMs, samples }) => [lagMs, ...samples.map(nameOf)]);
    for (const [key, stream] of Object.entries({ a: "s", b: "", c: "t", d: "u" })) {
      await queue.add(key, { stream });
      await advance(100);
    }
    expect(await lag()).toEqual([[400, "a"]]);
    await queue.claim({ count: 3 });
    expect(await lag()).toEqual([[400, "a"]]);
    await queue.step({ results: ["a", "b", "c"].map((key, n) => queue.result("later", key, 900 - n)), count: 0 });
    await advance(50);
    expect(await lag()).toEqual([[450, "a"]]);
    await queue.step({ results: [{ kind: "dead", entry: queue.result("done", "a").entry }], count: 0 });
    expect(await lag()).toEqual([[350, "b", "a"]]);
    await queue.report("done", "a");
    await advance(1000);
    await queue.drain();
    expect(await lag()).toEqual([]);
  });

  it("finds the oldest event outside any stream, even among more retries than it scans", async () => {
    const { queue } = setUp();
    const keys = numbered(LAG_SCAN_MAX + 2);
    await queue.addAll(keys);
    await Promise.all([queue.claim(), queue.claim()]);
    for (const key of keys.slice(0, 2)) await queue.report("later", key, key === keys[0] ? 20 : 10);
    expect((await queue.status())?.queues[0]?.samples.map(nameOf)).toEqual([keys[0]]);
  });
}
