import { expect, it, onTestFinished } from "vitest";
import { type Entry, streamIdOf } from "../../../src/domain/inbox/entry.ts";
import type { Claim, EntryResult } from "../../../src/store/inbox-port.ts";
import { playRandomCalls, SEED } from "../../conformance/inbox/random.cases.ts";
import { inboxConformance } from "../../conformance/inbox/suite.ts";
import { type InboxHarness, openEmbeddedInbox } from "../../support/inbox-harness.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { openPostgresInbox } from "../../support/postgres-harness.ts";
import { POLL } from "./lab.ts";

inboxConformance("PostgreSQL, behind PgBouncer,", () => openPostgresInbox({ isPooled: true }));

async function compare(play: (harness: InboxHarness) => Promise<unknown>): Promise<void> {
  const harnesses = await Promise.all([openEmbeddedInbox(), openPostgresInbox()]);
  onTestFinished(async () => void (await Promise.all(harnesses.map(({ close }) => close()))));
  const [embedded, postgres] = await Promise.all(harnesses.map(play));
  expect(postgres).toEqual(embedded);
}

it("accepts and claims events of one source while another source is locked", async () => {
  const { inbox, admin, close } = await openPostgresInbox();
  onTestFinished(close);
  const [blocked, free] = [new TestQueue(inbox), new TestQueue(inbox)];
  await blocked.add("first");
  await admin.query("BEGIN; SELECT FROM onceward.sources FOR UPDATE");
  const waiting = blocked.add("second");
  const waiters = async () => (await admin.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount;
  await expect.poll(waiters, POLL).toBe(1);
  expect([await free.add("other"), await free.claim(), await waiters()]).toEqual(["accepted", ["other"], 1]);
  await admin.query("COMMIT");
  expect(await waiting).toBe("accepted");
});

it("treats an event id with SQL in it as text", async () => {
  const { inbox, close } = await openPostgresInbox();
  onTestFinished(close);
  const queue = new TestQueue(inbox);
  const ids = ["']::text[]) w; DROP TABLE onceward.heads; --", "\\'", "\0", "$1", ""];
  const [added, ...erased] = await Promise.all([queue.add("kept"), ...ids.map((id) => inbox.erase(queue, id))]);
  expect([added, erased, await queue.claim()]).toEqual(["accepted", ids.map(() => "missing"), ["kept"]]);
});

it(`gives the embedded inbox's outcomes for random calls (seed ${SEED + 2})`, () =>
  compare((harness) => playRandomCalls(harness, SEED + 2)));

it(`decides a batch of calls on a part of a long queue as on all of it (seed ${SEED})`, () =>
  compare(async ({ inbox, advance }) => {
    let state = SEED;
    const below = (end: number) => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return Math.floor((state / 2 ** 32) * end);
    };
    const queue = new TestQueue(inbox, { namespace: "long" });
    const kinds = ["done", "done", "later", "parked", "parked", "dead", "wake", "hurry", "promote"] as const;
    let claims: Claim[] = [];
    const add = (n: number) => {
      const place = n % 5 === 0 ? {} : { stream: `s${n % 7}`, sequence: (n * 7919) % 500 };
      return queue.add(`e${n}`, { ...place, order: "newer", limits: { backlogEntries: 450 } });
    };
    const step = async () => {
      const results = claims.slice(-12).flatMap(({ entry, claim }): EntryResult[] => {
        return below(3) === 0
          ? [{ kind: kinds[below(kinds.length)] ?? "done", entry, claim, delayMs: below(300) } as EntryResult]
          : [];
      });
      return inbox.step(queue, { results, count: below(4), probe: below(6) === 0, retriesFirst: below(3) === 0 });
    };
    const outcomes: unknown[] = await Promise.all(Array.from({ length: 400 }, (_, n) => add(n)));
    for (let round = 0; round < 150; round++) {
      // The first call writes, so the later ones of this turn join its batch.
      const batch = await Promise.all([add(below(900)), step(), step(), add(below(900)), step()]);
      const steps = batch.filter((outcome) => typeof outcome !== "string");
      claims = [...claims, ...steps.flatMap((outcome) => outcome.claims)].slice(-12);
      const name = (entry: Entry) => streamIdOf(entry).slice(0, 4) + entry.slice(32, 60);
      outcomes.push(
        batch.map((one) => (typeof one === "string" ? one : [one.applied, one.claims.map(({ entry }) => name(entry))])),
      );
      await advance(2 + below(200));
    }
    const [{ waiting, parked, dead } = {} as never] = (await queue.status())?.queues ?? [];
    expect(Math.min(waiting, dead)).toBeGreaterThan(0);
    return [outcomes, waiting, parked, dead];
  }));
