/** The guard as the SDKs of Stripe and OpenAI see it, with their own retry rules. */
import OpenAI from "openai";
import Stripe from "stripe";
import { describe, expect, it, vi } from "vitest";
import { type Guarded, guardedService } from "../../support/guarded.ts";

const STRIPE = { http: { routes: [{ preset: "stripe" }] } };
const PAYMENT = { amount: 100, currency: "eur" };
const KEY = { idempotencyKey: "k" };

function stripeFor({ url }: Guarded, maxNetworkRetries = 2): Stripe {
  const { hostname: host, port } = new URL(url);
  return new Stripe("sk_test_dummy", { host, port, protocol: "http", maxNetworkRetries, telemetry: false });
}

describe("stripe-node", () => {
  it("throws when the service dies, and again for the stored error, without retrying", async () => {
    const { service, guard } = await guardedService(STRIPE, (_, response) => response.destroy());
    for (const _ of [1, 2]) {
      const created = stripeFor(guard).paymentIntents.create(PAYMENT, KEY);
      await expect(created).rejects.toMatchObject({ type: "StripeAPIError", code: "service_broke_off" });
    }
    expect([service.seen.length, guard.deps.http.countOf("replayed")]).toEqual([1, 1]);
  });

  it.each(["guard", "off"])("throws for requests without a key too, in mode %s", async (mode) => {
    const http = { routes: [{ match: { path: "/v1/*" }, preset: "stripe", mode }] };
    const { service, guard } = await guardedService({ http }, (_, response) => response.destroy());
    const stripe = stripeFor(guard, 0);
    await expect(stripe.paymentIntents.retrieve("pi_1")).rejects.toMatchObject({ code: "service_broke_off" });
    await service.close();
    await expect(stripe.customers.del("cus_1")).rejects.toMatchObject({ code: "service_unreachable" });
    await expect(stripe.paymentIntents.create(PAYMENT)).rejects.toMatchObject({ code: "service_unreachable" });
  });

  it("gets a separate result for each account that uses the same key", async () => {
    const { guard } = await guardedService(STRIPE);
    const accounts = [{}, { stripeAccount: "acct_A" }, { stripeAccount: "acct_B" }, { stripeContext: "acct_A" }];
    const ids = [];
    for (const account of [...accounts, ...accounts]) {
      ids.push((await stripeFor(guard).paymentIntents.create(PAYMENT, { ...KEY, ...account })).id);
    }
    expect(ids.join()).toBe("1,2,3,4,1,2,3,4");
  });

  it("deletes once under /v2, and needs no key to delete under /v1", async () => {
    const { guard } = await guardedService({ http: { routes: [{ preset: "stripe", required: true }] } });
    const stripe = stripeFor(guard);
    for (const _ of [1, 2]) expect((await stripe.v2.core.eventDestinations.del("ed_1", {}, KEY)).id).toBe("1");
    expect((await stripe.customers.del("cus_1")).id).toBe("2");
  });

  it.each([
    ["the methods are listed", [{ match: { methods: "POST" }, preset: "stripe" }]],
    ["an earlier route turns the guard off", [{ match: { path: "/v2/*" }, mode: "off" }, { preset: "stripe" }]],
    ["a later route lists DELETE", [{ preset: "stripe" }, { match: { methods: "DELETE" }, mode: "off" }]],
  ])("does not have DELETE guarded by the preset if %s", async (_, routes) => {
    const { service, guard } = await guardedService({ http: { routes } });
    for (const _ of [1, 2]) await stripeFor(guard).v2.core.eventDestinations.del("ed_1", {}, KEY);
    expect(service.seen).toHaveLength(2);
  });

  it("stops retrying when an error is replayed, whatever the stored response advised", async () => {
    const { guard } = await guardedService(STRIPE, (_, response) => {
      response.writeHead(500, { "Stripe-Should-Retry": "true" }).end('{"error":{"message":"ledger is down"}}');
    });
    await expect(stripeFor(guard).paymentIntents.create(PAYMENT)).rejects.toThrow("ledger is down");
    expect(guard.deps.http.countOf("replayed")).toBe(1);
  });
});

describe("openai", () => {
  /** The first request fails with `failure`, and later ones succeed. */
  async function open(route: object, failure: number | "reset") {
    let count = 0;
    const { service, guard } = await guardedService({ http: { routes: [route] } }, (_, response) => {
      response.setHeader("content-type", "application/json");
      if (++count > 1) response.end('{"id":"done"}');
      else if (failure === "reset") response.destroy();
      else response.writeHead(failure).end('{"error":{"message":"ledger is down"}}');
    });
    // The store's clock only moves when told to, and a freed key backs off for a moment.
    const sent = vi.fn<typeof fetch>(async (...request) => {
      await guard.advance(11_000);
      return fetch(...request);
    });
    const client = new OpenAI({ apiKey: "dummy", baseURL: guard.url, fetch: sent });
    const create = () => client.completions.create({ model: "m", prompt: "" }, { headers: { "Idempotency-Key": "k" } });
    return { service, sent, client, create };
  }

  it("reports the service's own error when the key is held, and does not retry the 409 either", async () => {
    const { sent, create } = await open({}, 500);
    await expect(create()).rejects.toThrow("500 ledger is down");
    await expect(create()).rejects.toMatchObject({ status: 409 });
    expect(sent).toHaveBeenCalledTimes(2);
  });

  it.each([
    [{ retry_on: [402, 503] }, 503],
    [{ retry_on: [429], ambiguous_on: [409] }, 429],
    [{ ambiguous: "retry" }, 429],
    [{ ambiguous_on: [409, 429], ambiguous: "retry" }, 409],
    [{ ambiguous: "retry" }, 500],
    [{ ambiguous: "retry" }, "reset"],
  ] as const)("retries successfully with %j after %s", async (route, failure) => {
    const { create } = await open(route, failure);
    expect((await create()).id).toBe("done");
  });

  it.each([
    ["hold", 409],
    ["hold", 429],
    ["store", 409],
    ["store", 429],
    ["store", 503],
  ])("with ambiguous: %s, finds the key held after a %i that is in ambiguous_on", async (ambiguous, status) => {
    const { service, create } = await open({ ambiguous, ambiguous_on: [409, 429, 503] }, status);
    await expect(create()).rejects.toThrow(`${status} ledger is down`);
    const held = await create().catch((error) => error);
    expect([held.status, held.headers.get("idempotent-replayed"), service.seen.length]).toEqual([409, null, 1]);
  });

  it("still retries an unguarded request after a connection reset", async () => {
    const { client } = await open({}, "reset");
    expect((await client.models.retrieve("m")).id).toBe("done");
  });

  it.each([
    [402, 2],
    [500, 1],
  ])("with retry_on: 402, a second call after %i makes %i upstream requests in all", async (status, requests) => {
    const { service, create } = await open({ retry_on: 402 }, status);
    await expect(create()).rejects.toMatchObject({ status });
    await Promise.allSettled([create()]);
    expect(service.seen).toHaveLength(requests);
  });
});
