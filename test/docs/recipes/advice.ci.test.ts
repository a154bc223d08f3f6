/** Follows the advice that the manual gives in prose, with the recipes that it refers to. */
import { DatabaseSync } from "node:sqlite";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Fatal, type Onceward, openOnceward, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { MINUTE } from "../../support/commands.ts";
import { startDatabase } from "../../support/database.ts";
import { openSql, withValues } from "../../support/sql.ts";
import { openWire, type Wire } from "../../support/wire.ts";
import { linesOf, page, statementsOf } from "../followed.ts";
import { BLOCKS, evaluate, recipeOf } from "./blocks.ts";
import { FENCES_TABLE } from "./statements.ts";

let wire: Wire;
let onceward: Onceward;
let database: DatabaseSync;
beforeEach(async () => {
  wire = await openWire();
  onceward = openOnceward({ address: wire.address, timeoutMs: MINUTE });
  database = new DatabaseSync(":memory:");
  database.exec(`${SCHEMA}; CREATE TABLE effects (name TEXT)`);
});
afterEach(async () => {
  onceward.close();
  database.close();
  await wire.stop();
  await wire.close();
});

const effects = () =>
  database
    .prepare("SELECT name FROM effects")
    .all()
    .map(({ name }) => name);

/** Writes a row with an effect row, and resolves to "ran" or the outcome of `NotRun`. */
function write(key: string, name: string, options: object = {}, operation = "ship"): Promise<string> {
  const insert = () => void database.prepare("INSERT INTO effects VALUES (?)").run(name);
  return onceward
    .once(operation, key, (attempt) => attempt.inTx(database, insert), { repeatable: true, ...options })
    .then(
      () => "ran",
      (error) => error.outcome,
    );
}

function at(stream: string, sequence: number, more: object = {}) {
  return { stream, ordering: { mode: "strictNext", sequence: BigInt(sequence), ...more } };
}

describe("switching keys", () => {
  it.each([
    ["a date", new Date("2027-02-28")],
    ["a string", "2027-02-28T00:00:00Z"],
    ["in milliseconds", Date.parse("2027-02-28")],
  ])("keeps an earlier payment's key if its creation time is %s", async (_, createdAt) => {
    type Payment = { id: string; order: string };
    const payWithOldKey = ({ id, order }: Payment) => write(order, id);
    const payWithNewKey = ({ id }: Payment) => write(id, id);
    const code = BLOCKS.find(({ anchor }) => anchor === "by-creation-time")?.code ?? "";
    const pay = evaluate(code, "pay", { payWithOldKey, payWithNewKey });
    await payWithOldKey({ id: "payment-1", order: "order-17" });
    await pay({ id: "payment-1", order: "order-17", createdAt });
    await pay({ id: "payment-2", order: "order-17", createdAt: new Date("2027-03-01") });
    expect(effects()).toEqual(["payment-1", "payment-2"]);
  });

  it.each([undefined, null, 1_803_900_000, "1803900000", 1_803_900_000_000_000])(
    "rejects the creation time %j",
    (createdAt) => {
      const pay = evaluate(BLOCKS.find(({ anchor }) => anchor === "by-creation-time")?.code ?? "", "pay", {});
      expect(() => pay({ createdAt })).toThrow("createdAt must be a date");
    },
  );

  it("runs a payment that has an earlier order's number only under a new operation", async () => {
    await write("17", "order 17", {}, "charge");
    expect(await write("17", "payment 17, lost", { fingerprint: { cents: 5 } }, "charge")).toBe("ran");
    await write("17", "payment 17", { fingerprint: { cents: 5 } }, "charge-payment");
    expect(effects()).toEqual(["order 17", "payment 17"]);
  });

  it("holds a crashed attempt's key after `repeatable` is added or removed", async () => {
    for (const repeatable of [false, true]) {
      const key = `payment-${repeatable}`;
      const timeOut = () => Promise.reject(new Error("timeout"));
      await expect(onceward.once("ship", key, timeOut, { repeatable })).rejects.toThrow("timeout");
      await wire.advance(MINUTE);
      expect(await write(key, "again", { repeatable: !repeatable })).toBe("unresolved");
    }
    expect(effects()).toEqual([]);
  });

  it("needs the old `enqueue` for a payment that the old code has booked", async () => {
    await write("payment-1", "booked", {}, "book");
    const enqueue = vi.fn();
    const book = evaluate(recipeOf("enqueue"), "book", { onceward: { once: onceward.once.bind(onceward), enqueue } });
    await book({ id: "payment-1", cents: 100 });
    expect(enqueue).not.toHaveBeenCalled();
  });

  it("replays a record and a row from before the fingerprint was added", async () => {
    await write("payment-1", "first");
    expect(await write("payment-1", "second", { fingerprint: { cents: 100 } })).toBe("ran");
    await onceward.admin.forget({ operation: "ship", key: "payment-1" });
    expect(await write("payment-1", "third", { fingerprint: { cents: 100 } })).toBe("ran");
    expect(effects()).toEqual(["first"]);
  });

  it("skips earlier events, and books late ones, if the ordering is removed and the stream stays", async () => {
    await write("event-2", "refund", at("payment-17", 2, { mode: "lastWriteWins" }));
    await write("event-2", "refund", { stream: "payment-17" });
    await write("event-1", "payment", { stream: "payment-17" });
    expect(effects()).toEqual(["refund", "payment"]);
  });

  it.each([
    ["added", {}],
    ["renamed", at("order-17", 1)],
  ])("skips earlier events in a stream that was %s and reset", async (_, before) => {
    await write("event-1", "packed", before);
    await onceward.sequences.reset({ stream: "ship/order-17" }, { to: 1n, reason: "a new name" });
    expect(await write("event-1", "packed", at("ship/order-17", 1))).toBe("stale");
    await write("event-2", "sent", at("ship/order-17", 2));
    expect(effects()).toEqual(["packed", "sent"]);
  });
});

