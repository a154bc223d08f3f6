import { expect, it, vi } from "vitest";
import {
  adviceOf,
  reservedWarning,
  retryWarnings,
  SEARCH_STOPPED,
  strandedWarning,
} from "../../src/reconcile/advice.ts";
import { RelatedSearch } from "../../src/reconcile/related.ts";
import { compare, unknown } from "../reconcile/compare.ts";

const at = (key: string, operation = "pay") => ({ namespace: "default", operation, stream: "", key });
const record = (key: string, parent?: string, state = "UNKNOWN") => ({
  address: at(key),
  parent: parent === undefined ? undefined : at(parent),
  state,
});
type Stored = ReturnType<typeof record>;

function searchIn(records: readonly Stored[], nextToken = (_token: string) => "") {
  const listRecords = vi.fn(async ({ parentKey, pageToken }: { parentKey: string; pageToken: string }) => ({
    records: records.filter(({ parent }) => parent?.key === parentKey),
    nextPageToken: nextToken(pageToken),
  }));
  const others = { findRecords: async () => ({ records }), listQueues: async () => ({ queues: [] }) };
  const search = new RelatedSearch({ listRecords, ...others });
  return { listRecords, search, advise: async (one: Stored) => adviceOf(one, await search.of(one)) };
}

it("reads 40 pages for all records together, and says in every state that it stopped", async () => {
  const { listRecords, advise } = searchIn([], (token) => `${token}+`);
  for (const state of ["UNKNOWN", "SUCCEEDED", "RETRYABLE", "DEAD_LETTERED"]) {
    expect((await advise(record(state, undefined, state))).sentences[0]).toBe(SEARCH_STOPPED);
  }
  expect(listRecords).toHaveBeenCalledTimes(40);
});

it("offers nothing for a record that is not held if its inner call may have been missed", async () => {
  const outer = { ...record("a"), hold: "NOT_HELD" };
  expect(await searchIn([], (token) => `${token}+`).advise(outer)).toEqual({
    sentences: [expect.stringMatching(/decide those first.*--part NAME/), expect.stringContaining("is not held")],
    offers: [],
  });
});

it("reports a failed search instead of failing the command", async () => {
  const { listRecords, search } = searchIn([]);
  listRecords.mockRejectedValue(new Error("unavailable"));
  expect(strandedWarning(await search.of(record("a")))).toBe(SEARCH_STOPPED);
});

it("does not search for a key that is too long for a parent", async () => {
  const { listRecords, search } = searchIn([]);
  const longest = "é".repeat(256);
  for (const key of [longest, `${longest}k`]) await search.innerOf([], at(key));
  expect(listRecords.mock.calls).toMatchObject([[{ parentKey: longest }]]);
});

/** Serves the records in three pages. */
function searchPages(records: readonly Stored[]) {
  let calls = 0;
  const listRecords = async (request: { parentKey: string; moreParentKeys: string[]; pageToken: string }) => {
    calls++;
    const keys = [request.parentKey, ...request.moreParentKeys];
    const page = Number(request.pageToken);
    return {
      records: records.filter(({ parent }, n) => n % 3 === page && keys.includes(parent?.key ?? "")),
      nextPageToken: page < 2 ? String(page + 1) : "",
    };
  };
  const others = { findRecords: async () => ({ records }), listQueues: async () => ({ queues: [] }) };
  return { search: new RelatedSearch({ listRecords, ...others }), calls: () => calls };
}

const FAMILY = ["b", "c", "d"].flatMap((key) => [record(key, "a"), record(`${key}1`, key)]);

it("scans once per level of inner calls", async () => {
  const { search, calls } = searchPages(FAMILY);
  const { inner, isIncomplete } = await search.innerOf([record("a")]);
  expect([inner.map(({ address }) => address.key).sort(), isIncomplete]).toEqual(["b b1 c c1 d d1".split(" "), false]);
  expect(calls()).toBe(9);
});

it("asks for no more parents at once than a sidecar accepts", async () => {
  const children = Array.from({ length: 1500 }, (_, n) => record(String(n), "a"));
  const { search, calls } = searchPages([...children, record("leaf", "1499")]);
  expect([(await search.innerOf([record("a")])).inner.length, calls()]).toEqual([1501, 12]);
});

it("ends on links that form a cycle", async () => {
  const [a, b] = [record("a", "b"), record("b", "a")];
  expect(await searchIn([a, b]).search.of(a)).toMatchObject({ inner: [b], isIncomplete: false });
});

it("leaves out the inner calls of another operation or stream with the same key", async () => {
  const others = [at("a", "refund"), { ...at("a"), stream: "s" }].map((parent) => ({ ...record("b"), parent }));
  expect((await searchIn(others).search.of(record("a"))).inner).toEqual([]);
});

it.each(["UNKNOWN", "RETRYABLE"])("offers no retry for a %s call two levels below a finished record", async (state) => {
  const [middle, leaf] = [record("b", "a"), record("c", "b", state)];
  const { advise } = searchIn([record("a", undefined, "SUCCEEDED"), middle, leaf]);
  expect([(await advise(middle)).offers, (await advise(leaf)).offers]).toEqual([[], ["SUCCEEDED", "FAILED"]]);
});

it("has the stream of a retryable event checked if an inner call waits for its retry", async () => {
  const address = { ...at("a"), stream: "s" };
  const { advise } = searchIn([{ ...record("b", "a", "RETRYABLE"), parent: address }]);
  expect((await advise({ ...record("a", undefined, "RETRYABLE"), address })).sentences[0]).toContain("its stream");
});

it("offers nothing while an inner call is running", async () => {
  const advice = await searchIn([record("b", "a", "IN_PROGRESS")]).advise(record("a"));
  expect(advice).toEqual({ sentences: [expect.stringContaining("still running")], offers: [] });
});

it("does not warn of a reservation that Skip has revoked", () => {
  expect(reservedWarning({ reservation: { sequence: "2", revoked: true } })).toBeUndefined();
});

it.each([
  ["UNKNOWN", { state: "DEAD_LETTERED" }, /^Do not resolve this record yet/],
  ["UNKNOWN", { hold: "NOT_HELD" }, /^An inner call is unfinished, and only a retry/],
  ["SUCCEEDED", { hold: "HELD" }, /no retry of this record will run it/],
  ["IN_PROGRESS", { hold: "HELD" }, /^$/],
])("advises on a record in state %s whose inner call has %o", async (state, inner, expected) => {
  const { sentences } = await searchIn([{ ...record("b", "a"), ...inner }]).advise(record("a", undefined, state));
  expect(sentences.join()).toMatch(expected);
});

it.each([
  ["RETRY", "can repeat the effect"],
  ["FORGET", "can repeat the effect"],
  ["SUCCEEDED", "stops that retry"],
  ["FAILED", "stops that retry"],
])("names the risk of %s for a record that is not held", (kind, risk) => {
  expect(retryWarnings({ notHeld: 1, innerCalls: 0 }, kind, "")).toEqual([expect.stringContaining(risk)]);
});

it("--only-held decides nothing if the sidecar does not report holds", async () => {
  const records = [unknown("old"), { ...unknown("held"), hold: "HELD" }];
  expect(await compare(records, "key\nold\nheld\n", { onlyHeld: true })).toMatchObject({
    found: ["held"],
    undecided: ["old"],
  });
});
