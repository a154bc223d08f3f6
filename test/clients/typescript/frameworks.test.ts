import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import type { AddressInfo } from "node:net";
import { DatabaseSync } from "node:sqlite";
import { RequestTimeoutException } from "@nestjs/common";
import { ExecutionContextHost } from "@nestjs/core/helpers/execution-context-host.js";
import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { validator } from "hono/validator";
import { defer, lastValueFrom, of } from "rxjs";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import * as forFetch from "../../../clients/typescript/src/fetch.ts";
import * as forHono from "../../../clients/typescript/src/hono.ts";
import { Fatal, type OnceAttempt, Retryable, SCHEMA } from "../../../clients/typescript/src/index.ts";
import * as forNest from "../../../clients/typescript/src/nest.ts";
import { AppError, FRAMEWORKS, type Handler, type Options } from "./frameworks.ts";
import { openLab } from "./lab.ts";

const lab = await openLab();
afterAll(() => lab.stop());
vi.spyOn(console, "error").mockImplementation(() => {});
const database = new DatabaseSync(":memory:");
database.exec(SCHEMA);
const EVENTUALLY = { timeout: 60_000 };
const MIB = 1024 * 1024;

/** Serves an endpoint that runs `first` for its first request, and echoes the body afterwards. */
async function serve(name: string, first?: Handler, options: Options = {}) {
  const handler = vi.fn<Handler>((_, body) => body);
  if (first !== undefined) handler.mockImplementationOnce(first);
  const server = await FRAMEWORKS[name]!.listen(lab.client, handler, { waitMs: 0, ...options });
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/pay`;
  const headers = { "content-type": "application/json", "idempotency-key": randomUUID(), "x-user": "u1" };
  const post = async (init: RequestInit = {}) => {
    await lab.advance(2); // past the shortest backoff
    const response = await fetch(url, {
      method: "POST",
      body: '{"amount":1.5}',
      ...init,
      headers: { ...headers, ...init.headers },
    });
    return { status: response.status, headers: Object.fromEntries(response.headers), body: await response.text() };
  };
  /** Sends the start of a body, and resolves to the response. */
  const stall = async (bytes: number) => {
    const outgoing = request(url, { method: "POST", headers }).on("error", () => {});
    outgoing.write(Buffer.alloc(bytes, " "));
    return (await once(outgoing, "response"))[0];
  };
  const twice = async () => [(await post()).status, (await post()).status, handler.mock.calls.length];
  return { server, handler, post, stall, twice };
}

describe.each(Object.keys(FRAMEWORKS))("%s", (name) => {
  it("replays the response to the same user and request only", async () => {
    const { post, handler } = await serve(name);
    const first = await post();
    expect(first).toMatchObject({ status: 201, body: '{"data":{"amount":1.5}}' });
    const { date: _, "content-length": __, "transfer-encoding": ___, ...headers } = first.headers;
    expect(await post()).toMatchObject({ ...first, headers: { ...headers, "idempotent-replayed": "true" } });
    expect((await post({ body: '{"amount":1.6}' })).status).toBe(422);
    expect((await post({ headers: { "x-user": "" } })).status).toBe(400);
    expect(handler).toHaveBeenCalledTimes(1);
    await post({ headers: { "x-user": "u2" } });
    expect(handler).toHaveBeenCalledTimes(2);
  });

  const busy = () => Promise.reject(new Retryable("busy"));
  const broken = () => Promise.reject(new Error("injected"));
  const mapped = (status: number) => () => Promise.reject(new AppError(status));
  /** Rejects with the `NotRun` that follows the error. */
  const retryAfter = (create: () => Error) => {
    const key = randomUUID();
    const call = () => lab.client.once("order", key, () => Promise.reject(create()));
    return call().catch(() => call());
  };
  const waiting = () => retryAfter(() => new Retryable("busy", { retryAfterMs: 60_000 }));
  const failed = () => retryAfter(() => new Fatal("declined"));
  it.each<[string, Handler, boolean, number[]]>([
    ["runs the retry after Retryable", busy, false, [500, 201, 2]],
    ["holds the key after another error", broken, false, [500, 409, 1]],
    ["holds the key after an inner Retryable", () => lab.client.once("mail", name, busy), false, [500, 409, 1]],
    ["runs a repeatable retry immediately", broken, true, [500, 201, 2]],
    ["runs the retry after a repeatable inTx fails", ({ inTx }) => inTx(database, broken), true, [500, 201, 2]],
    ["stores the 402 for an exception in inTx", ({ inTx }) => inTx(database, mapped(402)), true, [402, 402, 1]],
    ["runs the retry after a 503 for one", ({ inTx }) => inTx(database, mapped(503)), true, [503, 201, 2]],
    ["stores no 409 for an inner once that must wait", () => waiting().catch(mapped(409)), true, [409, 201, 2]],
    ["holds the key after it unless repeatable", () => waiting().catch(mapped(400)), false, [400, 409, 1]],
    ["stores a success after it", () => waiting().catch(() => "later"), true, [201, 201, 1]],
    ["stores the 409 for an inner once that has failed", () => failed().catch(mapped(409)), true, [409, 409, 1]],
  ])("%s", async (_, first, repeatable, expected) => {
    expect(await (await serve(name, first, { repeatable })).twice()).toEqual(expected);
  });

  it("responds with 422 to another request that finds the effect's row", async () => {
    const { post, handler } = await serve(name, undefined, {
      repeatable: true,
      retentionMs: 1000,
      tombstoneRetentionMs: 1000,
    });
    handler.mockImplementation(({ inTx }, body) => inTx(database, () => body));
    const { status, body } = await post();
    await lab.advance(2000);
    const rejected = await post({ body: '{"amount":999}' });
    expect([rejected.status, JSON.parse(rejected.body).detail]).toEqual([
      422,
      expect.stringContaining("different request"),
    ]);
    expect(rejected.headers["content-type"]).toBe("application/problem+json");
    if (name === "Hono") expect(rejected.headers["access-control-allow-origin"]).toBe("*");
    expect([status, await post()]).toMatchObject([201, { status, body }]);
  });

  it("stores the response after the client disconnects", async () => {
    const resume = Promise.withResolvers<string>();
    const { post, handler } = await serve(name, () => resume.promise);
    const connection = new AbortController();
    const first = Promise.allSettled([post({ signal: connection.signal })]);
    await expect.poll(() => handler.mock.calls.length, EVENTUALLY).toBe(1);
    connection.abort();
    await first;
    expect((await post()).status).toBe(409);
    resume.resolve("paid");
    await expect.poll(post, EVENTUALLY).toMatchObject({ status: 201, body: '{"data":"paid"}' });
  });
});

it.each(["Express", "Fastify", "NestJS on Express", "Hono"])(
  "%s keeps the status of an exception in inTx",
  async (name) => {
    const decline: Handler = ({ inTx }) => inTx(database, () => Promise.reject(FRAMEWORKS[name]!.declined));
    expect(await (await serve(name, decline, { repeatable: true })).twice()).toEqual([402, 402, 1]);
  },
);

describe.each(["Express", "Fastify", "Hono", "fetch"])("body limits in %s", (name) => {
  it("responds with 408 to a body that stalls", async () => {
    const { stall, handler } = await serve(name, undefined, { bodyTimeoutMs: 50 });
    expect([(await stall(1)).statusCode, handler.mock.calls.length]).toEqual([408, 0]);
  });

  it("responds with 503 beyond 32 MiB, and frees the memory of broken requests", async () => {
    const { stall, server } = await serve(name, undefined, { bodyTimeoutMs: 600_000 });
    const rejected = await Promise.race(Array.from({ length: 4 }, () => stall(9 * MIB)));
    expect([rejected.statusCode, rejected.headers["retry-after"]]).toEqual([503, "1"]);
    server.closeAllConnections();
    const { post } = await serve(name, undefined, { bodyMemoryBytes: 10 * MIB });
    await expect.poll(post, EVENTUALLY).toMatchObject({ status: 201 });
  });
});

describe("NestJS", () => {
  it.each([
    ["graphql", "mutation", "k", /Call onceward.once in the resolver/],
    ["graphql", "mutation", undefined, /^handled$/],
    ["graphql", "query", "k", /^handled$/],
    ["rpc", undefined, undefined, /^handled$/],
  ])("rejects only a GraphQL mutation with a key: %s %s %s", async (type, operation, key, expected) => {
    const request = { req: { headers: { "idempotency-key": key } } };
    const context = new ExecutionContextHost(operation ? [{}, {}, request, { operation: { operation } }] : ["message"]);
    context.setType(type);
    const interceptor = forNest.idempotencyKey(lab.client, () => "u1");
    const intercept = async () => lastValueFrom(await interceptor.intercept(context, { handle: () => of("handled") }));
    expect(await intercept().catch((error) => error.message)).toMatch(expected);
  });

  it("runs an Observable once", async () => {
    const charge = vi.fn(async () => "paid");
    expect(await (await serve("NestJS on Express", () => defer(charge))).twice()).toEqual([201, 201, 1]);
    expect(charge).toHaveBeenCalledTimes(1);
  });
});

it.each([
  ["NestJS on Express", new RequestTimeoutException()],
  ["Hono", new HTTPException(408)],
])("%s holds the key after a thrown 408, since a timeout does not stop the handler", async (name, timeout) => {
  expect(await (await serve(name, () => Promise.reject(timeout))).twice()).toEqual([408, 409, 1]);
});

const keyed = (key: string, body: string | FormData = "") => ({
  method: "POST",
  headers: { "idempotency-key": key },
  body,
});

it("Hono fingerprints a form that a validator has read, and stores no 200 for a missing response", async () => {
  const app = new Hono().use(
    validator("form", (form) => form),
    forHono.idempotencyKey(lab.client, () => 7, { waitMs: 0 }),
  );
  app.post("/pay", (c) => c.body(null, 204)).post("/nothing", async () => {});
  const post = async (path: string, cents: string) => {
    const form = new FormData();
    form.set("cents", cents);
    return (await app.request(path, keyed(path, form))).status;
  };
  expect([await post("/pay", "1"), await post("/pay", "1"), await post("/pay", "9")]).toEqual([204, 204, 422]);
  expect([await post("/nothing", "1"), await post("/nothing", "1")]).toEqual([500, 409]);
});

it.each([
  ["a Response", Response.redirect("http://localhost/receipts/1", 303)],
  ["a redirect object", { status: 303, location: "http://localhost/receipts/1" }],
])("a fetch handler that throws %s has it rethrown and replayed", async (name, thrown) => {
  const handler = forFetch.idempotencyKey(lab.client, () => "u1")(() => Promise.reject(thrown));
  const post = () => handler(new Request("http://localhost/pay", keyed(name.replaceAll(" ", "-"))));
  await expect(post()).rejects.toBe(thrown);
  const { status, headers } = await post();
  expect([status, headers.get("location")]).toEqual([303, "http://localhost/receipts/1"]);
});

it("a fetch handler stores no redirect that rolled back the caller's own transaction", async () => {
  const handler = forFetch.idempotencyKey(lab.client, () => "u1", { repeatable: true })((request) => {
    const attempt = forFetch.attemptOf(request)!;
    database.exec("BEGIN");
    attempt.firstTime(database);
    database.exec(attempt.number === 1 ? "ROLLBACK" : "COMMIT");
    throw Response.redirect(`http://localhost/${attempt.number}`, 302);
  });
  const post = () => handler(new Request("http://localhost/pay", keyed("own-transaction")));
  for (const _ of ["rolled back", "committed", "found"]) await expect(post()).rejects.toMatchObject({ status: 302 });
  expect((await post()).headers.get("location")).toBe("http://localhost/3");
});

