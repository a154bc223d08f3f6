import { describe, expect, it } from "vitest";
import type { Request } from "../system/check.ts";
import { type Charge, type Evidence, findShortfalls, judge, type Tally } from "./verdict.ts";

const at = (ms: number) => new Date(ms).toISOString();
const WINDOW = { beganAt: at(100), noticedAt: at(200) };
const NOTHING: Evidence = {
  ...{ requests: [], ledger: [], listed: new Map(), gapWindows: [WINDOW] },
  ...{ charges: [], unknown: [], decisions: [], audit: [] },
};
const kindsOf = (evidence: Partial<Evidence>) => judge({ ...NOTHING, ...evidence }).map((line) => line.split(":")[0]);

describe("the ledger", () => {
  const payment: Request = { path: "guard", key: "a", sentAt: 90, receipts: [1, 2], failures: 0, isUnknown: false };

  it.for<[string, Partial<Request>, rowTimes: number[], Partial<Evidence>, violations: string[]]>([
    ["one row", { receipts: [1, 1] }, [95], {}, []],
    ["a duplicate whose first run was in a gap window", {}, [150, 300], {}, []],
    ["a duplicate whose first run began in the window", { sentAt: 199 }, [201, 300], {}, []],
    ["a duplicate whose first run was before the window", {}, [95, 150], {}, ["duplicate"]],
    ["a duplicate whose first run was after the window", { sentAt: 201 }, [202, 300], {}, ["duplicate"]],
    ["a duplicate that was sent before the window and released long after", {}, [60_000, 61_000], {}, ["duplicate"]],
    ["a duplicate without a window", {}, [150, 300], { gapWindows: [] }, ["duplicate"]],
    ["a window without a start", {}, [150, 300], { gapWindows: [{ noticedAt: at(200) }] }, ["duplicate"]],
    ["a third run", {}, [150, 300, 400], {}, ["duplicate"]],
    ["a client's duplicate in a window", { path: "go" }, [150, 300], {}, ["duplicate"]],
    ["an excused duplicate with a foreign receipt", { receipts: [1, 7] }, [150, 300], {}, ["wrong receipt"]],
    ["an event of a window that stays lost", { path: "webhook", sentAt: 150, receipts: [undefined] }, [], {}, ["lost"]],
  ])("is judged with %s", ([, request, rowTimes, more, violations]) => {
    const ledger = rowTimes.map((ms, n) => ({ id: n + 1, key: "a", at: new Date(ms) }));
    expect(kindsOf({ requests: [{ ...payment, ...request }], ledger, ...more })).toEqual(violations);
  });
});

describe("a payment with one ledger row", () => {
  it.for<[Charge["status"][], firstAt: number, violations: string[]]>([
    [["failed", "succeeded"], 95, []],
    [["pending", "succeeded"], 95, ["charged again"]],
    [["pending", "succeeded"], 150, []],
  ])("is judged with the charges %j from %i ms", ([statuses, firstAt, violations]) => {
    const request: Request = { path: "guard", key: "a", sentAt: 90, receipts: [1], failures: 0, isUnknown: true };
    const charges = statuses.map((status, n) => ({ key: "a", status, at: new Date(n === 0 ? firstAt : 300) }));
    const ledger = [{ id: 1, key: "a", at: new Date(300) }];
    expect(kindsOf({ requests: [request], ledger, charges })).toEqual(violations);
  });
});

describe("a record that stays unknown", () => {
  it.for<[Charge["status"][], string[]]>([
    [["pending"], []],
    [["failed", "pending"], []],
    [["pending", "succeeded"], ["not reconciled"]],
    [["succeeded"], ["not reconciled"]],
    [["failed"], ["not reconciled"]],
    [[], ["not reconciled"]],
  ])("is judged with the rows %j", ([statuses, violations]) => {
    const charges = statuses.map((status) => ({ key: "a", status, at: new Date(0) }));
    expect(kindsOf({ charges, unknown: ["a"] })).toEqual(violations);
  });
});

describe("two decisions", () => {
  const decision = { action: "redrive", reason: "fixed", count: 1 };
  const entry = { action: "redrive", reason: "fixed", outcome: "done", credential: "on-call" };

  it("are audited with an entry for each", () => {
    expect(kindsOf({ decisions: [decision, decision], audit: [entry, { ...entry, reason: "fixed (row 7)" }] })).toEqual(
      [],
    );
  });

  it.for([{ outcome: "requested" }, { outcome: "failed" }, { reason: "" }, { action: "discard" }, { credential: "" }])(
    "are not audited if one entry has %j",
    (change) => {
      const audit = [entry, { ...entry, ...change }];
      expect(kindsOf({ decisions: [decision, decision], audit })).toEqual(["not audited"]);
    },
  );
});

describe("a procedure", () => {
  const acknowledged = { typescript: 1, python: 1, go: 1, java: 1, guard: 1, webhook: 1 };
  const counts = { "dead letters": 1 };
  const tally: Tally = { procedure: "outage", acknowledged, failed: 0, waiting: 1, unknown: 1, gapWindows: 0, counts };

  it.for<[Partial<Tally>, string[]]>([
    [{}, []],
    [{ acknowledged: { ...acknowledged, go: 0 } }, ["outage: no acknowledged go requests"]],
    [{ waiting: 0 }, ["outage: no waiting events"]],
    [{ unknown: 0 }, ["outage: no unknown outcomes"]],
    [{ counts: { "dead letters": 0 } }, ["outage: no dead letters"]],
  ])("with %j has the shortfalls %j", ([change, shortfalls]) => {
    expect(findShortfalls([{ ...tally, ...change }])).toEqual(shortfalls);
  });
});
