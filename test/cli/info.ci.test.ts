import { expect, it, onTestFinished } from "vitest";
import { RedisSentinel } from "../support/redis-sentinel.ts";
import { AOF_ALWAYS, RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { labels, onceward, startBeside } from "./process.ts";

it("onceward info reports no problems for a healthy sidecar", async () => {
  const beside = await startBeside({ ONCEWARD_EPHEMERAL_STORE: "true" }); // the temporary folder may be on tmpfs
  const { code, stdout } = await beside.onceward("info");
  await beside.stop();
  expect({ code, ...labels(stdout) }).toMatchObject({ code: 0, trouble: "none known" });
});

it("onceward info reports that a shard and the leases are unavailable, and why", async () => {
  const { path, remove } = freshFolder();
  // No Redis listens on this socket.
  const beside = await startBeside({ ONCEWARD_STORE: `redis+unix://${path}/none.sock` });
  const { code, stdout } = await beside.onceward("info");
  await beside.stop();
  remove();
  expect(code).toBe(0);
  expect(stdout).toMatch(/^trouble +shard main is not served: it is unreachable or not responding$/m);
  expect(stdout).toMatch(/^trouble +leases are not served: \S/m);
  expect(stdout).not.toContain("none known");
});

it("onceward info suggests the command accept-loss when ONCEWARD_STRICT blocks an empty store", async () => {
  const redis = await RedisServer.start({ args: AOF_ALWAYS });
  onTestFinished(() => redis.remove());
  const beside = await startBeside({ ONCEWARD_STORE: redis.url(), ONCEWARD_STRICT: "true" });
  onTestFinished(() => beside.stop());
  await expect
    .poll(async () => (await beside.onceward("info")).stdout, { timeout: 60_000 })
    .toMatch(/^trouble +shard main is not served: strict: it is empty.*accept-loss/m);
});

it("onceward info shows Sentinel's master and durability, and warns if writes need every replica", async () => {
  const sentinel = await RedisSentinel.start({ aof: "always" });
  onTestFinished(() => sentinel.remove());
  const beside = await startBeside({ ONCEWARD_STORE: sentinel.url(), ONCEWARD_DURABILITY: "replicas:1" });
  onTestFinished(() => beside.stop());
  await expect
    .poll(async () => labels((await beside.onceward("info")).stdout), { timeout: 60_000 })
    .toMatchObject({
      store: "redis (Sentinel)",
      "master payments": `SERVING 127.0.0.1:${(await sentinel.master()).port}`,
      durability: expect.stringContaining("replicas:1: every acknowledged write is also on 1 replica"),
      warning: expect.stringContaining("NO_SPARE_REPLICA"),
    });
});

it("onceward serve exits with 78 if ONCEWARD_DURABILITY requires replicas of the embedded store", async () => {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  const listeners = { ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" };
  const env = { ...listeners, ONCEWARD_STORE: `embedded:${path}`, ONCEWARD_DURABILITY: "replicas:1" };
  expect(await onceward(["serve"], { env })).toMatchObject({
    code: 78,
    stderr: expect.stringContaining("no replicas"),
  });
});
