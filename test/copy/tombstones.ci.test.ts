import { expect, it, onTestFinished } from "vitest";
import { documentedAcl } from "../support/redis-acl.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { backupFile, copy, embedded, POLL, readySidecar, redis, type Sidecar } from "./lab.ts";

const COMPACT = { ONCEWARD_TOMBSTONES: "compact" };
const at = (key: string) => ({ key, stream: key.endsWith("in-stream") ? "customer-1" : "" });
const request = (key: string) => ({ address: at(key), fingerprint: { payload: key } });
const SHORT = ["short", "short-in-stream", "forgotten", "later", "later-in-stream"];

async function finish({ call }: Sidecar, key: string, more: object = {}) {
  const { attempt } = await call("IdempotencyService/Begin", request(key));
  const completion = { address: at(key), fencingToken: attempt?.fencingToken ?? "", result: { body: key } };
  await call("IdempotencyService/Complete", { ...completion, kind: "SUCCEEDED", retentionMs: "1000", ...more });
}

it("carries compact tombstones and expiry times through every kind of store", { timeout: 180_000 }, async () => {
  const [server, cluster] = [
    await redis(),
    await RedisCluster.start({ acl: documentedAcl("cluster", "copy", "compact") }),
  ];
  onTestFinished(() => cluster.remove());
  const old = await readySidecar(cluster.url(), COMPACT);
  const recordKeys = async () => {
    const lists = cluster.nodes.map((node) => cluster.client(node).keys("{ow*}r*"));
    return (await Promise.all(lists)).flat().length;
  };
  for (const key of SHORT.slice(0, 3)) await finish(old, key);
  await finish(old, "long", { retentionMs: "3600000" });
  const { attempt } = await old.call("IdempotencyService/Begin", request("expires-in-stream"));
  await expect.poll(recordKeys, POLL).toBe(2);
  expect(await copy(cluster.url(), server.url())).toMatchObject({ records: 5 });

  for (const key of SHORT.slice(3)) await finish(old, key);
  await old.call("AdminService/Forget", { address: at("forgotten"), reason: "test" });
  const soon = { kind: "FAILED", retentionMs: "1000", tombstoneRetentionMs: "1000" } as const;
  const running = { address: at("expires-in-stream"), fencingToken: attempt?.fencingToken ?? "" };
  await old.call("IdempotencyService/Complete", { ...running, ...soon });
  await expect.poll(recordKeys, POLL).toBe(2);
  const read = ({ call }: Sidecar) =>
    Promise.all(
      [...SHORT, "long", "expires-in-stream"].map((key) => call("IdempotencyService/Get", { address: at(key) })),
    );
  const before = await read(old);
  expect(before.map(({ found }) => found)).toEqual([true, true, false, true, true, true, false]);
  await copy(cluster.url(), server.url(), "--finish");
  const client = server.client();
  expect(await client.exists("onceward:unfinished:default")).toBe(0);

  const [directory, file] = [embedded(), backupFile()];
  await copy(server.url(), directory, "--finish");
  await copy(directory, file);
  await copy(file, server.url(1));
  for (const store of [directory, server.url(1)]) {
    const sidecar = await readySidecar(store);
    expect(await read(sidecar)).toEqual(before);
    const outcomes = [request("later-in-stream"), { ...request("short"), fingerprint: { payload: "other" } }].map(
      async (begin) => (await sidecar.call("IdempotencyService/Begin", begin)).outcome,
    );
    expect(await Promise.all(outcomes)).toEqual(["REPLAY", "MISMATCH"]);
  }
  const restored = server.client(1);
  const hours = async (pattern: string) => {
    const times = (await restored.keys(pattern)).map(async (key) => Math.round((await restored.pttl(key)) / 3_600_000));
    return (await Promise.all(times)).sort((a, b) => a - b);
  };
  expect(await hours("{ow*}t*")).toEqual([168, 168, 168, 168, 168]);
  expect((await hours("{ow*}r*"))[0]).toBe(1);
});
