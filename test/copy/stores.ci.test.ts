import { describe, expect, it, onTestFinished } from "vitest";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { backupFile, copy, embedded, POLL, readySidecar, redis, rejection, type Sidecar, sidecarOn } from "./lab.ts";
import { openShop } from "./shop.ts";

describe("onceward copy", { timeout: 180_000 }, () => {
  it("moves an embedded store to Redis, and keeps sidecars out of the old directory", async () => {
    const [shop, from, to] = [await openShop(), embedded(), (await redis({ args: AOF_ALWAYS })).url()];
    const filled = await shop.fill(from);
    expect(await copy(from, to)).toMatchObject({ outcome: "FINISHED", events: 6 });
    await expect(sidecarOn(from)).rejects.toThrow(`has been moved to ${to}`);
    const sidecar = await shop.start(to, { ONCEWARD_STRICT: "true" });
    await shop.verify(sidecar, filled);
    expect(await sidecar.call("AdminService/GetServerInfo", {})).toMatchObject({ gapWindows: [], storeFormat: 2 });
    expect(await copy(from, to)).toMatchObject({ outcome: "ALREADY_FINISHED" });
    expect(await rejection(from, to, "--abort")).toMatch(/has opened and may have newer data/);
  });

  it("carries everything from one Redis through shards, a cluster and a backup to an embedded store", async () => {
    const [shop, server, cluster] = [await openShop(), await redis(), await RedisCluster.start()];
    onTestFinished(() => cluster.remove());
    const shards = (...dbs: number[]) => dbs.map((db) => `s${db}=${server.url(db)}`).join();
    const [file, last] = [backupFile(), embedded()];
    const filled = await shop.fill(server.url());
    const first = await copy(server.url(), shards(1, 2, 3), "--finish");
    const counts = { records: first.records, streams: first.streams, events: 6 };
    expect(await copy(shards(1, 2, 3), cluster.url(), "--finish")).toMatchObject(counts);
    expect(await copy(cluster.url(), shards(4, 5), "--finish")).toMatchObject(counts);
    expect(await copy(shards(4, 5), file)).toMatchObject({ outcome: "BACKED_UP", ...counts });
    expect(await copy(file, last)).toMatchObject({ outcome: "FINISHED", ...counts });
    await shop.verify(await shop.start(last), filled);
  });

  it("keeps the order of a backlog that spans several pages, in both directions", async () => {
    const [receiver, server, directory] = [await openReceiver({ onTestFinished }), await redis(), embedded()];
    const delivered: string[] = [];
    receiver.respond = async ({ body }) => delivered.push(body.toString()) && 200;
    const config = {
      topics: [{ name: "orders", namespace: "default", targets: ["a"], order: "next" }],
      targets: { a: { url: `http://${receiver.address}/a`, sign: "none" } },
    };
    const [streams, sequences] = [["x", "y", "z"], Array.from({ length: 180 }, (_, n) => n + 1)];
    const enqueue = ({ client }: Sidecar, numbers: readonly number[]) =>
      Promise.all(
        streams.flatMap((stream) =>
          numbers.map((sequence) => client.enqueue("orders", `${sequence}`, stream + sequence, { stream, sequence })),
        ),
      );
    const old = await readySidecar(server.url(), {}, config);
    await enqueue(old, sequences.slice(1));
    await old.stop();
    await copy(server.url(), directory, "--finish");
    expect(await copy(directory, server.url(1))).toMatchObject({ events: 537 });
    await enqueue(await readySidecar(server.url(1), {}, config), [1]);
    await expect.poll(() => delivered.length, POLL).toBe(540);
    for (const stream of streams) {
      expect(delivered.filter((body) => body.startsWith(stream))).toEqual(sequences.map((n) => stream + n));
    }
  });

  it("restores an embedded store's backup into a cluster, with a gap window from its last write", async () => {
    const [shop, from, file, cluster] = [await openShop(), embedded(), backupFile(), await RedisCluster.start()];
    onTestFinished(() => cluster.remove());
    const startedAt = Date.now();
    const filled = await shop.fill(from);
    const endedAt = Date.now();
    await copy(from, file);
    await copy(file, cluster.url());
    const sidecar = await shop.start(cluster.url());
    await shop.verify(sidecar, filled);
    const { gapWindows, warnings } = await sidecar.call("AdminService/GetServerInfo", {});
    expect(gapWindows.map(({ beganAt = "" }) => Date.parse(beganAt))).toEqual([
      expect.toSatisfy((at) => startedAt <= at && at <= endedAt),
    ]);
    expect(warnings.map(({ message }) => message).join()).toContain("restored from a backup");
    await (await sidecarOn(from)).ready();
  });
});
