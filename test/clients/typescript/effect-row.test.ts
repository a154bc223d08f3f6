import { DatabaseSync } from "node:sqlite";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { Fatal, type OnceAttempt, openOnceward, Retryable, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { fingerprintRow } from "../../../clients/typescript/src/sql/effect-row.ts";
import { SECOND } from "../../support/commands.ts";
import type { DatabaseKind } from "../../support/database.ts";
import { hasTool } from "../../support/tools.ts";
import { openBank } from "./bank.ts";
import { type Lab, openLab } from "./lab.ts";

const REPEATABLE = { repeatable: true, leaseMs: 30 * SECOND };

let lab: Lab;
beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.stop());

const chargedOnce = (kind: DatabaseKind) => () => {
  let bank: Awaited<ReturnType<typeof openBank>>;
  /** What was there before a test. */
  let before = 1000;
  beforeAll(async () => {
    bank = await openBank(kind);
  });
  afterAll(() => bank?.stop());

  const charge = (attempt: OnceAttempt) =>
    bank.lend(({ tx, charge }) => attempt.inTx(tx, async () => ({ left: await charge() })));
  const expectOneCharge = async () => {
    before -= 100;
    expect(await bank.balance()).toBe(before);
  };

  it("when its process dies before it says that it is done", async () => {
    const key = `${kind}-crash`;
    const dying = openOnceward({ address: lab.relay.address });
    lab.relay.fate = ({ rpc }) => (rpc === "CompleteBatch" ? "hold" : "pass");
    const first = dying.once("charge", key, charge, REPEATABLE).catch((error: unknown) => error);
    await expect.poll(() => lab.relay.held.length).toBe(1);
    dying.close();
    expect(await first).toMatchObject({ name: "NotStored", outcome: "noAnswer", result: { left: before - 100 } });
    lab.relay.held.length = 0;
    lab.relay.fate = () => "pass";
    await lab.advance(30 * SECOND);
    expect(await lab.client.once("charge", key, charge, REPEATABLE)).toEqual({ left: before - 100 });
    await expectOneCharge();
  });

  it("when it is slow, and goes on after another attempt has taken over", async () => {
    const key = `${kind}-slow`;
    const slow = lab.client.once(
      "charge",
      key,
      async (attempt) => {
        await lab.advance(30 * SECOND);
        expect(await lab.client.once("charge", key, charge, REPEATABLE)).toEqual({ left: before - 100 });
        return charge(attempt);
      },
      REPEATABLE,
    );
    await expect(slow).rejects.toMatchObject({ outcome: "fenced", result: { left: before - 100 } });
    await expectOneCharge();
  });

  it("never, once another attempt has failed for good, however slow it is", async () => {
    const key = `${kind}-declined`;
    const declined = () => Promise.reject(new Fatal("the card was declined"));
    const decline = (attempt: OnceAttempt) => bank.lend(({ tx }) => attempt.inTx(tx, declined));
    const slow = lab.client.once(
      "charge",
      key,
      async (attempt) => {
        await lab.advance(30 * SECOND);
        await expect(lab.client.once("charge", key, decline, REPEATABLE)).rejects.toThrow("the card was declined");
        return charge(attempt);
      },
      REPEATABLE,
    );
    await expect(slow).rejects.toThrow("the card was declined");
    expect(await bank.balance()).toBe(before);
  });

  it.each([Retryable, Fatal])(
    "when another once in its transaction throws %o, and it is tried again",
    async (Ending) => {
      const key = `${kind}-inner-${Ending.name}`;
      const inner = () => lab.client.once("mail", key, () => Promise.reject(new Ending("the mail was not sent")));
      const first = lab.client.once(
        "charge",
        key,
        (attempt) => bank.lend(({ tx, charge }) => attempt.inTx(tx, () => charge().then(inner))),
        REPEATABLE,
      );
      await expect(first).rejects.toMatchObject({ name: "Retryable", message: "the mail was not sent" });
      await lab.advance(300 * SECOND);
      expect(await lab.client.once("charge", key, charge)).toEqual({ left: before - 100 });
      await expectOneCharge();
    },
  );

  it("after its row was rejected outside a transaction", async () => {
    const key = `${kind}-outside`;
    const outside = (attempt: OnceAttempt) => bank.lend(async ({ tx }) => attempt.firstTime(tx));
    await expect(lab.client.once("charge", key, outside, REPEATABLE)).rejects.toThrow("need an open transaction");
    expect(await lab.client.once("charge", key, charge, REPEATABLE)).toEqual({ left: before - 100 });
    await expectOneCharge();
  });

  it("and is stored when the effect commits and closes its own connection", async () => {
    const key = `${kind}-closed`;
    const effect = (attempt: OnceAttempt) =>
      bank.lend(async ({ tx, charge }) => {
        const run = (sql: string) => (tx instanceof DatabaseSync ? tx.exec(sql) : tx.query(sql));
        await run("BEGIN");
        const left = await attempt.onceIn(tx, charge);
        await run("COMMIT");
        return left;
      });
    const first = await lab.client.once("charge", key, effect);
    expect(await lab.client.once("charge", key, effect, { waitMs: 0 })).toBe(first);
    await expectOneCharge();
  });

  it("when its transaction is rolled back and it is tried again", async () => {
    const key = `${kind}-rollback`;
    const fail = () => Promise.reject(new Error("the customer's limit cannot be read"));
    const first = lab.client.once(
      "charge",
      key,
      (attempt) => bank.lend(({ tx, charge }) => attempt.inTx(tx, () => charge().then(fail))),
      REPEATABLE,
    );
    await expect(first).rejects.toThrow(Retryable);
    await lab.advance(300 * SECOND);
    expect(await lab.client.once("charge", key, charge)).toEqual({ left: before - 100 });
    await expectOneCharge();
  });
};

