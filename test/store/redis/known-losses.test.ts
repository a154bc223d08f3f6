import { describe, expect, it } from "vitest";
import { locationOf } from "../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { GENERATION_KEY, LOSSES_KEY, recordKey } from "../../../src/store/redis/scripts/keys.ts";
import { address } from "../../support/commands.ts";
import { acceptLoss, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import type { RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// Each shard lists the periods in which it may have lost data. A Complete whose token was issued in such a period
// "restores" the missing record: its result is stored although the attempt is unknown. The list "covers" an attempt if
// it allows that.

const lab = redisLab();

const effectOn = (store: IdempotencyStore, at = address()) => subjectOf(live(store), at);

/** Closes all other connections to a server, so that stores reconnect and probe it. */
const disconnectStores = (server: RedisServer) =>
  lab.client(server).call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");

/** Empties a server, and accepts the loss once the store has detected it. */
async function flush(server: RedisServer, store: IdempotencyStore): Promise<void> {
  await lab.client(server).flushall();
  await expect(effectOn(store).begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  await acceptLoss(store);
  await expect.poll(() => store.status().serving, SOON).toBe(true);
}

describe("a shard's list of data losses", () => {
  it("lets later completions restore records, also through a new sidecar, which reports the loss", async () => {
    const server = await lab.server();
    const first = await lab.open(main(server));
    const [one, two] = [effectOn(first), effectOn(first)];
    const tokens = [(await one.start()).record.token, (await two.start()).record.token] as const;
    await flush(server, first);
    expect(await one.finish(tokens[0])).toMatchObject({ restored: true });
    const status = first.status();
    await first.close();
    const second = await lab.open(main(server));
    expect(second.status().gaps).toEqual(status.gaps);
    expect(status.gaps).toEqual([{ shard: "main", from: 0, to: expect.any(Number) }]);
    expect(second.status().warnings.at(-1)).toEqual(status.warnings.at(-1));
    expect(status.warnings.at(-1)).toMatchObject({ code: "DATA_LOST", message: "shard main: all its data is gone" });
    expect(await effectOn(second, two.at).finish(tokens[1])).toMatchObject({ restored: true });
    expect((await effectOn(second, one.at).begin()).kind).toBe("replay");
  });

  it("does not cover attempts that began after the loss", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    await flush(server, store);
    const { record } = await effectOn(store).start();
    expect(await effectOn(store).complete(record.token)).toEqual({ kind: "not_found" });
  });

  it("covers every attempt while the check for losses after a Redis restart is still pending", async () => {
    const server = await lab.server();
    const gone = await lab.open(main(server));
    const one = effectOn(gone);
    const { record } = await one.start();
    await gone.close();
    await lab.client(server).del(recordKey(locationOf(record.address))); // as if the log ended before it
    await server.kill();
    await server.restart();
    const later = await lab.open(main(server));
    await expect.poll(() => later.status().serving, SOON).toBe(true);
    expect(await effectOn(later, one.at).finish(record.token)).toMatchObject({ restored: true });
  });

  it("is reported by a sidecar that did not see the loss, which does not add a second entry", async () => {
    const server = await lab.server();
    const [one, two] = [await lab.open(main(server)), await lab.open(main(server))];
    await flush(server, one);
    const known = await lab.client(server).get(LOSSES_KEY);
    await disconnectStores(server);
    await expect.poll(() => two.status().gaps, SOON).toEqual(one.status().gaps);
    await expect.poll(() => two.status().serving, SOON).toBe(true);
    expect(await lab.client(server).get(LOSSES_KEY)).toBe(known);
  });

  it("gets a loss from a sidecar that knew the old data, even if another saw the shard as new", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const subject = effectOn(store);
    const { record } = await subject.start();
    await lab.client(server).flushall();
    const other = await lab.open(main(server));
    expect(other.status().gaps).toEqual([]);
    await disconnectStores(server);
    await acceptLoss(store);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(await subject.finish(record.token)).toMatchObject({ restored: true });
    await disconnectStores(server);
    await expect.poll(() => other.status().gaps, SOON).toEqual(store.status().gaps);
  });

  it("is stored once a full Redis accepts writes again, and results are replayed until then", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server), { strict: false });
    const [lost, done] = [effectOn(store), effectOn(store)];
    const { token } = (await lost.start()).record;
    await done.finish((await done.start()).record.token);
    const client = lab.client(server);
    const marker = JSON.parse((await client.get(GENERATION_KEY)) ?? "");
    await client.del(recordKey(locationOf(lost.at)), LOSSES_KEY);
    await client.set(GENERATION_KEY, JSON.stringify({ ...marker, generation: "another" })); // as an older version does
    await client.config("SET", "maxmemory", "1");
    await disconnectStores(server);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    await expect.poll(() => done.begin().catch(() => undefined), SOON).toMatchObject({ kind: "replay" });
    expect(await lost.finish(token)).toMatchObject({ restored: true }); // a full Redis accepts a Complete
    expect(await client.exists(LOSSES_KEY)).toBe(0);
    await client.config("SET", "maxmemory", "0");
    await expect.poll(() => client.exists(LOSSES_KEY), SOON).toBe(1);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
  });

  it("covers all attempts from before Redis was found empty, even if no sidecar saw the flush", async () => {
    const server = await lab.server();
    const first = await lab.open(main(server));
    const subject = effectOn(first);
    const { record } = await subject.start();
    await first.close();
    await lab.client(server).flushall();
    const second = await lab.open(main(server));
    expect(second.status()).toMatchObject({ serving: true, gaps: [] });
    expect(await effectOn(second, subject.at).finish(record.token)).toMatchObject({ restored: true });
  });

  it("counts as empty if it is corrupt, and the store still serves", async () => {
    const server = await lab.server();
    const store = await lab.open(main(server));
    const subject = effectOn(store);
    const { record } = await subject.start();
    const client = lab.client(server);
    await client.set(LOSSES_KEY, Buffer.from([0xff, 0x00, 0x7b]));
    expect(await effectOn(store).complete(record.token)).toEqual({ kind: "not_found" });
    await client.del(GENERATION_KEY);
    await disconnectStores(server);
    await acceptLoss(store);
    await expect.poll(() => store.status().gaps.length, SOON).toBe(1);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    await client.del(recordKey(locationOf(subject.at)));
    expect(await subject.finish(record.token)).toMatchObject({ restored: true });
  });
});

describe("a Redis with an eviction policy", () => {
  it("lets a Complete restore an absent record but not replace a running one, until noeviction is set", async () => {
    const server = await lab.server({ args: ["--maxmemory-policy", "allkeys-lru"] });
    const store = await lab.open(main(server));
    const [lost, running] = [effectOn(store), effectOn(store)];
    await running.start();
    const { record } = await lost.start();
    const client = lab.client(server);
    await client.del(recordKey(locationOf(lost.at)));
    expect(await running.complete(record.token)).toEqual({ kind: "not_found" });
    expect(await lost.finish(record.token)).toMatchObject({ restored: true });
    expect(store.status().gaps).toEqual([]);
    await client.config("SET", "maxmemory-policy", "noeviction");
    await disconnectStores(server);
    await expect.poll(() => store.status().warnings.map(({ code }) => code), SOON).not.toContain("MAXMEMORY_POLICY");
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect(await effectOn(store).complete((await running.read()).token)).toEqual({ kind: "not_found" });
  });
});
