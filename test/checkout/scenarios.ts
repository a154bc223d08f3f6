/** What happens to each order of the trial. The same seed gives the same orders. */
import { seeded, shuffled } from "../../src/demo/webhooks.ts";
import type { Fault } from "../support/stripe.ts";
import type { MailResponse } from "./mail-api.ts";

/** What happens after a provider has done its work, and before it responds. */
export type Incident =
  "timeout" | "reset" | "redirect" | "customer leaves" | "kill -9" | "SIGTERM" | "sidecar restart" | "database cut";

export interface Scenario {
  readonly name: string;
  /** Its share of the orders that follow one of each scenario. */
  readonly weight: number;
  /** See test/support/stripe.ts. */
  readonly paymentMethod?: string;
  /** The order must end as declined instead of paid. */
  readonly isDeclined?: true;
  /** The order competes for the last items, and may end as sold out. */
  readonly isScarce?: true;
  /** A crash could hide its fault, so one such order is placed after the last crash. */
  readonly needsCalm?: true;
  /** The customer sends this many identical requests concurrently. */
  readonly copies?: number;
  /** The order's total is the lowest that Stripe accepts. */
  readonly isCheapest?: true;
  /** The customer's `Accept` header. */
  readonly accept?: string;
  /** The faults of Stripe's first responses. It pays for 409 and 500. */
  readonly stripe?: readonly (Fault | undefined)[];
  /** Stripe rejects every request before it looks up the key, so it never replays a response. */
  readonly isAlwaysInvalid?: true;
  /** Each request to Stripe makes the order this old for its next attempt. */
  readonly ageMinutes?: number;
  readonly afterPayment?: Incident;
  /** The mail API's first responses. It sends the mail for 200, 303, 500 and an endless body. */
  readonly mail?: readonly MailResponse[];
  readonly afterMail?: Incident;
  /** What the operator stores after Stripe has replayed a 500. */
  readonly resolution?: "the id" | "no result" | "an omitted result" | "failed";
}

export const SCENARIOS: readonly Scenario[] = [
  { name: "no fault", weight: 60 },
  { name: "duplicate requests", weight: 12, copies: 3 },
  { name: "a customer who accepts only HTML", weight: 2, accept: "text/html" },
  { name: "a total of 50 cents", weight: 1, isCheapest: true },
  { name: "the last items", weight: 4, isScarce: true },
  { name: "the last items, with duplicates", weight: 4, isScarce: true, copies: 3 },
  { name: "a declined card", weight: 8, paymentMethod: "pm_declined", isDeclined: true, copies: 2 },
  { name: "an unknown payment method", weight: 2, paymentMethod: "pm_missing", isDeclined: true },
  {
    name: "an unknown payment method after a 429",
    weight: 2,
    paymentMethod: "pm_missing",
    isDeclined: true,
    stripe: [429],
  },
  { name: "a 402 that is not a card error", weight: 1, paymentMethod: "pm_failed", isDeclined: true },
  { name: "a spent payment method", weight: 2, isAlwaysInvalid: true, ageMinutes: 16, isDeclined: true },
  {
    name: "a spent payment method, replayed after a 429",
    weight: 1,
    paymentMethod: "pm_spent",
    stripe: [429],
    ageMinutes: 16,
    isDeclined: true,
  },
  {
    name: "a bad deploy",
    weight: 2,
    stripe: ["400 without param", "400 without param"],
    ageMinutes: 2,
    needsCalm: true,
  },
  {
    name: "an old order's idempotency error",
    weight: 1,
    stripe: ["400 without param", "idempotency error"],
    needsCalm: true,
    ageMinutes: 16,
  },
  { name: "a payment that is still processing", weight: 2, paymentMethod: "pm_processing" },
  { name: "Stripe's 429", weight: 6, stripe: [429, 429] },
  { name: "Stripe's 409", weight: 4, stripe: [409] },
  { name: "a 429 after paying", weight: 4, stripe: [409, 429] },
  { name: "a rejected payment method after paying", weight: 2, stripe: [409, 400] },
  {
    name: "a proxy's 307 after paying, then a rejected payment method",
    weight: 1,
    afterPayment: "redirect",
    stripe: [undefined, 400],
    needsCalm: true,
  },
  {
    name: "a reset after paying, then a rejected payment method",
    weight: 4,
    afterPayment: "reset",
    stripe: [undefined, 400],
    needsCalm: true,
  },
  {
    name: "a reset after paying, then a long bad deploy",
    weight: 2,
    afterPayment: "reset",
    stripe: [undefined, "400 without param", "400 without param"],
    ageMinutes: 16,
  },
  { name: "a timeout after paying", weight: 4, afterPayment: "timeout" },
  { name: "a replayed 500 after paying", weight: 2, stripe: [500], resolution: "the id" },
  { name: "a replayed 500, resolved without the id", weight: 1, stripe: [500], resolution: "no result" },
  { name: "a replayed 500, resolved as not kept", weight: 1, stripe: [500], resolution: "an omitted result" },
  {
    name: "a replayed 500 without a payment",
    weight: 1,
    paymentMethod: "pm_broken",
    isDeclined: true,
    resolution: "failed",
  },
  { name: "a customer who leaves", weight: 6, afterPayment: "customer leaves" },
  { name: "kill -9 after paying", weight: 1, afterPayment: "kill -9" },
  { name: "a sidecar restart after paying", weight: 1, afterPayment: "sidecar restart" },
  { name: "cut database connections after paying", weight: 2, afterPayment: "database cut" },
  { name: "a rejected mail", weight: 6, mail: [503, 429] },
  { name: "an invalid address", weight: 2, mail: [422] },
  { name: "a 500 after the mail", weight: 1, mail: [500] },
  { name: "a redirect to a 404 after the mail", weight: 1, mail: [303], needsCalm: true },
  { name: "a redirect to a login page instead of the mail", weight: 1, mail: [302], needsCalm: true },
  { name: "an endless body after the mail", weight: 6, mail: ["endless body"], needsCalm: true },
  { name: "a timeout after the mail", weight: 2, afterMail: "timeout" },
  { name: "kill -9 after the mail", weight: 1, afterMail: "kill -9" },
  { name: "SIGTERM during the mail", weight: 1, afterMail: "SIGTERM" },
  { name: "cut database connections after the mail", weight: 2, afterMail: "database cut" },
];

