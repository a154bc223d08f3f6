/** Runs the logins and rate limiters of frameworks.md from the page's text. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import fastifyJwt from "@fastify/jwt";
import fastifyRateLimit from "@fastify/rate-limit";
import { status } from "@grpc/grpc-js";
import { type ExecutionContext, UnauthorizedException } from "@nestjs/common";
import { APP_GUARD, APP_INTERCEPTOR, NestFactory } from "@nestjs/core";
import { JwtService } from "@nestjs/jwt";
import { ThrottlerGuard, ThrottlerModule } from "@nestjs/throttler";
import express from "express";
import { expressjwt } from "express-jwt";
import { rateLimit } from "express-rate-limit";
import { fastify } from "fastify";
import { type Context, Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { jwt } from "hono/jwt";
import { RateLimiterMemory } from "rate-limiter-flexible";
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import * as forExpress from "../../../clients/typescript/src/express.ts";
import * as forFastify from "../../../clients/typescript/src/fastify.ts";
import * as forFetch from "../../../clients/typescript/src/fetch.ts";
import * as forHono from "../../../clients/typescript/src/hono.ts";
import * as forNest from "../../../clients/typescript/src/nest.ts";
import { blockOf, page } from "../../docs/followed.ts";
import { evaluateModule } from "../../docs/recipes/blocks.ts";
import { MINUTE } from "../../support/commands.ts";
import { type StripeStandIn, startStripe } from "../../support/stripe.ts";
import { serveCharges } from "./charges.ts";
import { openLab } from "./lab.ts";
import { moduleOf } from "./nest-module.ts";

const lab = await openLab();
afterAll(() => lab.stop());
vi.spyOn(console, "error").mockImplementation(() => {});

let provider: StripeStandIn;
beforeEach(async () => {
  provider = await startStripe();
});
afterEach(() => provider.close());

const secret = "a secret that only these tests use";
const tokens = new JwtService({ secret });
const claimsOf = (header: unknown) => tokens.verifyAsync(String(header).slice("Bearer ".length));

/** Charges, and makes a second call whose error it does not catch. */
async function pay(): Promise<void> {
  await provider.sdk.charges.create({ amount: 100 });
  await provider.sdk.customers.retrieve("cus_1");
}

type Send = (request: Request) => Promise<Response>;
/** Evaluates the page's block with these variables, and returns the value of `exported`. */
type Block = <T>(exported: string, scope: object) => Promise<T>;