it("a workflow whose shipment has failed charges again only under a new key", async () => {
  const charge = vi.fn(async () => ({}));
  const carrier = { ship: () => Promise.reject(new Fatal("no such address")) };
  const checkOut = evaluate(recipeOf("ask") + recipeOf("workflow"), "checkOut", {
    onceward,
    provider: { charge },
    carrier,
  });
  const start = (id: string) => checkOut({ id, card: "card-1", cents: 100, parcels: ["a"] });
  await expect(start("checkout-1")).rejects.toThrow(Fatal);
  await expect(start("checkout-1")).rejects.toMatchObject({ outcome: "failed" });
  expect(charge).toHaveBeenCalledTimes(1);
  await expect(start("checkout-2")).rejects.toThrow(Fatal);
  expect(charge).toHaveBeenCalledTimes(2);
});

describe("streams", () => {
  it("give each of two consumers every event, from number 0", async () => {
    for (const number of [0, 1]) {
      for (const consumer of ["invoice", "ship"]) {
        await write(
          `event-${number}`,
          `${consumer} ${number}`,
          at(`${consumer}/17`, number, { initial: 0n }),
          consumer,
        );
      }
    }
    expect(effects()).toEqual(["invoice 0", "ship 0", "invoice 1", "ship 1"]);
  });

  it("continue after a dropped event 0 once they are reset to 0", async () => {
    expect(await write("event-0", "packed", at("ship/17", 0, { initial: 1n }))).toBe("stale");
    const next = () => write("event-1", "sent", { ...at("ship/17", 1, { initial: 0n }), waitMs: 0 });
    expect(await next()).toBe("gap");
    await onceward.sequences.reset({ stream: "ship/17" }, { to: 0n, reason: "applied event 0" });
    await next();
    expect(effects()).toEqual(["sent"]);
  });

  it("restart with a higher epoch and new keys, and then drop the old epoch's events", async () => {
    await write("event-1", "old 1", at("ship/17", 1));
    await write("event-7", "new 1", at("ship/17", 1, { epoch: 1n }));
    expect(await write("event-2", "old 2", at("ship/17", 2))).toBe("stale");
    expect(effects()).toEqual(["old 1", "new 1"]);
  });

  it("recover from a timestamp in the future with a reset", async () => {
    const mode = "lastWriteWins";
    await write("event-1", "open", at("mirror/17", 9999, { mode }));
    expect(await write("event-2", "paid", at("mirror/17", 20, { mode }))).toBe("stale");
    await onceward.sequences.reset({ stream: "mirror/17" }, { expectedLast: 9999n, to: 0n, reason: "a wrong clock" });
    await write("event-3", "paid", at("mirror/17", 20, { mode }));
    expect(effects()).toEqual(["open", "paid"]);
  });
});

describe("leases", () => {
  const PAGE = page("docs/leases.md");

  it("accept each transaction of the latest holder on MariaDB, and none of an earlier one", async () => {
    const server = await startDatabase("mariadb");
    const sql = openSql(server.place);
    onTestFinished(() => server.stop());
    onTestFinished(() => sql.close());
    const [, clause = "", replacement = ""] = /On MySQL and MariaDB, replace `(.*?)` with `(.*?)`/.exec(PAGE) ?? [];
    const [raise = "", read = ""] = statementsOf(recipeOf("fence").replace(clause, replacement));
    await sql.run(`${FENCES_TABLE};`);
    const accepted = [];
    for (const token of [33, 33, 32, 34, 34, 33]) {
      await sql.run(withValues(raise, { resource: "account/17", token }));
      accepted.push((await sql.run(withValues(read, { resource: "account/17" }))).rows[0] === String(token));
    }
    expect(accepted).toEqual([true, true, false, true, true, false]);
  });

  it("use three lease nodes with the page's setting", () => {
    const [name = "", value = ""] = linesOf(PAGE, "redlock")[0]?.split(/[= ]/) ?? [];
    expect(loadSettings({ [name]: value }).settings.lease_nodes).toHaveLength(3);
  });
});
