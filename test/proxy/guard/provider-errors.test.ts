/** An Express service with its own rate limiter and login, which calls Stripe through the real SDK. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import express from "express";
import { MemoryStore, rateLimit } from "express-rate-limit";
import { expect, it, onTestFinished } from "vitest";
import { openGuarded } from "../../support/guarded.ts";
import { startStripe } from "../../support/stripe.ts";

async function openShop(retryOn: string, route: object = {}) {
  const stripe = await startStripe();
  const limiter = new MemoryStore();
  const app = express();
  app.use(rateLimit({ limit: 2, store: limiter }));
  app.use((request, response, next) => (request.headers["x-token"] === "expired" ? response.sendStatus(401) : next()));
  app.post("/pay", async (_, response) => {
    const { id } = await stripe.sdk.paymentIntents.create({ amount: 100, currency: "eur" });
    response.json(await stripe.sdk.paymentIntents.retrieve(id.toString()));
  });
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  const upstream = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const guard = await openGuarded(upstream, { env: { ONCEWARD_HTTP_RETRY_ON: retryOn }, http: { routes: [route] } });
  onTestFinished(async () => {
    await guard.close();
    server.close().closeAllConnections();
    stripe.close();
    limiter.shutdown();
  });
  async function pay(key: string, token = "valid") {
    await guard.advance(11_000);
    const response = await guard.post("/pay", key, { headers: { "x-token": token } });
    await response.arrayBuffer();
    return response.status;
  }
  return { stripe, limiter, pay };
}

it.each([
  ["none", {}, 429],
  ["none", {}, 401],
  ["401", {}, 429],
  ["429", {}, 401],
  ["none", { preset: "stripe" }, 429],
  ["401,429", { ambiguous_on: [429] }, 429],
])("with %s and %j, a provider's %i after the charge is not charged again", async (retryOn, route, status) => {
  const { stripe, pay } = await openShop(retryOn, route);
  stripe.faults.set(2, status);
  expect([await pay("k"), await pay("k"), stripe.payments]).toEqual([status, 409, 1]);
});

it.each([
  ["429", {}],
  ["none", { retry_on: [429] }],
])("with %s and %j, a request that the rate limiter rejected needs no operator", async (retryOn, route) => {
  const { stripe, limiter, pay } = await openShop(retryOn, route);
  expect([await pay("a"), await pay("b"), await pay("k"), await pay("k")]).toEqual([200, 200, 429, 429]);
  await limiter.resetAll();
  expect([await pay("k"), await pay("k"), stripe.payments]).toEqual([200, 200, 3]);
});

it("with 401, a request that the login rejected needs no operator", async () => {
  const { stripe, pay } = await openShop("401");
  expect([await pay("k", "expired"), await pay("k"), await pay("k"), stripe.payments]).toEqual([401, 200, 200, 1]);
});
