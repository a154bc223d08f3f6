/** The failures of real HTTP clients, thrown in a handler or returned from an effect. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { get } from "node:http";
import type { AddressInfo } from "node:net";
import { DatabaseSync } from "node:sqlite";
import { SQS, type SQSServiceException } from "@aws-sdk/client-sqs";
import { status as grpcStatus } from "@grpc/grpc-js";
import { HttpException } from "@nestjs/common";
import axios from "axios";
import { HTTPException } from "hono/http-exception";
import OpenAI from "openai";
import twilio from "twilio";
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import * as forFetch from "../../../clients/typescript/src/fetch.ts";
import { Fatal, type OnceAttempt, openOnceward, Retryable, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { MINUTE } from "../../support/commands.ts";
import { reservePort } from "../../support/ports.ts";
import { type StripeStandIn, startStripe } from "../../support/stripe.ts";
import { serveCharges } from "./charges.ts";
import { AppError, FRAMEWORKS, type Handler, type Options } from "./frameworks.ts";
import { openLab } from "./lab.ts";

const lab = await openLab();
afterAll(() => lab.stop());
vi.spyOn(console, "error").mockImplementation(() => {});
const warnings: string[] = [];
vi.spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)));
const warningsWith = (pattern: RegExp) => warnings.filter((text) => pattern.test(text));

let provider: StripeStandIn;
let database: DatabaseSync;
beforeEach(async () => {
  provider = await startStripe();
  database = new DatabaseSync(":memory:");
  database.exec(`${SCHEMA}; CREATE TABLE orders (id INT)`);
});
afterEach(() => {
  provider.close();
  database.close();
});

const order = () => database.exec("INSERT INTO orders VALUES (1)");
const orders = () => database.prepare("SELECT id FROM orders").all().length;
const charge = (idempotencyKey: string = randomUUID()) =>
  provider.sdk.charges.create({ amount: 100 }, { idempotencyKey });
const failNext = (status: number) => provider.faults.set(provider.requests + 1, status);

const THROWING = {
  stripe: () => provider.sdk.customers.retrieve("cus_1"),
  axios: () => axios.get(provider.url, { proxy: false }),
  openai: () => new OpenAI({ apiKey: "dummy", baseURL: provider.url, maxRetries: 0 }).models.retrieve("m"),
};

/** Twilio's error has a status, but no response and no headers. */
function fetchSms() {
  const sdk = twilio("ACdummy", "dummy");
  sdk.api.baseUrl = provider.url;
  return sdk.messages("SMdummy").fetch();
}

/** Returns a function that sends the same request, and resolves to its status, "replayed STATUS" or "held". */
async function serve(name: string, handler: Handler, options: Options = {}, client = lab.client) {
  const server = await FRAMEWORKS[name]!.listen(client, handler, { waitMs: 0, ...options });
  onTestFinished(() => server.close().closeAllConnections());
  return poster(fetch, `http://127.0.0.1:${(server.address() as AddressInfo).port}/pay`);
}

function poster(send: (request: Request) => Promise<Response>, url = "http://127.0.0.1/") {
  const headers = { "content-type": "application/json", "idempotency-key": randomUUID(), "x-user": "u1" };
  return async (more = {}) => {
    await lab.advance(MINUTE);
    const response = await send(new Request(url, { method: "POST", body: "{}", headers: { ...headers, ...more } }));
    if (/outcome.* is unknown/.test(await response.text())) return "held";
    return response.headers.has("idempotent-replayed") ? `replayed ${response.status}` : response.status;
  };
}

/** Charges, makes a second call that fails in the first attempt, and writes an order. */
function checkOut(status: number, call: () => Promise<unknown> = THROWING.stripe, sendsKey = false): Handler {
  return async (attempt) => {
    await charge(sendsKey ? attempt.downstreamKeyOf("charge") : undefined);
    if (attempt.number === 1) failNext(status);
    await call();
    attempt.inTx(database, order);
  };
}

/** A handler's own statuses, each with what a retry gets if the route has `LIMITED`. */
const OWN = [
  [400, "replayed 400"],
  [401, "held"],
  [404, "replayed 404"],
  [409, "replayed 409"],
  [429, 201],
] as const;
const LIMITED = { retryOn: [429] };

