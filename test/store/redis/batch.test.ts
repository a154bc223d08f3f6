import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { locationOf, streamLocationOf } from "../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { recordKey, streamKey, unfinishedKey } from "../../../src/store/redis/scripts/keys.ts";
import { address, freshNamespace, resultOf } from "../../support/commands.ts";
import { streamOf } from "../../support/ordered.ts";
import { bodyKey } from "../../support/redis-harness.ts";
import { live, main, redisLab } from "../../support/redis-lab.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

/** More calls than fit in one batch. */
const MANY = 350;

const lab = redisLab();
let server: RedisServer;
let store: IdempotencyStore;
beforeAll(async () => {
  server = await RedisServer.start();
});
afterAll(() => server.remove());
beforeEach(async () => {
  store = await lab.open(main(server));
});

const subjects = (count: number) => Array.from({ length: count }, () => subjectOf(live(store)));

/** The number of EVALSHA calls that Redis has run. */
async function evalshaCount(): Promise<number> {
  const stats = await lab.client(server).info("commandstats");
  return Number(/cmdstat_evalsha:calls=(\d+)/.exec(stats)?.[1] ?? 0);
}

describe("store calls that are made in the same event-loop turn", () => {
  it("are sent in batches of 100, and each gets its own outcome", async () => {
    const many = subjects(MANY);
    const before = await evalshaCount();
    const begun = await Promise.all(many.map((one) => one.start()));
    expect((await evalshaCount()) - before).toBe(Math.ceil(MANY / 100));
    expect(begun.map(({ record }) => record.address)).toEqual(many.map(({ at }) => at));
    const ends = many.map((one, n) => one.complete(begun[n]?.record.token ?? 0n, { result: resultOf(n * 20) }));
    expect((await Promise.all(ends)).every(({ kind }) => kind === "stored")).toBe(true);
    const replays = await Promise.all(many.map((one) => one.begin()));
    for (const [n, replay] of replays.entries()) {
      expect(replay).toMatchObject({ kind: "replay", record: { result: { bodySize: n * 20 } } });
    }
  });

  it("share batches with the calls of later turns while Redis is busy", async () => {
    const many = subjects(MANY / 10);
    const before = await evalshaCount();
    const admin = lab.client(server);
    await admin.call("CLIENT", "PAUSE", "200", "ALL");
    const begun: ReturnType<(typeof many)[number]["start"]>[] = [];
    for (const one of many) {
      begun.push(one.start());
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect((await Promise.all(begun)).map(({ record }) => record.address)).toEqual(many.map(({ at }) => at));
    expect((await evalshaCount()) - before).toBeLessThan(many.length / 2);
  });

  it("keep their order", async () => {
    const stream = streamOf(live(store), "strict_next");
    const begun = await Promise.all([3n, 1n, 2n, 1n].map((place, n) => stream.effect(place, {}, `key ${n}`).begin()));
    expect(begun.map(({ kind }) => kind)).toEqual(["gap", "started", "gap", "conflict"]);
  });

  it("still succeed when one call of the batch fails", async () => {
    const stream = streamOf(live(store), "strict_next");
    const client = lab.client(server);
    await client.lpush(streamKey(streamLocationOf(stream.at)), "no stream");
    const [before, after] = [subjects(10), subjects(10)];
    const poisoned = stream.effect(1n);
    const calls = [...before.map((one) => one.begin()), poisoned.begin(), ...after.map((one) => one.begin())];
    const settled = await Promise.allSettled(calls);
    expect(settled.map(({ status }) => status).filter((status) => status === "rejected")).toHaveLength(1);
    expect(settled[10]).toMatchObject({ reason: { code: "STORE_UNAVAILABLE", shard: "main" } });
  });

  it("still succeed when another namespace's index of unfinished records cannot be written", async () => {
    const [one, two] = [freshNamespace(), freshNamespace()];
    await lab.client(server).set(unfinishedKey(one), "no index");
    const calls = [one, two, one, two].map((namespace) => subjectOf(live(store), address({ namespace })).start());
    const settled = await Promise.allSettled(calls);
    expect(settled.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "rejected", "fulfilled"]);
    expect(settled[0]).toMatchObject({ reason: { code: "STORE_UNAVAILABLE", shard: "main" } });
    expect(await lab.client(server).zcard(unfinishedKey(two))).toBe(2);
  });

  it("report a corrupt record only to its own caller", async () => {
    const [damaged, ...others] = subjects(5);
    if (damaged === undefined) throw new Error("no subject");
    await lab.client(server).set(recordKey(locationOf(damaged.at)), "too short");
    const settled = await Promise.allSettled([damaged, ...others].map((one) => one.start()));
    expect(settled[0]).toMatchObject({ reason: { code: "STORE_DAMAGED" } });
    expect(settled.slice(1).every(({ status }) => status === "fulfilled")).toBe(true);
  });

  it("are sent again after SCRIPT FLUSH", async () => {
    await lab.client(server).script("FLUSH");
    const begun = await Promise.all(subjects(10).map((one) => one.begin()));
    expect(begun.every(({ kind }) => kind === "started")).toBe(true);
  });

  it("are split into more batches when large bodies exceed the size limit", async () => {
    const many = subjects(12);
    const begun = await Promise.all(many.map((one) => one.start()));
    const before = await evalshaCount();
    const large = resultOf(100_000);
    await Promise.all(many.map((one, n) => one.finish(begun[n]?.record.token ?? 0n, { result: large })));
    expect((await evalshaCount()) - before).toBe(4);
    expect(
      await lab
        .client(server)
        .strlen(bodyKey(locationOf(many[11]?.at ?? { namespace: "", operation: "", stream: "", key: "" }))),
    ).toBe(100_000);
  });
});
