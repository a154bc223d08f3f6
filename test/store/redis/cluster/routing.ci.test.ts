import { hash } from "node:crypto";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { slot } from "../../../../src/base/units.ts";
import { LANE_TABLE, LANES } from "../../../../src/store/redis/cluster/lanes.ts";
import { inboxSlot } from "../../../../src/store/redis/inbox/keys.ts";
import { emptyCluster, lanePlaces } from "../../../support/cluster-harness.ts";
import { resultOf } from "../../../support/commands.ts";
import { TestQueue } from "../../../support/inbox-queue.ts";
import { untilReady } from "../../../support/ready.ts";
import { RedisCluster } from "../../../support/redis-cluster.ts";
import { acceptLoss, live, SOON } from "../../../support/redis-lab.ts";
import { type RedisServer, TESTED_VERSION } from "../../../support/redis-server.ts";
import { subjectOf } from "../../../support/subject.ts";
import { fillLanes, finishedIn, lane, openStore, recordIn } from "./lab.ts";

// Each lane's keys share one Redis hash tag, and therefore one cluster slot. The "stamp" is a digest of the lane layout
// that is stored in every lane. A sidecar "claims" an unused lane by writing that stamp. A strict sidecar stops serving
// after a possible data loss until an operator accepts it.

let cluster: RedisCluster;
beforeAll(async () => {
  cluster = await RedisCluster.start({ aof: "everysec" });
});
afterAll(() => cluster.remove());
beforeEach(() => emptyCluster(cluster));

const node = (n: number) => cluster.nodes[n] as RedisServer; // the cluster has three
const address = ({ port }: RedisServer) => `127.0.0.1:${port}`;

/** Moves a lane to another master, and back after `use`. */
async function withMoved(index: number, use: (move: (midway?: () => Promise<unknown>) => Promise<void>) => unknown) {
  const { clusterSlot } = lane(index);
  const from = await cluster.masterOf(clusterSlot);
  await use((midway) => cluster.moveSlots([clusterSlot], from === node(2) ? node(0) : node(2), midway));
  await cluster.moveSlots([clusterSlot], from);
}

describe("lanes", () => {
  it("keep the hash tags and stamp of earlier releases, because stored data depends on them", () => {
    const tags = LANES.map(({ keys }) => keys.tag(slot(0))).join();
    expect([hash("sha1", tags), LANE_TABLE.stamp.toString("hex")]).toMatchInlineSnapshot(`
      [
        "9cbb5ab8e3e7371ecf5bb42420ea357f680cccfa",
        "be3f79d53320e6d33a08d46a273dc625",
      ]
    `);
  });

  it("have cluster slots in the middle of 64 equal slot ranges, as Redis itself calculates them", async () => {
    for (const { keys, clusterSlot, index } of LANES) {
      expect(await cluster.slotOf(keys.header)).toBe(clusterSlot);
      expect(Math.abs(clusterSlot - (index * 256 + 128))).toBeLessThan(8);
    }
  });

  it("are discovered through one node, are spread evenly, use format 2, and are reported per master", async () => {
    const store = await openStore(cluster.url([node(1)]));
    await untilReady(store);
    expect(store.status().shards).toMatchObject([
      { name: address(node(0)), lanes: "0-20", slots: 21 * 64 },
      { name: address(node(1)), lanes: "21-42", slots: 22 * 64 },
      { name: address(node(2)), lanes: "43-63", slots: 21 * 64 },
    ]);
    expect(store.formats.current()).toBe(2);
    const registered = await Promise.all(cluster.nodes.map((one) => cluster.client(one).keys("*onceward:sidecars")));
    expect(registered.flat()).toEqual([lane(0).keys.sidecars]);
  });

  it("are claimed once when sidecars start together", async () => {
    const stores = await Promise.all([1, 2, 3].map(() => openStore(cluster.url())));
    await Promise.all(stores.map(untilReady));
    const [first, second] = stores;
    for (const { at } of await fillLanes(first ?? expect.unreachable())) {
      expect(await second?.get(at)).toMatchObject({ kind: "found" });
    }
    expect(stores.flatMap((store) => store.status().gaps)).toEqual([]);
  });

  it("share one connection per master, and one subscriber per sidecar for all masters", async () => {
    const [store, other] = [await openStore(cluster.url()), await openStore(cluster.url())];
    const clients = async (type: string) => {
      const lists = await Promise.all(
        cluster.nodes.map((one) => cluster.client(one).call("client", "list", "type", type)),
      );
      return lists.join("").match(/ addr=127/g)?.length ?? 0;
    };
    const waiting = await Promise.all(
      [0, 30, 60].map(async (index) => {
        const subject = recordIn(other, index);
        const { token } = (await subject.start()).record;
        await subject.get({ notifyWhenEnded: true });
        const wake = vi.fn();
        store.watch(subject.at, wake);
        return { subject, token, wake };
      }),
    );
    await expect.poll(() => clients("pubsub"), SOON).toBe(2);
    for (const { subject, token, wake } of waiting) {
      wake.mockClear();
      await subject.finish(token);
      await expect.poll(() => wake.mock.calls.length, SOON).toBeGreaterThan(0);
    }
    await expect.poll(() => clients("normal"), SOON).toBe(6);
  });
});

