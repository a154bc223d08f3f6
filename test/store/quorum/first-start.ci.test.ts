import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import type { LeaseStore } from "../../../src/store/port.ts";
import { GENERATION_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../../support/lease-lab.ts";
import { main, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";

// Lease nodes are Redis servers that vote on leases. Empty nodes may have lost leases that are still held, so they
// normally wait before they vote. They need not wait if the record store confirms that no lease was ever granted.

const [records, leases] = [redisLab(), leaseLab()];

const newNodes = () => Promise.all([1, 2, 3].map(() => records.server()));

/** Opens the leases of a sidecar that stores its records on `server`. */
async function sidecar(nodes: readonly RedisServer[], server: RedisServer): Promise<LeaseStore> {
  const store = await records.open(main(server));
  return leases.open(nodes, { firstLeases: store.firstLeases?.bind(store), firstVerifyTimeout: BRIEF });
}

/** How long opening waits for the lease nodes to start voting. */
const BRIEF = durationMs(1000);

const WAITING_REASON = /starts voting in \d+ s; if no lease can still be held, SET onceward:lease:new 1 on each node/;

describe("new lease nodes with a new record store", () => {
  it("serve all sidecars immediately", async () => {
    const [nodes, server] = [await newNodes(), await records.server()];
    const both = await Promise.all([sidecar(nodes, server), sidecar(nodes, server)]);
    for (const one of both) await expect.poll(() => one.status().serving, SOON).toBe(true);
    acquired(await both[0].acquire(ADDRESS, leaseOf()));
    expect(await both[1].acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy" });
  });

  it("wait before voting if they lose their data later, even after every sidecar has restarted", async () => {
    const [nodes, server] = [await newNodes(), await records.server()];
    const first = await sidecar(nodes, server);
    await expect.poll(() => first.status().serving, SOON).toBe(true);
    acquired(await first.acquire(ADDRESS, leaseOf()));
    await first.close();
    for (const node of nodes) await node.restartEmpty();
    const second = await sidecar(nodes, server);
    await expect.poll(() => second.status().reason, SOON).toMatch(WAITING_REASON);
  });
});

it("new lease nodes wait if the record store's first version did not record whether leases were used", async () => {
  const [nodes, server] = [await newNodes(), await records.server()];
  await (await records.open(main(server))).close();
  const client = records.client(server);
  const { tellsLeases, ...marker } = JSON.parse((await client.get(GENERATION_KEY)) ?? "{}");
  expect(tellsLeases).toBe(true);
  await client.set(GENERATION_KEY, JSON.stringify(marker));
  const one = await sidecar(nodes, server);
  await expect.poll(() => one.status().reason, SOON).toMatch(WAITING_REASON);
});