// A bare fetch handler has no error handler that could copy a status.
describe.each(Object.keys(FRAMEWORKS).filter((name) => name !== "fetch"))("a provider's error in %s", (name) => {
  it.each(Object.entries(THROWING))("holds the key after a 4xx from %s, even if retryOn lists it", async (_, call) => {
    for (const status of [400, 401, 408, 409, 425, 429]) {
      const post = await serve(name, checkOut(status, call), LIMITED);
      expect([await post(), await post()]).toEqual([status, "held"]);
    }
    expect([provider.payments, orders()]).toEqual([6, 0]);
  });

  it("holds the key after Twilio's 429, whose origin is not visible", async () => {
    const post = await serve(name, checkOut(429, fetchSms));
    expect([await post(), await post(), provider.payments, orders()]).toEqual([429, "held", 1, 0]);
  });

  it.each([
    [Retryable, 429, 201],
    [Retryable, 409, 201],
    [Fatal, 409, "replayed 409"],
    [Fatal, 429, "replayed 429"],
    [Fatal, 503, 409],
    [Fatal, 401, "replayed 401"],
  ])("follows the handler's %o with the status %i", async (Mark, status, retry) => {
    const call = () => fetchSms().catch(() => Promise.reject(Object.assign(new Mark("classified"), { status })));
    const post = await serve(name, checkOut(429, call, true), { ambiguousOn: [409, 503], retryOn: [401] });
    expect([await post(), await post(), provider.payments]).toEqual([status, retry, 1]);
  });

  it("holds the key if an inner call's Retryable becomes a status in retryOn", async () => {
    const busy = () => Promise.reject(Object.assign(new Retryable("busy"), { status: 429 }));
    const post = await serve(name, () => charge().then(() => lab.client.once("mail", randomUUID(), busy)), LIMITED);
    expect([await post(), await post(), provider.payments]).toEqual([429, "held", 1]);
  });

  it("holds the key if an inner call's rejection becomes a status in retryOn", async () => {
    const key = randomUUID();
    const mail = () => lab.client.once("mail", key, () => Promise.reject(new Error("timeout")), { waitMs: 0 });
    await expect(mail()).rejects.toThrow("timeout");
    const mapped = () =>
      mail().catch((error) => Promise.reject(Object.assign(error, { status: 503, message: "busy", stack: "" })));
    const post = await serve(name, () => charge().then(mapped), { retryOn: [503] });
    expect([await post(), await post(), provider.payments]).toEqual([503, "held", 1]);
  });

  it.each([
    [409, { ambiguous: "store" }, "held", 0],
    [429, { ambiguous: "store" }, "held", 0],
    [409, { ambiguous: "retry" }, 201, 1],
    [409, { repeatable: true }, 201, 1],
    [409, { repeatable: true, ambiguous: "store" }, 201, 1],
    [402, {}, "replayed 402", 0],
    [404, {}, "held", 0],
    [429, { repeatable: true }, 201, 1],
  ] as const)("after %i with %j, gives a retry: %s", async (status, options, retry, count) => {
    const post = await serve(name, checkOut(status, THROWING.stripe, true), options);
    expect([await post(), await post(), provider.payments, orders()]).toEqual([status, retry, 1, count]);
  });

  it.each(OWN)(
    "treats the handler's %i as its own, although a provider's error has led to it",
    async (status, retry) => {
      const ofFramework = (cause: Error) => {
        if (name.startsWith("Nest")) return new HttpException(cause, status);
        return name === "Hono" ? new HTTPException(status, { cause }) : Object.assign(cause, { status, expose: true });
      };
      const homeMade = (cause: Error) =>
        Object.assign(new Error("rejected", { cause }), { statusCode: status, headers: { "retry-after": "1" } });
      for (const wrap of [ofFramework, homeMade, () => new AppError(status)]) {
        // A cause with the same status keeps that status from freeing the key.
        const hasCause = wrap === homeMade || (wrap === ofFramework && name === "Hono");
        const post = await serve(
          name,
          checkOut(status, () => THROWING.stripe().catch((error) => Promise.reject(wrap(error)))),
          LIMITED,
        );
        expect([await post(), await post()]).toEqual([status, hasCause && status === 429 ? "held" : retry]);
      }
    },
  );

  it.each([
    [Retryable, 201],
    [Fatal, 409],
  ])("follows the handler's %o", async (Ending, retry) => {
    const call = () => THROWING.stripe().catch((cause) => Promise.reject(new Ending("classified", { cause })));
    const post = await serve(name, checkOut(429, call, true));
    expect([await post(), await post(), provider.payments]).toEqual([500, retry, 1]);
  });
});

