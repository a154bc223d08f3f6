import { expect, it, onTestFinished } from "vitest";
import { RedisCluster } from "../support/redis-cluster.ts";
import { redisLab, SOON } from "../support/redis-lab.ts";
import { AOF_ALWAYS, type RedisServer } from "../support/redis-server.ts";
import { type Beside, labels, startBeside } from "./process.ts";

const lab = redisLab();
/** Each poll starts a process. */
const SLOWLY = { timeout: 3 * SOON.timeout, interval: 100 };

async function strictSidecar(store: string): Promise<Beside> {
  const settings = { ONCEWARD_STORE: store, ONCEWARD_STRICT: "true", ONCEWARD_REDIS_COMMAND_TIMEOUT: "10s" };
  const beside = await startBeside(settings);
  onTestFinished(() => beside.stop());
  return beside;
}

function unconfirmedShards(beside: Beside) {
  return expect.poll(async () => (await beside.json("accept-loss", "--check")).value.shards?.length, SLOWLY);
}

// In strict mode, a new shard or one that lost data is not served until an operator confirms it with accept-loss.
it("accept-loss confirms all lanes of a new cluster, and later only the lanes that have lost data", async () => {
  const cluster = await RedisCluster.start({ aof: "everysec" });
  onTestFinished(() => cluster.remove());
  const beside = await strictSidecar(cluster.url());
  await unconfirmedShards(beside).toBe(64);
  expect(await beside.onceward("accept-loss")).toMatchObject({ code: 2, stderr: expect.stringContaining("--yes") });
  expect((await beside.onceward("accept-loss", "--yes")).stdout).toBe(
    "Confirmed lane-00, lane-01, lane-02 and 61 more.\n",
  );
  const second = cluster.nodes[1] as RedisServer;
  const info = () => expect.poll(async () => labels((await beside.onceward("info")).stdout), SLOWLY);
  await info().toMatchObject({ [`master 127.0.0.1:${second.port}`]: "SERVING lanes 21-42", trouble: "none known" });

  await cluster.client(second).flushall();
  await cluster.client(second).call("client", "kill", "type", "normal");
  await unconfirmedShards(beside).toBe(22);
  await info().toMatchObject({ trouble: expect.stringMatching(/all its data is gone; .* run onceward accept-loss$/) });
  await beside.onceward("accept-loss", "--yes");
  await info().toMatchObject({
    [`master 127.0.0.1:${second.port}`]: "SERVING lanes 21-42",
    gap: expect.stringMatching(/^writes to lanes 21-42 from an unknown time/),
  });
  expect(await cluster.client(second).keys("*accept-loss")).toEqual([]);
});

it("accept-loss confirms a new standalone Redis with an audit entry, and does nothing the second time", async () => {
  const server = await lab.server({ args: AOF_ALWAYS });
  const beside = await strictSidecar(server.url());
  await unconfirmedShards(beside).toBe(1);
  expect((await beside.onceward("accept-loss", "--yes", "--actor", "ops")).stdout).toBe("Confirmed main.\n");
  expect(await lab.client(server).zrange("onceward:index:audit:*", 0, "-1")).toEqual([
    expect.stringMatching(/accept_loss.*ops/),
  ]);
  expect(await beside.onceward("accept-loss")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("No shard or lane"),
  });
  expect(await lab.client(server).exists("onceward:accept-loss")).toBe(0);
});

it("accept-loss reports why a store that has nothing to confirm is not served", async () => {
  const server = await lab.server();
  await server.kill();
  const beside = await strictSidecar(server.url());
  await expect
    .poll(async () => (await beside.onceward("accept-loss", "--yes")).stdout, SLOWLY)
    .toMatch(/^No shard or lane .*\nHowever, shard main is not served: nothing is listening/);
});
