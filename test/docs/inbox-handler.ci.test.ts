/** Runs the manual's handler that calls `once`, with its settings, and counts credits and mails up to day 40. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import express from "express";
import pg from "pg";
import Stripe from "stripe";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { NotRun, openOnceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { startBeside } from "../cli/process.ts";
import { post } from "../proxy/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { reservePort } from "../support/ports.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { shiftWallClock } from "../support/wall-clock.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { BLOCKS, evaluate } from "./recipes/blocks.ts";
import { resendAll } from "./spellings.ts";

const [SETTINGS = "", HANDLER = ""] = BLOCKS.filter(({ anchor }) => anchor === "a-handler-that-calls-once").map(
  ({ code }) => code,
);
const QUEUE = { source: "/hooks/stripe", target: "upstream" };
const env = { STRIPE_SECRET: SENDER_SECRETS.stripe };

let database: PostgresServer;
beforeAll(async () => {
  database = await PostgresServer.start();
});
afterAll(() => database.remove());

/**
 * Delivers an event whose first delivery fails after the mail was sent. The queue then stays paused between days.
 * @param fault `timeout` leaves the mail's outcome unknown. `lost response` fails the delivery after both steps.
 */
async function failOnce(fault: "timeout" | "lost response", { settings = SETTINGS, handler = HANDLER } = {}) {
  const shift = shiftWallClock();
  const opened = new AsyncDisposableStack();
  onTestFinished(() => opened.disposeAsync());
  const file = `${opened.adopt(freshFolder(), (one) => one.remove()).path}/onceward.yaml`;
  const connectionString = database.url(await database.newDatabase());
  const pool = opened.adopt(new pg.Pool({ connectionString }), (one) => one.end());
  await pool.query(`${SCHEMA}; CREATE TABLE credits (invoice text, customer text, cents int)`);
  const app = express();
  const server = opened.adopt(app.listen(0, "127.0.0.1"), (one) => one.close().closeAllConnections());
  await once(server, "listening");
  const [port, upstream] = [await reservePort(), (server.address() as AddressInfo).port];
  writeFileSync(file, settings.replace(/:3000$/m, `:${upstream}`).replace(/:8080$/m, `:${port}`));
  const sidecar = opened.adopt(await startBeside({ ...env, ONCEWARD_CONFIG: file }), (one) => one.stop());
  const onceward = opened.adopt(openOnceward({ address: sidecar.address, timeoutMs: 60_000 }), (one) => one.close());

  const responses: string[] = [];
  let mails = 0;
  app.use(async (_, response, next) => {
    await onceward.call("InboxService/PauseQueue", QUEUE);
    if (fault === "lost response" && responses.length === 0) response.sendStatus = () => response.status(504).end();
    response.on("finish", () => responses.push(`${response.statusCode} ${response.get("retry-after") ?? ""}`.trim()));
    next();
  });
  const mailer = { send: async () => ++mails === 1 && fault === "timeout" && Promise.reject(new Error("timeout")) };
  const stripe = new Stripe("sk_test_dummy", { host: "127.0.0.1", port: upstream, protocol: "http" });
  evaluate(handler, "", {
    app,
    express,
    onceward,
    pool,
    mailer,
    stripe,
    NotRun,
    process: { env },
    console: { error() {} },
  });

  const record = async () =>
    (await onceward.call("InboxService/GetEvent", { source: QUEUE.source, key: "evt_1" })).targets[0]?.record;
  const invoice = { id: "in_1", customer: "cus_1", customer_email: "a@shop.example", amount_paid: 100 };
  const sent = sendNow("stripe", { id: "evt_1", type: "invoice.paid", data: { object: invoice } });
  await post(`127.0.0.1:${port}`, sent, QUEUE.source);
  await expect.poll(record).toMatchObject({ state: "RETRYABLE" });
  return {
    sidecar,
    responses,
    resend: () => resendAll(`127.0.0.1:${port}`, QUEUE.source, sent),
    counts: async () => ({ credits: (await pool.query("SELECT FROM credits")).rowCount, mails }),
    /** Lets the inbox retry on this day, and waits until the queue is in that state. */
    async retryOn(day: number, state: object) {
      // This write follows the last delivery's result, whose backoff must not count from the new day.
      await onceward.call("InboxService/PauseQueue", QUEUE);
      shift(day * DAY);
      await onceward.call("InboxService/ResumeQueue", QUEUE);
      await expect
        .poll(async () => (await onceward.call("InboxService/ListQueues", {})).queues[0])
        .toMatchObject(state);
    },
  };
}

const HELD = { lastError: "the target returned 409" };
const EMPTY = { waiting: "0", dead: "0" };

it("repeats no finished step on day 8, or for another spelling of the webhook's path", async () => {
  const shop = await failOnce("lost response");
  expect(new Set(Object.values(await shop.resend()))).toEqual(new Set([200]));
  await shop.retryOn(8, EMPTY);
  expect([shop.responses, await shop.counts()]).toEqual([["504", "204"], { credits: 1, mails: 1 }]);
});

it("finishes an event after its held mail is resolved", async () => {
  const shop = await failOnce("timeout");
  await shop.retryOn(8, HELD);
  expect(
    await shop.sidecar.onceward("resolve", "in_1", "--operation=credit-mail", "--succeeded", "--reason=sent"),
  ).toMatchObject({ code: 0 });
  await shop.retryOn(20, EMPTY);
  expect([shop.responses, await shop.counts()]).toEqual([["503", "409 3600", "204"], { credits: 1, mails: 1 }]);
});

it.for([8, 88])("does not repeat a held mail on day 100, after a last retry on day %s", async (day) => {
  const shop = await failOnce("timeout");
  await shop.retryOn(day, HELD);
  await shop.retryOn(100, { dead: "1" });
  expect([shop.responses, await shop.counts()]).toEqual([["503", "409 3600"], { credits: 1, mails: 1 }]);
  const { stdout } = await shop.sidecar.onceward("inbox", "show", QUEUE.source, "evt_1");
  expect(stdout).toMatch(/repeats any step whose record has expired.*\nTo retry upstream/);
});

it.for([
  ["the retention", 8, "lost response", { handler: HANDLER.replace(/retentionMs: [^}]*/, "") }],
  ["max_age", 100, "lost response", { settings: SETTINGS.replace(", max_age: 89d", "") }],
] as const)("would repeat the mail without %s on day %s", async ([, day, fault, changed]) => {
  const shop = await failOnce(fault, changed);
  await shop.retryOn(day, EMPTY);
  expect(await shop.counts()).toEqual({ credits: 1, mails: 2 });
});
