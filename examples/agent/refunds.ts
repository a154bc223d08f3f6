/**
 * The effect and its `ask`. The server, and the manual's tool and job, use them. In your copy, import the client from
 * `@onceward/client`. It also needs the package `zod`, and the provider's address in PROVIDER_URL.
 */
import { subscribe } from "node:diagnostics_channel";
import { z } from "zod";
import { Fatal, type OnceAttempt, Retryable } from "../../clients/typescript/src/index.ts";

const env = z.object({ PROVIDER_URL: z.url({ protocol: /^https?$/ }) }).parse(process.env);

const PROVIDER_TIMEOUT_MS = 20_000;

/**
 * The errors that `fetch` got while it connected, which includes DNS and the TLS handshake. After them, the provider
 * has received nothing. An error's code does not show that: `ETIMEDOUT` or `ERR_SSL_*` can also follow the request.
 */
const connectErrors = new WeakSet<object>();
subscribe("undici:client:connectError", (message) => connectErrors.add(Object(message).error));

export const Refund = z.object({ id: z.string() });
type Refund = z.infer<typeof Refund>;

/** It does not get the caller's signal, because a cancellation must not interrupt a refund. */
async function callProvider(path: string, request?: RequestInit): Promise<unknown> {
  const signal = AbortSignal.timeout(PROVIDER_TIMEOUT_MS);
  const url = env.PROVIDER_URL.replace(/\/$/, "") + path;
  const response = await fetch(url, { ...request, signal, redirect: "error" }).catch((error) => {
    if (!connectErrors.has(error.cause)) throw error;
    throw new Retryable(`the provider is unreachable: ${error.cause.code}`, { cause: error });
  });
  if (response.status === 402) throw new Fatal("the provider refused the refund");
  if (!response.ok) throw new Error(`the provider responded with ${response.status}`);
  return response.json();
}

/** Returns the effect that refunds this amount. */
export function sendRefund(order: string, cents: number): (attempt: OnceAttempt) => Promise<Refund> {
  return async (attempt) => {
    const body = JSON.stringify({ order, cents, reference: attempt.downstreamKeyOf("refund") });
    const headers = { "content-type": "application/json" };
    return Refund.parse(await callProvider("/refunds", { method: "POST", headers, body }));
  };
}

/** Finding nothing keeps the key held, because the request may still arrive. */
export async function findRefund(attempt: OnceAttempt): Promise<{ happened: true; result: Refund } | undefined> {
  const found = await callProvider(`/refunds?reference=${attempt.downstreamKeyOf("refund")}`);
  const [result] = Refund.array().parse(found);
  return result && { happened: true, result };
}
