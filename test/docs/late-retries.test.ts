/** Retries each protection of docs/reference/late-retries.md after a minute, or after days. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { DatabaseSync } from "node:sqlite";
import express from "express";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { Consumer } from "../../clients/typescript/src/consumer.ts";
import { attemptOf, idempotencyErrors, idempotencyKey } from "../../clients/typescript/src/express.ts";
import { type OnceAttempt, type Onceward, openOnceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { durationMs } from "../../src/base/units.ts";
import { openWire, type Wire } from "../support/wire.ts";
import { page } from "./followed.ts";

const MINUTE = 60_000;
const DAY = 86_400_000;
const RETRIES = { "after a minute": MINUTE, "on day 2": 2 * DAY, "on day 8": 8 * DAY, "on day 29": 29 * DAY };

/** The option that the page gives for an effect row, and for a repeatable effect with inner calls. */
const retryWindowMs = Number(/`retryWindowMs: (\d+)`/.exec(page("docs/reference/late-retries.md"))?.[1]);

/** The database and the provider. The first attempt fails at the point `failsAt`, such as "before charge". */
class Shop {
  readonly database = new DatabaseSync(":memory:");
  readonly #charges: string[] = [];
  readonly #chargedAt = new Map<string, number>();
  now = 0;
  failsAt = "";

  constructor() {
    this.database.exec(`${SCHEMA}; CREATE TABLE orders (id INTEGER PRIMARY KEY)`);
  }

  /** Calls the provider, which forgets a key after 24 hours. */
  call(effect: string, key?: string): string {
    this.#pass(`before ${effect}`);
    const isDuplicate = key !== undefined && this.now - (this.#chargedAt.get(key) ?? -DAY) < DAY;
    if (!isDuplicate) this.#charges.push(effect);
    if (!isDuplicate && key !== undefined) this.#chargedAt.set(key, this.now);
    this.#pass(`after ${effect}`);
    return effect;
  }

  async saveOrder(attempt: OnceAttempt): Promise<void> {
    await attempt.inTx(this.database, () => {
      this.#pass("before order");
      this.database.exec("INSERT INTO orders DEFAULT VALUES");
    });
    this.#pass("after order");
  }

  count(effect: string): number {
    if (effect === "order") return this.database.prepare("SELECT id FROM orders").all().length;
    return this.#charges.filter((charge) => charge === effect).length;
  }

  #pass(point: string): void {
    if (point === this.failsAt) throw new Error(`a timeout ${point}`);
  }
}

let wire: Wire;
let onceward: Onceward;
let shop: Shop;
beforeEach(async () => {
  wire = await openWire();
  onceward = openOnceward({ address: wire.address, timeoutMs: MINUTE });
  shop = new Shop();
});
afterEach(async () => {
  onceward.close();
  shop.database.close();
  await wire.stop();
  await wire.close();
});

const chargeWithKey = (attempt: OnceAttempt) => shop.call("charge", attempt.downstreamKey);

