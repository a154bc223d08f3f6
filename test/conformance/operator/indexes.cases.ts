import { describe, expect, it } from "vitest";
import { epochMs } from "../../../src/base/units.ts";
import {
  type AuditedAction,
  type AuditWrite,
  auditWrite,
  parseAuditRow,
  readRowsOf,
  runRowsOf,
} from "../../../src/domain/operator/audit.ts";
import { readMerged } from "../../../src/store/indexes/merge.ts";
import type { IndexName } from "../../../src/store/indexes/port.ts";
import { freshNamespace, LEASE } from "../../support/commands.ts";
import { subjectOf } from "../../support/subject.ts";
import type { Harness } from "../harness.ts";

// An index is a sorted set of strings ("rows") that operator commands read, such as the audit log. Bulk actions list
// records first and change them later, so each change carries conditions that detect a record that has changed in
// between.

/** The indexes for operators. */
export function indexCases(on: () => Harness): void {
  describe("an index", () => rows(on));
  describe("the audit index", () => auditRows(on));
}

/** The conditions that bulk actions rely on. */
export function conditionCases(on: () => Harness): void {
  describe("a conditional action on a record that an operator listed earlier", () => conditions(on));
}

function rows(on: () => Harness): void {
  const fresh = (): IndexName => `blocked:${freshNamespace()}`;
  /** The new row replaces the rows that start with the same character. */
  const add = (name: IndexName, row: string, same = row, rowsMax = 3) =>
    on().store.indexes.add(name, 0, { row, replaces: row.slice(0, 1), same, rowsMax });

  it("returns rows sorted by their bytes, within the given bounds, forward or in reverse", async () => {
    const [name, { indexes }] = [fresh(), on().store];
    for (const row of ["é😀", "b\0x", "a"]) await add(name, row);
    await add(`${name}x`, "c");
    expect(await indexes.read(name, 0, { limit: 9 })).toEqual(["a", "b\0x", "é😀"]);
    expect(await indexes.read(name, 0, { after: "a", limit: 1 })).toEqual(["b\0x"]);
    expect(await indexes.read(name, 0, { before: "é😀", reverse: true, limit: 9 })).toEqual(["b\0x", "a"]);
  });

  it("replaces the rows that start with `replaces`, unless one of them starts with `same`", async () => {
    const name = fresh();
    await add(name, "a1 first", "a1");
    await add(name, "a1 second", "a1");
    await add(name, "b1", "b1");
    await add(name, "b2", "b2");
    expect(await on().store.indexes.read(name, 0, { limit: 9 })).toEqual(["a1 first", "b2"]);
  });

  it("rejects a new row when the index is full, and has room again after a removal", async () => {
    const name = fresh();
    const added = await Promise.all(["a", "b", "c", "d"].map((row) => add(name, row)));
    expect(added).toEqual([true, true, true, false]);
    expect(await add(name, "a2")).toBe(true);
    await on().store.indexes.remove(name, 0, ["b", "missing"]);
    expect([await add(name, "d"), await add(name, "e")]).toEqual([true, false]);
  });
}

function row(namespace: string, n: number, more: Partial<AuditedAction> = {}): AuditWrite {
  const action = { namespace, action: "forget", outcome: "done", actor: "", credential: "", reason: `${n}` } as const;
  return auditWrite(n.toString(16).padStart(16, "0"), { ...action, ...more });
}