it("stores no 409 for a deadlock in inTx", async () => {
  const deadlock = Object.assign(new Error("deadlock detected"), { code: "40P01", statusCode: 409 });
  const { twice } = await serve("Fastify", ({ inTx }) => inTx(database, () => Promise.reject(deadlock)), {
    repeatable: true,
  });
  expect(await twice()).toEqual([500, 201, 2]);
});

it.each([
  { way: "inTx", error: { code: "40001" }, repeatable: true, retry: 200 },
  { way: "inTx", error: { name: "SequelizeOptimisticLockError" }, repeatable: true, retry: 200 },
  { way: "inTx", error: { code: "40001" }, repeatable: false, retry: 409 },
  { way: "inTx", error: { code: "23505" }, repeatable: true, retry: 423 },
  { way: "inner", error: { code: "40001" }, repeatable: true, retry: 200 },
  { way: "onceIn", error: { code: "40001" }, repeatable: true, retry: 200 },
  { way: "retried", error: { code: "40001" }, repeatable: false, retry: 423 },
] as const)("a 423 after $error in $way (repeatable: $repeatable) is followed by $retry", async (given) => {
  const key = randomUUID();
  const effect = vi.fn<() => void>().mockImplementationOnce(() => {
    throw Object.assign(new Error("injected"), given.error);
  });
  const ways = {
    inTx: (attempt: OnceAttempt) => attempt.inTx(database, effect),
    inner: () => lab.client.once("inner", key, ways.inTx, { repeatable: true }),
    onceIn(attempt: OnceAttempt) {
      database.exec("BEGIN");
      try {
        attempt.onceIn(database, effect);
      } finally {
        database.exec(attempt.number === 1 ? "ROLLBACK" : "COMMIT");
      }
    },
    async retried(attempt: OnceAttempt) {
      expect(() => ways.inTx(attempt)).toThrow("injected");
      await ways.inTx(attempt);
      throw new Error("declined");
    },
  };
  const options = { repeatable: given.repeatable, waitMs: 0 };
  const handler = forFetch.idempotencyKey(
    lab.client,
    () => "u1",
    options,
  )(async (request) => {
    try {
      await ways[given.way](forFetch.attemptOf(request)!);
      return new Response();
    } catch {
      return new Response(null, { status: 423 });
    }
  });
  const post = async () => (await handler(new Request("http://localhost/pay", keyed(key)))).status;
  expect(await post()).toBe(423);
  await lab.advance(5000); // past the inner call's backoff
  expect(await post()).toBe(given.retry);
});

it("stores a 402 in the async context of another effect's database failure", async () => {
  const declined = vi.fn(() => new Response(null, { status: 402 }));
  const handler = forFetch.idempotencyKey(lab.client, () => "u1", { waitMs: 0 })(declined);
  const post = async () => (await handler(new Request("http://localhost/pay", keyed("other-context")))).status;
  const statuses = await lab.client.once("other", randomUUID(), async (attempt) => {
    const deadlock = () => {
      throw Object.assign(new Error("deadlock"), { code: "40P01" });
    };
    expect(() => attempt.inTx(database, deadlock)).toThrow("deadlock");
    return [await post(), await post()];
  });
  expect([...statuses, declined.mock.calls.length]).toEqual([402, 402, 1]);
});

it("a fetch handler streams its response while it is recorded", async () => {
  const { readable, writable } = new TextEncoderStream();
  const handler = forFetch.idempotencyKey(lab.client, () => "u1")(() => new Response(readable));
  const post = () => handler(new Request("http://localhost/pay", keyed("stream")));
  const first = await post();
  await ReadableStream.from(["one ", "two"]).pipeTo(writable);
  expect([await first.text(), await (await post()).text()]).toEqual(["one two", "one two"]);
});
