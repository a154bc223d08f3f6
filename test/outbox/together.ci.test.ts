/** On PostgreSQL, a stream's rows are added in one commit. That must equal adding them one at a time. */
import { beforeAll, describe, expect, it, type TestContext, vi } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import { CHUNK_BYTES } from "../../src/domain/inbox/event.ts";
import { publishLine, TOGETHER_BYTES_MAX } from "../../src/service/outbox/publish.ts";
import type { OutboxRow, Verdict } from "../../src/store/outbox-port.ts";
import { eventually, openLab, openReceiver } from "../proxy/inbox/lab.ts";
import { usePostgres } from "./lab.ts";

const server = usePostgres();
const KEYS = ["1", "2", "3", "4", "5"];
/** Each path has a store, in which each test has a namespace. */
const databases = { serial: "", together: "" };

beforeAll(async () => {
  databases.serial = await server().newDatabase();
  databases.together = await server().newDatabase();
});

const namespaceOf = ({ task }: TestContext) => `shop-${task.id.split("_").slice(1).join("-")}`;

type Row = Partial<OutboxRow>;
const plain = (key: string): Row => ({ key, body: key });

interface Case {
  /** Replaces fields of the row at the place under test. */
  readonly row?: Row;
  /** Rows that are relayed beforehand. */
  readonly earlier?: readonly Row[];
  /** The earlier rows are delivered first, so their records decide. */
  readonly isDelivered?: boolean;
  /** The topic's limits, for the index of the place under test. */
  readonly inbox?: (place: number) => object;
  readonly fault?: "deadline" | "read";
  /** The error of the row's verdict, or of the whole line if it stops at that row. */
  readonly rejects?: string;
  readonly stops?: string;
}

const LARGE = "x".repeat(20_000);
const CASES: Record<string, Case> = {
  "an ordinary row": {},
  "a duplicate": { row: plain("k"), earlier: [plain("k")] },
  "a reused key": { row: { key: "k" }, earlier: [plain("k")], rejects: "another body" },
  "a delivered event's key": { row: { key: "k" }, earlier: [plain("k")], isDelivered: true, rejects: "another body" },
  "an invalid row": { row: { sequence: "1" }, rejects: "is not used" },
  "a row that never fits": { row: { body: LARGE }, inbox: () => ({ backlog_bytes: "16KiB" }), rejects: "too large" },
  "a row that is too large to share a commit": { row: { body: "x".repeat(TOGETHER_BYTES_MAX) } },
  "a row of two chunks": { row: { body: "x".repeat(CHUNK_BYTES + 1) } },
  "a full inbox": { earlier: [plain("k")], inbox: (place) => ({ backlog_entries: place + 1 }), stops: "would exceed" },
  "an inbox that has room only for the later rows": {
    row: { body: "x".repeat(58_000) },
    earlier: [{ key: "k", body: "x".repeat(8000) }],
    inbox: () => ({ backlog_bytes: "64KiB" }),
    stops: "would exceed",
  },
  "a record that cannot be read": { fault: "read", stops: "no response" },
  "the deadline": { fault: "deadline", stops: "" },
};

/** A sidecar that delivers nothing until `dispatch`. */
async function openRelay(context: TestContext, isSerial: boolean, limits: object = {}, targets = ["a"]) {
  const database = isSerial ? databases.serial : databases.together;
  const namespace = namespaceOf(context);
  const target = await openReceiver(context);
  const lab = await openLab(context, server().url(database), {
    isPaused: true,
    file: { topics: [{ name: "orders", namespace, targets, inbox: limits }] },
    targets: Object.fromEntries(targets.map((name) => [name, { url: target.url, sign: "none" }])),
  });
  const { deps } = lab;
  const inbox = await lab.inbox();
  if (isSerial) Object.assign(inbox, { addInOrder: undefined });
  const topic = deps.inbox.source("orders") ?? expect.unreachable();
  const counts = { relayed: 0, duplicate: 0, restored: 0, rejected: 0 };
  const publish = async (
    rows: readonly Row[],
    { hasEnded = () => false, isLate = hasEnded, share = 1 }: BatchParts = {},
  ) => {
    const verdicts = new Map<string, Verdict>();
    const common = { stream: "s", sequence: null, contentType: "text/plain", traceparent: "", pending: null };
    const line = rows.map((row, n) => ({ ...common, id: String(n), ...row }) as OutboxRow);
    const error = await publishLine({ deps, topic, counts }, line, { verdicts, isLate, hasEnded }, share).then(
      () => "",
      String,
    );
    return { verdicts: [...verdicts.values()], error };
  };
  const stored = async () => (await inbox.events(topic, { limit: 100, cursor: "" })).items;
  const drained = () =>
    eventually(async () => expect((await inbox.sources(namespace))[0]?.backlogEntries ?? 0).toBe(0));
  return { lab, inbox, target, database, counts, publish, stored, drained };
}

interface BatchParts {
  readonly share?: number;
  readonly hasEnded?: () => boolean;
  readonly isLate?: () => boolean;
}

