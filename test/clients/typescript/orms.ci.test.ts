import { hash, randomUUID } from "node:crypto";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { attemptOf, idempotencyKey } from "../../../clients/typescript/src/fetch.ts";
import { type OnceAttempt, Retryable, type Tx } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { DATABASE } from "../../support/database.ts";
import { hasTool } from "../../support/tools.ts";
import { openLab, stateOf } from "./lab.ts";
import { LIBRARIES_MS_MAX, openLibraries, runIn } from "./libraries.ts";
import { openStacks, type Stack } from "./stacks.ts";

const lab = await openLab();
afterAll(() => lab.stop());
let libraries: Awaited<ReturnType<typeof openLibraries>>;
beforeAll(async () => {
  libraries = await openLibraries();
  return libraries.remove;
}, LIBRARIES_MS_MAX);
const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});

/** Also the operation, because warnings are emitted once per operation. */
let key: string;
beforeEach(() => {
  key = randomUUID();
  warn.mockClear();
});
const once = <T>(effect: (attempt: OnceAttempt) => Promise<T>, repeatable = true) =>
  lab.client.once(key, key, effect, { repeatable, waitMs: 0 });
const state = () => stateOf(lab.client, { operation: key, key });
const fail = () => Promise.reject(new Error("injected"));
const SHORT_LIVED = { retentionMs: SECOND, tombstoneRetentionMs: SECOND };
const RECEIPT = "it's $1 ? \\ 💶";
const NAMES = ["pool", "TypeORM", "Knex", "Drizzle", "Prisma", "Kysely", "Sequelize"];
/** Makes the payment `invalid` violate a constraint, and the payment `timeout` time out. */
const FAILING_PAYMENTS = {
  postgres: `CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      RAISE USING ERRCODE = CASE NEW.ref WHEN 'invalid' THEN '23514' ELSE '57014' END; END $$;
    CREATE TRIGGER fail BEFORE INSERT ON payments FOR EACH ROW WHEN (NEW.ref IN ('invalid', 'timeout'))
      EXECUTE FUNCTION fail()`,
  mariadb: `CREATE TRIGGER fail BEFORE INSERT ON payments FOR EACH ROW
    IF NEW.ref = 'invalid' THEN SIGNAL SQLSTATE '23000';
    ELSEIF NEW.ref = 'timeout' THEN SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205; END IF`,
};

