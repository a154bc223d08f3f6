import { describe, expect, it } from "vitest";
import { durationMs, type FencingToken } from "../../../src/base/units.ts";
import { StoreOpenError } from "../../../src/store/port.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../../support/lease-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";

/** Short enough for a silent node to time out during a test. */
const SHORT_TIMEOUT = { nodeTimeout: durationMs(400) };
/** So long that a test fails if any call waits for this timeout. */
const ENDLESS_TIMEOUT = { nodeTimeout: durationMs(600_000) };
const SOON = { timeout: 20_000, interval: 10 };
const UNAVAILABLE = expect.objectContaining({ code: "STORE_UNAVAILABLE" });

describe("a quorum of Redis lease nodes", () => {
  const lab = leaseLab();
  const locks = (node: RedisServer) => lab.client(node).keys("onceward:lease:lock:*");

  it.each([
    ["an even number of nodes", ["redis://a", "redis://b"], /must be an odd number of nodes/],
    ["a node named twice", ["redis://a", "redis://b", "redis://a/1"], /two nodes are on the same Redis/],
    ["too many nodes", Array.from({ length: 9 }, (_, n) => `redis://h${n}`), /at most 7/],
    ["no nodes", [], /no lease nodes/],
  ])("fails to open with %s", async (_what, urls, reason) => {
    const opening = lab.open(urls.map((url) => ({ url: () => url })));
    await expect(opening).rejects.toThrow(StoreOpenError);
    await expect(opening).rejects.toThrow(reason);
  });

  it("keeps serving when a minority is down", async () => {
    const nodes = await lab.nodes(5);
    const store = await lab.open(nodes);
    await nodes[0]!.kill();
    await nodes[3]!.kill();
    const command = leaseOf();
    const { token } = acquired(await store.acquire(ADDRESS, command));
    expect(await store.renew(ADDRESS, { ...command, token })).toMatchObject({ kind: "renewed" });
    expect(await store.acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy", owner: command.owner });
    expect(await store.checkFence(ADDRESS, token)).toEqual({ kind: "current" });
    expect(await store.release(ADDRESS, { ...command, token })).toEqual({ kind: "released" });
    await expect.poll(() => store.status().nodes.map(({ state }) => state), SOON).toContain("unavailable");
    expect(store.status().serving).toBe(true);
  });

  it("fails every call when a majority is down, and leaves no new lock on the remaining nodes", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, SHORT_TIMEOUT);
    const command = leaseOf();
    const { token } = acquired(await store.acquire({ ...ADDRESS, resource: "held" }, command));
    await nodes[0]!.kill();
    nodes[1]!.hold();
    await expect(store.acquire(ADDRESS, leaseOf())).rejects.toEqual(UNAVAILABLE);
    await expect(store.renew({ ...ADDRESS, resource: "held" }, { ...command, token })).rejects.toEqual(UNAVAILABLE);
    await expect(store.forceRelease(ADDRESS)).rejects.toEqual(UNAVAILABLE);
    await expect(store.checkFence(ADDRESS, token)).rejects.toEqual(UNAVAILABLE);
    await expect(store.inspect(ADDRESS)).rejects.toEqual(UNAVAILABLE);
    await expect(store.list({ namespace: "payments", limit: 10, cursor: "" })).rejects.toEqual(UNAVAILABLE);
    await expect(store.release(ADDRESS, { ...command, token })).rejects.toEqual(UNAVAILABLE);
    await expect.poll(() => locks(nodes[2]!), SOON).toEqual(["onceward:lease:lock:payments:held"]);
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    nodes[1]!.letGo();
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(store.status().reason).toBe("");
    expect(await store.renew({ ...ADDRESS, resource: "held" }, { ...command, token })).toMatchObject({
      kind: "renewed",
    });
  });

  it("does not wait for a node that hangs", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, ENDLESS_TIMEOUT);
    nodes[1]!.hold();
    acquired(await store.acquire(ADDRESS, leaseOf()));
    nodes[1]!.letGo();
  });

  it("fails an Acquire whose replies were dropped, and a retry with the same id gets the lease", async () => {
    const nodes = await lab.nodes(3);
    const proxies = await Promise.all(nodes.map((node) => lab.proxy(node)));
    const store = await lab.open(proxies, SHORT_TIMEOUT);
    const command = leaseOf();
    for (const proxy of proxies.slice(0, 2)) proxy.swallowReplies();
    await expect(store.acquire(ADDRESS, command)).rejects.toEqual(UNAVAILABLE);
    for (const proxy of proxies.slice(0, 2)) proxy.pass();
    const acquire = () =>
      store.acquire(ADDRESS, command).then(
        ({ kind }) => kind,
        () => "unavailable",
      );
    await expect.poll(acquire, SOON).toBe("acquired");
    const { token } = acquired(await store.acquire(ADDRESS, command));
    expect(await store.acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy", owner: command.owner });
    expect(acquired(await store.acquire(ADDRESS, command)).token).toBe(token);
  });

  it("does not grant a lease that expired before the votes arrived", async () => {
    const nodes = await lab.nodes(3);
    const proxies = await Promise.all(nodes.map((node) => lab.proxy(node)));
    const store = await lab.open(proxies);
    for (const proxy of proxies) proxy.hold();
    const acquiring = store.acquire(ADDRESS, leaseOf(100)).catch((fault: unknown) => fault);
    await new Promise((resolve) => setTimeout(resolve, 300));
    for (const proxy of proxies) proxy.pass();
    expect(await acquiring).toEqual(UNAVAILABLE);
    for (const node of nodes) expect(await locks(node)).toEqual([]);
  });

  it("releases its locks and returns busy while others each hold one node, then acquires the lease", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes);
    const addForeignLock = (node: RedisServer, id: string) =>
      lab.client(node).hset("onceward:lease:lock:payments:ledger/42", { id, owner: id, token: "", try: id });
    await addForeignLock(nodes[0]!, "one");
    await addForeignLock(nodes[1]!, "two");
    expect(await store.acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy" });
    expect(await locks(nodes[2]!)).toEqual([]);
    await lab.client(nodes[1]!).del("onceward:lease:lock:payments:ledger/42");
    acquired(await store.acquire(ADDRESS, leaseOf()));
  });

  it("is unavailable, not busy, if one node is locked and one is down, and releases its own lock", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes);
    const orphan = { id: "nobody", owner: "nobody", token: "7", try: "" };
    await lab.client(nodes[0]!).hset("onceward:lease:lock:payments:ledger/42", orphan);
    await nodes[2]!.kill();
    await expect.poll(() => store.status().nodes[2]?.state, SOON).toBe("unavailable");
    await expect(store.acquire(ADDRESS, leaseOf())).rejects.toEqual(UNAVAILABLE);
    expect(await locks(nodes[1]!)).toEqual([]);
  });

  it("returns busy if two other callers each hold two of five nodes, and releases its own lock", async () => {
    const nodes = await lab.nodes(5);
    const store = await lab.open(nodes);
    for (const [n, id] of ["one", "one", "two", "two"].entries()) {
      const lock = { id, owner: id, token: "", try: id };
      await lab.client(nodes[n]!).hset("onceward:lease:lock:payments:ledger/42", lock);
    }
    expect(await store.acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy" });
    expect(await locks(nodes[4]!)).toEqual([]);
  });

  it("grants the lease to one contender at a time, with rising tokens", async () => {
    const nodes = await lab.nodes(3);
    const stores = [await lab.open(nodes), await lab.open(nodes)];
    const tokens: FencingToken[] = [];
    const contend = async (n: number) => {
      for (let turn = 0; turn < 5;) {
        const command = leaseOf();
        const store = stores[n % 2]!;
        const outcome = await store.acquire(ADDRESS, command);
        if (outcome.kind !== "acquired") continue;
        tokens.push(outcome.token);
        turn++;
        expect(await store.release(ADDRESS, { ...command, token: outcome.token })).toEqual({ kind: "released" });
      }
    };
    await Promise.all(Array.from({ length: 8 }, (_, n) => contend(n)));
    expect(tokens.length).toBe(40);
    expect(tokens).toEqual(tokens.toSorted((a, b) => (a < b ? -1 : 1)));
    expect(new Set(tokens).size).toBe(tokens.length);
  });

  it("keeps a lease that expired early on one node, but loses a lease that expired on a majority", async () => {
    const nodes = await lab.nodes(3);
    const [store, other] = [await lab.open(nodes), await lab.open(nodes)];
    const command = leaseOf();
    const { token } = acquired(await store.acquire(ADDRESS, command));
    const lapse = (node: RedisServer) => lab.client(node).pexpire("onceward:lease:lock:payments:ledger/42", 0);
    await lapse(nodes[0]!);
    expect(await other.acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy" });
    expect(await store.renew(ADDRESS, { ...command, token })).toMatchObject({ kind: "renewed" });
    await expect.poll(async () => (await locks(nodes[0]!)).length, SOON).toBe(1);
    await lapse(nodes[0]!);
    await lapse(nodes[1]!);
    const next = acquired(await other.acquire(ADDRESS, leaseOf()));
    expect(next.token).toBeGreaterThan(token);
    expect(await store.renew(ADDRESS, { ...command, token })).toEqual({ kind: "lost" });
    expect(await store.checkFence(ADDRESS, token)).toEqual({ kind: "stale" });
  });

  it("keeps clock-based tokens (clockFloor) increasing, even if the nodes' clocks disagree", async () => {
    const nodes = await lab.nodes(3);
    const clock = `local now_us = tonumber(redis.call('GET', 'test:clock'))\n`;
    const times = [2_000_000_000_000_000, 1_000_000_000_000_000, 1_000_000_000_000_000];
    for (const [n, time] of times.entries()) await lab.client(nodes[n]!).set("test:clock", String(time));
    const store = await lab.open(nodes, { clockFloor: true, clockSnippet: clock });
    const tokens: FencingToken[] = [];
    for (let n = 0; n < 6; n++) {
      const command = leaseOf();
      const { token } = acquired(await store.acquire(ADDRESS, command));
      tokens.push(token);
      await store.release(ADDRESS, { ...command, token });
      await lab.client(nodes[n % 3]!).set("test:clock", String(times[(n + 1) % 3]));
    }
    expect(tokens[0]).toBeGreaterThanOrEqual(1_000_000_000_000_000n);
    expect(tokens).toEqual(tokens.toSorted((a, b) => (a < b ? -1 : 1)));
    expect(new Set(tokens).size).toBe(6);
  });
});
