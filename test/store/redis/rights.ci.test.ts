import { readFileSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { type DurationMs, durationMs } from "../../../src/base/units.ts";
import { openQuorumLeases } from "../../../src/store/quorum/open.ts";
import { HOUR } from "../../support/commands.ts";
import { ADDRESS, acquired, leaseOf } from "../../support/lease-lab.ts";
import { streamOf } from "../../support/ordered.ts";
import { storeOptions } from "../../support/redis-harness.ts";
import { live, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

const lab = redisLab();

/** Creates a user with exactly the ACL from the manual, and returns its URL. */
async function withUser(server: RedisServer, name: string): Promise<string> {
  const manual = readFileSync(new URL("../../../docs/reference/redis.md", import.meta.url), "utf8");
  const lines = manual.split("\n").filter((text) => text.startsWith(`ACL SETUSER ${name} `));
  expect(lines.length).toBeGreaterThan(0);
  for (const line of lines) await lab.client(server).call("ACL", ...line.split(" ").slice(1));
  return `redis+unix://${name}:password@localhost${server.socket}`;
}

function openLeases(nodes: readonly string[], options: { readonly firstVerifyTimeout?: DurationMs } = {}) {
  const { logger, clock, random, connectTimeout, firstVerifyTimeout } = storeOptions([]);
  return openQuorumLeases({
    ...{ nodes, logger, clock, random, connectTimeout, firstVerifyTimeout, clockFloor: true },
    ...{ nodeTimeout: durationMs(5000), ttlMax: durationMs(HOUR) },
    ...options,
  });
}

const denied = (server: RedisServer) => lab.client(server).call("ACL", "LOG");

it("the documented ACL is enough for a store", async () => {
  const server = await lab.server();
  const store = await lab.open([{ name: "main", url: await withUser(server, "onceward") }]);
  await expect.poll(() => store.status().serving, SOON).toBe(true);
  const one = subjectOf(live(store));
  const { record } = await one.start();
  const watch = store.watch(one.at, () => {});
  await one.renew(record.token);
  await one.finish(record.token);
  await one.get();
  await one.forget();
  await streamOf(live(store), "strict_next").effect(1n).begin();
  const { namespace } = one.at;
  await store.list({ namespace, states: new Set(), olderThan: durationMs(0), limit: 10, cursor: "" });
  await store.census({ namespace, limit: 10, cursor: "" });
  await expect.poll(async () => (await lab.client(server).pubsub("CHANNELS")) as string[], SOON).toHaveLength(1);
  watch.close();
  expect(await denied(server)).toEqual([]);
});

it("the documented ACL is enough for lease nodes, the Redis servers that vote on leases", async () => {
  const servers = await Promise.all([1, 2, 3].map(() => lab.server()));
  for (const server of servers) await lab.client(server).set("onceward:lease:new", "1");
  const nodes = await Promise.all(servers.map((server) => withUser(server, "leases")));
  const leases = await openLeases(nodes);
  const lease = leaseOf();
  const { token } = acquired(await leases.acquire(ADDRESS, lease));
  await leases.renew(ADDRESS, { ...lease, token });
  await leases.inspect(ADDRESS);
  await leases.list({ namespace: ADDRESS.namespace, limit: 10, cursor: "" });
  await leases.checkFence(ADDRESS, token);
  await leases.release(ADDRESS, { leaseId: lease.leaseId, token });
  await leases.forceRelease(ADDRESS);
  await leases.close();
  for (const server of servers) expect(await denied(server)).toEqual([]);
});

/** Replaces the rules of the user `app`, and returns its URL. */
async function restrict(server: RedisServer, rules: string): Promise<string> {
  await lab.client(server).acl("SETUSER", "app", "reset", "on", ">password", ...rules.split(" "));
  return `redis+unix://app:password@localhost${server.socket}`;
}

/** Opening waits this long for a store that is not ready. */
const BRIEF = durationMs(1);
const ALL = "~* &* +@all";

function warnings() {
  const warn = vi.fn();
  const logger = { debug() {}, info() {}, warn, error() {} };
  return { logger, reasons: () => warn.mock.calls.map(([{ reason }]) => reason).filter((text) => /NOPERM/.test(text)) };
}

it.each([
  ["~onceward:* &* +@all", "~{ow*"],
  ["~{ow* &* +@all", "~onceward:*"],
  [`${ALL} -pexpireat`, "+pexpireat on ~{ow*"],
  [`${ALL} -zadd -zrem`, "+zadd +zrem on ~onceward:*"],
  [`${ALL} -evalsha`, "+evalsha"],
])("a store with the ACL %s is not ready, and logs once that it needs %s", async (rules, missing) => {
  const server = await lab.server();
  const { logger, reasons } = warnings();
  const store = await lab.open([{ name: "main", url: await restrict(server, rules) }], {
    logger,
    firstVerifyTimeout: BRIEF,
  });
  const reason = `the Redis user lacks a permission (NOPERM): grant ${missing}`;
  await expect.poll(() => store.status(), SOON).toMatchObject({ serving: false, reason: `shard main: ${reason}` });
  await restrict(server, ALL);
  await expect.poll(() => store.status().serving, SOON).toBe(true);
  expect(reasons()).toEqual([reason]);
  expect(await lab.client(server).keys("{ow*")).toEqual([]);
});

it("a permission that is revoked later makes the store not ready, and results are still replayed", async () => {
  const server = await lab.server();
  const store = await lab.open([{ name: "main", url: await restrict(server, ALL) }]);
  await expect.poll(() => store.status().serving, SOON).toBe(true);
  const finished = subjectOf(live(store));
  await finished.finish((await finished.start()).record.token);
  await restrict(server, `${ALL} -set`);
  await expect(subjectOf(live(store)).begin()).rejects.toMatchObject({ refusal: "NOPERM" });
  await expect.poll(() => store.status().reason, SOON).toContain("grant +set on ~{ow*");
  expect(store.status().serving).toBe(false);
  expect(await finished.begin()).toMatchObject({ kind: "replay" });
});

it("a lease node that lacks a permission does not vote until it is granted", async () => {
  const server = await lab.server();
  await lab.client(server).set("onceward:lease:new", "1");
  const leases = await openLeases([await restrict(server, `${ALL} -pexpire`)], { firstVerifyTimeout: BRIEF });
  onTestFinished(() => leases.close());
  const reason = () => leases.status().nodes[0]?.reason;
  await expect.poll(reason, SOON).toContain("grant +pexpire on ~onceward:lease:*");
  await restrict(server, ALL);
  await expect.poll(() => leases.status().serving, SOON).toBe(true);
  expect(await lab.client(server).keys("onceward:lease:lock:*")).toEqual([]);

  await restrict(server, `${ALL} -hset`);
  await expect(leases.acquire(ADDRESS, leaseOf())).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  await expect.poll(reason, SOON).toContain("grant +hset on ~onceward:lease:*");
});
