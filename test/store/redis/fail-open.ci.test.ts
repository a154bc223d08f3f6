import { describe, expect, it } from "vitest";
import { begin } from "../../../src/service/idempotency/begin.ts";
import { canServe } from "../../../src/service/readiness.ts";
import { HEADER_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { shardTable } from "../../../src/store/redis/shards/shard-table.ts";
import { address } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS } from "../../support/redis-server.ts";
import { beginCall, caller, serviceOver } from "../../support/service.ts";
import { subjectOf } from "../../support/subject.ts";

// With fail_open, a Begin lets the effect run without deduplication while the store is unavailable. That must not
// happen if the sidecar is misconfigured. Each shard has a header key, which starts with a "stamp": a digest of the
// shard table (the list of shard names). A different stamp means that the data belongs to another configuration.

const lab = redisLab();

const OTHER_HEADER = Buffer.concat([shardTable(["other"]).stamp, Buffer.alloc(8)]);
const REJECTED = { code: "SHARD_TABLE_CHANGED", shard: "main" };

/** A serving store with one finished effect, in a namespace that fails open. */
async function withFinishedEffect() {
  const server = await lab.server({ args: AOF_ALWAYS });
  const store = await lab.open(main(server));
  const at = address();
  const effect = subjectOf(live(store), at);
  await effect.finish((await effect.start({ fingerprints: [] })).record.token);
  const deps = serviceOver(store, { namespaces: { [at.namespace]: { fail_open: true, lapse_policy: "take_over" } } });
  return { store, redis: lab.client(server), retry: () => begin(deps, beginCall({ address: at }), caller()) };
}

describe("with fail_open, a Begin", () => {
  it.each([
    ["another table's stamp", OTHER_HEADER],
    ["a header of another length", Buffer.alloc(32, 1)],
  ])("is rejected if the shard has %s, also while the sidecar is still rechecking the shard", async (_what, header) => {
    const { store, redis, retry } = await withFinishedEffect();
    const original = (await redis.getBuffer(HEADER_KEY)) as Buffer;
    await redis.set(HEADER_KEY, header);
    await expect(retry()).rejects.toMatchObject(REJECTED);
    expect(canServe(store.status(), { fail_open: true })).toBe(false);
    await expect(retry()).rejects.toMatchObject(REJECTED);

    await redis.set(HEADER_KEY, original);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(await retry()).toMatchObject({ outcome: "REPLAY" });
  });

  it("is rejected after an inbox call has found the stamp of a different shard table", async () => {
    const { store, redis, retry } = await withFinishedEffect();
    const queue = new TestQueue(await store.inbox.open());
    await redis.set(HEADER_KEY, OTHER_HEADER);
    await expect(queue.add("event")).rejects.toMatchObject(REJECTED);
    await expect(retry()).rejects.toMatchObject(REJECTED);
  });

  it("is rejected if the shard has lost its data", async () => {
    const { redis, retry } = await withFinishedEffect();
    await redis.flushdb();
    await expect(retry()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", neverFailOpen: true });
  });
});
