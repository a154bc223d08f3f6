import { describe, expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { MERGE_FIRST } from "../../../src/store/advice.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { ACCEPT_LOSS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { shardsOn } from "../../support/redis-harness.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, NO_PERSISTENCE } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// In strict mode, a sidecar serves only from a Redis that is configured safely, and needs an operator's confirmation
// for any shard that is empty or has lost data.

const lab = redisLab();
const AOF = { args: AOF_ALWAYS };
const STRICT = { strict: true };
const CONFIRM = `run onceward accept-loss, or SET ${ACCEPT_LOSS_KEY} yes on it`;
const EMPTY = `strict: it is empty. If it had data, ${MERGE_FIRST}. If it is new, or you accept the loss, ${CONFIRM}`;

const on = (store: IdempotencyStore) => subjectOf(live(store));

describe("a strict sidecar", () => {
  it("needs an operator's confirmation once for a new store, and never again", async () => {
    const server = await lab.server(AOF);
    const first = await lab.open(main(server), STRICT);
    await expect(on(first).begin()).rejects.toMatchObject({ message: `shard main is not served: ${EMPTY}` });
    expect(await lab.stamped(server)).toBe(false);
    await lab.accept(server);
    await expect.poll(() => first.status().serving, SOON).toBe(true);
    expect(first.status()).toMatchObject({ gaps: [], warnings: [] });
    expect(await lab.client(server).exists(ACCEPT_LOSS_KEY)).toBe(0);
    await first.close();
    expect((await lab.open(main(server), STRICT)).status().serving).toBe(true);
  });

  it("does not serve a flushed Redis even after the sidecar restarts, so no effect runs twice", async () => {
    const server = await lab.server(AOF);
    await lab.accept(server);
    const first = await lab.open(main(server), STRICT);
    const subject = on(first);
    await subject.finish((await subject.start()).record.token);
    await lab.client(server).flushall();
    await first.close();
    const second = await lab.open(main(server), STRICT);
    expect(second.status()).toMatchObject({ serving: false, reason: `shard main: ${EMPTY}` });
    await expect(subjectOf(live(second), subject.at).begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  });

  it("needs a confirmation for each empty shard", async () => {
    const servers = [await lab.server(AOF), await lab.server(AOF)] as const;
    await lab.accept(servers[0]);
    const store = await lab.open(shardsOn(servers), { ...STRICT, firstVerifyTimeout: durationMs(300) });
    await expect.poll(() => store.status().shards[1], SOON).toMatchObject({ state: "refused", reason: EMPTY });
    expect(store.status().serving).toBe(false);
    await lab.accept(servers[1]);
    await expect.poll(() => store.status().shards.map(({ state }) => state), SOON).toEqual(["serving", "serving"]);
  });

  it("stops serving after a loss until an operator accepts it, and all sidecars then resume", async () => {
    const server = await lab.server(AOF);
    await lab.accept(server);
    const stores = [await lab.open(main(server), STRICT), await lab.open(main(server), STRICT)] as const;
    await lab.client(server).flushall();
    for (const store of stores) await expect(on(store).start()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    for (const store of stores) await expect.poll(() => store.status().shards[0]?.state, SOON).toBe("refused");
    expect(stores[0].status().reason).toContain(`SET ${ACCEPT_LOSS_KEY} yes`);
    expect(await lab.stamped(server)).toBe(false);
    await lab.accept(server);
    for (const store of stores) await expect.poll(() => store.status().serving, SOON).toBe(true);
    for (const store of stores) expect(store.status().gaps).toHaveLength(1);
    expect(await lab.client(server).exists(ACCEPT_LOSS_KEY)).toBe(0);
  });

  it("rejects a Redis without persistence, and serves once AOF is turned on", async () => {
    const server = await lab.server({ args: NO_PERSISTENCE });
    await lab.accept(server);
    const store = await lab.open(main(server), STRICT);
    expect(store.status()).toMatchObject({ serving: false, reason: expect.stringContaining("neither AOF nor") });
    await lab.client(server).config("SET", "appendonly", "yes");
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(store.status().warnings).toEqual([]);
  });
});