for (const [kind, tool, names] of [
  ["postgres", "postgres", [...NAMES, "Drizzle with Postgres.js", "pg 8.16", "Prisma with an extension"]],
  ["mariadb", "mariadbd", [...NAMES, "Sequelize with mysql2", "MariaDB Connector"]],
] as const) {
  describe.skipIf(!hasTool(tool))(kind, () => {
    let db: Awaited<ReturnType<typeof openStacks>>;
    beforeAll(async () => {
      db = await openStacks(kind, libraries.path);
      await db.sql(FAILING_PAYMENTS[kind]);
    });
    afterAll(() => db?.stop());

    describe.each(names)("%s", (name) => {
      let stack: Stack;
      beforeAll(() => {
        stack = db.stacks[name]!;
      });
      const charge = (attempt: OnceAttempt, part?: string) =>
        stack.inTx(attempt, (pay) => pay(key).then(() => RECEIPT), part);
      const nested: Parameters<Stack["transaction"]>[0] = (tx, pay) =>
        once((attempt) => attempt.onceIn(tx, () => pay(key).then(() => RECEIPT)));

      it("pays once across a rollback and an error after the commit", async () => {
        await expect(once((attempt) => stack.inTx(attempt, (pay) => pay(key).then(fail)))).rejects.toThrow(Retryable);
        expect(await db.rows(key)).toBe(0);
        await lab.advance(300 * SECOND);
        await expect(once((attempt) => charge(attempt).then(fail))).rejects.toThrow("injected");
        expect([await once(charge), await db.rows(key), await state()]).toEqual([RECEIPT, 1, "succeeded"]);
      });

      it("leaves the outcome unknown after a rollback if the effect is not repeatable", async () => {
        await expect(once((attempt) => stack.inTx(attempt, fail), false)).rejects.toMatchObject({ name: "Error" });
        await lab.advance(300 * SECOND);
        await expect(once(charge, false)).rejects.toMatchObject({ outcome: "unresolved" });
      });

      it("rejects another request that finds the row after its record is gone", async () => {
        const request = (fingerprint: unknown, effect = charge) =>
          lab.client.once(key, key, effect, { repeatable: true, fingerprint, ...SHORT_LIVED });
        await request(1);
        await lab.advance(2 * SECOND);
        await expect(request(999)).rejects.toMatchObject({ name: "NotRun", outcome: "mismatch" });
        const swallow = (attempt: OnceAttempt) =>
          stack.transaction((tx) => attempt.firstTime(tx)).then(String, () => "swallowed");
        await expect(request(999, swallow)).rejects.toMatchObject({ name: "NotRun", outcome: "mismatch" });
        expect([await request(1), await db.rows(key)]).toEqual([RECEIPT, 1]);
      });

      it("runs a query that the effect returns without awaiting it", async () => {
        await once((attempt) => stack.inTx(attempt, (pay) => pay(key)));
        expect(await db.rows(key)).toBe(1);
      });

      it("pays with firstTime, and completes while the connection serves another transaction", async () => {
        const [begun, done] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
        let other: Promise<unknown> | undefined;
        await once(async (attempt) => {
          await stack.transaction(async (tx, pay) => (await attempt.firstTime(tx)) && pay(key));
          other = stack.transaction(() => Promise.all([begun.resolve(), done.promise]));
          await begun.promise;
        }).finally(done.resolve);
        await other;
        expect([await db.rows(key), await state()]).toEqual([1, "succeeded"]);
      });

      it("stores no success while the caller's transaction is open", async () => {
        const rolledBack = stack.transaction(async (tx, pay) => {
          expect([await nested(tx, pay), await nested(tx, pay)]).toEqual([RECEIPT, RECEIPT]);
          await fail();
        });
        await expect(rolledBack).rejects.toThrow("injected");
        expect([await db.rows(key), await state()]).toEqual([0, "unknown"]);
        await stack.transaction(nested);
        const warnings = warn.mock.calls.map(([, type]) => type);
        expect([await state(), ...warnings]).toEqual(
          name === "TypeORM" ? ["succeeded"] : ["unknown", "OpenTransaction"],
        );
        expect([await stack.transaction(nested), await db.rows(key), await state()]).toEqual([RECEIPT, 1, "succeeded"]);
      });

      const withInner = (effect: (outer: OnceAttempt) => unknown) => lab.client.once(`${key}/outer`, key, effect);
      const outerState = () => stateOf(lab.client, { operation: `${key}/outer`, key });

      it("stores no outer success while an inner call's transaction is open", async () => {
        const rolledBack = stack.transaction((tx, pay) => withInner(() => nested(tx, pay)).then(fail));
        await expect(rolledBack).rejects.toThrow("injected");
        await lab.advance(300 * SECOND);
        expect([await db.rows(key), await outerState()]).toEqual([0, "unknown"]);
      });

      it("stores the outer success if the outer effect commits an inner call's transaction", async () => {
        await withInner(() => stack.transaction(nested));
        expect([await db.rows(key), await outerState()]).toEqual([1, "succeeded"]);
      });

      it("rejects a second transaction without a part name, in the retry too", async () => {
        const twice = (part?: string) => once((attempt) => charge(attempt).then(() => charge(attempt, part)));
        await expect(twice()).rejects.toThrow("name its parts");
        await expect(twice()).rejects.toThrow("name its parts");
        await twice("credit");
        expect(await db.rows(key)).toBe(2);
      });

      it("rejects misuse before it writes the row", async () => {
        await expect(once((attempt) => attempt.firstTime(stack.database as Tx))).rejects.toThrow("open transaction");
        const inside = once((attempt) => stack.transaction((tx) => attempt.inTx(tx as Tx, fail)));
        await expect(inside).rejects.toThrow("use attempt.onceIn");
        await expect(once((attempt) => stack.inTx(attempt, () => charge(attempt)))).rejects.toThrow(
          "use attempt.onceIn",
        );
        expect([await once(charge), await db.rows(key)]).toEqual([RECEIPT, 1]);
      });

      /** What the error handler of a repeatable HTTP request gets from `inTx`. */
      const errorInRequest = async (effect: Parameters<Stack["inTx"]>[1]) => {
        let seen: unknown;
        const handler = idempotencyKey(lab.client, () => "u1", { repeatable: true })(async (request) => {
          seen = await stack.inTx(attemptOf(request)!, effect).catch((error: unknown) => error);
          return new Response();
        });
        const headers = { "idempotency-key": randomUUID() };
        await handler(new Request("http://localhost/pay", { method: "POST", headers })).catch(() => {});
        return seen;
      };

      it("gives an error handler only the errors that a retry would meet again", async () => {
        const declined = Object.assign(new Error("declined"), { code: 40001 });
        expect(await errorInRequest(() => Promise.reject(declined))).toBe(declined);
        const violation = await errorInRequest((pay) => pay("invalid"));
        expect([violation instanceof Error, violation instanceof Retryable]).toEqual([true, false]);
        expect(await errorInRequest((pay) => pay("timeout"))).toBeInstanceOf(Retryable);
      });

      // With the other libraries, the application must handle the idle connection's `error` event.
      if (["pool", "Prisma", "Sequelize"].includes(name) && kind === "postgres") {
        it("gives an error handler Retryable after a lost connection", async () => {
          const kill =
            "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE state = 'idle in transaction'";
          expect(await errorInRequest((pay) => db.sql(kill).then(() => pay(key)))).toBeInstanceOf(Retryable);
        });
      }

      if (kind === "postgres") {
        it("says that a caught SQL error aborted the transaction", async () => {
          const swallow = (attempt: OnceAttempt) => stack.inTx(attempt, (pay) => pay("invalid").then(String, String));
          await expect(once(swallow)).rejects.toThrow(/^an earlier SQL error aborted the transaction/);
        });
      }

      // Prisma reports such a COMMIT as a success, and its transaction offers no other connection to ask on.
      if (kind !== "postgres" || name.startsWith("Prisma")) return;
      it("reports no success when a caught SQL error turns COMMIT into a rollback", async () => {
        const swallow = (attempt: OnceAttempt) =>
          stack.transaction(async (tx, pay) => {
            await attempt.firstTime(tx);
            await pay(key);
            await Promise.allSettled([pay(key.repeat(2))]);
          });
        await expect(once(swallow)).rejects.toThrow(/rolled back|aborted|too long/);
        await lab.advance(300 * SECOND);
        expect([await once(charge), await db.rows(key)]).toEqual([RECEIPT, 1]);
      });
    });

    it("accepts any request for a row without a digest, and replaces the digest of a deleted row", async () => {
      let id = "";
      const request = async (fingerprint: unknown) => {
        await lab.advance(2 * SECOND);
        const effect = (attempt: OnceAttempt) => {
          id = attempt.downstreamKey;
          return db.stacks.pool!.inTx(attempt, (pay) => pay(key).then(() => `paid ${fingerprint}`));
        };
        return lab.client.once(key, key, effect, { repeatable: true, fingerprint, ...SHORT_LIVED });
      };
      expect([await request(undefined), await request(1), await request(2)]).toEqual(Array(3).fill("paid undefined"));
      await db.sql(`DELETE FROM onceward_effects WHERE id = '${id}'`);
      expect([await request(3), await request(3), await request(undefined)]).toEqual(Array(3).fill("paid 3"));
      const digests = await db.sql(
        `SELECT result FROM onceward_effects WHERE id = '${hash("sha256", `fingerprint:${id}`)}'`,
      );
      expect(digests).toEqual([{ result: hash("sha256", `${id}3`) }]);
    });

    it("warns after a rollback if the effect ignores its transaction", async () => {
      await expect(once((attempt) => attempt.inTx(db.typeorm, fail))).rejects.toThrow("injected");
      expect(warn.mock.calls).toEqual([[expect.stringContaining("takes no transaction"), "OutsideTransaction"]]);
    });

    it.each(["Prisma", "Kysely", "Sequelize"])("%s: stores no result after the effect rolled back", async (name) => {
      const swallow = (attempt: OnceAttempt) =>
        db.stacks[name]!.transaction((tx) => attempt.firstTime(tx).then(fail)).catch(() => "receipt");
      await expect(once(swallow)).rejects.toThrow("rolled back");
      expect(await state()).toBe("unknown");
    });

    if (kind === "postgres") describe("a query object", () => adapterCases(() => db));

    it("does not complete when TypeORM commits after rolling back the row's savepoint", async () => {
      await db.typeorm.transaction(async (outer) => {
        const inner = outer.transaction((tx) => once((attempt) => attempt.onceIn(tx, () => 1)).then(fail));
        await expect(inner).rejects.toThrow("injected");
      });
      expect(await state()).toBe("unknown");
    });
  });
}

