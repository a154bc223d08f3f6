/** The two calls that no transaction can undo. Neither writes to the database, so an operator can resolve either. */
import { Fatal, NotRun, type OnceAttempt, openOnceward, Retryable } from "@onceward/client";
import Stripe from "stripe";
import type { Order } from "./orders.ts";
import { post } from "./post.ts";

export const DECLINED = "declined";

const DAY = 86_400_000;
/** Results must outlast the sweep. There is no `maxAttempts`, because an outage would use the attempts up. */
const SWEPT = { retentionMs: 90 * DAY, waitMs: 0 };
/** A step makes up to two calls, and must finish within the 20 s of a shutdown. */
const TIMEOUT_MS = Number(process.env.TIMEOUT_MS ?? 8000);
/** A bad deploy gets the same 400 as a spent payment method. This is the time to roll it back. */
const DECLINE_AFTER_MS = 15 * 60_000;

const { STRIPE_URL, STRIPE_KEY = "sk_test_dummy", MAIL_URL } = process.env;
if (!STRIPE_URL || !MAIL_URL) throw new Error("set STRIPE_URL and MAIL_URL");

const mailUrl = new URL(`${MAIL_URL}/send`);
const { protocol, hostname, port } = new URL(STRIPE_URL);
const stripe = new Stripe(STRIPE_KEY, {
  protocol: protocol === "http:" ? "http" : "https",
  host: hostname,
  port: port || (protocol === "http:" ? 80 : 443),
  timeout: TIMEOUT_MS,
  maxNetworkRetries: 0, // the sweep retries
  // The default client resends a request after a reset, and `fetch` after a 307. `maybeExecuted` would show neither.
  httpClient: Stripe.createFetchHttpClient((url, init) => fetch(url, { ...init, redirect: "error" })),
  telemetry: false,
});
export const onceward = openOnceward();

/** Returns the payment's id, which is empty if it was not stored, or `DECLINED`. Throws while that is undecided. */
export async function charge(order: Order): Promise<string> {
  const options = { ...SWEPT, repeatable: true };
  try {
    const payment = await onceward.once("charge", order.id, (attempt) => callStripe(order, attempt), options);
    return payment ?? ""; // an operator can resolve the charge without a result
  } catch (error) {
    // An operator found no payment, or the charge succeeded and its result is gone.
    if (error instanceof NotRun && error.outcome === "failed") return DECLINED;
    if (error instanceof NotRun && error.outcome === "resultGone") return "";
    throw error;
  }
}

async function callStripe(order: Order, attempt: OnceAttempt): Promise<string> {
  // Every attempt must send the same parameters, so use only constants and the saved order.
  const parameters: Stripe.PaymentIntentCreateParams = {
    amount: order.cents,
    currency: "usd",
    payment_method: order.payment_method,
    confirm: true,
    error_on_requires_action: true,
    automatic_payment_methods: { enabled: true, allow_redirects: "never" },
    metadata: { order: order.id },
  };
  let intent: Stripe.PaymentIntent;
  try {
    intent = await stripe.paymentIntents.create(parameters, { idempotencyKey: attempt.downstreamKeyOf("charge") });
  } catch (error) {
    if (error instanceof Stripe.errors.StripeCardError) return DECLINED;
    if (!provesUnpaid(error, attempt)) throw error; // this attempt or an earlier one may have paid
    const isOld = Date.now() - order.created_at.getTime() >= DECLINE_AFTER_MS;
    if (error.param === "payment_method" || isOld) return DECLINED;
    throw new Retryable(`Stripe rejected the request: ${error.message}`, { cause: error });
  }
  // A replayed response has the status of the first request, so read the current one.
  if (intent.status !== "succeeded") intent = await stripe.paymentIntents.retrieve(intent.id);
  if (intent.status === "succeeded") return intent.id;
  if (intent.status === "requires_payment_method" || intent.status === "canceled") return DECLINED;
  throw new Error(`the payment is ${intent.status}`);
}

function provesUnpaid(error: unknown, attempt: OnceAttempt): error is Stripe.errors.StripeInvalidRequestError {
  if (!(error instanceof Stripe.errors.StripeInvalidRequestError) || error.statusCode !== 400) return false;
  // Stripe can reject a request before it looks up the key, although an earlier attempt has paid.
  return !attempt.maybeExecuted || error.headers?.["idempotent-replayed"] === "true";
}

/** The mail API accepts no key, so this is not `repeatable`: an unknown outcome is held for an operator. */
export async function sendReceipt(order: Order): Promise<void> {
  try {
    await onceward.once("receipt", order.id, () => callMailer(order), SWEPT);
  } catch (error) {
    const isFinished = error instanceof NotRun && (error.outcome === "failed" || error.outcome === "resultGone");
    if (!isFinished) throw error;
  }
}

async function callMailer(order: Order): Promise<void> {
  const status = await post(mailUrl, { to: order.customer, order: order.id }, TIMEOUT_MS);
  if (status >= 200 && status < 300) return;
  if (status === 422) throw new Fatal("the mail API rejected the address");
  const isRejected = (status >= 400 && status < 500) || status === 503;
  if (isRejected) throw new Retryable(`the mail API rejected the request with ${status}`);
  throw new Error(`the mail API failed with ${status}, and may have sent the mail`);
}
