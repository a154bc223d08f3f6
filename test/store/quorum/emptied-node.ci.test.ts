import { describe, expect, it } from "vitest";
import { durationMs, type FencingToken } from "../../../src/base/units.ts";
import type { LeaseStore } from "../../../src/store/port.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../../support/lease-lab.ts";
import { sayNew } from "../../support/lease-nodes.ts";
import { AOF_ALWAYS, type RedisServer } from "../../support/redis-server.ts";

// Leases are granted by a majority vote of independent Redis servers, the "nodes". Each node stores token counters and
// a "marker": a value that says whether the node still has all its data. A node that may have lost data waits until all
// earlier leases have expired, and then copies the counters before it votes again. With the option `clockFloor`, tokens
// are never below the nodes' time, so they keep increasing even if the counters are lost.

/** A node that lost its data waits a little over `ttlMax` or eight node timeouts, whichever is longer. */
const SHORT_WAIT = { nodeTimeout: durationMs(200), ttlMax: durationMs(1700) };
/** A wait longer than any test. */
const ENDLESS_WAIT = { ttlMax: durationMs(3_600_000) };
const SOON = { timeout: 25_000, interval: 10 };
const UNAVAILABLE = expect.objectContaining({ code: "STORE_UNAVAILABLE" });

describe("lease nodes", () => {
  const lab = leaseLab();
  const states = (store: LeaseStore) => store.status().nodes.map(({ state }) => state);
  const allVote = (store: LeaseStore) => expect.poll(() => new Set(states(store)), SOON).toEqual(new Set(["voting"]));

  /** Acquires and releases one resource `count` times, and returns the last token. */
  const acquireAndRelease = async (store: LeaseStore, count: number): Promise<FencingToken> => {
    let last = 0n as FencingToken;
    for (let n = 0; n < count; n++) {
      const command = leaseOf(1000);
      const { token } = acquired(await store.acquire(ADDRESS, command));
      expect(token).toBeGreaterThan(last);
      last = token;
      await store.release(ADDRESS, { ...command, token });
    }
    return last;
  };
  const restartEach = async (nodes: readonly RedisServer[], store: LeaseStore, seen: string[] = []) => {
    for (const [n, node] of nodes.entries()) {
      await node.restart();
      await expect.poll(() => store.status().nodes[n]?.state, SOON).not.toBe("unavailable");
      await expect.poll(() => states(store).filter((state) => state === "voting").length, SOON).toBeGreaterThan(1);
      seen.push(...states(store));
      await allVote(store);
    }
  };

  it("that lose their data one at a time keep tokens rising, and do not vote while they rejoin", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, SHORT_WAIT);
    const before = await acquireAndRelease(store, 5);
    const seen: string[] = [];
    await restartEach(nodes, store, seen);
    expect(seen).toContain("joining");
    expect(await acquireAndRelease(store, 1)).toBeGreaterThan(before);
  });

  it("that all lose their data stop serving, and the status says how to reinitialize them", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, SHORT_WAIT);
    await acquireAndRelease(store, 2);
    for (const node of nodes) await node.kill(); // so that no node sees another return
    for (const node of nodes) await node.restart();
    await expect.poll(() => store.status().reason, SOON).toMatch(/all nodes have lost their data; to reinitialize/);
    await expect(store.acquire(ADDRESS, leaseOf(1000))).rejects.toEqual(UNAVAILABLE);
  });

  it("that all lose their data are reinitialized automatically if clockFloor is set", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, { ...SHORT_WAIT, clockFloor: true });
    const before = await acquireAndRelease(store, 2);
    expect(before).toBeGreaterThan(1_000_000_000_000_000n);
    for (const node of nodes) await node.restart();
    await expect.poll(() => states(store), SOON).toContain("joining");
    await allVote(store);
    expect(await acquireAndRelease(store, 1)).toBeGreaterThan(before);
  });

  it("that all lose their data wait for earlier leases to expire, even with a new sidecar", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, ENDLESS_WAIT);
    await acquireAndRelease(store, 1);
    await store.close();
    for (const node of nodes) await node.restart();
    const next = await lab.open(nodes, { ...ENDLESS_WAIT, clockFloor: true, firstVerifyTimeout: durationMs(500) });
    expect(next.status().reason).toMatch(/it may have been emptied, and starts voting in \d+ s/);
    await expect(next.acquire(ADDRESS, leaseOf(1000))).rejects.toEqual(UNAVAILABLE);
    const soon = await lab.open(nodes, SHORT_WAIT);
    await allVote(soon);
    acquired(await soon.acquire(ADDRESS, leaseOf(1000)));
  });

  it("rejoin after the wait if a majority lost its data and clockFloor is set", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, { ...SHORT_WAIT, clockFloor: true });
    const before = await acquireAndRelease(store, 2);
    for (const node of nodes.slice(1)) await node.restart();
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    await allVote(store);
    expect(await acquireAndRelease(store, 1)).toBeGreaterThan(before);
  });

  it("stop serving if a majority lost its data without clockFloor, and the status says what to do", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, SHORT_WAIT);
    await acquireAndRelease(store, 2);
    for (const node of nodes.slice(1)) await node.restart();
    await expect.poll(() => store.status().reason, SOON).toMatch(/delete onceward:lease:marker on every lease node/);
    expect(store.status().serving).toBe(false);
  });

  it("reinitialize with the surviving counters once an operator deletes the markers", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, SHORT_WAIT);
    const before = await acquireAndRelease(store, 3);
    for (const node of nodes.slice(1)) await node.restart();
    await expect.poll(() => store.status().serving, SOON).toBe(false);
    await store.close();
    for (const node of nodes) await lab.client(node).del("onceward:lease:marker");
    const next = await lab.open(nodes, SHORT_WAIT);
    await allVote(next);
    expect(await acquireAndRelease(next, 1)).toBeGreaterThan(before);
  });

  it("that kept all their data through a restart vote again immediately", async () => {
    const nodes = await lab.nodes(3, { args: AOF_ALWAYS });
    const store = await lab.open(nodes, ENDLESS_WAIT);
    expect(store.status().warnings).toEqual([]);
    const before = await acquireAndRelease(store, 3);
    const command = leaseOf(60_000);
    const { token } = acquired(await store.acquire({ ...ADDRESS, resource: "held" }, command));
    await restartEach(nodes, store);
    expect(await acquireAndRelease(store, 1)).toBeGreaterThan(before);
    expect(acquired(await store.acquire({ ...ADDRESS, resource: "held" }, command)).token).toBe(token);
  });

  it("that had stopped syncing every write wait after a restart, even if their marker is outdated", async () => {
    const nodes = await lab.nodes(3, { args: AOF_ALWAYS });
    const store = await lab.open(nodes, ENDLESS_WAIT);
    const [first, second] = nodes;
    const marker = (node: RedisServer) => lab.client(node).get("onceward:lease:marker");
    await lab.client(first!).config("SET", "appendonly", "no"); // an operator, while the disk is full
    await lab.client(second!).config("SET", "appendfsync", "everysec");
    await expect.poll(() => marker(first!), SOON).toMatch(/^voting:less:/);
    await expect.poll(() => marker(second!), SOON).toMatch(/^voting:less:/);
    await expect.poll(() => lab.client(nodes[2]!).scard("onceward:lease:weakened"), SOON).toBe(2);
    await allVote(store);
    acquired(await store.acquire(ADDRESS, leaseOf()));
    await first!.restart();
    await expect.poll(() => store.status().nodes[0]?.reason, SOON).toMatch(/may have lost data, and joins in/);
    // A new sidecar learns this from the other nodes.
    const after = await lab.open(nodes, { ...ENDLESS_WAIT, firstVerifyTimeout: durationMs(300) });
    await expect.poll(() => states(after), SOON).toEqual(["joining", "voting", "voting"]);
    await second!.restart();
    await expect.poll(() => store.status().nodes[1]?.reason, SOON).toMatch(/may have lost data/);
  });

  it("that restart from an older snapshot do not vote until they have copied the counters", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, SHORT_WAIT);
    await acquireAndRelease(store, 1);
    await lab.client(nodes[0]!).save();
    const before = await acquireAndRelease(store, 5);
    await nodes[0]!.restart();
    await expect.poll(() => states(store)[0], SOON).toBe("joining");
    await allVote(store);
    expect(Number(await lab.client(nodes[0]!).hvals("onceward:lease:fence"))).toBeGreaterThanOrEqual(Number(before));
  });

  it("that were flushed without a restart are also detected, and stop voting", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, ENDLESS_WAIT);
    const before = await acquireAndRelease(store, 3);
    await lab.client(nodes[1]!).flushall();
    expect(await acquireAndRelease(store, 1)).toBeGreaterThan(before);
    await expect.poll(() => store.status().nodes[1]?.reason, SOON).toMatch(/may have lost data, and joins in \d+ s/);
    expect(states(store)).toEqual(["voting", "joining", "voting"]);
  });

  it("that restarted rejoin for every sidecar, and tokens keep rising across sidecars", async () => {
    const nodes = await lab.nodes(3);
    const [store, other] = [await lab.open(nodes, SHORT_WAIT), await lab.open(nodes, SHORT_WAIT)];
    const before = await acquireAndRelease(store, 3);
    await nodes[2]!.restart();
    await Promise.all([allVote(store), allVote(other)]);
    expect(await acquireAndRelease(other, 1)).toBeGreaterThan(before);
    expect(await acquireAndRelease(store, 1)).toBeGreaterThan(before + 1n);
  });

  it("that restarted empty store a running lease again when its holder renews it", async () => {
    const nodes = await lab.nodes(3);
    const store = await lab.open(nodes, { ...SHORT_WAIT, ttlMax: durationMs(2000) });
    const command = leaseOf(2000);
    const { token } = acquired(await store.acquire(ADDRESS, command));
    const renew = () => store.renew(ADDRESS, { ...command, token }).then(({ kind }) => kind);
    for (const node of nodes) {
      await node.restart();
      const healed = async () =>
        `${await renew()} ${await lab.client(node).exists("onceward:lease:lock:payments:ledger/42")}`;
      await expect.poll(healed, { ...SOON, interval: 100 }).toBe("renewed 1");
    }
    expect(await store.checkFence(ADDRESS, token)).toEqual({ kind: "current" });
    expect(await store.inspect(ADDRESS)).toMatchObject({ owner: command.owner, token });
  });

  it("do not vote at the first start until all are reachable", async () => {
    const nodes = await lab.nodes(3);
    await nodes[2]!.kill();
    const store = await lab.open(nodes, { ...ENDLESS_WAIT, firstVerifyTimeout: durationMs(500) });
    expect(store.status()).toMatchObject({ serving: false });
    expect(store.status().reason).toMatch(/not all nodes respond/);
    await nodes[2]!.restart();
    await sayNew(nodes[2]!);
    await allVote(store);
    acquired(await store.acquire(ADDRESS, leaseOf()));
  });

  it("are initialized and readmitted consistently by five concurrent sidecars", async () => {
    const nodes = await lab.nodes(3);
    const stores = await Promise.all(Array.from({ length: 5 }, () => lab.open(nodes, SHORT_WAIT)));
    await Promise.all(stores.map(allVote));
    let last = await acquireAndRelease(stores[0]!, 3);
    for (const node of nodes) {
      await node.restart();
      await expect.poll(() => stores.flatMap(states), SOON).toContain("joining");
      await Promise.all(stores.map(allVote));
      for (const store of stores) {
        const next = await acquireAndRelease(store, 1);
        expect(next).toBeGreaterThan(last);
        last = next;
      }
    }
  });

  it("do not serve if several URLs lead to one server", async () => {
    const [node] = await lab.nodes(1);
    const proxies = [await lab.proxy(node!), await lab.proxy(node!), await lab.proxy(node!)];
    const store = await lab.open(proxies, { ...ENDLESS_WAIT, firstVerifyTimeout: durationMs(300) });
    expect(store.status().serving).toBe(false);
    expect(store.status().reason).toMatch(/same server/);
  });
});
