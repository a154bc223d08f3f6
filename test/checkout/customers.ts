/** The requests of the trial. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Story } from "./scenarios.ts";

const KEY = "checkout-1";
const CONCURRENT_CUSTOMERS = 8;

interface Order {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

function orderOf({ customer, body, scenario: { accept = "*/*" } }: Story, changes: object = {}): Order {
  return { headers: { accept, customer, "idempotency-key": KEY }, body: JSON.stringify({ ...body, ...changes }) };
}

/** Retries on the other replica until it gets a response that is no 5xx. Returns undefined after `signal`. */
async function send(urls: readonly string[], first: number, { headers, body }: Order, signal: AbortSignal) {
  const request = { method: "POST", headers: { "content-type": "application/json", ...headers }, body, signal };
  for (let replica = first; !signal.aborted; replica++) {
    try {
      const response = await fetch(`${urls[replica % urls.length]}/orders`, request);
      const text = await response.text();
      if (response.status < 500) return { code: response.status, text };
    } catch {
      // The replica is restarting.
    }
    await sleep(200);
  }
  return undefined;
}

async function order(urls: readonly string[], story: Story, replica: number, signal: AbortSignal): Promise<void> {
  const response = await send(urls, replica, orderOf(story), signal);
  if (response === undefined) return;
  const { id, status } = JSON.parse(response.text.trimStart().startsWith("{") ? response.text : "{}");
  story.responses.push({ code: response.code, id, status });
}

async function forEachStory(stories: readonly Story[], visit: (story: Story) => Promise<unknown>): Promise<void> {
  const queue = stories.values();
  const work = async () => {
    for (const story of queue) await visit(story);
  };
  await Promise.all(Array.from({ length: CONCURRENT_CUSTOMERS }, work));
}

/** No customer retries after a 202, so only the sweep can finish those orders. */
export function placeOrders(urls: readonly string[], stories: readonly Story[], signal: AbortSignal): Promise<void> {
  return forEachStory(stories, (story) => {
    const patience = AbortSignal.any([signal, story.leaving.signal]);
    const { copies: length = 1 } = story.scenario;
    return Promise.all(Array.from({ length }, (_, copy) => order(urls, story, story.replica + copy, patience)));
  });
}

/** Every customer sends the same request again, to learn how the order ended. */
export function repeatOrders(urls: readonly string[], stories: readonly Story[], signal: AbortSignal): Promise<void> {
  return forEachStory(stories, (story) => order(urls, story, story.replica, signal));
}

/** Sends what the contract rejects with 422, and returns the violations. */
export async function sendInvalidOrders(urls: readonly string[], placed: Story, signal: AbortSignal) {
  const stranger = { ...placed, customer: "stranger@example.com" };
  const valid = orderOf(stranger);
  const cases: Readonly<Record<string, Order>> = {
    "a key that is reused for another quantity": orderOf(placed, { quantity: 99 }),
    "a key that is reused for another payment method": orderOf(placed, { payment_method: "pm_other" }),
    "an unknown product": orderOf(stranger, { sku: "unknown" }),
    "a total under 50 cents": orderOf(stranger, { sku: "sticker", quantity: 1 }),
    "a quantity of 0": orderOf(stranger, { quantity: 0 }),
    "a quantity of 101": orderOf(stranger, { quantity: 101 }),
    "a fractional quantity": orderOf(stranger, { quantity: 1.5 }),
    "a quantity as a string": orderOf(stranger, { quantity: "1" }),
    "no payment method": orderOf(stranger, { payment_method: undefined }),
    "a NUL character": orderOf(stranger, { payment_method: "pm_\0" }),
    "a body that is not JSON": { ...valid, body: "{" },
    "no customer": { ...valid, headers: { "idempotency-key": KEY } },
    "no key": { ...valid, headers: { customer: stranger.customer } },
    "a key of 256 characters": { ...valid, headers: { ...valid.headers, "idempotency-key": "k".repeat(256) } },
  };
  const violations: string[] = [];
  for (const [name, invalid] of Object.entries(cases)) {
    const code = (await send(urls, 0, invalid, signal))?.code ?? "no response below 500";
    if (code !== 422) violations.push(`${name} got ${code} instead of 422`);
  }
  return violations;
}
