import { describe, expect, it, onTestFinished } from "vitest";
import { documentedAcl } from "../support/redis-acl.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { RedisSentinel } from "../support/redis-sentinel.ts";
import {
  copy,
  countReplays,
  NO_DURABILITY,
  POLL,
  readySidecar,
  redis,
  rejection,
  runEffects,
  sidecarOn,
  whyNoBegin,
} from "./lab.ts";
import { startLoad } from "./load.ts";
import { openShop } from "./shop.ts";

const FAIL_OPEN = { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" };

describe("onceward copy from a Redis in use", { timeout: 180_000 }, () => {
  it("moves to a cluster under load: nothing runs twice, fails open or is served by both", async () => {
    const acl = documentedAcl("cluster", "copy");
    const [from, cluster] = [(await redis()).url(), await RedisCluster.start({ acl })];
    onTestFinished(() => cluster.remove());
    const old = await readySidecar(from, FAIL_OPEN);
    await runEffects(old, 2000);
    const addresses = [old.address];
    const load = startLoad(addresses);
    const { to } = await copy(from, cluster.url());
    const next = await sidecarOn(cluster.url(), FAIL_OPEN);
    await expect.poll(next.readiness, POLL).toMatch(/^503 .*waiting for .*onceward copy --finish/s);
    addresses.push(next.address);
    expect(await copy(from, cluster.url(), "--finish")).toMatchObject({
      outcome: "FINISHED",
      pauseMs: expect.any(Number),
    });
    await expect.poll(load.servedByNew, POLL).toBeGreaterThan(100);
    const { effects, errors, ...report } = await load.stop();
    expect(report).toMatchObject({ wrongStarts: 0, overlaps: 0 });
    expect([await countReplays(next, 2000), await countReplays(next, effects, "load-")]).toEqual([2000, effects]);
    expect(await old.readiness()).toMatch(/^503 /);
    expect(await old.readiness()).toContain(`moved to ${to}`);
    expect([...errors].join()).toContain(`moved to ${to}`);
  });

  it("carries data of every kind that first appears between the two steps, into a Sentinel group", async () => {
    const [shop, from, group] = [await openShop(), (await redis()).url(), await RedisSentinel.start()];
    onTestFinished(() => group.remove());
    await (await readySidecar(from)).stop();
    expect(await copy(from, group.url())).toMatchObject({ outcome: "COPIED", records: 0 });
    const waiting = await shop.start(group.url(), NO_DURABILITY);
    const filled = await shop.fill(from);
    const { warnings } = await (await readySidecar(from)).call("AdminService/GetServerInfo", {});
    expect(warnings).toContainEqual(expect.objectContaining({ code: "COPYING" }));
    await copy(from, group.url(), "--finish");
    await shop.verify(waiting, filled);
    expect(await copy(group.url(), group.url(1), "--finish")).toMatchObject({ outcome: "FINISHED", events: 7 });
  });

  it("reopens the source after --abort, keeps the target closed, and starts afresh there", async () => {
    const server = await redis();
    const [from, to] = [server.url(), server.url(1)];
    const old = await readySidecar(from);
    await runEffects(old, 10);
    await copy(from, to);
    expect(await rejection(from, server.url(2))).toContain(`is being copied to ${to}`);
    expect(await rejection(from, server.url(2), "--abort")).toContain("pass that store as the target");
    const next = await sidecarOn(to);
    expect(await copy(from, to, "--abort")).toMatchObject({ outcome: "ABORTED" });
    await expect.poll(next.readiness, POLL).toMatch(/^503 .*aborted copy/s);
    // As if it had expired while no changes were recorded.
    const client = server.client();
    await client.del((await client.keys("{ow*}r*"))[0] ?? "");
    await runEffects(old, 5, "later");
    expect(await client.keys("onceward:c[oh][pa]*")).toEqual([]);
    expect(await copy(from, to, "--finish")).toMatchObject({ outcome: "FINISHED", records: 14 });
    await next.ready();
    expect([await countReplays(next, 10), await countReplays(next, 5, "later")]).toEqual([9, 5]);
  });

  it("keeps running sidecars from serving a target or a moved source that is emptied", async () => {
    const server = await redis();
    const [from, to] = [server.url(), server.url(1)];
    const old = await readySidecar(from, FAIL_OPEN);
    await runEffects(old, 3);
    await copy(from, to);
    const next = await sidecarOn(to, FAIL_OPEN);
    await expect.poll(next.readiness, POLL).toContain("is receiving a copy");
    await server.client(1).flushdb();
    await expect.poll(next.readiness, POLL).not.toContain("is receiving a copy");
    expect(await next.readiness()).toMatch(/^503 .*was emptied while it received a copy/s);
    expect(await whyNoBegin(next)).toBe("SHARD_TABLE_CHANGED");

    await copy(from, to, "--finish");
    await next.ready();
    expect(await countReplays(next, 3)).toBe(3);
    expect(await whyNoBegin(old)).toBe("SHARD_TABLE_CHANGED");
    await expect.poll(old.readiness, POLL).toContain(`moved to ${to}`);
    await server.client().flushdb();
    await expect.poll(old.readiness, POLL).not.toContain(`moved to ${to}`);
    expect(await old.readiness()).toMatch(/^503 .*was then deleted/s);
    expect(await whyNoBegin(old)).toBe("SHARD_TABLE_CHANGED");
    expect(await server.client().dbsize()).toBe(0);
  });

  it("fails no call when the source cannot record a change, and then starts again", async () => {
    const server = await redis();
    const [from, to] = [server.url(), server.url(1)];
    const old = await readySidecar(from);
    await copy(from, to);
    await server.client().set("onceward:changed", "not a sorted set");
    await runEffects(old, 3);
    await copy(from, to, "--finish");
    expect(await countReplays(await readySidecar(to), 3)).toBe(3);
  });
});