interface PrismaTx {
  $queryRawUnsafe(sql: string, ...values: string[]): Promise<unknown[]>;
  $executeRawUnsafe(sql: string, ...values: string[]): Promise<number>;
}

/** Adapters that users have written, each of which loses a part of the response. */
const ADAPTERS: Readonly<Record<string, (tx: PrismaTx) => Tx>> = {
  "counts the returned rows": (tx) => ({
    query: (sql, values = []) => tx.$queryRawUnsafe(sql, ...values).then((rows) => ({ rows, rowCount: rows.length })),
  }),
  "returns rows only for SELECT, and no count": (tx) => ({
    query: (sql, values = []) =>
      sql.startsWith("SELECT")
        ? tx.$queryRawUnsafe(sql, ...values)
        : tx.$executeRawUnsafe(sql, ...values).then(() => []),
  }),
};

function adapterCases(database: () => Awaited<ReturnType<typeof openStacks>>): void {
  it.each(Object.entries(ADAPTERS))("that %s pays once", async (_, adapt) => {
    const charge = (attempt: OnceAttempt) =>
      database().stacks.Prisma!.transaction(
        async (tx, pay) => (await attempt.firstTime(adapt(tx as never))) && pay(key),
      );
    await expect(once((attempt) => charge(attempt).then(fail))).rejects.toThrow("injected");
    expect([await once(charge), await database().rows(key), await state()]).toEqual([false, 1, "succeeded"]);
  });

  it.each(["Kysely", "Sequelize"])(
    "from the manual of 0.1.0 stores success only after the commit: %s",
    async (name) => {
      const { stacks, installed, rows } = database();
      const { transaction, database: orm } = stacks[name]!;
      const charge = (attempt: OnceAttempt, tx: object, pay: (ref: string) => PromiseLike<unknown>) =>
        attempt.onceIn(installed.releasedAdapters[name](tx, orm) as Tx, () => pay(key).then(() => RECEIPT));
      const around = transaction((tx, pay) => once((attempt) => charge(attempt, tx, pay)).then(fail));
      await expect(around).rejects.toThrow("injected");
      expect([await rows(key), await state()]).toEqual([0, "unknown"]);
      const receipt = await once((attempt) => transaction((tx, pay) => charge(attempt, tx, pay)));
      expect([receipt, await rows(key), await state()]).toEqual([RECEIPT, 1, "succeeded"]);
    },
  );

  type PgPromise = Tx & { tx<T>(work: (tx: Tx) => Promise<T>): Promise<T>; $pool: { end(): Promise<void> } };
  function openPgPromise(): PgPromise {
    const db: PgPromise = database().installed.openPgPromise(database().host, DATABASE);
    onTestFinished(() => db.$pool.end());
    return db;
  }
  const charge = (attempt: OnceAttempt, tx: Tx) =>
    attempt.onceIn(tx, () => tx.query("INSERT INTO payments VALUES ($1)", [key]).then(() => RECEIPT));

  it("of pg-promise pays once, and stores no success before the commit", async () => {
    const db = openPgPromise();
    await expect(db.tx((tx) => once((attempt) => charge(attempt, tx)).then(fail))).rejects.toThrow("injected");
    expect([await database().rows(key), await state()]).toEqual([0, "unknown"]);
    const inside = (attempt: OnceAttempt) => db.tx((tx) => charge(attempt, tx));
    await expect(once((attempt) => inside(attempt).then(fail))).rejects.toThrow("injected");
    expect([await once(inside), await database().rows(key), await state()]).toEqual([RECEIPT, 1, "succeeded"]);
  });

  it("that is a pool is rejected before the effect runs", async () => {
    const [db, effect] = [openPgPromise(), vi.fn()];
    await expect(once((attempt) => attempt.inTx(db, effect))).rejects.toThrow("several connections");
    await expect(once((attempt) => attempt.onceIn(db, effect))).rejects.toThrow("need an open transaction");
    expect(effect).not.toHaveBeenCalled();
  });

  it("whose connection is lost in an enclosing transaction stores no success", async () => {
    await openPgPromise().tx(async (tx) => {
      await tx.query("SELECT pg_sleep(1)"); // clearly older than the effect, even on a busy machine
      const adapter = { query: (sql: string, values?: string[]) => tx.query(sql, values) };
      await once(async (attempt) => {
        await charge(attempt, adapter);
        adapter.query = () => Promise.reject(new Error("Connection terminated unexpectedly"));
      });
    });
    expect(await state()).toBe("unknown");
  });
}

it("infers each ORM's transaction type", () => void runIn(libraries.path, "tsc"), LIBRARIES_MS_MAX);