describe("an effect with its row in sqlite is charged once", chargedOnce("sqlite"));
describe.skipIf(!hasTool("postgres"))("an effect with its row in postgres is charged once", chargedOnce("postgres"));
describe.skipIf(!hasTool("mariadbd"))("an effect with its row in mariadb is charged once", chargedOnce("mariadb"));

describe("an effect that charges at a provider, too, and says so", () => {
  const database = new DatabaseSync(":memory:");
  database.exec(`${SCHEMA}; CREATE TABLE mails (id INT UNIQUE)`);
  afterAll(() => database.close());
  const insert = () => database.prepare("INSERT INTO mails VALUES (1)").run();
  /** Runs an effect in a transaction, and asks for it again once its lease is over. */
  const runTwice = async (key: string, effect: (attempt: OnceAttempt) => unknown) => {
    const charge = (attempt: OnceAttempt) => attempt.inTx(database, () => effect(attempt));
    const first = await lab.client.once("charge", key, charge).catch((error: unknown) => error);
    await lab.advance(300 * SECOND);
    return [first, await lab.client.once("charge", key, () => "ran again").catch((error: unknown) => error)];
  };

  it("is held where its transaction fails, which is undone, and where it cannot be committed", async () => {
    const fail = (attempt: OnceAttempt) => {
      insert();
      attempt.ambiguousFromHere();
      insert();
    };
    const [thrown, again] = await runTwice("twice", fail);
    expect(thrown).toMatchObject({ name: "Error", message: expect.stringContaining("UNIQUE") });
    expect(again).toMatchObject({ outcome: "unresolved" });
    expect(database.prepare("SELECT * FROM mails").all()).toEqual([]);
    const committed = (attempt: OnceAttempt) => {
      attempt.ambiguousFromHere();
      database.exec("COMMIT");
    };
    expect((await runTwice("uncommitted", committed))[1]).toMatchObject({ outcome: "unresolved" });
  });

  it("runs again where it says itself that nothing has happened, or no more where it has failed for good", async () => {
    const refuse = (error: Error) => (attempt: OnceAttempt) => {
      attempt.ambiguousFromHere();
      throw error;
    };
    expect((await runTwice("refused", refuse(new Retryable("no connection"))))[1]).toBe("ran again");
    expect((await runTwice("declined", refuse(new Fatal("declined"))))[1]).toMatchObject({ outcome: "failed" });
  });

  it("is held by what an inner once says", async () => {
    for (const error of [new Retryable("the mail server is busy"), new Fatal("no such address")]) {
      const mail = () => lab.client.once("mail", `to ${error.name}`, () => Promise.reject(error));
      const charge = (attempt: OnceAttempt) => {
        attempt.ambiguousFromHere();
        return mail();
      };
      const outer = (attempt: OnceAttempt) => attempt.inTx(database, () => charge(attempt));
      await expect(lab.client.once("charge", `inner ${error.name}`, outer)).rejects.toBe(error);
      await lab.advance(300 * SECOND);
      await expect(lab.client.once("charge", `inner ${error.name}`, outer)).rejects.toMatchObject({
        outcome: "unresolved",
      });
    }
  });
});

