/**
 * Makes each mistake that docs/reference/outbox-orms.md warns of. The sidecar starts after the writers, because a poll
 * between two commits would hide a wrong order.
 */
import { afterAll, afterEach, expect, it, onTestFinished, vi } from "vitest";
import { blockOf } from "../../docs/followed.ts";
import { killAll } from "../../support/sidecar.ts";
import { GO_MS_MAX } from "../go/go.ts";
import { balancesOf, eventOf, openBank } from "./bank.ts";
import { type Edit, ORMS, type Orm, PAGE, writerOf } from "./writers.ts";

vi.setConfig({ testTimeout: GO_MS_MAX });
const bank = await openBank();
afterEach(killAll);
afterAll(bank.close);

const writer = (orm: Orm, ...edits: readonly Edit[]) => writerOf(orm, bank.folder, edits);
let wallets = 0;
const newWallet = () => `wallet-${++wallets}`;

async function outcomeOf(wallet: string) {
  await bank.startSidecar();
  return { events: balancesOf(await bank.delivered(wallet)), row: await bank.balance(wallet) };
}

const UNLOCKED: Readonly<Record<Orm, Edit>> = {
  SQLAlchemy: [", with_for_update=True", ""],
  Django: [".select_for_update()", ""],
  Drizzle: ['.for("update")', ""],
  GORM: ['clause.Locking{Strength: "UPDATE"}', "clause.Limit{}"],
  Hibernate: [", LockModeType.PESSIMISTIC_WRITE", ""],
};
const FLUSHED = {
  SQLAlchemy: [UNLOCKED.SQLAlchemy, ["+= cents", "$&; session.flush()"]],
  Hibernate: [UNLOCKED.Hibernate, ["+= cents;", "$& entities.flush();"]],
} as const;
const KEY_AS_ID: Edit = [/@GeneratedValue.*\s+Long id/, "String key = java.util.UUID.randomUUID().toString()"];
const LOCKING_FIND: Edit = [/refresh\(wallet,/, "find(Wallet.class, id,"];

const ENDS_ON_OLD_STATE = { events: [1, 100], row: 1 };
const LOSES_DEPOSIT = { events: [100, 1], row: 1 };

it.each<[Orm, string, readonly Edit[], object]>([
  ["SQLAlchemy", "ends on an old state without the lock", [UNLOCKED.SQLAlchemy], ENDS_ON_OLD_STATE],
  ["SQLAlchemy", "loses a deposit with a flush instead of the lock", FLUSHED.SQLAlchemy, LOSES_DEPOSIT],
  ["SQLAlchemy", "loses a deposit without populate_existing", [[", populate_existing=True", ""]], LOSES_DEPOSIT],
  ["Django", "loses a deposit without the lock", [UNLOCKED.Django], LOSES_DEPOSIT],
  ["Drizzle", "loses a deposit without the lock", [UNLOCKED.Drizzle], LOSES_DEPOSIT],
  ["GORM", "loses a deposit without the lock", [UNLOCKED.GORM], LOSES_DEPOSIT],
  ["Hibernate", "ends on an old state without the lock", [UNLOCKED.Hibernate], ENDS_ON_OLD_STATE],
  ["Hibernate", "loses a deposit with a flush instead of the lock", FLUSHED.Hibernate, LOSES_DEPOSIT],
  ["Hibernate", "loses a deposit with a locking find instead of refresh", [LOCKING_FIND], LOSES_DEPOSIT],
  ["Hibernate", "also needs the lock with key as its id", [KEY_AS_ID, UNLOCKED.Hibernate], ENDS_ON_OLD_STATE],
  ["Hibernate", "is right with key as its id and the lock", [KEY_AS_ID], { events: [100, 101], row: 101 }],
])("%s %s", async (orm, _, edits, outcome) => {
  const wallet = newWallet();
  expect(await bank.race(await writer(orm, ...edits), [wallet, 1, "second"])).toEqual([]);
  expect(await outcomeOf(wallet)).toEqual(outcome);
});

it.each(["SQLAlchemy", "Hibernate"] as const)("%s ends on an old state if its flush finds no change", async (orm) => {
  const wallet = newWallet();
  const flushing = await writer(orm, ...FLUSHED[orm]);
  expect(await bank.race(flushing, [wallet, 0, "unchanged"], "LOCK events.outbox IN SHARE MODE")).toEqual([]);
  expect(await outcomeOf(wallet)).toEqual({ events: [100, 0], row: 100 });
});

it.each([
  ["keeps both deposits of one transaction", [], { events: [1, 3], row: 3 }],
  ["loses the first of them without the flush", [["entities.flush();", ""]], { events: [1, 2], row: 2 }],
] as const)("Hibernate %s", async (_, edits, outcome) => {
  const wallet = newWallet();
  expect(await bank.write(await writer("Hibernate", ...edits), [[wallet, "1+2", "both"]])).toEqual([]);
  expect(await outcomeOf(wallet)).toEqual(outcome);
});

it("the table rejects an id from a sequence of Hibernate", async () => {
  await bank.sql("CREATE SEQUENCE outbox_seq INCREMENT 50; GRANT USAGE ON outbox_seq TO app");
  const errors = await bank.write(await writer("Hibernate", ["IDENTITY", "SEQUENCE"]), [[newWallet(), 1, "id"]]);
  expect(errors).toEqual([expect.stringContaining('cannot insert a non-DEFAULT value into column "id"')]);
});

it.each<[Orm, Edit, object, object]>([
  [
    "Hibernate",
    [/@Column.*/g, ""],
    {
      errors: [expect.stringContaining("value too long")],
      changed: Array(3).fill({ data_type: "character varying" }),
    },
    { events: [1], row: 1 },
  ],
  [
    "GORM",
    [/`gorm:.*/, ""],
    { errors: [], changed: Array(2).fill({ is_nullable: "YES" }) },
    { events: [1, 2], row: 2 },
  ],
])("%s alters the table without the column settings, and the page's SQL restores it", async (orm, edit, harm, end) => {
  const deposit = [newWallet(), 1, "long".repeat(100)] as const;
  const columns = await bank.columns();
  expect(await bank.migrateAndWrite(await writer(orm, edit), deposit)).toMatchObject(harm);
  await bank.sql(blockOf(PAGE, "columns"));
  expect(await bank.columns()).toEqual(columns);
  expect(await bank.migrateAndWrite(await writer(orm), deposit)).toEqual({ errors: [], changed: [] });
  expect(await outcomeOf(deposit[0])).toEqual(end);
});

it.each(ORMS)("%s needs the SELECT grant, unless it is Drizzle", async (orm) => {
  await bank.sql("REVOKE SELECT ON events.outbox FROM app");
  onTestFinished(async () => void (await bank.sql("GRANT SELECT ON events.outbox TO app")));
  const errors = orm === "Drizzle" ? [] : [expect.stringContaining("permission denied for table outbox")];
  expect(await bank.write(await writer(orm), [[newWallet(), 1, "denied"]])).toEqual(errors);
});

it.each([
  ["SQLAlchemy", "\\x7b22"],
  ["Django", `b'{"balance"`],
] as const)("%s turns a body of bytes into %s", async (orm, start) => {
  const wallet = newWallet();
  expect(await bank.write(await writer(orm, ["body=body", "$&.encode()"]), [[wallet, 1, "bytes"]])).toEqual([]);
  await bank.startSidecar();
  expect(await bank.delivered(wallet, start)).toHaveLength(1);
});

it.each([
  ["keeps the order with a pointer", [], [0, 1, 2]],
  ["lets a later row overtake a zero not_before", [["*time.Time", "time.Time"]], [0, 2, 1]],
] as const)("GORM %s", async (_, edits, events) => {
  const wallet = newWallet();
  await bank.sql(eventOf(wallet, JSON.stringify({ balance: 0, wallet })));
  expect(await bank.write(await writer("GORM", ...edits), [[wallet, 1, "second"]])).toEqual([]);
  await bank.sql(eventOf(wallet, JSON.stringify({ balance: 2, wallet })));
  expect(await outcomeOf(wallet)).toMatchObject({ events });
});
