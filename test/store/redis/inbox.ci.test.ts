/** What only the Redis inbox does. test/conformance/inbox has what both stores do. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { CHUNK_BYTES } from "../../../src/domain/inbox/event.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { HEADER_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { numbered, TestQueue } from "../../support/inbox-queue.ts";
import { documentedAcl } from "../../support/redis-acl.ts";
import { ACCEPTS_LAG, live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { AOF_ALWAYS, NO_PERSISTENCE, type RedisServer } from "../../support/redis-server.ts";
import { subjectOf } from "../../support/subject.ts";

// An event's payload is uploaded to Redis in chunks before the event is accepted. Trimming deletes delivered events
// whose retention has ended, or earlier if memory is short.

const lab = redisLab();
const MIB = 1024 * 1024;
const LARGE = randomBytes(3 * CHUNK_BYTES);

async function openQueue(store: IdempotencyStore): Promise<TestQueue> {
  return new TestQueue(await store.inbox.open());
}

/** Uses every command of the inbox. */
async function useEverything(queue: TestQueue): Promise<void> {
  await queue.add("a", { stream: "s", body: LARGE });
  await queue.add("b", { stream: "s" });
  await queue.add("b", { stream: "s" });
  await queue.claim({ probe: true, ratePerSecond: 1000 });
  for (const kind of ["parked", "wake"] as const) await queue.report(kind, "a");
  await Promise.all([queue.list("line"), queue.events(), queue.status(), queue.body("a"), queue.replay("a", "run")]);
  expect(await queue.drain()).toEqual(["a", "a#run", "b"]);
  expect((await queue.trim({ keepMs: 0 })).deleted).toBe(2);
}

