/** A checkout that finishes even if this process is killed and the customer never retries. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import express, { type NextFunction, type Request, type Response } from "express";
import { charge, DECLINED, onceward, sendReceipt } from "./effects.ts";
import * as orders from "./orders.ts";

const HTTP_STATUS: Record<string, number> = { paid: 201, pending: 202, declined: 402, sold_out: 409 };
const INVALID = "send the headers Customer and Idempotency-Key, and a sku, a payment_method and a quantity of 1 to 100";
const WORKERS = 4; // a crash can hold one mail per worker
const SHUTDOWN_MS = 20_000;

/** Takes the order's next step. The row changes only after `once` has returned, so any failure leaves it due. */
async function advance(order: orders.Order): Promise<void> {
  try {
    if (order.status === "pending") {
      const payment = await charge(order);
      await (payment === DECLINED ? orders.decline(order) : orders.confirm(order, payment));
    } else if (order.status === "paid") {
      await sendReceipt(order);
      await orders.finish(order);
    }
  } catch (error) {
    console.warn(`order ${order.id} is left for the sweep: ${error}`);
  }
}

/** Every replica sweeps. A worker finishes its step before it stops, because an interrupted mail would be held. */
async function sweep(stopping: AbortSignal): Promise<void> {
  while (!stopping.aborted) {
    const order = await orders.takeDue().catch((error) => console.warn(`the sweep failed: ${error}`));
    await (order ? advance(order) : sleep(1000));
  }
}

function readPurchase(request: Request): orders.Purchase | undefined {
  const customer = request.get("Customer") ?? ""; // a real shop takes this from its session
  const request_key = request.get("Idempotency-Key") ?? "";
  const { sku, quantity, payment_method } = request.body ?? {};
  const isText = (value: unknown) => typeof value === "string" && /^[ -~]{1,255}$/.test(value);
  const isQuantity = Number.isInteger(quantity) && quantity >= 1 && quantity <= 100;
  if (![customer, request_key, sku, payment_method].every(isText) || !isQuantity) return undefined;
  return { customer, request_key, sku, quantity, payment_method };
}

async function checkOut(request: Request, response: Response): Promise<Response> {
  const reject = (detail: string) => response.status(422).json({ detail });
  const purchase = readPurchase(request);
  if (!purchase) return reject(INVALID);

  const reserved = await orders.reserve(purchase);
  if (reserved) await advance(reserved);

  const order = await orders.find(purchase);
  if (!order) return reject("no such product, or the total is under 50 cents");
  if ((["sku", "quantity", "payment_method"] as const).some((field) => order[field] !== purchase[field])) {
    return reject("the key belongs to another order");
  }
  return response.status(HTTP_STATUS[order.status] ?? 200).json({ id: order.id, status: order.status });
}

function handleError(error: Error & { status?: number }, _request: Request, response: Response, _next: NextFunction) {
  if (error.status !== undefined && error.status < 500) return response.status(422).json({ detail: INVALID });
  console.error(error);
  return response.status(500).json({ detail: "retry with the same key" });
}

/** `server.close` does not wait for a request whose customer has disconnected. */
const requests = new Set<Promise<unknown>>();
const app = express();
app.post("/orders", express.json(), async (request, response) => {
  const handling = checkOut(request, response);
  requests.add(handling);
  await handling.finally(() => requests.delete(handling));
});
app.use(handleError);

const terminated = Promise.race([once(process, "SIGTERM"), once(process, "SIGINT")]);
const server = app.listen(Number(process.env.PORT ?? 8080), "127.0.0.1");
const stopping = new AbortController();
const workers = Array.from({ length: WORKERS }, () => sweep(stopping.signal));

await terminated;
setTimeout(() => process.exit(1), SHUTDOWN_MS).unref();
stopping.abort();
await once(server.close(), "close");
await Promise.allSettled([...requests, ...workers]);
onceward.close();
await orders.pool.end();
