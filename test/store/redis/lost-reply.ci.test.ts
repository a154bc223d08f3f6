import type { Redis } from "ioredis";
import { describe, expect, it } from "vitest";
import { monotonicMs } from "../../../src/base/clock.ts";
import { durationMs } from "../../../src/base/units.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { resultOf } from "../../support/commands.ts";
import { live, main, redisLab, SOON } from "../../support/redis-lab.ts";
import { type Subject, subjectOf } from "../../support/subject.ts";

const lab = redisLab();
/** Short, because only this timeout detects a lost reply. */
const COMMAND_TIMEOUT = durationMs(300);

/** Counts the scripts run for calls. Each probe runs one script and three CONFIG GETs, and is subtracted. */
async function scriptsRun(client: Redis): Promise<number> {
  const stats = await client.info("commandstats");
  const calls = (name: string) => Number(stats.split(`cmdstat_${name}:calls=`)[1]?.split(",")[0] ?? 0);
  return calls("evalsha") - calls("config|get") / 3;
}

async function setUp() {
  const server = await lab.server();
  const proxy = await lab.proxy(server);
  const store = await lab.open(main(proxy), { commandTimeout: COMMAND_TIMEOUT });
  await expect.poll(() => store.status().serving, SOON).toBe(true);
  const client = lab.client(server);
  /** Makes a call whose reply is lost, and lets the store reconnect. Returns how many scripts the server ran for it. */
  const losing = async (call: () => Promise<unknown>): Promise<number> => {
    const before = await scriptsRun(client);
    proxy.swallowReplies();
    const from = monotonicMs();
    await expect(call()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE", shard: "main" });
    expect(monotonicMs() - from).toBeGreaterThanOrEqual(COMMAND_TIMEOUT - 1);
    const ran = (await scriptsRun(client)) - before;
    proxy.pass();
    await reconnected(store);
    expect((await scriptsRun(client)) - before).toBe(ran);
    return ran;
  };
  return { store, proxy, losing, subject: subjectOf(live(store)) };
}

async function reconnected(store: IdempotencyStore): Promise<void> {
  await expect.poll(() => store.status().serving, SOON).toBe(false);
  await expect.poll(() => store.status().serving, SOON).toBe(true);
}

describe("a call whose reply is lost", () => {
  it("executes once and times out, and a retried Begin gets the same attempt back", async () => {
    const { losing, subject } = await setUp();
    expect(await losing(() => subject.begin({ attemptId: "mine" }))).toBe(1);
    const { record, resumed } = await subject.start({ attemptId: "mine" });
    expect({ resumed, attempts: record.attempts }).toEqual({ resumed: true, attempts: 1 });
  });

  it("executes once if it is a batch of Begins, and each retried Begin gets its attempt back", async () => {
    const { store, losing } = await setUp();
    const many = Array.from({ length: 20 }, () => subjectOf(live(store)));
    const begin = (one: Subject) => one.begin({ attemptId: "mine" });
    const settled: PromiseSettledResult<unknown>[] = [];
    const all = async () => {
      settled.push(...(await Promise.allSettled(many.map(begin))));
      for (const one of settled) if (one.status === "rejected") throw one.reason;
    };
    expect(await losing(all)).toBe(1);
    expect(settled.map(({ status }) => status)).toEqual(many.map(() => "rejected"));
    for (const one of many) {
      const { record, resumed } = await one.start({ attemptId: "mine" });
      expect({ resumed, attempts: record.attempts }).toEqual({ resumed: true, attempts: 1 });
    }
  });

  it("executes once if it is a Complete, and a retry returns already_stored", async () => {
    const { losing, subject } = await setUp();
    const { record } = await subject.start();
    const result = resultOf(5000);
    expect(await losing(() => subject.complete(record.token, { result }))).toBe(1);
    const again = await subject.complete(record.token, { result });
    expect(again).toMatchObject({ kind: "already_stored", differs: false, record: { state: "succeeded" } });
  });

  it.each<[string, (subject: Subject, token: bigint) => Promise<{ kind: string }>, string]>([
    ["Complete, retryable", (subject, token) => subject.complete(token, { kind: "retryable" }), "already_stored"],
    ["Renew", (subject, token) => subject.renew(token), "renewed"],
    ["Checkpoint", (subject, token) => subject.checkpoint(token, { step: 7n }), "saved"],
    ["Release", (subject, token) => subject.release(token), "released"],
    ["Forget", (subject) => subject.forget(), "not_found"],
    ["Get", (subject) => subject.get(), "found"],
    ["Resolve", (subject) => subject.resolve({ resolution: "failed" }), "in_progress"],
  ])("executes once, and a retry returns the expected outcome: %s", async (_call, call, repeated) => {
    const { losing, subject } = await setUp();
    const { record } = await subject.start();
    expect(await losing(() => call(subject, record.token))).toBe(1);
    expect((await call(subject, record.token)).kind).toBe(repeated);
  });

  it("executes once when many replies are lost together and the connection is closed", async () => {
    const { store, proxy } = await setUp();
    const subjects = Array.from({ length: 64 }, () => subjectOf(live(store)));
    proxy.swallowReplies();
    const calls = Promise.allSettled(subjects.map((subject) => subject.begin({ attemptId: "mine" })));
    // Waits until the proxy has dropped enough bytes for all 64 replies.
    await expect.poll(() => proxy.swallowed, SOON).toBeGreaterThan(64 * 73);
    proxy.pass();
    expect((await calls).every(({ status }) => status === "rejected")).toBe(true);
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    const again = await Promise.all(subjects.map((subject) => subject.start({ attemptId: "mine" })));
    expect(again.every(({ resumed, record }) => resumed && record.attempts === 1)).toBe(true);
  });
});

describe("a server that does not respond", () => {
  it("makes calls time out, and the store reconnects", async () => {
    const { store, proxy, subject } = await setUp();
    const before = proxy.connections;
    proxy.hold();
    await expect(subject.begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await expect.poll(() => proxy.connections, SOON).toBeGreaterThan(before);
    expect(store.status().serving).toBe(false);
    proxy.pass();
    await expect.poll(() => store.status().serving, SOON).toBe(true);
    expect((await subject.start()).record.attempts).toBe(1);
  });
});
