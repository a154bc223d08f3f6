import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { ResponseMemory, StreamBudget } from "../../src/service/response-memory.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
/** Longest result there may be. */
const LONGEST = 256 * KIB;
const ALL = 32 * MIB;

/** Lets calls begin that bring one result each, until one has to wait; says how many did. */
function begin(memory: ResponseMemory, results = 1): number {
  for (let count = 0; ; count++) {
    const reserved = memory.enter(memory.expect(results));
    if (reserved === undefined) continue;
    reserved.catch(() => {});
    return count;
  }
}

describe("the memory of answers", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it("lets as many calls run as have room if all results are as long as they may be", () => {
    expect(begin(new ResponseMemory(LONGEST))).toBe(ALL / LONGEST);
    expect(begin(new ResponseMemory(LONGEST), 10)).toBe(12);
  });

  it("lets many thousands run where results are short, and few again once a long one has passed", () => {
    const memory = new ResponseMemory(LONGEST);
    for (let count = 0; count < 2000; count++) memory.observe(100);
    expect(memory.expect(1)).toBeLessThan(KIB);
    memory.observe(LONGEST);
    for (let count = 0; count < 10; count++) memory.observe(100);
    expect(memory.expect(1)).toBeGreaterThan(LONGEST / 2);
  });

  it("expects of no answer more than a message", () => {
    expect(new ResponseMemory(LONGEST).expect(500)).toBe(4 * MIB);
  });

  it("lets the next begin, in their order, when one has ended or an answer was taken", async () => {
    const memory = new ResponseMemory(LONGEST);
    for (let count = 0; count < ALL / LONGEST; count++) expect(memory.enter(LONGEST)).toBeUndefined();
    const begun: string[] = [];
    const turns = ["first", "second", "third"].map((name) => memory.enter(LONGEST)?.then(() => begun.push(name)));
    memory.leave(LONGEST);
    await turns[0];
    memory.hold(LONGEST);
    memory.leave(LONGEST);
    await Promise.resolve();
    expect(begun).toEqual(["first"]);
    memory.free(LONGEST);
    await turns[1];
    expect(begun).toEqual(["first", "second"]);
  });

  it("waits as long as calls run or answers are taken, and turns calls away when neither happens", async () => {
    const memory = new ResponseMemory(LONGEST);
    void memory.enter(LONGEST);
    memory.hold(ALL);
    const outcome = Promise.allSettled([memory.enter(LONGEST)]);
    let settled = false;
    void outcome.then(() => {
      settled = true;
    });
    await vi.advanceTimersByTimeAsync(60_000);
    memory.leave(LONGEST);
    await vi.advanceTimersByTimeAsync(900);
    memory.free(1);
    await vi.advanceTimersByTimeAsync(900);
    expect(settled).toBe(false);
    await vi.advanceTimersByTimeAsync(200);
    expect(await outcome).toMatchObject([{ status: "rejected", reason: { code: "OVERLOADED", retryAfterMs: 100 } }]);
    memory.leave(LONGEST);
    expect(() => memory.enter(LONGEST)).toThrow(expect.objectContaining({ code: "OVERLOADED" }));
    memory.free(LONGEST);
    expect(memory.enter(LONGEST)).toBeUndefined();
  });
});

describe("the room of a stream", () => {
  it("is full at a quarter of what is left, so that something is left when many are not read from", () => {
    const memory = new ResponseMemory(LONGEST);
    for (let streams = 0; streams < 10; streams++) {
      const budget = new StreamBudget(memory);
      expect(budget.full).toBe(false);
      while (!budget.full) budget.hold(LONGEST);
    }
    expect(memory.enter(LONGEST)).toBeUndefined();
  });

  it("counts calls that run, and gives everything back when it is closed", () => {
    const memory = new ResponseMemory(LONGEST);
    const budget = new StreamBudget(memory);
    while (!budget.full) void budget.enter(LONGEST);
    budget.leave(LONGEST);
    expect(budget.full).toBe(false);
    budget.hold(ALL);
    budget.close();
    budget.free(ALL);
    expect(memory.streamMax).toBe(ALL / 4);
  });
});
