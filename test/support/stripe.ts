/**
 * A stand-in for Stripe's API on loopback, and the real SDK for it. Like Stripe, it replays the first response to a key
 * for 24 hours, even a 500, and rejects a key that is in use or comes with other parameters. A request that is rejected
 * before it executes, as by the rate limiter, leaves its key unused.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import Stripe from "stripe";
import { DAY } from "./commands.ts";

interface Reply {
  readonly status: number;
  readonly body: object;
  readonly isReplay?: boolean;
}

interface Options {
  /** Runs for each payment, and returns its id. */
  readonly onPayment?: (parameters: URLSearchParams, key: string, request: IncomingMessage) => Promise<unknown>;
  /** Like `faults`, but by the request's parameters. */
  readonly faultOf?: (parameters: URLSearchParams) => Promise<Fault | undefined>;
  readonly nowMs?: () => number;
}

const ERRORS: Readonly<Record<number, object>> = {
  400: { code: "resource_missing", param: "payment_method" },
  402: { type: "card_error", code: "card_declined", decline_code: "insufficient_funds" },
  409: { code: "idempotency_key_in_use" },
  429: { code: "rate_limit" },
};

/** The payment methods that never pay, with their statuses. `pm_processing` pays, but only a later GET says so. */
const FAILING_METHODS: Readonly<Record<string, number>> = { pm_missing: 400, pm_declined: 402, pm_broken: 500 };

function failure(status: number, fields = ERRORS[status]): Reply {
  const type = status >= 500 ? "api_error" : "invalid_request_error";
  return { status, body: { error: { type, message: `the provider responded with ${status}`, ...fields } } };
}

/** Errors that their status does not identify. */
const REJECTIONS = {
  "400 without param": failure(400, {}),
  "idempotency error": failure(400, { type: "idempotency_error" }),
};

export type Fault = number | keyof typeof REJECTIONS;

export type StripeStandIn = Awaited<ReturnType<typeof startStripe>>;

export async function startStripe({ onPayment, faultOf, nowMs = () => 0 }: Options = {}) {
  const state = {
    requests: 0,
    payments: 0,
    /** A payment above this amount is declined. */
    balance: Number.POSITIVE_INFINITY,
    /**
     * The statuses of failing requests, by their number from 1. A 500 follows the payment. So does a 409, which an SDK
     * reports when its own retry meets its first request.
     */
    faults: new Map<number, number>(),
  };
  const keys = new Map<string, { readonly body: string; readonly atMs: number; reply: Reply }>();

  async function pay(parameters: URLSearchParams, key: string, request: IncomingMessage): Promise<Reply> {
    const amount = Number(parameters.get("amount"));
    const method = parameters.get("payment_method") ?? "";
    const rejection = FAILING_METHODS[method];
    if (rejection !== undefined) return failure(rejection);
    if (method === "pm_spent") return failure(400, {});
    if (method === "pm_failed") return failure(402, { code: "payment_intent_payment_attempt_failed" });
    if (parameters.get("charge") === "refunded") return failure(400, { code: "charge_already_refunded" });
    if (parameters.get("charge") === "disputed") return failure(400, { code: "charge_disputed" });
    if (amount > state.balance) return failure(402);
    state.balance -= amount;
    const number = ++state.payments;
    const id = (await onPayment?.(parameters, key, request)) ?? number;
    return { status: 200, body: { id, status: method === "pm_processing" ? "processing" : "succeeded" } };
  }

  async function replyTo(request: IncomingMessage): Promise<Reply> {
    const number = ++state.requests;
    const key = String(request.headers["idempotency-key"] ?? number);
    const body = await text(request);
    const parameters = new URLSearchParams(body);
    const fault = state.faults.get(number) ?? (await faultOf?.(parameters));
    if (typeof fault === "string") return REJECTIONS[fault];
    if (request.method === "GET") {
      const id = /^\/v1\/payment_intents\/(\w+)/.exec(request.url ?? "")?.[1];
      return fault ? failure(fault) : { status: 200, body: id ? { id, status: "succeeded" } : {} };
    }
    if (fault !== undefined && fault !== 409 && fault !== 500) return failure(fault);
    const known = keys.get(key);
    if (known !== undefined && known.atMs > nowMs() - DAY) {
      if (known.body !== body) return REJECTIONS["idempotency error"];
      return { ...known.reply, isReplay: known.reply.status !== 409 };
    }
    const entry = { body, atMs: nowMs(), reply: failure(409) };
    keys.set(key, entry);
    const paid = await pay(parameters, key, request);
    entry.reply = fault === 500 ? failure(500) : paid;
    return fault === 409 ? failure(409) : entry.reply;
  }

  const server = createServer(async (request, response) => {
    const { status, body, isReplay } = await replyTo(request).catch(() => failure(500));
    if (isReplay) response.setHeader("Idempotent-Replayed", "true");
    const json = Buffer.from(JSON.stringify(body));
    response.writeHead(status, { "content-type": "application/json", "content-length": json.length }).end(json);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const sdk = new Stripe("sk_test_dummy", {
    host: "127.0.0.1",
    port,
    protocol: "http",
    maxNetworkRetries: 0,
    telemetry: false,
  });
  return Object.assign(state, {
    sdk,
    url: `http://127.0.0.1:${port}`,
    close: () => server.close().closeAllConnections(),
  });
}