describe("a lane that moves to another master", () => {
  it("fails no call that is redirected with MOVED, runs each call once, and reports no loss", async () => {
    const store = await openStore(cluster.url());
    const queue = new TestQueue(await store.inbox.open());
    const index = LANE_TABLE.ownerOf(inboxSlot(queue.namespace));
    const finished = await finishedIn(store, index);
    await withMoved(index, async (move) => {
      await move();
      const calls = [finished.begin(), recordIn(store, index).begin(), queue.add("event")];
      expect(await Promise.all(calls)).toMatchObject([
        { kind: "replay" },
        { kind: "started", resumed: false },
        "accepted",
      ]);
    });
    expect(await queue.claim()).toEqual(["event"]);
    expect(await finished.begin()).toMatchObject({ kind: "replay" });
    expect(store.status().gaps).toEqual([]);
  });

  it("rejects calls without partial writes while only some keys have moved; other lanes keep serving", async () => {
    const store = await openStore(cluster.url());
    const running = recordIn(store, 3);
    const { token } = (await running.start()).record;
    const complete = () => running.complete(token, { result: resultOf(2000) });
    const { clusterSlot, keys } = lane(3);
    const [source, target] = [cluster.client(node(0)), cluster.client(node(2))];
    await withMoved(3, async (move) => {
      await target.call("cluster", "setslot", clusterSlot, "importing", await source.cluster("MYID"));
      await source.call("cluster", "setslot", clusterSlot, "migrating", await target.cluster("MYID"));
      for (const key of [keys.losses, keys.header, keys.generation]) {
        const error = { code: "STORE_UNAVAILABLE", message: expect.stringContaining("being moved"), retryAfterMs: 250 };
        await expect(complete()).rejects.toMatchObject(error);
        await source.call("migrate", "127.0.0.1", String(node(2).port), key, 0, 30_000);
      }
      await expect.poll(() => store.status().shards[0]?.reason, SOON).toMatch(/^lane 3: the lane is being moved/);
      await finishedIn(store, 4);
      expect(store.status().serving).toBe(true);
      await move();
      await untilReady(store);
      expect(await complete()).toMatchObject({ kind: "stored" });
    });
    expect(await running.begin()).toMatchObject({ kind: "replay", record: { result: { body: resultOf(2000).body } } });
    expect(store.status().gaps).toEqual([]);
  });

  const hasAtomicMoves = ["redis-8.8", "valkey-9.1"].includes(TESTED_VERSION ?? "");

  it.runIf(hasAtomicMoves)("fails no call while it is migrated atomically under load", async () => {
    const store = await openStore(cluster.url());
    const { clusterSlot } = lane(10);
    const finished = [await finishedIn(store, 10)];
    let isMoving = true;
    const callers = Array.from({ length: 8 }, async () => {
      while (isMoving) finished.push(await finishedIn(store, 10));
    });
    const moveThereAndBack = async () => {
      for (const [from, to] of [
        [node(0), node(2)],
        [node(2), node(0)],
      ] as const) {
        const [source, target] = [cluster.client(from), cluster.client(to)];
        const range = [clusterSlot, clusterSlot];
        if (TESTED_VERSION === "redis-8.8") await target.call("cluster", "migration", "import", ...range);
        else await source.call("cluster", "migrateslots", "slotsrange", ...range, "node", await target.cluster("MYID"));
        const holder = () => store.status().shards.find(({ lanes }) => /^(0-20|10,43-63)$/.test(lanes ?? ""))?.name;
        await expect.poll(holder, SOON).toBe(address(to));
        await cluster.settled();
      }
    };
    await Promise.all([...callers, moveThereAndBack().finally(() => (isMoving = false))]);
    const replays = await Promise.all(finished.map((effect) => effect.begin()));
    expect(replays.filter(({ kind }) => kind !== "replay")).toEqual([]);
    expect(store.status().gaps).toEqual([]);
  });

  it("is served by a strict sidecar although another sidecar wrote to it and was killed", async () => {
    for (const { client, keys } of await lanePlaces(cluster)) await client.set(keys.acceptLoss, "yes");
    const store = await openStore(cluster.url(), { strict: true });
    await untilReady(store);
    const finished = await finishedIn(store, 5);
    const lastWrite = Buffer.alloc(8);
    lastWrite.writeBigUInt64BE(BigInt(Date.now()) * 1000n);
    await cluster.client(node(0)).setrange(lane(5).keys.tokens, 4095 * 8, lastWrite);
    await withMoved(5, async (move) => {
      await move();
      expect(await finished.begin()).toMatchObject({ kind: "replay" });
    });
    expect(store.status().gaps).toEqual([]);
  });
});

