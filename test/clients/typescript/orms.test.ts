import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { type OnceAttempt, Retryable, type Tx } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { hasTool } from "../../support/tools.ts";
import { openLab, stateOf } from "./lab.ts";
import { openStacks, type Stack } from "./stacks.ts";

const lab = await openLab();
afterAll(() => lab.stop());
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
const RECEIPT = "it's $1 ? \\ 💶";
const NAMES = ["pool", "TypeORM", "Knex", "Drizzle"];

for (const [kind, tool, names] of [
  ["postgres", "postgres", [...NAMES, "Drizzle with Postgres.js", "pg 8.16"]],
  ["mariadb", "mariadbd", NAMES],
] as const) {
  describe.skipIf(!hasTool(tool))(kind, () => {
    let db: Awaited<ReturnType<typeof openStacks>>;
    beforeAll(async () => {
      db = await openStacks(kind);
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

      if (kind !== "postgres") return;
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

    it("does not complete when TypeORM commits after rolling back the row's savepoint", async () => {
      await db.typeorm.transaction(async (outer) => {
        const inner = outer.transaction((tx) => once((attempt) => attempt.onceIn(tx, () => 1)).then(fail));
        await expect(inner).rejects.toThrow("injected");
      });
      expect(await state()).toBe("unknown");
    });
  });
}
