import { randomUUID } from "node:crypto";
import { once as event } from "node:events";
import type { AddressInfo } from "node:net";
import express from "express";
import { Client } from "pg";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { attemptOf, idempotencyKey } from "../../../clients/typescript/src/express.ts";
import { Fatal, type OnceAttempt, SCHEMA, tryOnce } from "../../../clients/typescript/src/index.ts";
import { DATABASE, startDatabase } from "../../support/database.ts";
import { hasTool } from "../../support/tools.ts";
import { openLab, stateOf } from "./lab.ts";

const lab = await openLab();
afterAll(() => lab.stop());
vi.spyOn(process, "emitWarning").mockImplementation(() => {});

describe.skipIf(!hasTool("postgres"))("a single pg connection", () => {
  let client: Client;
  let otherDatabase: Client;
  let key: string;
  beforeAll(async () => {
    const { place, stop } = await startDatabase("postgres");
    client = new Client({ host: place.path, user: "test", database: DATABASE });
    otherDatabase = new Client({ host: place.path, user: "test", database: "template1" });
    for (const connection of [client, otherDatabase]) {
      await connection.connect();
      await connection.query(`${SCHEMA}; CREATE TABLE payments (ref TEXT UNIQUE DEFERRABLE INITIALLY DEFERRED)`);
    }
    return () => Promise.all([client.end(), otherDatabase.end()]).then(stop);
  });
  beforeEach(() => {
    key = randomUUID();
  });
  const once = (effect: (attempt: OnceAttempt) => unknown, ref = key) =>
    lab.client.once("charge", ref, effect, { repeatable: true, waitMs: 0 });
  const pay = () => client.query("INSERT INTO payments VALUES ($1)", [key]).then(() => "receipt");
  const rows = async () => (await client.query("SELECT FROM payments WHERE ref = $1", [key])).rowCount;
  const fail = () => Promise.reject(new Error("injected"));

  it("runs concurrent inTx calls in turn, so one rollback does not undo another payment", async () => {
    const queued = Promise.withResolvers<void>();
    const first = once((attempt) => attempt.inTx(client, () => queued.promise.then(pay)));
    const second = once((attempt) => Promise.all([attempt.inTx(client, fail), queued.resolve()]), `${key}-2`);
    await expect(second).rejects.toThrow("injected");
    expect([await first, await rows()]).toEqual(["receipt", 1]);
  });

  it.each([
    ["COMMIT", fail],
    ["ROLLBACK", () => "receipt"],
  ])("leaves the outcome unknown if the effect itself sends %s", async (statement, next) => {
    const ended = once((attempt) => attempt.inTx(client, () => client.query(statement).then<string>(next)));
    await expect(ended).rejects.toThrow("do not commit or roll back");
    expect(await stateOf(lab.client, { operation: "charge", key })).toBe("unknown");
  });

  it.each([
    ["SET LOCAL search_path = nothing", "does not exist"],
    ["SET LOCAL ROLE pg_monitor", "permission denied"],
    [`CREATE SCHEMA tenant; SET LOCAL search_path = tenant; ${SCHEMA}`, "the transaction ended"],
  ])("names the way that works if the effect hides its row: %s", async (statement, cause) => {
    const hidden = once((attempt) =>
      attempt.inTx(client, () => pay().then(() => client.query(statement).then(String))),
    );
    await expect(hidden).rejects.toThrow(new RegExp(`${cause}.*sets search_path or the role.*call onceIn`));
    expect(await rows()).toBe(0);
  });

  it("tryOnce throws only if its caller could still commit the failed effect's row", async () => {
    const tryIn = async (ref: string, effect: () => Promise<unknown>) => {
      await client.query("BEGIN");
      const tried = tryOnce(lab.client, "charge", ref, (attempt) => attempt.onceIn(client, effect), {
        repeatable: true,
      });
      return tried.finally(() => client.query("ROLLBACK"));
    };
    await expect(tryIn(key, fail)).rejects.toThrow("injected");
    expect(await tryIn(`${key}-2`, () => client.query("SELECT 1 / 0"))).toMatchObject({ status: "later" });
  });

  it.each([
    ["the caller", "thrown", 0],
    ["the inner call", "failed", 1],
  ])("after an inner call has paid in a transaction of %s, tryOnce has %s", async (owner, ending, paid) => {
    const isOfCaller = owner === "the caller";
    const debit = async (attempt: OnceAttempt) => {
      if (!isOfCaller) await client.query("BEGIN");
      await attempt.onceIn(client, pay);
      if (!isOfCaller) await client.query("COMMIT");
    };
    if (isOfCaller) await client.query("BEGIN");
    const tried = await tryOnce(lab.client, "order", key, async (attempt) => {
      await once(() => once(debit, `${key}-2`), attempt.downstreamKeyOf("debit"));
      throw new Fatal("declined");
    }).catch((error: unknown) => ({ status: "thrown", error }));
    await client.query(tried.status === "thrown" ? "ROLLBACK" : "COMMIT");
    expect(tried).toMatchObject({ status: ending, error: new Fatal("declined") });
    expect(await rows()).toBe(paid);
  });

  it("notices a failed query when the COMMIT is already queued behind it", async () => {
    const swallowed = once(async (attempt) => {
      await client.query("BEGIN");
      await attempt.firstTime(client);
      await Promise.allSettled([client.query("SELECT 1 / 0"), client.query("COMMIT")]);
    });
    await expect(swallowed).rejects.toThrow("rolled back");
    expect(await stateOf(lab.client, { operation: "charge", key })).toBe("unknown");
  });

  it("allows another try after a failed COMMIT", async () => {
    await once((attempt) => attempt.inTx(client, () => pay().then(pay)).catch(() => attempt.inTx(client, pay)));
    expect(await rows()).toBe(1);
  });

  it("allows one row in each of two databases, in the retry too", async () => {
    const both = async ({ inTx }: OnceAttempt) => [await inTx(client, pay), await inTx(otherDatabase, () => "copy")];
    await expect(once((attempt) => both(attempt).then(fail))).rejects.toThrow("injected");
    expect([await once(both), await rows()]).toEqual([["receipt", "copy"], 1]);
  });

  it("fails an ordered call inside the caller's transaction, and applies it when a retry commits inside", async () => {
    const options = { stream: key, ordering: { mode: "strictNext", sequence: 1n }, repeatable: true } as const;
    await client.query("BEGIN");
    const inside = lab.client.once("charge", key, (attempt) => attempt.onceIn(client, pay), options);
    await expect(inside).rejects.toThrow("returned before its commit");
    await client.query("ROLLBACK");
    await lab.client.once("charge", key, (attempt) => attempt.inTx(client, pay), options);
    expect([await stateOf(lab.client, { operation: "charge", stream: key, key }), await rows()]).toEqual([
      "succeeded",
      1,
    ]);
  });

  it("does not store a response that was sent from inside a transaction whose commit fails", async () => {
    const guard = idempotencyKey(lab.client, () => "u1", { repeatable: true });
    const app = express().post("/", guard, async (request, response) => {
      const attempt = attemptOf(request)!;
      await attempt.inTx(client, async () => {
        if (attempt.number === 1) await pay();
        response.json(await pay());
      });
    });
    const server = app.listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await event(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const post = () => fetch(url, { method: "POST", headers: { "idempotency-key": key } });
    await Promise.allSettled([post()]);
    expect(await (await post()).json()).toBe("receipt");
    expect(await rows()).toBe(1);
  });
});