/** Posts to a repeatable Express route whose provider accepts no key. */
async function postOrder(innerRetentionMs?: number): Promise<void> {
  const app = express();
  const idempotent = idempotencyKey(onceward, () => "customer-1", { repeatable: true, retryWindowMs });
  app.post("/orders", idempotent, async (request, response) => {
    const attempt = attemptOf(request)!;
    const options = { fingerprint: "order-17", retentionMs: innerRetentionMs };
    await onceward.once("charge", attempt.downstreamKey, () => shop.call("charge"), options);
    await shop.saveOrder(attempt);
    response.sendStatus(201);
  });
  const server = app.use(idempotencyErrors).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`;
  const { status } = await fetch(url, { method: "POST", headers: { "Idempotency-Key": "k" } });
  if (status !== 201) throw new Error(`status ${status}`);
}

async function checkOut(stepRetentionMs?: number): Promise<void> {
  const flow = onceward.workflow("checkout", "k", { retentionMs: stepRetentionMs });
  await flow.step("pay", () => shop.call("charge"));
  await flow.step("ship", () => shop.call("shipment"));
}

/** One delivery to the adapters' shared consumer. Instead of retrying, it returns the message to the broker. */
async function deliver(): Promise<void> {
  const options = { repeatable: true };
  const apply = (_: unknown, attempt: OnceAttempt) => chargeWithKey(attempt);
  const consumer = new Consumer({ onceward, apply, options, queueName: "orders", warn: () => {} });
  const message = { key: "k", body: "order-17" };
  const { signal } = new AbortController();
  const holding = { signal, stopping: signal, idle: async () => false };
  const delivery = { ...message, message, released: message, origin: "{}", header: () => undefined };
  const { action } = await consumer.decide(delivery, holding);
  if (action !== "ack") throw new Error(action);
}

interface Recipe {
  readonly name: string;
  readonly effects: readonly string[];
  run(): Promise<unknown>;
  /** Whether the retry must finish the work without an operator. */
  finishes(failsAt: string, delayMs: number): boolean;
}

const insideWindow = (_: string, delayMs: number) => delayMs < DAY;
const RECIPES: readonly Recipe[] = [
  {
    name: "an effect row",
    effects: ["order"],
    run: () => onceward.once("order", "k", (attempt) => shop.saveOrder(attempt), { repeatable: true, retryWindowMs }),
    finishes: () => true,
  },
  {
    name: "a downstream key",
    effects: ["charge"],
    run: () => onceward.once("charge", "k", chargeWithKey, { repeatable: true }),
    finishes: insideWindow,
  },
  {
    name: "ask",
    effects: ["charge"],
    run: () =>
      onceward.once("charge", "k", () => shop.call("charge"), {
        async ask() {
          // The backoff of 1 ms that follows "did not happen" must pass on the simulated clock too.
          const clock = setInterval(() => void wire.advance(1));
          onTestFinished(() => clearInterval(clock));
          return shop.count("charge") > 0 ? { happened: true, result: "charge" } : { happened: false };
        },
      }),
    finishes: () => true,
  },
  {
    name: "an inner once",
    effects: ["charge", "order"],
    run: () => postOrder(),
    finishes: (failsAt) => failsAt.endsWith("order"),
  },
  { name: "a workflow", effects: ["charge", "shipment"], run: () => checkOut(), finishes: () => false },
  { name: "a queue consumer", effects: ["charge"], run: deliver, finishes: insideWindow },
];

/** Fails the first attempt, lets the time pass, and returns whether the retry succeeded. */
async function retry(run: () => Promise<unknown>, failsAt: string, delayMs: number): Promise<boolean> {
  shop.failsAt = failsAt;
  await expect(run()).rejects.toThrow(/timeout|status 500|later/);
  shop.failsAt = "";
  shop.now += delayMs;
  await wire.advance(delayMs);
  return run().then(
    () => true,
    () => false,
  );
}

/** The records that raise an alert: dead letters, and unknown outcomes that no retry may take over. */
async function alertedRecords() {
  const states = new Set(["unknown", "dead_lettered"] as const);
  const page = await wire.store.list({ namespace: "default", states, olderThan: durationMs(0), limit: 10, cursor: "" });
  return page.records.filter(({ record }) => record.state !== "in_progress" || record.lapsePolicy === "hold");
}

describe.each(RECIPES)("$name", ({ effects, run, finishes }) => {
  const cases = effects
    .flatMap((effect) => [`before ${effect}`, `after ${effect}`])
    .flatMap((failsAt) => Object.entries(RETRIES).map(([when, delayMs]) => ({ failsAt, when, delayMs })));

  it.each(cases)(
    "doubles and hides nothing if it fails $failsAt and is retried $when",
    async ({ failsAt, delayMs }) => {
      expect(await retry(run, failsAt, delayMs)).toBe(finishes(failsAt, delayMs));
      await wire.advance(MINUTE);
      const counts = effects.map((effect) => shop.count(effect));
      expect(Math.max(...counts)).toBeLessThanOrEqual(1);
      if (finishes(failsAt, delayMs)) expect(counts).not.toContain(0);
      expect(await alertedRecords()).toHaveLength(finishes(failsAt, delayMs) ? 0 : 1);
    },
  );
});

it("resumes a workflow whose held step an operator releases on day 29", async () => {
  await retry(checkOut, "before shipment", 29 * DAY);
  const address = { operation: "checkout/ship", key: "k" };
  const held = await onceward.begin(address, { lapsePolicy: "hold" });
  await onceward.complete(address, { kind: "retryable", token: Object(held).token, retryAfterMs: 1 });
  await wire.advance(MINUTE);
  await checkOut();
  expect([shop.count("charge"), shop.count("shipment")]).toEqual([1, 1]);
});

it.each([
  [88, true],
  [92, false],
])("charges once in an inner call whose outer effect keeps failing for %i days", async (days, finishes) => {
  shop.failsAt = "before order";
  for (let day = 0; day < days; day += 4) {
    await expect(postOrder()).rejects.toThrow("status 500");
    await wire.advance(4 * DAY);
  }
  shop.failsAt = "";
  await (finishes ? postOrder() : expect(postOrder()).rejects.toThrow("status 409"));
  expect([shop.count("charge"), shop.count("order")]).toEqual([1, finishes ? 1 : 0]);
  expect(await alertedRecords()).toHaveLength(finishes ? 0 : 1);
});

it("charges once in an inner call whose outer record expires between retries", async () => {
  shop.failsAt = "before order";
  for (const days of [35, 35, 35]) {
    await expect(postOrder()).rejects.toThrow("status 500");
    await wire.advance(days * DAY);
  }
  shop.failsAt = "";
  await postOrder();
  expect([shop.count("charge"), shop.count("order")]).toEqual([1, 1]);
});

it("lets a call with a longer window retry on day 400", async () => {
  const options = { repeatable: true, retryWindowMs: 36_500 * DAY };
  const order = () => onceward.once("order", "k", (attempt) => shop.saveOrder(attempt), options);
  expect(await retry(order, "after order", 400 * DAY)).toBe(true);
  expect(shop.count("order")).toBe(1);
});

it.each([
  [
    "a downstream key and a window of 0",
    "after charge",
    () => onceward.once("charge", "k", chargeWithKey, { repeatable: true, retryWindowMs: 0 }),
  ],
  ["an inner once with a short retention", "before order", () => postOrder(DAY)],
  ["a workflow with the namespace's retention", "before shipment", () => checkOut(0)],
])("charges twice on day 8 with %s", async (_, failsAt, run) => {
  await retry(run, failsAt, 8 * DAY);
  expect(shop.count("charge")).toBe(2);
});
