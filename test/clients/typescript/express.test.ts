import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import express5, { type ErrorRequestHandler, type Request, type RequestHandler } from "express";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { attemptOf, idempotencyKey, keepBody } from "../../../clients/typescript/src/express.ts";
import { SECOND } from "../../support/commands.ts";
import { type Lab, openLab } from "./lab.ts";

/** These packages have no types of their own. */
const require = createRequire(import.meta.url);
const express4: typeof express5 = require("express4");
const compression: (options: object) => RequestHandler = require("compression");

let lab: Lab;
beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.stop());

const userOf = (request: Request) => request.get("User");
const LARGE = 2 * 1024 * 1024;

/** Opens a shop as somebody writes it who knows Express. */
async function openShop(express: typeof express5) {
  const app = express();
  const shop = { charges: 0, errors: [] as string[], go: () => {} };
  const guard = idempotencyKey(lab.client, userOf, { waitMs: 0 });
  app.use(compression({ threshold: 0 }));
  app.use((_, response, next) => {
    response.set("X-Request-Id", randomUUID());
    next();
  });
  const charge: RequestHandler = (request, response) => {
    shop.charges++;
    response.cookie("session", "secret").location(`/charges/${shop.charges}`);
    response.status(201).json({ number: shop.charges, asked: request.body });
  };
  app.post("/charges", guard, express.json(), charge);
  app.post("/parsed", express.json({ verify: keepBody }), guard, charge);
  app.post("/too-late", express.json(), guard, charge);
  const byCents = idempotencyKey(lab.client, userOf, { fingerprint: ({ body }: Request) => body.cents });
  app.post("/chosen", express.json(), byCents, charge);
  app.post("/in-flight", guard, (request) => {
    attemptOf(request)?.ambiguousFromHere();
    throw new Error("the provider timed out");
  });
  app.post("/thrown", guard, () => {
    shop.charges++;
    throw new Error("a mistake");
  });
  app.post("/refused", guard, (_request, _response, next) => {
    shop.charges++;
    next(Object.assign(new Error("no such card"), { status: 404 }));
  });
  app.post("/empty", guard, (_, response) => {
    shop.charges++;
    response.sendStatus(204);
  });
  app.post("/twice", guard, (_, response) => {
    shop.charges++;
    response.send("first");
    response.send("second");
  });
  app.post("/piped", guard, (_, response) => {
    shop.charges++;
    Readable.from(["one ", "two"]).pipe(response.type("text"));
  });
  app.post("/large", guard, (_, response) => {
    shop.charges++;
    response.send(Buffer.alloc(LARGE, "x"));
  });
  app.post("/slow", guard, async (request, response) => {
    shop.charges++;
    await new Promise<void>((resolve) => {
      shop.go = resolve;
    });
    const attempt = attemptOf(request);
    Readable.from([`attempt ${attempt?.number}, aborted: `, String(attempt?.signal.aborted)]).pipe(response);
  });
  const report: ErrorRequestHandler = (error, _request, response, next) => {
    shop.errors.push(error.message);
    if (response.headersSent) next(error);
    else response.status(error.status ?? 500).send(error.message);
  };
  app.use(report);
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  return { shop, post: poster(server.address() as AddressInfo), close: () => server.close() };
}

interface Asked {
  readonly user?: string;
  readonly body?: string;
  readonly signal?: AbortSignal | null;
}

function poster({ port }: AddressInfo) {
  return async (path: string, key: string, { user = "ada", body = '{"cents": 100}', signal = null }: Asked = {}) => {
    const headers = { "Content-Type": "application/json", "Idempotency-Key": key, User: user };
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: "POST", headers, body, signal });
    return { status: response.status, headers: response.headers, body: await response.text() };
  };
}

