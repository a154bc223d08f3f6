import { describe, expect, it, onTestFinished } from "vitest";
import { startSidecar } from "../../../../src/app/sidecar.ts";
import { durationMs } from "../../../../src/base/units.ts";
import { loadSettings } from "../../../../src/config/load.ts";
import { parseAddressMap } from "../../../../src/config/redis/address-map.ts";
import type { RedisStoreOptions } from "../../../../src/store/redis/open.ts";
import { silentLogger } from "../../../../src/telemetry/logger.ts";
import { TestQueue } from "../../../support/inbox-queue.ts";
import { reservePort } from "../../../support/ports.ts";
import { untilReady } from "../../../support/ready.ts";
import { documentedAcl } from "../../../support/redis-acl.ts";
import type { RedisCluster } from "../../../support/redis-cluster.ts";
import { redisLab, SOON } from "../../../support/redis-lab.ts";
import type { RedisServer } from "../../../support/redis-server.ts";
import { fillLanes, openStore, startCluster } from "./lab.ts";

// A "seed" is a node named in the store's URL. The cluster then announces the addresses of its other nodes, which the
// address map (ONCEWARD_REDIS_ADDRESS_MAP) can rewrite.

const lab = redisLab();

const NO_FILES = { ca: "", certificate: "", privateKey: "", password: "" };
const trusting = ({ group }: RedisCluster) => ({ files: { ...NO_FILES, ca: group.caFile } });
const firstNode = ({ nodes }: RedisCluster) => nodes[0] as RedisServer; // a cluster has nodes

async function expectReason(url: string, reason: string | RegExp, parts: Partial<RedisStoreOptions> = {}) {
  const store = await openStore(url, { firstVerifyTimeout: durationMs(10), ...parts });
  await expect.poll(() => store.status().reason, SOON).toMatch(reason);
  expect(store.status().serving).toBe(false);
  return store;
}

async function expectWorking(url: string, parts: Partial<RedisStoreOptions> = {}) {
  const store = await openStore(url, parts);
  await untilReady(store);
  for (const effect of await fillLanes(store)) expect(await effect.begin()).toMatchObject({ kind: "replay" });
  return store;
}

describe("a cluster with authentication", () => {
  it("works with TLS and the documented ACL, for records, lists and the inbox", async () => {
    const cluster = await startCluster({ tls: true, password: "admin", acl: documentedAcl("cluster", "inbox") });
    const store = await expectWorking(cluster.url(), trusting(cluster));
    const queue = new TestQueue(await store.inbox.open());
    expect([await queue.add("event"), await queue.claim()]).toEqual(["accepted", ["event"]]);
    expect(await store.census({ namespace: "default", limit: 10, cursor: "" })).toMatchObject({ next: "" });
    for (const node of cluster.nodes) expect(await cluster.client(node).acl("LOG")).toEqual([]);
    const untrusting = await expectReason(cluster.url(), "set ONCEWARD_REDIS_CA");
    expect(untrusting.status().isUnsupported).toBe(true);
    await expectReason(cluster.url().replace("rediss", "redis"), "rediss-cluster://");
  });

  it("accepts a password with special characters, and reports a wrong or missing password", async () => {
    const cluster = await startCluster({ masters: 1, password: "p@ss/w,rd:%" });
    await expectWorking(cluster.url());
    const seed = `127.0.0.1:${firstNode(cluster).port}`;
    const wrong = await expectReason(`redis-cluster://:wrong@${seed}`, "check the user and password in ONCEWARD_STORE");
    const missing = await expectReason(`redis-cluster://${seed}`, "requires a password");
    expect([wrong.status().isUnsupported, missing.status().isUnsupported]).toEqual([true, true]);
  });

  it("is reported with each missing permission, and works once the permission is granted", async () => {
    const cluster = await startCluster({ masters: 1, acl: `${documentedAcl()} -zadd` });
    const grant = (rule: string) => cluster.client(firstNode(cluster)).acl("SETUSER", "onceward", rule);
    const store = await expectReason(cluster.url(), "grant +cluster|slots");
    await grant("+cluster|slots");
    await expect.poll(() => store.status().reason, SOON).toContain("grant +zadd on ~{ow*");
    await grant("+zadd");
    await untilReady(store);
    await expectReason(cluster.url(), "grant +hget +hset +hdel +hrandfield +pttl on ~{ow*", { compacts: true });
  });
});

describe("announced addresses", () => {
  it("are named in the error if they cannot be reached, and work through the address map", async () => {
    const announced = await reservePort();
    const cluster = await startCluster({ masters: 1, config: ["cluster-announce-ip 127.0.0.1"] });
    const node = firstNode(cluster);
    await cluster.client(node).config("SET", "cluster-announce-port", String(announced));
    await expectReason(
      cluster.url(),
      new RegExp(`announced address 127.0.0.1:${announced} .* ONCEWARD_REDIS_ADDRESS_MAP`),
    );
    await expectWorking(cluster.url(), {
      addressMap: parseAddressMap(`127.0.0.1:${announced}=127.0.0.1:${node.port}`),
    });
  });

  it("default to the host that was queried if the cluster announces no host", async () => {
    const cluster = await startCluster({ config: ["cluster-preferred-endpoint-type unknown-endpoint"] });
    const store = await expectWorking(`redis-cluster://localhost:${firstNode(cluster).port}`);
    expect(store.status().shards.map(({ name }) => name)).toEqual(cluster.nodes.map(({ port }) => `localhost:${port}`));
  });

  it("need a certificate for the announced host name, or for the seed's name if they are IP addresses", async () => {
    const cluster = await startCluster({
      masters: 1,
      tls: { names: ["localhost"] },
      config: ["cluster-announce-ip 127.0.0.1"],
    });
    const node = firstNode(cluster);
    const url = `rediss-cluster://localhost:${node.port}`;
    // Every store has the map, so that none looks the announced name up.
    const mapped = { ...trusting(cluster), addressMap: parseAddressMap("other.test=127.0.0.1") };
    await expectWorking(url, mapped);
    await expectReason(cluster.url(), "its certificate is for another host name", mapped);
    await cluster.client(node).config("SET", "cluster-preferred-endpoint-type", "hostname");
    await expectReason(url, "set cluster-announce-hostname", mapped);
    await cluster.client(node).config("SET", "cluster-announce-hostname", "other.test");
    await expectReason(url, `not valid for the announced address other.test:${node.port}`, mapped);
  });
});

