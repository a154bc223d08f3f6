import { describe, expect, it, vi } from "vitest";
import { LEASE } from "../../support/commands.ts";
import { inOrder, operatorOver, WHO } from "../../support/operator.ts";
import { openReference } from "../../support/reference-store.ts";
import { times } from "../../support/times.ts";

async function open() {
  const harness = await openReference();
  return { harness, ...(await operatorOver(harness.store)) };
}

describe("a stream is listed as blocked", () => {
  it("after an Advance meets a gap, although the stream is unknown", async () => {
    const { namespace, client } = await open();
    const sequence = 2n ** 63n + 1n;
    await client.sequences.advance({ namespace, stream: "s" }, { mode: "strictNext", sequence });
    const blocked = await Array.fromAsync(client.sequences.blocked({ namespace }));
    expect(blocked).toMatchObject([{ stream: "s", cause: "gap", last: undefined, nextSequence: 1n, sequence }]);
  });

  it("after a dead letter, a failure in a batch, and an operator's failure", async () => {
    const { harness, call, at, begin, streams } = await open();
    const [dead, batch, resolved] = ["dead", "batch", "resolved"].map((stream) => at({ stream, key: "k" }));
    if (!dead || !batch || !resolved) throw new Error("three addresses were made");
    await begin(dead, { ...inOrder(1), maxAttempts: 1 });
    await begin(resolved, inOrder(1));
    const fencingToken = (await begin(batch, inOrder(1))).attempt?.fencingToken;
    await call("IdempotencyService/CompleteBatch", { items: [{ address: batch, fencingToken, kind: "FAILED" }] });
    await harness.advance(LEASE);
    await begin(dead, { ...inOrder(1), maxAttempts: 1 });
    await call("AdminService/Resolve", { address: resolved, resolution: "FAILED", ...WHO });
    const listed = (await streams()).map(({ stream, cause }) => `${stream} ${cause}`);
    expect(listed.sort()).toEqual(["batch FAILED", "dead FAILED", "resolved FAILED"]);
  });

  it("on exactly one page", async () => {
    const { namespace, client, begin } = await open();
    await times(250, (n) => begin({ stream: `s${n}`, key: "k" }, inOrder(2)));
    const names = (await Array.fromAsync(client.sequences.blocked({ namespace }))).map(({ stream }) => stream);
    expect([names.length, new Set(names).size]).toEqual([250, 250]);
  });
});

describe("the indexer", () => {
  it("writes an operation once, however many calls use it", async () => {
    const { harness, run, deps } = await open();
    const add = vi.spyOn(harness.store.indexes, "add");
    for (let n = 0; n < 20; n++) await run({ operation: `op-${n % 2}`, key: `k${n}` });
    await deps.indexer.flush();
    expect(add.mock.calls.map(([name]) => name.split(":")[0])).toEqual(["namespaces", "operations", "operations"]);
  });

  it("makes room in a full index by removing the streams that have moved", async () => {
    const { harness, namespace, begin, run, deps } = await open();
    const { indexes } = harness.store;
    const add = indexes.add.bind(indexes);
    vi.spyOn(indexes, "add").mockImplementation((name, part, row) => add(name, part, { ...row, rowsMax: 1 }));
    await begin({ stream: "moves", key: "2" }, inOrder(2));
    await deps.indexer.flush();
    await run({ stream: "moves", key: "1" }, {}, inOrder(1));
    await begin({ stream: "waits", key: "2" }, inOrder(2));
    await deps.indexer.flush();
    expect(await indexes.read(`blocked:${namespace}`, 0, { limit: 9 })).toEqual([expect.stringContaining("waits")]);
  });

  it("fails no call if it cannot write, and writes later", async () => {
    const { harness, namespace, begin, streams, deps } = await open();
    const add = vi.spyOn(harness.store.indexes, "add").mockRejectedValue(new Error("full"));
    expect(await begin({ stream: "s", key: "k" }, inOrder(2))).toMatchObject({ outcome: "GAP" });
    expect(await streams()).toEqual([]);
    add.mockRestore();
    expect(await streams()).toMatchObject([{ stream: "s" }]);
    expect(await deps.indexer.storedNamespaces()).toEqual([namespace]);
  });
});
