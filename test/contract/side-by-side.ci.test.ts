/** While sidecars are replaced one by one, a release's and today's serve one Redis, and lease from the same nodes. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DAY, SECOND } from "../support/commands.ts";
import { ADDRESS, acquired, leaseLab, leaseOf } from "../support/lease-lab.ts";
import { SOON } from "../support/redis-lab.ts";
import { AOF_ALWAYS, RedisServer } from "../support/redis-server.ts";
import { buildIn, type Serving } from "./builds.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { FROM_US } from "./stored.ts";
import { ROOT, treeOf } from "./tree.ts";

const closing: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of closing.reverse()) await close();
});

/** Ends all connections: whoever had one comes back at once, and looks. */
async function cut({ socket }: RedisServer): Promise<void> {
  const redis = new Redis({ path: socket });
  await redis.call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
  redis.disconnect();
}

const tree = treeOf(LATEST_RELEASE);
const folder = tree?.path ?? ROOT;
const released: typeof import("../support/lease-lab.ts") = await import(
  pathToFileURL(join(folder, "test/support/lease-lab.ts")).href
);

describe.skipIf(tree === undefined)(`beside ${LATEST_RELEASE.version} out of git's history`, () => {
  let older: Serving;
  let newer: Serving;
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start({ args: AOF_ALWAYS });
    closing.push(() => server.remove());
    const serve = async (build: string) => {
      const serving = await (await buildIn(build)).redis(server, FROM_US);
      closing.push(serving.stop);
      return serving;
    };
    older = await serve(folder);
    newer = await serve(ROOT);
  });

  it.each(["the release", "today's code"])("an attempt of %s is waited for by the other, and replayed", async (who) => {
    const [own, other] = who === "the release" ? [older.client, newer.client] : [newer.client, older.client];
    const address = { key: who };
    const { attempt } = await own.begin({ address, leaseMs: 60 * SECOND });
    expect(await other.begin({ address })).toMatchObject({ outcome: "IN_PROGRESS" });
    const waiting = other.begin({ address, waitMs: 20 * SECOND });
    const result = { body: Buffer.from("paid"), reference: "receipt-1" };
    const done = { address, fencingToken: attempt?.fencingToken ?? 0, result };
    expect(await own.complete({ ...done, kind: "SUCCEEDED" })).toMatchObject({ outcome: "STORED" });
    expect(await waiting).toMatchObject({ outcome: "REPLAY", record: { result } });
  });

  it.each([
    ["separately", {}],
    ["inside its record", { retentionMs: 30 * DAY }],
  ])(
    "a small body that today's code stores %s is replayed, compared and forgotten by the release",
    async (key, asked) => {
      const [address, result] = [{ key }, { body: Buffer.from("paid"), contentType: "text/plain" }];
      const { attempt } = await newer.client.begin({ address, ...asked });
      const done = { address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED", result } as const;
      await newer.client.complete(done);
      expect(await older.client.begin({ address })).toMatchObject({ outcome: "REPLAY", record: { result } });
      expect(await older.client.complete(done)).toMatchObject({ outcome: "ALREADY_STORED", resultDiffers: false });
      const other = { ...result, body: Buffer.from("owed") };
      expect(await older.client.complete({ ...done, result: other })).toMatchObject({ resultDiffers: true });
      await older.client.forget({ address, reason: "a test" });
      expect(await newer.client.begin({ address })).toMatchObject({ outcome: "STARTED" });
    },
  );

  it("neither takes what the other writes for a loss, whether the server restarts or is looked at", async () => {
    let keys = 0;
    for (const again of [() => server.restart(), () => cut(server)]) {
      for (let n = 0; n < 4; n++) {
        for (const { client } of [older, newer]) {
          const address = { key: `order-${keys++}` };
          const { attempt } = await client.begin({ address, leaseMs: 60 * SECOND });
          await client.complete({ address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" });
        }
      }
      await again();
      for (const { client } of [older, newer]) {
        const begin = () => client.begin({ address: { key: "order-0" } }).catch(() => "not yet");
        await expect.poll(begin, SOON).toMatchObject({ outcome: "REPLAY" });
        const { gapWindows, warnings } = await client.getServerInfo({});
        expect(gapWindows).toEqual([]);
        expect(warnings.map(({ code }) => code)).not.toContain("DATA_LOST");
      }
    }
  });

  it("a stream that caught up through today's code goes on through the release, one attempt at a time", async () => {
    const [ours, theirs] = [newer.client, older.client];
    const at = (sequence: number) => ({
      address: { stream: "caught up", key: `event ${sequence}` },
      ordering: { mode: "STRICT_NEXT", sequence } as const,
    });
    for (const sequence of [1, 2]) {
      const { attempt } = await theirs.begin(at(sequence));
      const { fencingToken = 0 } = attempt ?? {};
      await theirs.complete({ address: at(sequence).address, fencingToken, kind: "SUCCEEDED" });
    }
    const running = await theirs.begin(at(3));
    await ours.reset({ stream: "caught up", expectedLast: 2, to: 0, reason: "a test" });
    for (const sequence of [1, 2]) expect(await ours.begin(at(sequence))).toMatchObject({ outcome: "REPLAY" });
    const another = { ...at(3), address: { stream: "caught up", key: "another event 3" } };
    expect(await theirs.begin(another)).toMatchObject({ outcome: "IN_PROGRESS", expectedSequence: "3" });
    const done = {
      address: at(3).address,
      fencingToken: running.attempt?.fencingToken ?? 0,
      kind: "SUCCEEDED",
    } as const;
    expect(await theirs.complete(done)).toMatchObject({ outcome: "SUPERSEDED" });
    expect(await theirs.begin(another)).toMatchObject({ outcome: "STARTED" });
  });

  it("a request that was corrected through today's code is the release's, too", async () => {
    const [address, wrong, right] = [{ key: "corrected" }, { json: "1" }, { json: "100" }];
    const { attempt } = await older.client.begin({ address, fingerprint: wrong });
    await older.client.release({ address, fencingToken: attempt?.fencingToken ?? 0 });
    expect(await newer.client.begin({ address, fingerprint: right })).toMatchObject({ outcome: "STARTED" });
    expect(await older.client.begin({ address, fingerprint: wrong })).toMatchObject({ outcome: "MISMATCH" });
    expect(await older.client.begin({ address, fingerprint: right })).toMatchObject({ outcome: "IN_PROGRESS" });
  });

  const [theirs, ours] = [released.leaseLab(), leaseLab()];

  it("a lease on nodes is its holder's through either, and another's when it was given back", async () => {
    const nodes = await ours.nodes(3);
    const [one, other] = [await theirs.open(nodes), await ours.open(nodes)];
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const) {
      const lease = leaseOf();
      const { leaseId, owner } = lease;
      const { token } = acquired(await from.acquire(ADDRESS, lease));
      expect(await to.acquire(ADDRESS, leaseOf())).toMatchObject({ kind: "busy", owner });
      expect(await to.renew(ADDRESS, { ...lease, token })).toMatchObject({ kind: "renewed" });
      expect(await to.release(ADDRESS, { leaseId, token })).toEqual({ kind: "released" });
      const next = leaseOf();
      const after = acquired(await to.acquire(ADDRESS, next));
      expect(after.token).toBeGreaterThan(token);
      expect(await from.release(ADDRESS, { leaseId: next.leaseId, token: after.token })).toEqual({
        kind: "released",
      });
    }
  });
});
