/** Several sidecars on one database, under the test's clock. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { locationOf } from "../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { DatabaseClock } from "../../../src/store/postgres/clock.ts";
import { idBytes } from "../../../src/store/postgres/rows.ts";
import { DAY, freshNamespace, HOUR, LEASE, RETENTION, resultOf } from "../../support/commands.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { place } from "../../support/ordered.ts";
import { openPostgres, type PostgresHarness } from "../../support/postgres-harness.ts";
import { narrow, type Subject, subjectOf } from "../../support/subject.ts";
import { POLL } from "./lab.ts";

let harness: PostgresHarness;
let stores: IdempotencyStore[];
beforeAll(async () => {
  harness = await openPostgres({ sweepMs: 20 });
  stores = [harness.store, await harness.another(), await harness.another()];
});
afterAll(() => harness.close());

const onEach = (parts: Parameters<typeof subjectOf>[1]) =>
  stores.map((store) => subjectOf({ ...harness, store }, parts));
const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);

describe("three sidecars", () => {
  it("start each key once, and take it over once with a higher token", async () => {
    const namespace = freshNamespace();
    const race = async (round: string) => {
      const all = numbers(300).map((n) => onEach({ namespace, key: `k${n}` }));
      const outcomes = await Promise.all(
        all.map((own) => Promise.all(own.map((one, n) => one.begin({ attemptId: round + n })))),
      );
      return outcomes.map((own) => own.flatMap((one) => (one.kind === "started" ? [one.record.token] : [])));
    };
    const first = await race("a");
    await harness.advance(LEASE);
    const second = await race("b");
    expect([...first, ...second].filter(({ length }) => length !== 1)).toEqual([]);
    expect(second.filter(([token = 0n], n) => token <= (first[n]?.[0] ?? 0n))).toEqual([]);
  });

  it("run a stream's effects once each, in their order", async () => {
    const namespace = freshNamespace();
    const ran: number[] = [];
    const run = async (subject: Subject, sequence: number, attemptId: string) => {
      const ordering = place("strict_next", BigInt(sequence));
      for (;;) {
        const outcome = await subject.begin({ attemptId, ordering });
        if (outcome.kind === "replay") return;
        if (outcome.kind !== "started") continue;
        ran.push(sequence);
        await subject.finish(outcome.record.token);
      }
    };
    await Promise.all(
      numbers(20).flatMap((n) =>
        onEach({ namespace, stream: "s", key: `k${n}` }).map((one, m) => run(one, n + 1, `a${m}`)),
      ),
    );
    expect(ran).toEqual(numbers(20).map((n) => n + 1));
  });

  it("give a stream rising tokens after the database's clock has stepped back", async () => {
    const namespace = freshNamespace();
    const tokens: bigint[] = [];
    const runOn = async (sidecar: number) => {
      const sequence = BigInt(tokens.length + 1);
      const subject = onEach({ namespace, stream: "s", key: `k${sequence}` })[sidecar] as Subject;
      const { token } = (await subject.start({ ordering: place("strict_next", sequence) })).record;
      await subject.finish(token);
      tokens.push(token);
    };
    for (const sidecar of [0, 1, 2]) await harness.advance(HOUR).then(() => runOn(sidecar));
    await harness.advance(-DAY);
    for (const sidecar of [0, 1, 2, 2, 0, 1]) await runOn(sidecar);
    await harness.advance(DAY + HOUR);
    expect(tokens.filter((token, n) => token <= (tokens[n - 1] ?? 0n))).toEqual([]);
  });

  it("store each event once, and claim it once", async () => {
    const namespace = freshNamespace();
    const queues = await Promise.all(
      stores.map(async (store) => new TestQueue(await store.inbox.open(), { namespace })),
    );
    const added = await Promise.all(queues.flatMap((queue) => numbers(100).map((n) => queue.add(`e${n}`))));
    expect(added.filter((outcome) => outcome === "accepted")).toHaveLength(100);
    const steps = await Promise.all(queues.flatMap((queue) => numbers(5).map(() => queue.step({ count: 9 }))));
    const claimed = steps.flatMap(({ claims }) => claims.map(({ entry }) => entry));
    expect([claimed.length, new Set(claimed).size]).toEqual([100, 100]);
  });

  it("count a duplicate of a locked record once it is free", async () => {
    const namespace = freshNamespace();
    const [reader, locked] = onEach({ namespace, key: "locked" }) as [Subject, Subject];
    const [freeReader, free] = onEach({ namespace, key: "free" }) as [Subject, Subject];
    await Promise.all([reader.start(), freeReader.start()]);
    await harness.admin.query("BEGIN");
    try {
      const id = idBytes(locationOf(locked.at).id);
      await harness.admin.query("SELECT FROM onceward.records WHERE id = $1 FOR NO KEY UPDATE", [id]);
      await locked.begin();
      await free.begin();
      await expect.poll(async () => (await freeReader.read()).duplicates, POLL).toBe(1);
    } finally {
      await harness.admin.query("ROLLBACK");
    }
    await expect.poll(async () => (await reader.read()).duplicates, POLL).toBe(1);
    expect((await freeReader.read()).duplicates).toBe(1);
  });

  it("wake a waiter when another one ends the attempt, and count its duplicates", async () => {
    const [owner, waiter] = onEach({ namespace: freshNamespace(), key: "k" }) as [Subject, Subject];
    const { record } = await owner.start({ attemptId: "owner" });
    let wakes = 0;
    const watch = stores[1]?.watch(waiter.at, () => wakes++);
    expect((await waiter.begin({ attemptId: "waiter" }, { notifyWhenEnded: true })).kind).toBe("in_progress");
    await expect.poll(async () => (await owner.read()).duplicates, POLL).toBe(1);
    expect(wakes).toBe(0);
    await owner.finish(record.token, { result: resultOf(100_000) });
    await expect.poll(() => wakes, POLL).toBe(1);
    expect(narrow("replay", await waiter.begin()).record.result?.body).toHaveLength(100_000);
    watch?.close();
  });
});

describe.each([
  ["a record", { key: "k" }, {}],
  ["a stream's record", { key: "k", stream: "s" }, { ordering: place("strict_next", 1n) }],
])("a sidecar that has not seen the takeover of %s", (_what, parts, given) => {
  const writes: [string, string, (subject: Subject, token: bigint) => Promise<{ kind: string }>][] = [
    ["a renewal", "fenced", (subject, token) => subject.renew(token)],
    ["the end of the lease", "fenced", (subject, token) => subject.renew(token, { endLease: true })],
    ["a checkpoint", "fenced", (subject, token) => subject.checkpoint(token)],
    ["a success", "fenced", (subject, token) => subject.complete(token)],
    ["a failure", "fenced", (subject, token) => subject.complete(token, { kind: "failed" })],
    ["a retryable failure", "fenced", (subject, token) => subject.complete(token, { kind: "retryable" })],
    ["a release", "fenced", (subject, token) => subject.release(token)],
    ["a retry of the Begin", "in_progress", (subject) => subject.begin({ ...given, attemptId: "first" })],
    ["another takeover", "in_progress", (subject) => subject.begin({ ...given, attemptId: "third" })],
    ["a resolve", "in_progress", (subject) => subject.resolve()],
  ];

  it.each(writes)("rejects %s as %s, and changes nothing", async (_write, kind, write) => {
    const [outdated, other] = onEach({ namespace: freshNamespace(), ...parts }) as [Subject, Subject];
    const first = await outdated.start({ ...given, attemptId: "first" });
    await harness.advance(LEASE);
    const second = await other.start({ ...given, attemptId: "second" });
    const before = await other.snapshot();
    expect((await write(outdated, first.record.token)).kind).toBe(kind);
    expect(await other.snapshot()).toEqual(before);
    await other.finish(second.record.token);
  });
});

describe("the sweep", () => {
  const rowOf = async ({ at }: Subject) =>
    (await harness.admin.query("SELECT data, body FROM onceward.records WHERE id = $1", [idBytes(locationOf(at).id)]))
      .rows[0];

  it("deletes bodies, reduces tombstones and deletes records, each when it is due", async () => {
    const [full, compact, unfinished] = [subjectOf(harness), subjectOf(harness), subjectOf(harness)];
    const retention = { result: HOUR, tombstone: DAY };
    await full.finish((await full.start()).record.token, { retention, result: resultOf(2000) });
    await compact.finish((await compact.start()).record.token, {
      retention: { ...retention, compact: true },
      result: resultOf(500),
    });
    await unfinished.start();
    const size = (await rowOf(compact)).data.length;
    expect((await rowOf(full)).body).not.toBeNull();
    await harness.advance(HOUR);
    await expect
      .poll(async () => [(await rowOf(full)).body, (await rowOf(compact)).data.length < size - 500], POLL)
      .toEqual([null, true]);
    expect([(await full.begin()).kind, (await compact.begin()).kind]).toEqual(["replay", "replay"]);
    await harness.advance(DAY);
    await expect.poll(async () => [await rowOf(full), await rowOf(compact)], POLL).toEqual([undefined, undefined]);
    await harness.advance(RETENTION.unfinished);
    await expect.poll(() => rowOf(unfinished), POLL).toBeUndefined();
    expect(stores.reduce((sum, store) => sum + (store.status().shards[0]?.removed?.expired ?? 0), 0)).toBeGreaterThan(
      2,
    );
  });
});

describe("a damaged record", () => {
  it("fails only its own calls, and can be forgotten", async () => {
    const [damaged, intact] = [subjectOf(harness), subjectOf(harness)];
    await damaged.start();
    await harness.admin.query("UPDATE onceward.records SET rev = 1, data = 'x' WHERE id = $1", [
      idBytes(locationOf(damaged.at).id),
    ]);
    expect(await Promise.allSettled([damaged.begin(), intact.begin()])).toMatchObject([
      { reason: { code: "STORE_DAMAGED" } },
      { value: { kind: "started" } },
    ]);
    expect([(await damaged.forget()).kind, (await damaged.begin()).kind]).toEqual(["forgotten", "started"]);
  });
});

it("the clock's estimate follows a database clock that steps in either direction", () => {
  const clock = new DatabaseClock();
  for (const timeUs of [5e15, 4e15, 6e15]) {
    clock.sample(timeUs, performance.now());
    expect(clock.nowUs() / timeUs).toBeCloseTo(1, 5);
  }
});