/** Two orders of two posters are one too many. */
export const PRODUCTS = [
  { sku: "book", cents: 1200, stock: 1_000_000 },
  { sku: "poster", cents: 500, stock: 3 },
  { sku: "sticker", cents: 25, stock: 1_000_000 },
] as const;

/** An order of the trial, and what the customer, the providers and the operator have seen of it. */
export interface Story {
  readonly scenario: Scenario;
  /** Unique. Every customer uses the same `Idempotency-Key`, so a shop that does not scope its keys fails. */
  readonly customer: string;
  readonly body: { readonly sku: string; readonly quantity: number; readonly payment_method: string };
  /** The replica that gets the first request. */
  readonly replica: number;
  readonly leaving: AbortController;
  readonly responses: { readonly code: number; readonly id: unknown; readonly status: unknown }[];
  readonly payments: { readonly id: string; readonly cents: number }[];
  stripeRequests: number;
  mailRequests: number;
  mailsSent: number;
  /** The replica that sent the mail. */
  mailedBy?: number;
  /** The operator found no mail for a held receipt, and resolved it as failed. */
  isMailAbandoned?: true;
}

/** The reset must not come first: Go resends a request only on a connection that an earlier order has used. */
export const CALM = SCENARIOS.filter(({ needsCalm }) => needsCalm).reverse();

/** Every scenario occurs at least once. The last orders are those of `CALM`, and a graceful deploy. */
export function planStories(orders: number, seed: number): Story[] {
  const random = seeded(seed);
  const below = (limit: number) => Math.floor(random() * limit);
  const weighted = SCENARIOS.flatMap((scenario) => Array<Scenario>(scenario.weight).fill(scenario));
  const others = Array.from({ length: orders - SCENARIOS.length }, () => weighted[below(weighted.length)]!);
  const deploy = SCENARIOS.find(({ afterMail }) => afterMail === "SIGTERM")!;
  const last = [...CALM, deploy];
  const earlier = shuffled([...SCENARIOS.filter((scenario) => !last.includes(scenario)), ...others], random);
  return [...earlier, ...last].map((scenario, index) => ({
    scenario,
    customer: `customer-${index + 1}@example.com`,
    body: {
      ...(scenario.isScarce ? { sku: "poster", quantity: 2 } : { sku: "book", quantity: 1 + below(3) }),
      ...(scenario.isCheapest && { sku: "sticker", quantity: 2 }),
      payment_method: scenario.paymentMethod ?? "pm_card_visa",
    },
    replica: scenario.needsCalm ? 0 : below(2),
    leaving: new AbortController(),
    responses: [],
    payments: [],
    stripeRequests: 0,
    mailRequests: 0,
    mailsSent: 0,
  }));
}
