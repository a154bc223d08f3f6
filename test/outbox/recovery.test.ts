import { expect, it } from "vitest";
import { epochMs } from "../../src/base/units.ts";
import { Recovery } from "../../src/service/outbox/recovery.ts";
import type { OutboxRow, Verdict } from "../../src/store/outbox-port.ts";
import type { ShardStatus } from "../../src/store/port.ts";

const KEEP: Verdict = { kind: "keep", pending: ["a"] };
const RESTORE: Verdict = { kind: "restore", pending: ["a"] };
const REJECT: Verdict = { kind: "reject", pending: ["a"], error: "too old" };
const row = (id: string, isMarked = false) => ({ id, isMarked }) as OutboxRow;
const GAPS = [{ shard: "main", from: epochMs(0), to: epochMs(1) }];
const status = (state: string, gaps: typeof GAPS = []) => ({ shards: [{ state } as ShardStatus], gaps });

function open(sampled = ["orders"]) {
  const calls: string[] = [];
  const table = {
    isBusy: false,
    sample: async (_: string, kind: string) => (calls.push(kind) ? [row("1")] : []),
    markAll: async () => (calls.push("mark") && table.isBusy ? undefined : 7),
  };
  const store = { now: status("serving"), status: () => store.now };
  const recovery = new Recovery(table, store, sampled);
  recovery.noteStore();
  return { recovery, calls, table, store, probe: (verdict = KEEP) => recovery.probe("orders", async () => verdict) };
}

it("checks the newest rows at startup, after an outage and after a gap window, and otherwise one row", async () => {
  const { recovery, calls, store, probe } = open();
  const up = status("serving");
  for (const statuses of [[up], [up], [status("unavailable"), up], [status("serving", GAPS)]]) {
    for (store.now of statuses) recovery.noteStore();
    expect(await probe()).toBeUndefined();
  }
  expect([calls, recovery.unsettled.size]).toEqual([["newest", "any", "newest", "newest"], 0]);
});

it("checks the newest rows if the store reports its gap only during the check of one row", async () => {
  const { recovery, calls, store, probe } = open();
  await probe();
  const held = await recovery.probe("orders", async () => {
    store.now = status("serving", GAPS);
    return calls.at(-1) === "newest" ? RESTORE : KEEP;
  });
  expect([held?.changed, calls]).toEqual([7, ["newest", "any", "newest", "mark"]]);
});

it("relays nothing while the sample cannot be checked, and then checks the newest rows", async () => {
  const { recovery, calls, probe } = open();
  await probe();
  const held = await recovery.probe("orders", () => Promise.reject(new Error("down")));
  expect([held, [...recovery.unsettled]]).toEqual([{ changed: 0, obstacle: "down" }, ["orders"]]);
  expect([await probe(), calls]).toEqual([undefined, ["newest", "any", "newest"]]);
});

it.for([RESTORE, REJECT])("remembers a sample's $kind until no other sidecar has the topic", async (verdict) => {
  const { recovery, calls, table, probe } = open();
  table.isBusy = true;
  expect([await probe(verdict), [...recovery.unsettled]]).toEqual([{ changed: 0, obstacle: "" }, ["orders"]]);
  table.isBusy = false;
  expect([await probe(), await probe()]).toEqual([{ changed: 7, obstacle: "" }, undefined]);
  expect(calls).toEqual(["newest", "mark", "mark", "any"]);
});

it("restores only marked rows, and marks the topic for any other lost row", async () => {
  const { recovery, calls, probe } = open([]);
  const check = async (...rows: OutboxRow[]) => {
    const { verdicts } = await recovery.check("orders", rows, async ({ id }) => (id === "stored" ? KEEP : RESTORE));
    await probe();
    return [...verdicts.keys()];
  };
  expect([await check(row("marked", true), row("stored")), calls]).toEqual([["marked", "stored"], []]);
  expect([await check(row("lost"), row("stored")), calls]).toEqual([["stored"], ["mark"]]);
});
