import { createHash } from "node:crypto";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { sleep } from "../../src/base/wait.ts";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { DAY } from "../support/commands.ts";
import { type DatabaseKind, type RunningDatabase, startDatabase } from "../support/database.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { openSql, type Sql } from "../support/sql.ts";
import { Caller } from "./callers.ts";
import { type Charge, charge } from "./charge.ts";
import { page, run, sqlOf, statementsOf } from "./followed.ts";

const [TABLE = "", OLD_ROWS = "", TRANSACTION = ""] = sqlOf(page("docs/reference/effect-rows.md"));
const STEPS = ["Begin", "BEGIN", "INSERT", "UPDATE", "COMMIT", "SELECT", "Complete", "end"] as const;
const DATABASES: readonly DatabaseKind[] = ["sqlite", "postgres", "mariadb"];

const PRICE = 100;
const BEFORE = 10_000;
/** The shortest there is: whoever is killed is soon taken over, and whoever is slow as well. */
const LEASE_MS = 100;
/** Counts the statements that wait for another transaction. */
const BLOCKED = {
  postgres: "SELECT count(*) FROM pg_locks WHERE NOT granted;",
  mariadb: `SELECT variable_value FROM information_schema.global_status
    WHERE variable_name = 'INNODB_ROW_LOCK_CURRENT_WAITS';`,
};
/** How long the page keeps a row. */
const KEPT_DAYS = 90;
/** Callers are processes, and each takes a second to start on a busy machine. */
const TEST_MS_MAX = 120_000;

const folder = freshFolder();
let sidecar: RunningSidecar;
beforeAll(async () => {
  sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
});
afterAll(async () => {
  await killAll();
  folder.remove();
});