describe("ambiguousOn", () => {
  it("lets a repeatable route finish after Twilio's 409", async () => {
    const post = await serve("Express", checkOut(409, fetchSms, true), { ambiguousOn: [409], repeatable: true });
    expect([await post(), await post(), provider.payments, orders()]).toEqual([409, 201, 1, 1]);
  });

  it("holds the key of a fetch handler", async () => {
    const post = await serve("fetch", () => Promise.reject(new AppError(409)), { ambiguousOn: [409] });
    expect([await post(), await post()]).toEqual([409, "held"]);
  });

  it.each([
    [429, "must be an array of statuses from 400 to 599, such as 409 and 429, but is 429"],
    [["429"], "but has '429'"],
    [[429.5], "but has 429.5"],
  ])("rejects %j in every framework", async (ambiguousOn, message) => {
    for (const name of Object.keys(FRAMEWORKS)) {
      await expect(serve(name, order, { ambiguousOn } as never)).rejects.toThrow(message);
    }
  });
});

/** Throws the provider's response as an SDK does, with the fields that `keep` returns. */
const throwing = (keep: (response: Response) => object) => async () => {
  const response = await fetch(provider.url);
  if (!response.ok) throw Object.assign(new Error("failed"), { statusCode: response.status }, keep(response));
};

function callAws() {
  const credentials = { accessKeyId: "dummy", secretAccessKey: "dummy" };
  const sqs = new SQS({ endpoint: provider.url, region: "local", credentials, maxAttempts: 1 });
  const copyStatus = (error: SQSServiceException) => Object.assign(error, { status: error.$metadata.httpStatusCode });
  return sqs.listQueues({}).catch((error) => Promise.reject(copyStatus(error)));
}

it.each([
  ["Square's rawResponse", throwing(({ status, headers }) => ({ rawResponse: { status, headers } }))],
  ["Adyen's responseHeaders", throwing(({ headers }) => ({ responseHeaders: Object.fromEntries(headers) }))],
  ["the AWS SDK's hidden response", callAws],
])("holds the key after a 429 in %s", async (_, call) => {
  const post = await serve("Express", checkOut(429, call), LIMITED);
  expect([await post(), await post(), provider.payments, orders()]).toEqual([429, "held", 1, 0]);
});

it("frees the key after the handler's own 401 in retryOn, whose response getter throws", async () => {
  class Unauthorized extends Error {
    readonly status = 401;

    get response(): never {
      throw new Error("there is no response yet");
    }
  }
  const post = await serve("Express", vi.fn(order).mockRejectedValueOnce(new Unauthorized()), { retryOn: [401] });
  expect([await post(), await post(), orders()]).toEqual([401, 201, 1]);
});

it("finishes the order after a charge has outlasted the SDK's timeout", async () => {
  const slow = Promise.withResolvers<void>();
  const stripe = await startStripe({ onPayment: () => slow.promise });
  onTestFinished(stripe.close);
  const handler: Handler = async (attempt) => {
    const create = (timeout: number) =>
      stripe.sdk.charges.create(
        { amount: 100 },
        { idempotencyKey: attempt.downstreamKey, timeout, maxNetworkRetries: 1 },
      );
    // On a slow machine, the SDK's own retry can time out too.
    await create(200).catch((error) => (error.statusCode ? Promise.reject(error) : create(MINUTE)));
    attempt.inTx(database, order);
  };
  const post = await serve("Express", handler, { repeatable: true });
  expect(await post()).toBe(409);
  slow.resolve();
  expect([await post(), stripe.payments, orders()]).toEqual([201, 1, 1]);
});

describe("a fetch handler", () => {
  function serveFirst(first: () => Promise<Response>) {
    const handler = vi.fn(async () => new Response(null, { status: 201 })).mockImplementationOnce(first);
    const guarded = forFetch.idempotencyKey(lab.client, () => "u1", LIMITED)(handler);
    return poster((request) => guarded(request).catch((thrown) => thrown));
  }

  it("holds the key if it throws a provider's response", async () => {
    failNext(429);
    const post = serveFirst(async () => Promise.reject(await fetch(provider.url)));
    expect([await post(), await post()]).toEqual([429, "held"]);
  });

  it.each([
    [429, "held"],
    [400, "held"],
    [402, "replayed 402"],
  ])("that returns a provider's %i gives a retry %s", async (status, retry) => {
    for (const pass of [
      (response: Response) => response,
      (response: Response) => new Response(response.body, response),
    ]) {
      failNext(status);
      const post = serveFirst(() => fetch(provider.url).then(pass));
      expect([await post(), await post()]).toEqual([status, retry]);
    }
  });

  it.each(OWN)("keeps its own %i, returned or thrown", async (status, retry) => {
    const own = () => new Response(null, { status });
    for (const post of [serveFirst(async () => own()), serveFirst(() => Promise.reject(own()))]) {
      expect([await post(), await post()]).toEqual([status, retry]);
    }
  });
});