describe("a transaction of the client's", () => {
  it("is undone by whatever the effect throws, and says Retryable unless that is Fatal", async () => {
    const database = new DatabaseSync(":memory:");
    database.exec(`${SCHEMA}; CREATE TABLE mails (id INT)`);
    const thrown = [new Error("no connection"), new Fatal("card declined")].map((error, index) =>
      lab.client.once(
        "charge",
        `undone-${index}`,
        (attempt) =>
          attempt.inTx(database, () => {
            database.exec("INSERT INTO mails VALUES (1)");
            throw error;
          }),
        REPEATABLE,
      ),
    );
    await expect(thrown[0]).rejects.toMatchObject({ name: "Retryable", message: "no connection" });
    await expect(thrown[1]).rejects.toThrow(Fatal);
    expect(database.prepare("SELECT * FROM mails").all()).toEqual([]);
    database.close();
  });

  it.each([[[]], [{ rowCount: 1, rows: [] }], [{ rowCount: null }]])(
    "rejects a driver that responds with %j before it writes",
    async (response) => {
      const [query, effect] = [vi.fn(async () => response), vi.fn()];
      const unknown = lab.client.once("charge", "driver", (attempt) => attempt.inTx({ query }, effect), REPEATABLE);
      await expect(unknown).rejects.toThrow("did not return the rows");
      expect([query.mock.calls.length, effect.mock.calls.length]).toEqual([1, 0]);
    },
  );

  it("takes a query object for another database only in onceIn, and detects a mismatch in SQLite", async () => {
    const database = new DatabaseSync(":memory:");
    database.exec(SCHEMA);
    const query = async (sql: string, values: string[] = []) => database.prepare(sql.replace("$1", "?")).all(...values);
    const options = { ...REPEATABLE, retentionMs: SECOND, tombstoneRetentionMs: SECOND };
    const write = vi.fn();
    const inTx = lab.client.once("charge", "pool", (attempt) => attempt.inTx({ query }, write), options);
    await expect(inTx).rejects.toThrow(/cannot check that this object is a single connection.*attempt.onceIn/);
    expect(write).not.toHaveBeenCalled();
    const request = (fingerprint: number) =>
      lab.client.handle("charge", "other", (attempt) => attempt.onceIn({ query }, () => 1), {
        ...options,
        fingerprint,
      });
    expect((await request(1)).outcome).toBe("done");
    await lab.advance(2 * SECOND);
    expect(await request(999)).toMatchObject({ action: "dead", outcome: "mismatch" });
    expect((await request(1)).outcome).toBe("done");
  });

  it("computes the fingerprint row as the other clients do", () => {
    expect(fingerprintRow("a".repeat(64), "1")).toEqual({
      id: "f9eeadc23f9ccafdfe201ed4a374bddb2c4ead527a69525cf283b9f5bd7af26d",
      digest: "6408a61bd6a5d24b6d5774229e03aec90a3ac2fb8271bca2d39767e08e732be3",
    });
  });
});

describe("the row of an effect", () => {
  const database = new DatabaseSync(":memory:");
  afterAll(() => database.close());

  it("is refused outside of a transaction, and cannot be written without its table", async () => {
    const outside = lab.client.once("charge", "outside", (attempt) => attempt.firstTime(database));
    await expect(outside).rejects.toThrow("need an open transaction");
    database.exec("BEGIN");
    const early = lab.client.once("charge", "early", (attempt) => attempt.firstTime(database), REPEATABLE);
    await expect(early).rejects.toThrow(Retryable);
    database.exec("ROLLBACK");
    database.exec(SCHEMA);
  });

  it("needs no waiting in SQLite, and is one for each part", async () => {
    const answers = await lab.client.once("charge", "parts", (attempt) => {
      database.exec("BEGIN");
      const first = [attempt.firstTime(database), attempt.firstTime(database, "mail")];
      expect(() => attempt.firstTime(database, "mail")).toThrow("name its parts");
      expect(() => attempt.onceIn(database, () => 1)).toThrow("name its parts");
      database.exec("ROLLBACK");
      database.exec("BEGIN");
      first.push(attempt.firstTime(database));
      database.exec("COMMIT");
      return first;
    });
    expect(answers).toEqual([true, true, true]);
  });
});