describe("the error for a wrong URL scheme:", () => {
  it.each([1, 3])("redis:// for a cluster of %i suggests redis-cluster://", async (masters) => {
    const { port } = firstNode(await startCluster({ masters }));
    for (const db of [0, 1])
      await expectReason(`redis://127.0.0.1:${port}/${db}`, "write redis-cluster:// in ONCEWARD_STORE");
  });

  it("redis-cluster:// for a standalone Redis suggests redis://, and writes nothing", async () => {
    const server = await lab.server({ tcp: true });
    await expectReason(
      `redis-cluster://127.0.0.1:${server.port}`,
      "it is a standalone Redis, not a cluster node: write redis://",
    );
    await expectReason(`rediss-cluster://127.0.0.1:${server.port}`, "redis-cluster://", {
      connectTimeout: durationMs(500),
    });
    expect(await lab.client(server).dbsize()).toBe(0);
  });

  it("redis-cluster:// for a sentinel suggests redis-sentinel://", async () => {
    const { sentinels } = await lab.sentinel();
    await expectReason(
      `redis-cluster://127.0.0.1:${sentinels[0]?.port}`,
      "it is a sentinel, not a cluster node: write redis-sentinel://",
    );
  });
});

describe("a single server without CLUSTER SLOTS, such as a proxy, that is opened as a cluster", () => {
  const startProxy = () => lab.server({ tcp: true, args: ["--rename-command", "cluster", ""] });

  it("holds all lanes, and its data is then rejected if it is opened with redis://", async () => {
    const proxy = await startProxy();
    const store = await expectWorking(`redis-cluster://127.0.0.1:${proxy.port}`);
    expect(store.status().shards).toMatchObject([{ lanes: "0-63" }]);
    await expect(openStore(proxy.tcpUrl())).rejects.toThrow(/write redis-cluster:\/\/ .* onceward copy/);
  });

  it("is rejected, and is not written to, if it already holds a standalone store", async () => {
    const proxy = await startProxy();
    await untilReady(await openStore(proxy.tcpUrl()));
    await expect(openStore(`redis-cluster://127.0.0.1:${proxy.port}`)).rejects.toThrow(
      /write redis:\/\/ .* onceward copy/,
    );
    expect(await lab.client(proxy).keys("{*")).toEqual([]);
  });
});

describe("a cluster", () => {
  it("is rejected if a standalone store's keys were imported into it", async () => {
    const cluster = await startCluster();
    await cluster.client(await cluster.masterOf("onceward:generation")).set("onceward:generation", "{}");
    await expect(openStore(cluster.url())).rejects.toThrow("the data of a standalone store");
  });

  it("has metrics per master, and the sidecar stays ready while one master is down", async () => {
    const cluster = await startCluster();
    const listeners = { ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" };
    const { settings } = loadSettings({ ...listeners, ONCEWARD_STORE: cluster.url() });
    const sidecar = await startSidecar(settings, { logger: silentLogger });
    onTestFinished(async () => void (await sidecar.close()));
    const shardsUp = async () => {
      const text = await (await fetch(`http://${sidecar.ops}/metrics`)).text();
      return [...text.matchAll(/^onceward_shard_up\{.*"127.0.0.1:(\d+)".*\} (\d)/gm)].map(
        ([, port, up]) => `${port} ${up}`,
      );
    };
    await expect.poll(shardsUp, SOON).toEqual(cluster.nodes.map(({ port }) => `${port} 1`));
    await firstNode(cluster).kill();
    await expect.poll(shardsUp, SOON).toEqual(cluster.nodes.map(({ port }, n) => `${port} ${n === 0 ? 0 : 1}`));
    expect((await fetch(`http://${sidecar.ops}/readyz`)).status).toBe(200);
  });

  it("is served as soon as it has been created, with one warning per problem instead of per lane", async () => {
    const port = await reservePort();
    const config = ["cluster-enabled yes", `cluster-port ${await reservePort()}`, "maxmemory-policy allkeys-lru"];
    const store = await expectReason(`redis-cluster://127.0.0.1:${port}`, `nothing is listening at 127.0.0.1:${port}`);
    const server = await lab.server({ port, config });
    await expect.poll(() => store.status().reason, SOON).toContain("redis-cli --cluster create");
    await lab.client(server).call("cluster", "addslotsrange", 0, 16_383);
    await untilReady(store);
    expect(store.status().warnings).toMatchObject([
      { code: "MAXMEMORY_POLICY", message: expect.stringMatching(/^lanes 0-63: maxmemory-policy/) },
      { code: "FULL_COVERAGE", message: expect.stringContaining("set it to no") },
    ]);
  });
});
