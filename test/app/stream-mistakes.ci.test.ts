/** Mistakes with streams that look like duplicates, on every store and through every entrance. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import type { Ordering } from "../../src/api/gen/onceward/v1/Ordering.ts";
import { uniqueId } from "../../src/base/random.ts";
import { event, post, prepareSidecar } from "../proxy/inbox/lab.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { RedisServer } from "../support/redis-server.ts";
import { openSession } from "../support/session.ts";
import { freshFolder } from "../support/sidecar.ts";
import { clientOf, start } from "./shutdown.ts";

const folder = freshFolder();
let redis: RedisServer;
let postgres: PostgresServer;
beforeAll(async () => {
  [redis, postgres] = await Promise.all([RedisServer.start(), PostgresServer.start()]);
});
afterAll(async () => {
  await Promise.all([redis.remove(), postgres.remove()]);
  folder.remove();
});

const STORES = {
  embedded: async () => `embedded:${folder.path}/${uniqueId()}`,
  Redis: async () => redis.url(),
  PostgreSQL: async () => postgres.url(await postgres.newDatabase()),
};

const warningsOf = ({ logged }: Awaited<ReturnType<typeof start>>) =>
  logged.filter(({ level, operation }) => level === 40 && operation !== undefined);
const warning = (operation: string, text: string) =>
  expect.objectContaining({ operation, msg: expect.stringContaining(text) });

describe.each(Object.entries(STORES))("on the %s store", (_, store) => {
  it("sequence 0 is a CONFLICT in a call, a batch, a Session and JSON, with one warning", async () => {
    const sidecar = await start({ ONCEWARD_STORE: await store(), ONCEWARD_WEB_LISTEN: "127.0.0.1:0" });
    const client = clientOf(sidecar.listen);
    const address = { operation: "apply", stream: uniqueId(), key: "first" };
    const request = { address, ordering: { mode: "STRICT_NEXT", sequence: "0" } } as const;
    const session = openSession(client);
    const json = await fetch(`http://${sidecar.web}/onceward.v1.IdempotencyService/Begin`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(request),
    });
    const responses = [
      await client.begin(request),
      (await client.beginBatch({ items: [request] })).items[0]?.response,
      (await session.call({ begin: request })).begin,
      await json.json(),
    ];
    await session.halfClose();
    for (const response of responses) expect(response).toMatchObject({ outcome: "CONFLICT", expectedSequence: "1" });
    expect(warningsOf(sidecar)).toEqual([warning("apply", "Pass initial: 0")]);
    const fixed = { address, ordering: { ...request.ordering, initial: "0" } };
    const fencingToken = (await client.begin(fixed)).attempt?.fencingToken ?? 0;
    expect((await client.complete({ address, fencingToken, kind: "SUCCEEDED" })).outcome).toBe("STORED");
    expect((await client.begin(request)).outcome).toBe("REPLAY");
  });

  it("a second consumer of a stream is STALE with one warning, and a correct program gets none", async () => {
    const sidecar = await start({ ONCEWARD_STORE: await store() });
    const [client, stream] = [clientOf(sidecar.listen), uniqueId()];
    const run = async (operation: string, key: string, ordering: Ordering) => {
      const address = { operation, stream, key };
      const { outcome, attempt } = await client.begin({ address, ordering: { mode: "STRICT_NEXT", ...ordering } });
      if (attempt) await client.complete({ address, fencingToken: attempt.fencingToken, kind: "SUCCEEDED" });
      return outcome;
    };
    const first = { sequence: "1", epoch: "2" };
    expect([
      await run("invoice", "event-1", first),
      await run("invoice", "event-1", first),
      await run("invoice", "old-epoch", { sequence: "0", epoch: "1", mode: "MONOTONIC" }),
      await run("invoice", "late", { sequence: "0", epoch: "2", mode: "MONOTONIC" }),
    ]).toEqual(["STARTED", "REPLAY", "STALE", "STALE"]);
    expect(warningsOf(sidecar)).toEqual([]);
    expect([
      await run("ship", "event-1", first),
      await run("mail", "explicit", { sequence: "0", epoch: "2", initial: "1" }),
      await run("mail", "adopted", { sequence: "0", epoch: "2", onUnknownStream: "ADOPT" }),
    ]).toEqual(["STALE", "STALE", "STALE"]);
    expect(warningsOf(sidecar)).toEqual([warning("ship", "give each its own stream")]);
    // A new stream name would run an old event again.
    expect(warningsOf(sidecar)).toEqual([warning("ship", "harmless if the event was skipped, or is a redelivery")]);
    expect(await run("invoice", "dropped", { sequence: "0", epoch: "1" })).toBe("STALE");
    expect(warningsOf(sidecar).slice(1)).toEqual([warning("invoice", "a higher epoch")]);
  });

  it.for([
    ["a synchronous webhook", undefined],
    ["the inbox", ["upstream"]],
  ] as const)("%s drops sequence 0 and a reused number, each with one warning", async ([, targets], context) => {
    const webhook = { targets, stream: "json:/order", sequence: "json:/n", order: "next" };
    const { environment, upstream } = await prepareSidecar(context, await store(), { webhook });
    const sidecar = await start(environment);
    const send = async (id: string, n: number) =>
      expect((await post(sidecar.http!, event(id, { order: 7, n }))).status).toBe(200);
    await send("zero", 0);
    await send("one", 1);
    await expect.poll(upstream.ids).toEqual(["one"]);
    await send("other", 1);
    const expected = [warning("/hooks", "count from 1"), warning("/hooks", "has used its sequence number")];
    await expect.poll(() => warningsOf(sidecar)).toEqual(expected);
    expect(upstream.ids()).toEqual(["one"]);
  });
});

it("a consumer dead-letters an event store's first event instead of acknowledging it", async (context) => {
  const sidecar = await start({ ONCEWARD_STORE: await STORES.embedded() });
  const client = openOnceward({ address: sidecar.listen });
  context.onTestFinished(() => client.close());
  const verdict = await client.handle("apply", "event-0", () => "ran", {
    stream: "order-17",
    ordering: { mode: "strictNext", sequence: 0n },
  });
  expect(verdict).toMatchObject({ action: "dead", outcome: "conflict" });
});
