import { describe, expect, it } from "vitest";
import { durationMs, fencingToken } from "../../../src/base/units.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../../support/lease-lab.ts";

const LOCK = `onceward:lease:lock:${ADDRESS.namespace}:${ADDRESS.resource}`;

describe.each([1, 3, 5])("a lease on %i Redis nodes", (count) => {
  const lab = leaseLab();
  const open = async () => {
    const nodes = await lab.nodes(count);
    return { nodes, store: await lab.open(nodes), other: await lab.open(nodes) };
  };

  it("is granted to one caller, and to the next with a higher token after its release", async () => {
    const { store, other } = await open();
    const first = leaseOf();
    const { token, validityMs } = acquired(await store.acquire(ADDRESS, first));
    expect(validityMs).toBeGreaterThan(0);
    expect(validityMs).toBeLessThan(first.ttlMs);
    const busy = await other.acquire(ADDRESS, leaseOf());
    expect(busy).toMatchObject({ kind: "busy", owner: first.owner });
    expect(await store.release(ADDRESS, { leaseId: first.leaseId, token })).toEqual({ kind: "released" });
    const next = acquired(await other.acquire(ADDRESS, leaseOf()));
    expect(next.token).toBeGreaterThan(token);
    expect(await store.release(ADDRESS, { leaseId: first.leaseId, token })).toEqual({ kind: "lost" });
  });

  it("is returned to a retry with the same lease id, without being extended", async () => {
    const { store, other } = await open();
    const command = leaseOf();
    const first = acquired(await store.acquire(ADDRESS, command));
    const again = acquired(await other.acquire(ADDRESS, { ...command, ttlMs: durationMs(60_000) }));
    expect(again.token).toBe(first.token);
    expect(again.validityMs).toBeLessThanOrEqual(command.ttlMs);
  });

  it("is shared by two concurrent calls with the same lease id", async () => {
    const { store } = await open();
    const command = leaseOf();
    const both = await Promise.all([store.acquire(ADDRESS, command), store.acquire(ADDRESS, command)]);
    expect(acquired(both[0]).token).toBe(acquired(both[1]).token);
  });

  it("is renewed only by its holder, and never shortened", async () => {
    const { nodes, store, other } = await open();
    const { leaseId, ...command } = leaseOf();
    const { token } = acquired(await store.acquire(ADDRESS, { leaseId, ...command }));
    const longer = await other.renew(ADDRESS, { leaseId, token, ttlMs: durationMs(60_000) });
    expect(longer).toMatchObject({ kind: "renewed" });
    // Renew returns once a majority has extended the lease, so the last node may still have the old TTL.
    const clients = nodes.map((node) => lab.client(node));
    const shortest = async () => Math.min(...(await Promise.all(clients.map((client) => client.pttl(LOCK)))));
    await expect.poll(shortest).toBeGreaterThan(30_000);
    const shorter = await store.renew(ADDRESS, { leaseId, token, ttlMs: durationMs(100) });
    expect(shorter.kind === "renewed" && shorter.validityMs).toBeGreaterThan(30_000);
    const wrongToken = { leaseId, token: fencingToken(token + 1n), ttlMs: durationMs(1000) };
    if (count === 1) expect(await store.renew(ADDRESS, { ...wrongToken, leaseId: "x" })).toEqual({ kind: "lost" });
    expect(await store.renew(ADDRESS, { ...wrongToken, leaseId: "another" })).toEqual({ kind: "lost" });
  });

  it("is rejected if its TTL exceeds the maximum, which is how long a node waits after a data loss", async () => {
    const { store } = await open();
    const refused = expect.objectContaining({ code: "INVALID_ARGUMENT" });
    await expect(store.acquire(ADDRESS, leaseOf(60_001))).rejects.toEqual(refused);
  });

  it("expires after its TTL, and the next holder gets a higher token", async () => {
    const { store } = await open();
    const { leaseId, ttlMs, owner } = leaseOf(200);
    const { token } = acquired(await store.acquire(ADDRESS, { leaseId, ttlMs: ttlMs, owner }));
    await expect.poll(() => store.inspect(ADDRESS)).toBeUndefined();
    expect(await store.renew(ADDRESS, { leaseId, token, ttlMs: ttlMs })).toEqual({ kind: "lost" });
    expect(acquired(await store.acquire(ADDRESS, leaseOf())).token).toBeGreaterThan(token);
  });

  it("is returned by inspect, and by list across several pages", async () => {
    const { store, other } = await open();
    const names = Array.from({ length: 7 }, (_, n) => `r${n}`);
    for (const resource of names) acquired(await store.acquire({ ...ADDRESS, resource }, leaseOf()));
    const command = leaseOf();
    const { token } = acquired(await store.acquire({ namespace: "other", resource: "r0" }, command));
    const seen: string[] = [];
    let cursor = "";
    do {
      const page = await other.list({ namespace: ADDRESS.namespace, limit: 3, cursor });
      seen.push(...page.leases.map(({ resource }) => resource));
      cursor = page.next;
    } while (cursor !== "");
    expect(seen).toEqual(names);
    const lease = await other.inspect({ namespace: "other", resource: "r0" });
    expect(lease).toMatchObject({ namespace: "other", resource: "r0", owner: command.owner, token });
    expect(await other.inspect({ namespace: "other", resource: "r1" })).toBeUndefined();
  });

  it("is unaffected by a forced release with a mistyped huge token", async () => {
    const { store } = await open();
    for (const typed of [2n ** 53n, 2n ** 64n - 1n]) {
      expect(await store.forceRelease(ADDRESS, fencingToken(typed))).toEqual({ kind: "not_held" });
    }
    expect(acquired(await store.acquire(ADDRESS, leaseOf())).token).toBe(1n);
  });

  it("can be force-released by an operator, after which its holder's token is stale", async () => {
    const { store, other } = await open();
    const command = leaseOf();
    const { token } = acquired(await store.acquire(ADDRESS, command));
    expect(await other.checkFence(ADDRESS, token)).toEqual({ kind: "current" });
    expect(await other.forceRelease(ADDRESS)).toEqual({ kind: "released" });
    expect(await store.checkFence(ADDRESS, token)).toEqual({ kind: "stale" });
    expect(await store.renew(ADDRESS, { ...command, token })).toEqual({ kind: "lost" });
    expect(await other.forceRelease(ADDRESS)).toEqual({ kind: "not_held" });
    expect(acquired(await store.acquire(ADDRESS, leaseOf())).token).toBeGreaterThan(token + 1n);
  });

  it("leaves only the resource's last token in Redis after its release", async () => {
    const { store, nodes } = await open();
    const command = leaseOf();
    const { token } = acquired(await store.acquire(ADDRESS, command));
    await store.release(ADDRESS, { ...command, token });
    for (const node of nodes) {
      const left = () => lab.client(node).keys("onceward:lease:*:payments*");
      await expect.poll(left).toEqual(["onceward:lease:last:payments:ledger/42"]);
    }
  });
});