it.each([
  ["RESOURCE_EXHAUSTED", "hold", "FAILED_PRECONDITION", 1],
  ["UNAUTHENTICATED", "hold", "FAILED_PRECONDITION", 1],
  ["ABORTED", "store", "FAILED_PRECONDITION", 1],
  ["ABORTED", "retry", "ABORTED", 2],
  ["NOT_FOUND", "hold", "FAILED_PRECONDITION", 1],
] as const)("a gRPC handler that passes on %s under %s gives a retry %s", async (name, ambiguous, retry, charges) => {
  const code = grpcStatus[name];
  const other = await serveCharges(lab.client, (_, done) => done({ code }));
  onTestFinished(other.close);
  const shop = await serveCharges(
    lab.client,
    (_, done) => {
      void charge().then(async () => done({ code, metadata: (await other.ask(randomUUID())).details }));
    },
    { ambiguous, retryOn: [grpcStatus.RESOURCE_EXHAUSTED] },
  );
  onTestFinished(shop.close);
  const key = randomUUID();
  expect((await shop.ask(key)).code).toBe(name);
  await lab.advance(MINUTE);
  expect([(await shop.ask(key)).code, provider.payments]).toEqual([retry, charges]);
});

describe.each<[string, () => Promise<unknown>]>([
  ["fetch", () => fetch(provider.url)],
  ["axios", () => axios.get(provider.url, { proxy: false, validateStatus: null })],
  ["axios on fetch", () => axios.get(provider.url, { adapter: "fetch", validateStatus: null })],
  ["node:http", async () => (await once(get(provider.url), "response"))[0].resume()],
])("a response that %s returns", (_, call) => {
  it.each([400, 401, 402, 403, 408, 425, 429, 500, 503])("is an unknown outcome with status %i", async (status) => {
    const key = randomUUID();
    const step = () => lab.client.workflow("flow", key, { retentionMs: 0 }).step("mail", call);
    const handle = async () => Promise.reject((await lab.client.handle("message", key, call)).error);
    for (const run of [() => lab.client.once("mail", key, call), step, handle]) {
      failNext(status);
      await expect(run()).rejects.toThrow(`returned an HTTP response with status ${status}`);
      await lab.advance(MINUTE);
      await expect(run()).rejects.toMatchObject({ outcome: "unresolved" });
    }
    expect(provider.requests).toBe(3);
  });

  it("with 404 makes a consumer dead-letter the message", async () => {
    failNext(404);
    const verdict = await lab.client.handle("message", randomUUID(), call, { retryForMs: MINUTE });
    expect(verdict).toMatchObject({ action: "dead" });
  });

  it.each(["inTx", "onceIn"] as const)("fails %s before the commit", async (method) => {
    failNext(503);
    const response = await call();
    const write = () => {
      order();
      return response;
    };
    const effect = (attempt: OnceAttempt) => {
      if (method === "inTx") return void attempt.inTx(database, write);
      database.exec("BEGIN");
      attempt.onceIn(database, write);
      database.exec("COMMIT");
    };
    await expect(lab.client.once("order", randomUUID(), effect)).rejects.toThrow("status 503");
    if (method === "onceIn") database.exec("ROLLBACK");
    expect(orders()).toBe(0);
  });
});

it.each([
  ["a home-made response", new Response(null, { status: 503, headers: { date: "today" } })],
  ["plain data", { status: 503, url: "http://127.0.0.1/", headers: { date: "today" }, request: { method: "GET" } }],
  ["a mock", { status: 503, ok: false, url: "http://127.0.0.1/", headers: new Headers(), json: vi.fn() }],
  ["a decline", { data: null, error: { statusCode: 429 } }],
])("%s stays a result", async (name, value) => {
  expect(await lab.client.handle("message", name, () => value)).toMatchObject({ outcome: "done" });
});

it("the error for an SDK's object as the result names plain data", async () => {
  const error = { name: "NotStored", outcome: "refused", message: expect.stringContaining("return plain data") };
  await expect(lab.client.once("refund", randomUUID(), THROWING.axios)).rejects.toMatchObject(error);
});

it.each(["Express", "Hono", "gRPC"])("%s warns once while the sidecar is down", async (name) => {
  const address = `127.0.0.1:${await reservePort()}`;
  const client = openOnceward({ address, timeoutMs: 200 });
  onTestFinished(() => client.close());
  const shop = await serveCharges(client, order);
  onTestFinished(shop.close);
  const post = name === "gRPC" ? async () => (await shop.ask("key")).code : await serve(name, order, {}, client);
  expect([await post(), await post()]).toEqual(Array(2).fill(name === "gRPC" ? "UNAVAILABLE" : 503));
  expect(warningsWith(new RegExp(`sidecar at ${address} failed: .*did not respond: .+`))).toHaveLength(1);
});