describe("the Lua scripts", () => {
  it("use only keys that their call declares", async () => {
    // Before there is traffic: the driver fails if a command's line arrives together with the reply to MONITOR.
    const monitors = await Promise.all(cluster.nodes.map((one) => cluster.client(one).monitor()));
    const [undeclared, used] = [new Set<string>(), new Set<string>()];
    let ended = 0;
    for (const monitor of monitors) {
      let declared: string[] = [];
      monitor.on("monitor", (_time, [command = "", ...args]: string[], source: string) => {
        if (command === "echo") ended += 1;
        if (source !== "lua") declared = args.slice(2, 2 + Number(args[1]));
        const keys = source === "lua" ? args.slice(0, ["MGET", "DEL"].includes(command) ? undefined : 1) : [];
        for (const key of keys.filter((one) => one.startsWith("{")))
          (declared.includes(key) ? used : undeclared).add(key);
      });
    }
    const store = await openStore(cluster.url());
    const subject = subjectOf(live(store));
    await subjectOf(live(store)).complete(BigInt(Date.now() - 1000) * 1000n); // reads the list of data losses
    await subject.finish((await subject.start()).record.token, { result: resultOf(2000) });
    await Promise.all([subject.begin(), subject.get()]);
    const audit = (namespace: string) => ({ log: namespace, text: "row", rowsMax: 64 });
    await subject.forget({ audit: audit("forget") });
    await subject.fail((await subject.start()).record.token);
    await subject.resolve({ result: resultOf(2000), audit: audit("resolve") });
    const reset = { expectedLast: undefined, to: 1n, epoch: undefined, onlyKnown: false, audit: audit("reset") };
    await store.sequences.reset({ namespace: "default", stream: "s" }, reset);
    const queue = new TestQueue(await store.inbox.open());
    await queue.add("event").then(() => queue.claim());
    await queue.step({ results: [queue.result("done", "event")] });
    await queue.trim({ keepMs: 0, keepBytes: 0 });
    for (const one of cluster.nodes) await cluster.client(one).echo("end");
    await expect.poll(() => ended, SOON).toBe(3);
    for (const monitor of monitors) monitor.disconnect();
    expect([...undeclared]).toEqual([]);
    for (const kind of [/}b/, /losses$/, /:due$/, /:forget$/, /:resolve$/, /:reset$/])
      expect([...used]).toContainEqual(expect.stringMatching(kind));
  });
});

describe("a master that has lost its data", () => {
  it("is reported once for all its lanes, in the status and in the log", async () => {
    const warn = vi.fn();
    const store = await openStore(cluster.url(), { logger: { debug() {}, info() {}, warn, error() {} } });
    await fillLanes(store);
    await cluster.client(node(1)).flushall();
    await cluster.client(node(1)).call("client", "kill", "type", "normal");
    await expect.poll(() => store.lossConfirmation?.waiting().length, SOON).toBe(22);
    await acceptLoss(store);
    const lost = { code: "DATA_LOST", message: "lanes 21-42: all its data is gone" };
    await expect.poll(() => store.status().warnings, SOON).toMatchObject([lost]);
    expect(store.status().gaps).toMatchObject([{ shard: "lanes 21-42", from: 0 }]);
    await store.close();
    const lines = warn.mock.calls.filter(([{ code }]) => code === lost.code);
    expect(lines.length).toBeGreaterThan(0);
    expect(lines.length).toBeLessThan(22);
  });

  it("is also detected if only the most recent writes of one lane are gone", async () => {
    const store = await openStore(cluster.url());
    await finishedIn(store, 7);
    const client = cluster.client(node(0));
    const earlier = await client.getBuffer(lane(7).keys.tokens);
    await finishedIn(store, 7);
    await client.set(lane(7).keys.tokens, earlier ?? "");
    await client.call("client", "kill", "type", "normal");
    await acceptLoss(store);
    await expect.poll(() => store.status().gaps, SOON).toMatchObject([{ shard: "lane 7" }]);
    expect(store.status().gaps[0]?.from).toBeGreaterThan(0);
  });
});

describe("reconnecting to all masters", () => {
  it("transfers less than 1 MB", async () => {
    const store = await openStore(cluster.url(), { random: () => 0.999 }); // maximizes the last-writes key
    const effects = await fillLanes(store);
    const stats = async () => {
      const infos = await Promise.all(cluster.nodes.map((one) => cluster.group.info(one, "info", "stats")));
      const sum = (field: string) => infos.reduce((total, info) => total + Number(info[field]), 0);
      return {
        bytes: sum("total_net_input_bytes") + sum("total_net_output_bytes"),
        connections: sum("total_connections_received"),
      };
    };
    const before = await stats();
    for (const one of cluster.nodes) await cluster.client(one).call("client", "kill", "type", "normal");
    await expect
      .poll(stats, { ...SOON, interval: 200 })
      .toSatisfy(({ connections }) => connections >= before.connections + 3);
    await untilReady(store);
    expect((await stats()).bytes - before.bytes).toBeLessThan(1e6);
    for (const effect of effects) expect(await effect.begin()).toMatchObject({ kind: "replay" });
  });
});
