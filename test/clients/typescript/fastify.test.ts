import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { fastify } from "fastify";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { attemptOf, idempotencyKey } from "../../../clients/typescript/src/fastify.ts";
import { SECOND } from "../../support/commands.ts";
import { type Lab, openLab } from "./lab.ts";

let lab: Lab;
let shop: Awaited<ReturnType<typeof openShop>>;
beforeAll(async () => {
  lab = await openLab();
  shop = await openShop();
});
afterAll(async () => {
  await shop?.app.close();
  await lab.stop();
});

/** Opens a shop as somebody writes it who knows Fastify. */
async function openShop() {
  const app = fastify({ bodyLimit: 20_000_000, forceCloseConnections: true });
  const shop = { charges: 0, go: () => {} };
  const counted = () => ++shop.charges;
  app.addHook("onRequest", async (_, reply) => {
    reply.header("x-request-id", randomUUID());
  });
  await app.register(idempotencyKey(lab.client, ({ headers }) => String(headers.user ?? ""), { waitMs: 0 }));
  app.post("/charges", async (request, reply) => {
    reply.code(201).headers({ location: `/charges/${counted()}`, "set-cookie": "session=secret", link: ["a", "b"] });
    return { number: shop.charges, asked: request.body };
  });
  app.post("/thrown", async () => {
    throw new Error(`mistake ${counted()}`);
  });
  app.post("/refused", async (_, reply) => reply.code(422).send(`refused ${counted()}`));
  app.post("/empty", async (_, reply) => {
    counted();
    reply.code(204);
  });
  app.post("/piped", async (_, reply) => reply.type("text/plain").send(Readable.from(["one ", String(counted())])));
  app.post("/slow", async (request) => {
    counted();
    await new Promise<void>((resolve) => {
      shop.go = resolve;
    });
    return `attempt ${attemptOf(request)?.number}`;
  });
  // As the plugin for forms does: the handler reads the request itself.
  app.addContentTypeParser("multipart/form-data", (_request, _payload, done) => done(null));
  app.post("/form", async ({ raw }) => `${counted()}: ${(await text(raw)).length}`);
  const url = await app.listen({ port: 0, host: "127.0.0.1" });
  const post = async (
    path: string,
    given: { key?: string; user?: string; body?: string | FormData; signal?: AbortSignal },
  ) => {
    const { key = path, user = "ada", body = '{"cents":100}', signal = null } = given;
    const type = typeof body === "string" ? { "content-type": "application/json" } : {};
    const headers = { "idempotency-key": key, user, ...type };
    const response = await fetch(url + path, { method: "POST", headers, body, signal });
    return { status: response.status, headers: response.headers, body: await response.text() };
  };
  return Object.assign(shop, { app, post });
}

/** Sends a request twice; what came of both, and how often the handler ran. */
async function twice(path: string, given: Parameters<typeof shop.post>[1] = {}) {
  const before = shop.charges;
  const first = await shop.post(path, given);
  const again = await shop.post(path, given);
  return { first, again, charges: shop.charges - before };
}

describe("Fastify", () => {
  it("repeats an answer with its headers, but for those of one caller", async () => {
    const { first, again, charges } = await twice("/charges");
    expect(first).toMatchObject({ status: 201, body: '{"number":1,"asked":{"cents":100}}' });
    expect([again.status, again.body, charges]).toEqual([201, first.body, 1]);
    for (const header of ["location", "content-type", "link", "content-length"]) {
      expect(first.headers.get(header)).toMatch(/./);
      expect(again.headers.get(header)).toBe(first.headers.get(header));
    }
    expect([first, again].map(({ headers }) => headers.has("set-cookie"))).toEqual([true, false]);
    expect([first, again].map(({ headers }) => headers.get("idempotent-replayed"))).toEqual([null, "true"]);
    expect(again.headers.get("x-request-id")).not.toBe(first.headers.get("x-request-id"));
    expect(await shop.post("/charges", { user: "bob" })).toMatchObject({ status: 201 });
    expect(await shop.post("/charges", { body: '{"cents":7}' })).toMatchObject({ status: 422 });
    expect(await shop.post("/charges", { user: "" })).toMatchObject({ status: 400 });
  });

  it("holds a request whose handler threw, and repeats what is final", async () => {
    const thrown = await twice("/thrown");
    expect([thrown.first.status, thrown.again.status, thrown.charges]).toEqual([500, 409, 1]);
    await lab.advance(300 * SECOND);
    expect((await shop.post("/thrown", {})).headers.has("retry-after")).toBe(false);
    for (const [path, status] of [["/refused", 422] as const, ["/empty", 204] as const, ["/piped", 200] as const]) {
      const { first, again, charges } = await twice(path);
      expect([first.status, again.status, again.body, charges]).toEqual([status, status, first.body, 1]);
    }
  });

  it("hands a form to a handler that reads it itself, and knows it again", async () => {
    const form = new FormData();
    form.append("amount", "7");
    const { first, again, charges } = await twice("/form", { body: form });
    expect(first.body).toMatch(/^\d+: \d{3}$/);
    expect([again.body, charges]).toEqual([first.body, 1]);
  });

  it("goes on when its caller hangs up, and keeps the answer", async () => {
    const leaving = new AbortController();
    const before = shop.charges;
    const left = shop.post("/slow", { signal: leaving.signal }).catch(() => "left");
    await expect.poll(() => shop.charges).toBe(before + 1);
    leaving.abort();
    expect(await left).toBe("left");
    expect(await shop.post("/slow", {})).toMatchObject({ status: 409 });
    shop.go();
    await expect.poll(() => shop.post("/slow", {})).toMatchObject({ status: 200, body: "attempt 1" });
    expect(shop.charges).toBe(before + 1);
  });

  it("refuses what is too long, and guards requests that a test injects", async () => {
    expect(await shop.post("/charges", { key: "long", body: " ".repeat(11_000_000) })).toMatchObject({ status: 413 });
    const headers = { "idempotency-key": "injected", user: "ada" };
    const inject = () => shop.app.inject({ method: "POST", url: "/charges", headers, payload: { cents: 1 } });
    const [first, again] = [await inject(), await inject()];
    expect([first.statusCode, again.body, again.headers["idempotent-replayed"]]).toEqual([201, first.body, "true"]);
  });
});