describe.each([
  ["Express 5", express5],
  ["Express 4", express4],
])("%s", (name, express) => {
  let opened: Awaited<ReturnType<typeof openShop>>;
  beforeAll(async () => {
    opened = await openShop(express);
  });
  afterAll(() => opened.close());

  /** Sends a request twice; what came of both, and how often the handler ran. */
  const twice = async (path: string) => {
    const { shop, post } = opened;
    const before = shop.charges;
    const key = name + path;
    const first = await post(path, key);
    return { first, again: await post(path, key), charges: shop.charges - before };
  };

  it("repeats an answer with its headers, but for those of one caller", async () => {
    const { first, again, charges } = await twice("/charges");
    expect(first).toMatchObject({ status: 201, body: expect.stringContaining('"asked":{"cents":100}') });
    expect(again).toMatchObject({ status: 201, body: first.body });
    expect(charges).toBe(1);
    for (const header of ["location", "content-type", "etag", "content-encoding"]) {
      expect(first.headers.get(header)).toMatch(/./);
      expect(again.headers.get(header)).toBe(first.headers.get(header));
    }
    expect([first, again].map(({ headers }) => headers.has("set-cookie"))).toEqual([true, false]);
    expect([first, again].map(({ headers }) => headers.get("idempotent-replayed"))).toEqual([null, "true"]);
    expect(again.headers.get("x-request-id")).not.toBe(first.headers.get("x-request-id"));
  });

  it("gives nobody the answer of another, and no other request that of the first", async () => {
    const { shop, post } = opened;
    const key = `${name} owner`;
    const before = shop.charges;
    await post("/charges", key);
    expect(await post("/charges", key, { user: "bob" })).toMatchObject({ status: 201 });
    expect(shop.charges - before).toBe(2);
    expect(await post("/charges", key, { body: '{"cents": 7}' })).toMatchObject({ status: 422 });
    expect(await post("/charges", key, { user: "" })).toMatchObject({ status: 400 });
  });

  it("takes a request for the same whether its body was parsed before or is parsed later", async () => {
    const { first, again, charges } = await twice("/parsed");
    expect([again.body, charges]).toEqual([first.body, 1]);
    const { shop, post } = opened;
    expect(await post("/too-late", `${name} late`)).toMatchObject({ status: 500 });
    expect(shop.errors.at(-1)).toContain("express.json({ verify: keepBody })");
    await post("/chosen", `${name} chosen`);
    const spaced = { body: '{ "cents": 100, "sent_at": 7 }' };
    expect((await post("/chosen", `${name} chosen`, spaced)).headers.get("idempotent-replayed")).toBe("true");
  });

  it("holds a request whose handler threw, and repeats what it refused", async () => {
    const thrown = await twice("/thrown");
    expect([thrown.first.status, thrown.first.body, thrown.charges]).toEqual([500, "a mistake", 1]);
    expect([thrown.again.status, thrown.again.headers.get("retry-after")]).toEqual([409, null]);
    // After ambiguousFromHere the lease runs out first, because a request to a provider may be in flight.
    expect((await twice("/in-flight")).again.headers.get("retry-after")).toMatch(/\d/);
    await lab.advance(300 * SECOND);
    const later = await opened.post("/in-flight", `${name}/in-flight`);
    expect([later.status, later.headers.get("retry-after")]).toEqual([409, null]);
    const refused = await twice("/refused");
    expect([refused.first.status, refused.again.status, refused.again.body]).toEqual([404, 404, "no such card"]);
    expect(refused.charges).toBe(1);
  });

  it("repeats an empty answer, one in pieces, and the first of two", async () => {
    const empty = await twice("/empty");
    expect([empty.first.status, empty.again.status, empty.again.body, empty.charges]).toEqual([204, 204, "", 1]);
    const piped = await twice("/piped");
    expect([piped.first.body, piped.again.body, piped.charges]).toEqual(["one two", "one two", 1]);
    // Express breaks the connection after the second one, which may be before the first one is sent.
    const { post, shop } = opened;
    await post("/twice", `${name} twice`).catch(() => {});
    expect(await post("/twice", `${name} twice`)).toMatchObject({ status: 200, body: "first" });
    expect(shop.errors.at(-1)).toContain("headers after they are sent");
  });

  it("sends a large answer in whole, and says later that it was not kept", async () => {
    const { first, again, charges } = await twice("/large");
    expect([first.body.length, charges]).toEqual([LARGE, 1]);
    expect(again).toMatchObject({ status: 409, body: expect.stringContaining("was not kept") });
  });

  it("goes on when its caller hangs up, and keeps the answer", async () => {
    const { shop, post } = opened;
    const leaving = new AbortController();
    const before = shop.charges;
    const left = post("/slow", `${name} slow`, { signal: leaving.signal }).catch(() => "left");
    await expect.poll(() => shop.charges).toBe(before + 1);
    leaving.abort();
    expect(await left).toBe("left");
    expect(await post("/slow", `${name} slow`)).toMatchObject({ status: 409 });
    shop.go();
    const answer = { status: 200, body: "attempt 1, aborted: false" };
    await expect.poll(() => post("/slow", `${name} slow`)).toMatchObject(answer);
    expect(shop.charges).toBe(before + 1);
  });
});
