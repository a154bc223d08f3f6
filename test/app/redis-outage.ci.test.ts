import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { eventually } from "../support/eventually.ts";
import { type Client, openClient, refusalOf } from "../support/grpc.ts";
import { AOF_ALWAYS, RedisServer } from "../support/redis-server.ts";
import { killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { fresh } from "../support/wire.ts";

/** Tests what callers of a sidecar process see while its Redis is unavailable. */
const servers: RedisServer[] = [];
let client: Client;
afterEach(async () => {
  client.close();
  await killAll();
  for (const server of servers.splice(0)) await server.remove();
});

/** Longest time to wait for a condition, ms. */
const LONG_WAIT = { timeout: 25_000 };

async function redis(): Promise<RedisServer> {
  const server = await RedisServer.start({ args: AOF_ALWAYS });
  servers.push(server);
  return server;
}

async function start(store: string, env: Readonly<Record<string, string>> = {}): Promise<RunningSidecar> {
  const sidecar = await startProcess({ ONCEWARD_STORE: store, ...env });
  client = openClient(sidecar.ready.listen);
  return sidecar;
}

async function ask({ ready }: RunningSidecar, path: string) {
  const response = await fetch(`http://${ready.ops}${path}`);
  return { status: response.status, text: await response.text() };
}

/** SERVING or NOT_SERVING, as a health probe without our protos reads it. */
async function health(): Promise<string> {
  const answer = await client.raw("/grpc.health.v1.Health/Check", Buffer.alloc(0));
  return answer.equals(Buffer.from([0x08, 0x01])) ? "SERVING" : "NOT_SERVING";
}

/** Resolves when all health checks of the sidecar agree that it serves, or that it does not. */
async function waitForServing(sidecar: RunningSidecar, serving: boolean): Promise<void> {
  await eventually(async () => (await ask(sidecar, "/readyz")).status === (serving ? 200 : 503), LONG_WAIT);
  await eventually(async () => (await health()) === (serving ? "SERVING" : "NOT_SERVING"), LONG_WAIT);
}

/** Makes five kinds of call, and returns their errors. Their deadline is longer than the store's own timeouts. */
async function errorsOfAllCalls() {
  const address = fresh();
  const held = { address, fencingToken: 1 };
  const deadline = { deadlineMs: 15_000 };
  const calls = [
    client.begin({ address }, deadline),
    client.begin({ address, waitMs: 30_000 }, deadline),
    client.get({ address }, deadline),
    client.complete({ ...held, kind: "SUCCEEDED" }, deadline),
    client.renew(held, deadline),
  ];
  return Promise.all(calls.map(refusalOf));
}

const UNAVAILABLE = {
  code: "UNAVAILABLE",
  errorInfo: { reason: "STORE_UNAVAILABLE", domain: "onceward", metadata: { shard: "main" } },
  retryInfo: { retryDelay: expect.anything() },
};

describe("a sidecar whose Redis is down at the start", () => {
  let server: RedisServer;
  let sidecar: RunningSidecar;
  beforeEach(async () => {
    server = await redis();
    await server.kill();
    sidecar = await start(server.url());
  });

  it("starts, and reports that it is not serving", async () => {
    expect(sidecar.ready).toMatchObject({ msg: "onceward is ready", store: "redis" });
    expect(await ask(sidecar, "/livez")).toMatchObject({ status: 200 });
    const { status, text } = await ask(sidecar, "/readyz");
    expect(status).toBe(503);
    expect(text).toMatch(/main/);
    expect(await health()).toBe("NOT_SERVING");
    expect((await client.getServerInfo({})).topology?.shards).toMatchObject([
      { name: "main", state: "UNAVAILABLE", reason: expect.stringMatching(/^nothing is listening at .+: start Redis/) },
    ]);
  });

  it("returns UNAVAILABLE within the caller's deadline, and recovers when Redis starts", async () => {
    for (const refusal of await errorsOfAllCalls()) expect(refusal).toMatchObject(UNAVAILABLE);
    await server.restart();
    await waitForServing(sidecar, true);
    expect((await client.begin({ address: fresh(), leaseMs: 100 })).outcome).toBe("STARTED");
    sidecar.signal("SIGTERM");
    expect((await sidecar.exited).code).toBe(0);
  });

  it("stops cleanly while it is still connecting to Redis", async () => {
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual({ code: 0, signal: null });
  });
});

describe("a sidecar whose Redis fails while it serves", () => {
  it("rejects all calls during the outage, and has the same records afterwards", async () => {
    const server = await redis();
    const sidecar = await start(server.url());
    await waitForServing(sidecar, true);
    const address = fresh();
    const { attempt } = await client.begin({ address, leaseMs: 600_000 });
    await server.kill();
    for (const refusal of await errorsOfAllCalls()) expect(refusal).toMatchObject(UNAVAILABLE);
    await waitForServing(sidecar, false);
    await server.restart();
    await waitForServing(sidecar, true);
    expect((await client.begin({ address })).outcome).toBe("IN_PROGRESS");
    const done = { address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" } as const;
    expect((await client.complete(done)).outcome).toBe("STORED");
  });

  it("returns UNAVAILABLE within the caller's deadline when Redis hangs", async () => {
    const server = await redis();
    const sidecar = await start(server.url(), { ONCEWARD_REDIS_COMMAND_TIMEOUT: "1s" });
    await waitForServing(sidecar, true);
    server.hold();
    for (const refusal of await errorsOfAllCalls()) expect(refusal).toMatchObject(UNAVAILABLE);
    server.letGo();
    await waitForServing(sidecar, true);
    expect((await client.begin({ address: fresh() })).outcome).toBe("STARTED");
  });

  it("fails its waiting calls, and no longer counts them as waiting or in flight", async () => {
    const server = await redis();
    await waitForServing(await start(server.url()), true);
    const address = fresh();
    await client.begin({ address, leaseMs: 600_000 });
    const waiting = refusalOf(client.begin({ address, waitMs: 30_000 }));
    await eventually(async () => (await client.getStats({})).waiters === 1, LONG_WAIT);
    await server.kill();
    expect((await waiting).code).toBe("UNAVAILABLE");
    expect(await client.getStats({})).toMatchObject({ waiters: 0, inFlight: 1 });
  });
});

describe("a sidecar with one shard down", () => {
  it("serves the other shards' keys, and reports which shard is down", async () => {
    const [a, b] = [await redis(), await redis()];
    // A live Redis may be slow on a busy machine. A killed one is detected immediately despite the long timeout.
    const sidecar = await start(`a=${a.url()},b=${b.url()}`, { ONCEWARD_REDIS_COMMAND_TIMEOUT: "15s" });
    await waitForServing(sidecar, true);
    await b.kill();
    const settled = await Promise.allSettled(Array.from({ length: 60 }, () => client.begin({ address: fresh() })));
    const outcomes = settled.map((one) => (one.status === "fulfilled" ? one.value.outcome : one.reason));
    const refused = outcomes.filter((one) => typeof one !== "string");
    expect(outcomes.filter((one) => one === "STARTED").length + refused.length).toBe(60);
    expect(refused.length).toBeGreaterThan(0);
    expect(refused.length).toBeLessThan(60);
    for (const error of refused) {
      expect(await refusalOf(Promise.reject(error))).toMatchObject({
        code: "UNAVAILABLE",
        errorInfo: { metadata: { shard: "b" } },
      });
    }
    await eventually(async () => (await ask(sidecar, "/readyz")).text.includes("b: "), LONG_WAIT);
    expect((await ask(sidecar, "/readyz")).status).toBe(200);
    expect(await health()).toBe("SERVING");
    await b.restart();
    await eventually(async () => (await ask(sidecar, "/readyz")).text === "ok\n", LONG_WAIT);
    const { topology } = await client.getServerInfo({});
    expect(topology?.shards).toMatchObject([
      { name: "a", state: "SERVING" },
      { name: "b", state: "SERVING" },
    ]);
  });
});