async function forwardTo(server: Server): Promise<Send> {
  if (!server.listening) await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return (request) => fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`, request);
}

class AuthGuard {
  async canActivate(context: ExecutionContext): Promise<boolean> {
    const request = context.switchToHttp().getRequest();
    request.user = await claimsOf(request.headers.authorization).catch(() =>
      Promise.reject(new UnauthorizedException()),
    );
    return true;
  }
}

/** Responds with the status of a provider's error, as Express and Fastify do. */
const copied = (error: unknown) => new Response(null, { status: Object(error).statusCode });

const APPS: Record<string, (block: Block, limit: number) => Promise<Send>> = {
  async express(block) {
    const app = express();
    const checkOut: express.Handler = (_, response) => pay().then(() => response.sendStatus(201));
    await block("app", { ...forExpress, app, checkOut, expressjwt, rateLimit });
    return forwardTo(app.listen(0, "127.0.0.1"));
  },
  async fastify(block) {
    const app = fastify();
    const checkOut = (_: unknown, reply: { code(status: number): object }) => pay().then(() => void reply.code(201));
    await block("0", { ...forFastify, app, checkOut, jwt: fastifyJwt, rateLimit: fastifyRateLimit });
    await app.listen({ port: 0, host: "127.0.0.1" });
    return forwardTo(app.server);
  },
  async nest(block) {
    const scope = { ...forNest, APP_GUARD, APP_INTERCEPTOR, AuthGuard, ThrottlerGuard, ThrottlerModule };
    const shown = await block<object>("{ imports, providers }", scope);
    const app = await NestFactory.create({ module: moduleOf({ orders: pay }), ...shown }, { logger: false });
    return forwardTo(await app.listen(0, "127.0.0.1"));
  },
  async hono(block) {
    const app = new Hono().onError((error) => (error instanceof HTTPException ? error.getResponse() : copied(error)));
    const checkOut = (context: Context) => pay().then(() => context.body(null, 201));
    await block("app", { ...forHono, app, checkOut, jwt, RateLimiterMemory });
    return async (request) => app.fetch(request);
  },
  async fetch(block, limit) {
    const limiter = new RateLimiterMemory({ points: limit, duration: 60 });
    const userOf = async ({ headers }: Request) => (await claimsOf(headers.get("authorization")).catch(() => ({}))).sub;
    const checkOut = () => pay().then(() => new Response(null, { status: 201 }));
    const post = await block<Send>("POST", { ...forFetch, limiter, userOf, checkOut });
    return (request) => post(request).catch(copied);
  },
};

describe.each(Object.entries(APPS))("%s", (name, start) => {
  /** Starts an application with a fresh limiter. A request resolves to its status, or to "held". */
  async function serve(limit: number) {
    const code = blockOf(page("clients/typescript/frameworks.md"), `limits-${name}`);
    const given = { onceward: lab.client, secret, limit };
    const send = await start((exported, scope) => evaluateModule(code, exported, { ...given, ...scope }), limit);
    return async (key: string, expiresIn = 600) => {
      await lab.advance(MINUTE);
      const headers = { "idempotency-key": key, authorization: `Bearer ${tokens.sign({ sub: "u1" }, { expiresIn })}` };
      const response = await send(new Request("http://127.0.0.1/orders", { method: "POST", headers }));
      return /outcome.* is unknown/.test(await response.text()) ? "held" : response.status;
    };
  }

  it("runs the retry after an expired token", async () => {
    const [post, key] = [await serve(10), randomUUID()];
    const rejected = name === "fetch" ? 400 : 401;
    expect([await post(key, -1), await post(key), await post(key), provider.payments]).toEqual([rejected, 201, 201, 1]);
  });

  it("runs the retry after the limiter's 429", async () => {
    const [limited, other, key] = [await serve(1), await serve(10), randomUUID()];
    const statuses = [await limited(randomUUID()), await limited(key), await other(key)];
    expect([statuses, provider.payments]).toEqual([[201, 429, 201], 2]);
  });

  it("holds the key after a provider's 429 that follows a charge", async () => {
    const [post, key] = [await serve(10), randomUUID()];
    provider.faults.set(2, 429);
    expect([await post(key), await post(key), provider.payments]).toEqual([name === "nest" ? 500 : 429, "held", 1]);
  });
});

describe("a gRPC method", () => {
  it("runs the retry after its limiter's code in retryOn", async () => {
    const limiter = new RateLimiterMemory({ points: 1, duration: 60 });
    const shop = await serveCharges(
      lab.client,
      (_, done) => {
        const charge = () => pay().then(() => done(null, { value: "paid" }));
        void limiter.consume("u1").then(charge, () => done({ code: status.RESOURCE_EXHAUSTED }));
      },
      { retryOn: [status.RESOURCE_EXHAUSTED] },
    );
    onTestFinished(shop.close);
    const codes = [(await shop.ask("first")).code, (await shop.ask("second")).code];
    await Promise.all([limiter.delete("u1"), lab.advance(MINUTE)]);
    expect([...codes, (await shop.ask("second")).code, provider.payments]).toEqual([
      "OK",
      "RESOURCE_EXHAUSTED",
      "OK",
      2,
    ]);
  });

  it.each([[[status.OK]], [[429]], [["ABORTED"]], [status.ABORTED]])("rejects retryOn: %j", async (retryOn) => {
    await expect(serveCharges(lab.client, () => {}, { retryOn } as never)).rejects.toThrow("must list error codes");
  });
});