async function relay(context: TestContext, given: Case, place: number, isSerial: boolean) {
  const { lab, target, counts, publish, stored, drained } = await openRelay(context, isSerial, given.inbox?.(place));
  await publish(given.earlier ?? []);
  if (given.isDelivered) await lab.dispatch().then(drained);
  const { store } = lab.deps;
  const get = store.get.bind(store);
  const reads = vi.spyOn(store, "get").mockImplementation(async (at) => {
    if (given.fault === "read" && at.key === KEYS[place]) throw new OncewardError("STORE_UNAVAILABLE", "no response");
    return get(at);
  });
  // The deadline is checked before each row is added, and once more before rows are sent together.
  let checksLeft = given.fault === "deadline" ? place + (isSerial ? 0 : 1) : Infinity;
  const times = { hasEnded: () => checksLeft-- <= 0, isLate: () => checksLeft < 0 };
  const rows = KEYS.map((key, n) => ({ ...plain(key), ...(n === place && given.row) }));
  const outcome = await publish(rows, times);
  reads.mockRestore();
  const events = (await stored()).map(({ details, position, digest }) => [details.key, position.arrival, digest]);
  if (!given.isDelivered) await lab.dispatch();
  await drained();
  const delivered = target.received.map(({ body }) => String(body));
  const { events: counted } = lab.deps.inboxCounters.source("orders");
  await lab.stop();
  return { ...outcome, rows, counts, counted, events, delivered };
}

describe.for([0, 2, 4])("at index %i of five rows", (place) => {
  it.for(Object.entries(CASES))("%s has the same result on both paths", async ([, given], context) => {
    const together = await relay(context, given, place, false);
    expect(together).toEqual(await relay(context, given, place, true));
    const { rows, verdicts, error, delivered } = together;
    const decided = given.stops === undefined ? rows : rows.slice(0, place);
    const isRejected = (n: number) => n === place && given.rejects !== undefined;
    const rejection = { kind: "reject", pending: null, error: expect.stringContaining(given.rejects ?? "") };
    const keep = { kind: "keep", pending: [`${namespaceOf(context)}/orders/a`] };
    expect(verdicts).toEqual(decided.map((_, n) => (isRejected(n) ? rejection : keep)));
    expect(error).toEqual(given.stops ? expect.stringContaining(given.stops) : "");
    const sent = [...(given.earlier ?? []), ...decided.filter((_, n) => !isRejected(n))];
    expect(delivered).toEqual([...new Set(sent.map(({ body }) => body))]);
  });
});

it.for([false, true])("finds a key twice in the same rows (serial: %s)", async (isSerial, context) => {
  const { publish, stored, counts } = await openRelay(context, isSerial);
  const { verdicts } = await publish([plain("1"), plain("1"), { key: "1", body: "other" }, plain("2")]);
  expect(verdicts.map(({ kind }) => kind)).toEqual(["keep", "keep", "reject", "keep"]);
  expect([counts.relayed, counts.duplicate, (await stored()).map(({ details }) => details.key)]).toEqual([
    2,
    1,
    ["1", "2"],
  ]);
});

it.for([
  [false, 5],
  [true, 1],
] as const)("finishes its first commit in a late batch (serial: %s)", async ([isSerial, rows], context) => {
  const { publish, stored } = await openRelay(context, isSerial);
  const { verdicts } = await publish(KEYS.map(plain), { isLate: () => true });
  expect([verdicts.length, (await stored()).length]).toEqual([rows, rows]);
});

it("adds nothing if the batch ends while the source is locked by another transaction", async (context) => {
  const { database, publish, stored } = await openRelay(context, false);
  await publish([plain("first")]);
  const other = await server().connect(database);
  context.onTestFinished(() => other.end());
  await other.query("BEGIN; SELECT FROM onceward.sources FOR UPDATE");
  let hasEnded = false;
  const publishing = publish(KEYS.map(plain), { hasEnded: () => hasEnded });
  await eventually(async () => expect(await server().sql("SELECT FROM pg_locks WHERE NOT granted")).not.toEqual([]));
  hasEnded = true;
  await other.query("COMMIT");
  expect([await publishing, (await stored()).length]).toEqual([{ verdicts: [], error: "" }, 1]);
});

it.for([
  ["small rows", {}, 1, "x", 59],
  ["large rows, in bytes", {}, 1, "é".repeat(10_000), 3],
  ["a tenth of the batch", {}, 0.1, "x", 5],
  ["a quarter of backlog_entries", { backlog_entries: 40 }, 1, "x", 11],
  ["a quarter of backlog_bytes", { backlog_bytes: "64KiB" }, 1, "x".repeat(5000), 3],
] as const)("limits one commit: %s", async ([, limits, share, body, count], context) => {
  const { publish } = await openRelay(context, false, limits);
  const rows = Array.from({ length: 100 }, (_, n) => ({ key: String(n), body: body.padEnd(80) }));
  expect((await publish(rows, { share, isLate: () => true })).verdicts).toHaveLength(count);
});

it("adds one row at a time once the store has stopped early", async (context) => {
  const { inbox, publish } = await openRelay(context, false, { backlog_entries: 6 });
  const together = vi.spyOn(inbox, "addInOrder");
  expect((await publish(KEYS.map(plain))).verdicts).toHaveLength(5);
  expect(together).toHaveBeenCalledOnce();
});

it("wakes the dispatcher, and queues each row for its own targets", async (context) => {
  const { lab, inbox, publish } = await openRelay(context, false, {}, ["a", "b"]);
  const namespace = namespaceOf(context);
  const only = (target: string, key: string) => ({ ...plain(key), pending: [`${namespace}/orders/${target}`] });
  await publish([only("b", "1")]);
  const nudge = vi.spyOn(lab.deps.inbox, "nudge");
  await publish([only("a", "2"), only("b", "3")]);
  expect(nudge).toHaveBeenCalled();
  const { claims } = await inbox.step({ namespace, source: "orders", target: "b" }, { results: [], count: 5 });
  expect(claims.map(({ head }) => head?.details.key)).toEqual(["1"]);
});
