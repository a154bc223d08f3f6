import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { TurnBatch } from "../../src/base/turn-batch.ts";

/** How many of each turn's requests wait for its end. */
async function waitingPerTurn(requests: number[]) {
  const batch = new TurnBatch();
  const counts = [];
  for (const count of requests) {
    let continued = 0;
    for (let n = 0; n < count; n++) void batch.join()?.then(() => continued++);
    await new Promise(process.nextTick);
    expect(continued).toBe(0);
    await nextTurn();
    counts.push(continued);
  }
  return counts;
}

describe("a turn's batch", () => {
  it("continues concurrent requests at the end of their turn", async () => {
    expect(await waitingPerTurn([10, 2, 0, 30])).toEqual([2, 2, 0, 30]);
  });

  it("delays only every ninth request of a single caller", async () => {
    expect((await waitingPerTurn(Array(18).fill(1))).join("")).toBe("000000001000000001");
  });

  it("holds at most 256 requests", async () => {
    expect(await waitingPerTurn([5000, 5000])).toEqual([256, 256]);
  });
});