describe.each(DATABASES)("an effect beside its row in %s", { timeout: TEST_MS_MAX }, (kind) => {
  let database: RunningDatabase;
  let sql: Sql;
  /** What was charged so far. */
  let charged = 0;
  beforeAll(async () => {
    database = await startDatabase(kind);
    sql = openSql(database.place);
    await sql.run("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT NOT NULL);");
    await sql.run(`INSERT INTO accounts VALUES (1, ${BEFORE});`);
    for (const statement of statementsOf(TABLE)) await sql.run(statement);
  });
  afterAll(async () => {
    sql?.close();
    await database?.stop();
  });

  const statements = statementsOf(TRANSACTION).map((statement) =>
    kind === "mariadb" ? statement.replace(/^INSERT (.*) ON CONFLICT.*/, "INSERT IGNORE $1;") : statement,
  );
  const of = (name: string, result: string, more: Partial<Charge> = {}): Charge => {
    const key = `${kind}-${name}`;
    const id = effectIdOf({ namespace: "default", operation: "charge", stream: "", key });
    const values = { id, result, account: 1 };
    const where = { sidecar: sidecar.ready.listen, database: database.place };
    return { ...where, statements, values, key, leaseMs: LEASE_MS, ...more };
  };
  const toItsEnd = (given: Charge) => charge(given, async () => {});
  const blocked = async () => {
    // SQLite does not show who waits. The result is the same if the statement arrives later.
    if (kind === "sqlite") await sleep(200);
    else await expect.poll(async () => (await sql.run(BLOCKED[kind])).rows).toEqual(["1"]);
  };
  const balance = async () => Number((await sql.run("SELECT balance FROM accounts WHERE id = 1;")).rows[0]);
  const expectCharged = async (orders: number) => {
    charged += orders * PRICE;
    expect(await balance()).toBe(BEFORE - charged);
  };

  it.each(STEPS)("is charged once when its caller is killed before %s, or in the midst of it", async (step) => {
    const killed = ["before", "in the midst"].map((when) => {
      const name = `${when} ${step}`;
      return { when, name, caller: new Caller(of(name, "first")) };
    });
    for (const { when, name, caller } of killed) {
      await caller.until(step);
      if (when === "in the midst") caller.goOn();
      await caller.kill();
      const [, result] = (await toItsEnd(of(name, "second"))).split(" ");
      await expectCharged(1);
      expect(await toItsEnd(of(name, "third"))).toBe(`replay ${result}`);
    }
  });

  it("is charged once when a slow caller and the one that took over act at the same time", async () => {
    const [slow, next] = [new Caller(of("slow", "slow")), new Caller(of("slow", "next"))];
    await slow.until("UPDATE");
    await next.until("INSERT");
    next.goOn();
    await blocked();
    expect(await slow.finish()).toBe("fenced slow");
    expect(await next.finish()).toBe("stored slow");
    await expectCharged(1);
  });

  it("is charged by the one that took over when the slow one dies in its transaction", async () => {
    const [slow, next] = [new Caller(of("dying", "slow")), new Caller(of("dying", "next"))];
    await slow.until("COMMIT");
    await next.until("INSERT");
    next.goOn();
    await blocked();
    await slow.kill();
    expect(await next.finish()).toBe("stored next");
    await expectCharged(1);
  });

  it("is charged once when a slow caller acts after all is over", async () => {
    const slow = new Caller(of("late", "slow"));
    await slow.until("BEGIN");
    expect(await toItsEnd(of("late", "next"))).toBe("stored next");
    expect(await slow.finish()).toMatch(/ next$/);
    await expectCharged(1);
  });

  it("is not charged by a slow caller once another one has decided against it", async () => {
    const slow = new Caller(of("declined", "slow"));
    await slow.until("BEGIN");
    expect(await toItsEnd(of("declined", "declined", { declined: true }))).toBe("stored declined");
    expect(await slow.finish()).toMatch(/ declined$/);
    await expectCharged(0);
  });

  it("is charged for each order of an account, the later one first", async () => {
    const [one, other] = [new Caller(of("one", "one")), new Caller(of("other", "other"))];
    await one.until("BEGIN");
    await other.until("BEGIN");
    expect(await other.finish()).toBe("stored other");
    expect(await one.finish()).toBe("stored one");
    await expectCharged(2);
  });

  it("happens again after `onceward forget` and the DELETE that it prints, and not before", async () => {
    const forget = async () => {
      const args = [MAIN, "forget", `${kind}-again`, "--operation", "charge", "--reason", "a test", "--json"];
      return JSON.parse(await run(process.execPath, args, { ONCEWARD_ADDRESS: sidecar.ready.listen }));
    };
    expect(await toItsEnd(of("again", "one"))).toBe("stored one");
    expect(await forget()).toMatchObject({ outcome: "FORGOTTEN" });
    expect(await toItsEnd(of("again", "two"))).toBe("stored one");
    await expectCharged(1);
    await sql.run((await forget()).deleteRow);
    expect(await toItsEnd(of("again", "three"))).toBe("stored three");
    await expectCharged(1);
  });

  it("leaves a row that is deleted when it is old, and kept as long as an attempt may come", async () => {
    const [deletion, deletionOfSqlite] = statementsOf(OLD_ROWS);
    const insert = (days: number) => {
      const at = new Date(Date.now() - days * DAY).toISOString().slice(0, 19).replace("T", " ");
      return sql.run(`INSERT INTO onceward_effects (id, created_at) VALUES ('${days} days', '${at}');`);
    };
    for (const days of [1, KEPT_DAYS - 1, KEPT_DAYS + 1]) await insert(days);
    expect(await sql.run((kind === "sqlite" ? deletionOfSqlite : deletion) ?? "")).toMatchObject({ changed: 1 });
    expect((await sql.run("SELECT id FROM onceward_effects WHERE id LIKE '% days%';")).rows).toHaveLength(2);
  });
});

describe("the id of an effect's row", () => {
  it("is what the page says", () => {
    const [, ...cells] = /^ +\| `default` .*$/m.exec(page("docs/reference/effect-rows.md"))?.[0].split("|") ?? [];
    const [namespace = "", operation = "", stream = "", key = "", id] = cells.map((cell) => cell.replace(/[` ]/g, ""));
    const parts = [namespace, operation, stream, key].flatMap((part) => {
      const [length, bytes] = [Buffer.alloc(4), Buffer.from(part)];
      length.writeUInt32BE(bytes.length);
      return [length, bytes];
    });
    expect(id).toBe(createHash("sha256").update(Buffer.concat(parts)).digest("hex"));
    expect(effectIdOf({ namespace, operation, stream, key })).toBe(id);
    expect(effectIdOf({ namespace: "", operation, stream, key })).toBe(id);
  });
});