describe("the Redis inbox under an ACL", () => {
  const manual = readFileSync(new URL("../../../docs/reference/redis.md", import.meta.url), "utf8");
  const storeLines = manual.split("\n").filter((line) => line.startsWith("ACL SETUSER onceward "));
  const inboxLines = [`ACL SETUSER onceward ${documentedAcl("inbox")}`];
  const lines = [...storeLines, ...inboxLines];
  const grant = async (server: RedisServer, granted: readonly string[]) => {
    for (const line of granted) await lab.client(server).call("ACL", ...line.split(" ").slice(1));
    return [{ name: "main", url: `redis+unix://onceward:password@localhost${server.socket}` }];
  };

  it("needs only the permissions that the manual lists", async () => {
    const server = await lab.server();
    await useEverything(await openQueue(await lab.open(await grant(server, lines))));
    expect(await lab.client(server).call("ACL", "LOG")).toEqual([]);
  });

  it("needs no inbox permissions to find out that no inbox exists", async () => {
    const server = await lab.server();
    const store = await lab.open(await grant(server, storeLines));
    const inbox = await store.inbox.find();
    expect(await store.inbox.hasSource({ namespace: "default", source: "/hooks" })).toBe(false);
    expect(await inbox?.sources("default")).toEqual([]);
    await subjectOf(live(store)).start();
    expect([store.status().serving, await lab.client(server).call("ACL", "LOG")]).toEqual([true, []]);
  });

  it("names the missing permissions, and is not ready until they are granted", async () => {
    const server = await lab.server();
    const store = await lab.open(await grant(server, storeLines));
    const queue = await openQueue(store);
    const named = expect.stringContaining("grant +persist +zcard +zscore");
    expect(store.status()).toMatchObject({ serving: false, reason: named });
    await expect(queue.add("a")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", message: named });
    await grant(server, inboxLines);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    await useEverything(queue);
  });

  it.each(["-persist", "-zscore"])("changes nothing if a call is denied by the rule %s", async (rule) => {
    const server = await lab.server();
    const store = await lab.open(await grant(server, [...lines, `ACL SETUSER onceward ${rule}`]));
    const queue = new TestQueue((await store.inbox.find()) ?? expect.unreachable());
    await expect(queue.add("a")).rejects.toMatchObject({ refusal: "NOPERM" });
    expect((await lab.client(server).keys("{ow*")).filter((key) => !key.includes(":p"))).toEqual([]);
  });
});

describe("the Redis inbox", () => {
  /** Records the commands that the server receives. The returned function waits until all earlier ones are seen. */
  async function record(server: RedisServer) {
    const client = lab.client(server);
    const monitor = await client.monitor();
    onTestFinished(() => monitor.disconnect());
    const seen: { args: string[]; isFromScript: boolean }[] = [];
    // The shard's own probe can run its trial script at any time. That script is not the inbox's.
    let isTrial = false;
    monitor.on("monitor", (_time, args: string[], source) => {
      const isFromScript = source === "lua";
      if (!isFromScript) isTrial = args.includes("onceward:trial:header");
      if (!isTrial) seen.push({ args, isFromScript });
    });
    return async () => {
      await client.echo("end");
      await expect.poll(() => seen.some(({ args }) => args[0] === "echo"), SOON).toBe(true);
      return seen;
    };
  }

  it("declares every key that a script uses, and the keys of a source share one hash tag", async () => {
    const server = await lab.server();
    const queue = await openQueue(await lab.open(main(server)));
    const recorded = await record(server);
    await useEverything(queue);
    let declared: string[] = [];
    const used = new Set<string>();
    for (const { args, isFromScript } of await recorded()) {
      const [command = "", ...rest] = args;
      if (command.toLowerCase() === "evalsha") declared = rest.slice(2, 2 + Number(rest[1]));
      const keys = isFromScript ? rest.slice(0, command === "DEL" ? undefined : 1) : [];
      expect(declared).toEqual(expect.arrayContaining(keys));
      for (const key of keys) used.add(key.slice(0, 8));
    }
    expect([...used].sort()).toEqual(["onceward", expect.stringMatching(/^\{ow\d{4}\}$/)]);
  });

  it("stores the events of one event-loop turn with one script call", async () => {
    const server = await lab.server();
    const queue = await openQueue(await lab.open(main(server)));
    await queue.add("loads the script");
    const recorded = await record(server);
    await queue.addAll(numbered(50));
    expect((await recorded()).filter(({ args }) => args[0]?.toLowerCase() === "evalsha")).toHaveLength(1);
  });

  it("leaves only a source's counts and queue names once everything is trimmed", async () => {
    const server = await lab.server();
    const queue = await openQueue(await lab.open(main(server)));
    await useEverything(queue);
    const kinds = (await lab.client(server).keys("{ow*")).map((key) => key.charAt(8));
    expect(kinds.sort()).toEqual(["i", "q", "t"]);
  });
});

describe("the Redis inbox during an upload", () => {
  it("lets the chunks of an unfinished upload expire, but not those of an accepted event", async () => {
    const server = await lab.server();
    const redis = lab.client(server);
    const queue = await openQueue(await lab.open(main(server)));
    const ttls = async () => Promise.all((await redis.keys("{ow*:p*")).map((key) => redis.pttl(key)));
    await queue.add("a", { body: LARGE });
    expect(await ttls()).toEqual([-1, -1, -1]);
    await redis.del(HEADER_KEY);
    await expect(queue.add("b")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    expect((await ttls()).filter((ttl) => ttl > 0 && ttl <= 60_000)).toHaveLength(1);
  });

  it("does not accept an event if a chunk expired during its upload", async () => {
    const server = await lab.server();
    const redis = lab.client(server);
    const queue = await openQueue(await lab.open(main(server)));
    let isUploading = true;
    const added = queue.add("a", { body: Buffer.alloc(100 * CHUNK_BYTES) }).finally(() => (isUploading = false));
    const rejected = expect(added).rejects.toThrow("dropped a part of the payload");
    for (let key: string | undefined; key === undefined && isUploading;) {
      [key] = await redis.keys("{ow*:p*");
      if (key !== undefined) await redis.del(key);
    }
    await rejected;
    expect(await redis.keys("{ow*")).toEqual([]);
  });
});

describe("the Redis inbox with little memory", () => {
  it("above 80% of maxmemory rejects events and trims delivered ones, while Begin is still served", async () => {
    const server = await lab.server({ args: ["--maxmemory", "30mb"] });
    const store = await lab.open(main(server));
    const queue = await openQueue(store);
    const accepted = [];
    for (const key of numbered(30)) {
      if ((await queue.add(key, { body: Buffer.alloc(MIB) })) === "accepted") accepted.push(key);
    }
    expect(await queue.add("large", { body: Buffer.alloc(8 * MIB) })).toBe("memory");
    await subjectOf(live(store)).start();
    const used = Number(/^used_memory:(\d+)/m.exec(await lab.client(server).info("memory"))?.[1]);
    expect(used / (30 * MIB)).toSatisfy((share: number) => share > 0.6 && share < 0.9);
    await lab.client(server).config("SET", "maxmemory", String(Math.round(used / 0.9)));
    await expect.poll(async () => (await queue.status())?.shortage, SOON).toBe("memory");
    expect([await queue.add("small"), await queue.add("e00000")]).toEqual(["memory", "duplicate"]);
    expect((await queue.trim({})).deleted).toBe(0);
    expect(await queue.drain()).toEqual(accepted);
    expect((await queue.trim({})).deleted).toBe(accepted.length);
    await expect.poll(() => queue.add("small"), SOON).toBe("accepted");
  });

  it("rejects events if Redis is out of memory, but can still finish deliveries and trim", async () => {
    const server = await lab.server();
    const queue = await openQueue(await lab.open(main(server)));
    await queue.add("a");
    await queue.claim();
    await lab.client(server).config("SET", "maxmemory", "1");
    expect([await queue.add("b"), await queue.add("c", { body: LARGE })]).toEqual(["memory", "memory"]);
    expect(await queue.report("done", "a")).toBe(true);
    expect((await queue.trim({ keepMs: 0 })).deleted).toBe(1);
  });
});

describe("the Redis inbox's protection against data loss", () => {
  const codesOf = (store: IdempotencyStore) => store.status().warnings.map(({ code }) => code);

  it("warns once the inbox is used on a Redis without appendfsync always", async () => {
    const server = await lab.server({ args: ["--appendonly", "yes"] });
    const warn = vi.fn();
    const store = await lab.open(main(server), { logger: { ...silentLogger, warn } });
    await store.inbox.find();
    expect(codesOf(store)).toEqual([]);
    await store.inbox.open();
    expect([codesOf(store), store.status().serving]).toEqual([["INBOX_NOT_DURABLE"], true]);
    expect(warn.mock.calls).toEqual([[expect.anything(), expect.stringContaining("appendfsync always")]]);
  });

  it("keeps every event through SIGKILL with appendfsync always, and reports no loss or warning", async () => {
    const server = await lab.server({ args: AOF_ALWAYS });
    const store = await lab.open(main(server));
    const queue = await openQueue(store);
    await queue.addAll(["a", "b"], { body: LARGE });
    await server.kill();
    await expect(queue.add("c")).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await server.restart();
    await expect.poll(() => queue.list("line").catch(() => []), SOON).toEqual(["a", "b"]);
    expect((await queue.body("b")).equals(LARGE)).toBe(true);
    const redis = lab.client(server);
    for (const key of await redis.keys("{ow*")) expect(await redis.pttl(key)).toBe(-1);
    expect([codesOf(store), store.status().gaps]).toEqual([[], []]);
  });

  it("reports a gap window if Redis loses an accepted event", async () => {
    const server = await lab.server({ args: NO_PERSISTENCE });
    const store = await lab.open(main(server), ACCEPTS_LAG);
    const queue = await openQueue(store);
    await queue.add("kept");
    await lab.client(server).save();
    await queue.add("lost");
    const { acceptedAt } = await queue.head("lost");
    await server.restart();
    await expect.poll(() => codesOf(store), SOON).toContain("DATA_LOST");
    const [gap] = store.status().gaps;
    expect([gap?.from, acceptedAt, gap?.to]).toEqual([gap?.from, acceptedAt, gap?.to].sort());
    await expect.poll(() => queue.list("line").catch(() => []), SOON).toEqual(["kept"]);
  });
});
