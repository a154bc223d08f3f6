import { describe, expect, it } from "vitest";
import { actOnAll, listAll } from "../../src/reconcile/bulk.ts";

const NUMBERS = Array.from({ length: 100 }, (_, n) => n);

describe("bulk actions", () => {
  it("reject a sidecar that ignores the filters", async () => {
    await expect(listAll(async () => ({ records: [], nextPageToken: "" }))).rejects.toThrow(/too old/);
  });

  it("list a record once that two pages have", async () => {
    const page = async (token: string) => ({
      records: [{ address: { key: "a" }, fencingToken: token || "1" }],
      nextPageToken: token === "" ? "2" : "",
      supportsFilters: true,
    });
    expect(await listAll(page)).toMatchObject([{ fencingToken: "2" }]);
  });

  it("start no further call after one has failed, and count what is left", async () => {
    const called: number[] = [];
    const tally = await actOnAll(NUMBERS, async (n) => {
      called.push(n);
      if (n === 20) throw new Error("unavailable");
      return { outcome: "RESOLVED" };
    });
    expect(called.length).toBeLessThan(60);
    expect(tally).toMatchObject({
      done: called.length - 1,
      left: 101 - called.length,
      error: new Error("unavailable"),
    });
  });

  it("finish the calls in flight when they are stopped", async () => {
    const stop = new AbortController();
    const act = async () => ({ outcome: "FORGOTTEN" });
    const tally = await actOnAll(NUMBERS, act, { signal: stop.signal, onProgress: () => stop.abort() });
    expect(tally).toEqual({ done: 16, changed: [], left: 84 });
  });
});