function auditRows(on: () => Harness): void {
  async function readAll(namespace: string, limit: number) {
    const entries = [];
    let cursor = "";
    do {
      const page = await readMerged(on().store.indexes, [`audit:${namespace}`], { cursor, reverse: true, limit });
      entries.push(...page.rows.map((one) => parseAuditRow(one.row)));
      cursor = page.next;
    } while (cursor !== "");
    return entries;
  }

  it("records the store's time in each row", async () => {
    const namespace = freshNamespace();
    await on().store.indexes.audit(0, row(namespace, 1));
    expect(await readAll(namespace, 10)).toMatchObject([{ at: Math.floor(on().nowUs() / 1000), reason: "1" }]);
  });

  it.each([7, 60, 200])("merges unevenly filled shards in pages of %i, the newest first", async (limit) => {
    const [namespace, { indexes }] = [freshNamespace(), on().store];
    const numbers = Array.from({ length: 120 }, (_, n) => n);
    await Promise.all(numbers.map((n) => indexes.audit(n % 5 === 0 ? n % indexes.parts : 0, row(namespace, n))));
    expect((await readAll(namespace, limit)).map((entry) => Number(entry?.reason))).toEqual(numbers.reverse());
  });

  it("drops a shard's oldest rows when the shard exceeds its share of the row limit", async () => {
    const [namespace, { indexes }] = [freshNamespace(), on().store];
    for (let n = 0; n < 6; n++) await indexes.audit(0, { ...row(namespace, n), rowsMax: 3 * indexes.parts });
    const reasons = async () => (await readAll(namespace, 10)).map((entry) => entry?.reason);
    await expect.poll(reasons, { timeout: 30_000 }).toEqual(["5", "4", "3"]);
  });

  it.each([
    [{ runId: "r" }, runRowsOf],
    [{ action: "read_result" }, readRowsOf],
    [{ action: "read_event" }, readRowsOf],
  ] as const)("stores rows with %j separately, so they never displace other actions", async (more, logOf) => {
    const [namespace, { indexes }] = [freshNamespace(), on().store];
    const rowsMax = 3 * indexes.parts;
    await indexes.audit(0, { ...row(namespace, 0), rowsMax });
    for (let n = 1; n < 7; n++) await indexes.audit(0, { ...row(namespace, n, more), rowsMax });
    const reasons = async (log: string) => (await readAll(log, 10)).map((entry) => entry?.reason);
    await expect.poll(() => reasons(logOf(namespace)), { timeout: 30_000 }).toEqual(["6", "5", "4"]);
    expect(await reasons(namespace)).toEqual(["0"]);
  });
}

function conditions(on: () => Harness): void {
  it("does not forget an attempt that has since renewed its lapsed lease, if unlessLive is set", async () => {
    const one = subjectOf(on());
    const { token } = (await one.start()).record;
    await on().advance(LEASE);
    await one.renew(token);
    expect(await one.forget({ token, unlessLive: true })).toMatchObject({ kind: "fenced" });
    await on().advance(LEASE);
    expect(await one.forget({ token, unlessLive: true })).toEqual({ kind: "forgotten" });
  });

  it.each([
    { reportWasLive: false, afterMs: 0, rows: 1 },
    { reportWasLive: false, afterMs: LEASE, rows: 1 },
    { reportWasLive: true, afterMs: 0, rows: 1 },
    { reportWasLive: true, afterMs: LEASE, rows: 0 },
  ])("audits a Forget, unless it reports that no attempt was live: %j", async ({ reportWasLive, afterMs, rows }) => {
    const namespace = freshNamespace();
    const one = subjectOf(on(), { namespace });
    await one.start();
    await on().advance(afterMs);
    await one.forget({ reportWasLive, audit: row(namespace, 1) });
    const page = await readMerged(on().store.indexes, [`audit:${namespace}`], { cursor: "", reverse: true, limit: 9 });
    expect(page.rows).toHaveLength(rows);
  });

  it.each(["resolve", "forget"] as const)("%s is rejected if the record has changed since", async (action) => {
    const one = subjectOf(on());
    const { token, updatedAt } = (await one.start()).record;
    await on().advance(LEASE);
    const { record } = await one.fail(token);
    expect(await one[action]({ token, seenUpdatedAt: updatedAt })).toMatchObject({ kind: "fenced" });
    expect(await one.state()).toBe("retryable");
    const { kind } = await one[action]({ token, seenUpdatedAt: epochMs(record.updatedAt) });
    expect(kind).toBe(action === "resolve" ? "resolved" : "forgotten");
  });
}
