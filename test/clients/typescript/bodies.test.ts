/** The integrations that read a Node request before the handler does, over HTTP/1.1 and HTTP/2. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import * as http from "node:http";
import * as http2 from "node:http2";
import { createRequire } from "node:module";
import type { AddressInfo, Server, Socket } from "node:net";
import { DatabaseSync } from "node:sqlite";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { createGunzip, gzipSync } from "node:zlib";
import { NestFactory } from "@nestjs/core";
import { FastifyAdapter } from "@nestjs/platform-fastify";
import express5 from "express";
import { type FastifyInstance, fastify } from "fastify";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import * as forExpress from "../../../clients/typescript/src/express.ts";
import * as forFastify from "../../../clients/typescript/src/fastify.ts";
import { SCHEMA } from "../../../clients/typescript/src/index.ts";
import * as forNest from "../../../clients/typescript/src/nest.ts";
import { openLab } from "./lab.ts";
import { moduleOf } from "./nest-module.ts";

const express4: typeof express5 = createRequire(import.meta.url)("express4");
const lab = await openLab();
afterAll(() => lab.stop());
const scope = () => "ada";

type Version = "HTTP/1.1" | "HTTP/2";
type Headers = Record<string, string>;

/** Returns a function that starts a POST request. */
async function listen(server: Server, version: Version) {
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const session = version === "HTTP/2" ? http2.connect(url) : undefined;
  onTestFinished(() => {
    session?.destroy();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (headers: Headers) =>
    session?.request({ ":method": "POST", ":path": "/pay", ...headers }) ??
    http.request(`${url}/pay`, { method: "POST", headers });
}

type Outgoing = ReturnType<Awaited<ReturnType<typeof listen>>>;

async function responseTo(outgoing: Outgoing) {
  const [head] = await once(outgoing, "response");
  const isHttp1 = outgoing instanceof http.ClientRequest;
  return {
    status: isHttp1 ? head.statusCode : head[":status"],
    isReplayed: (isHttp1 ? head.headers : head)["idempotent-replayed"] === "true",
    body: await text(isHttp1 ? head : outgoing),
  };
}

/** Uses listeners, which unlike an iterator hang if `end` has already been emitted. */
function readByEvents(request: Readable): Promise<string> {
  return new Promise((resolve) => {
    let body = "";
    request.on("data", (chunk) => (body += chunk)).on("end", () => resolve(body));
  });
}

function plainServer(version: Version, handler: http.RequestListener, before?: (request: Readable) => unknown): Server {
  const guard = forExpress.idempotencyKey(lab.client, scope, { waitMs: 0 });
  const listener: http.RequestListener = async (request, response) => {
    if (before !== undefined) await before(request);
    await guard(request, response, () => handler(request, response)).catch((error) => response.end(error.message));
  };
  // The compatibility API has the same methods, but other types.
  return version === "HTTP/2" ? http2.createServer(listener as never) : http.createServer(listener);
}

function expressServer(express: typeof express5, ...before: express5.RequestHandler[]): Server {
  const app = express().use(...before, forExpress.idempotencyKey(lab.client, scope), express.json({ limit: "1mb" }));
  return http.createServer(app.post("/pay", (request, response) => response.json({ body: request.body })));
}

async function fastifyServer(version: Version, setUp?: (app: FastifyInstance) => void): Promise<Server> {
  const app = fastify((version === "HTTP/2" ? { http2: true } : {}) as object);
  setUp?.(app);
  await app.register(forFastify.idempotencyKey(lab.client, scope));
  await app.post("/pay", async ({ body, raw }) => ({ body: body ?? (await readByEvents(raw)) })).ready();
  return app.server;
}

async function nestServer(version: Version): Promise<Server> {
  const adapter = new FastifyAdapter((version === "HTTP/2" ? { http2: true } : {}) as object);
  const app = await NestFactory.create(moduleOf({ pay: ({ body }) => ({ body }) }), adapter, { logger: false });
  await app.useGlobalInterceptors(forNest.idempotencyKey(lab.client, scope)).init();
  await adapter.getInstance().ready();
  return app.getHttpServer();
}

const echo: http.RequestListener = async (request, response) => response.end(await readByEvents(request));
const leaveUnparsed = (app: FastifyInstance) => app.addContentTypeParser("application/json", async () => undefined);

const SERVERS: Readonly<Record<string, (version: Version) => Server | Promise<Server>>> = {
  "a plain handler": (version) => plainServer(version, echo),
  "a plain handler after a slow middleware": (version) => plainServer(version, echo, () => new Promise(setImmediate)),
  Fastify: fastifyServer,
  "Fastify with a handler that reads the raw request": (version) => fastifyServer(version, leaveUnparsed),
  "NestJS on Fastify": nestServer,
};

/** Checks empty, small and large bodies, each with and without a Content-Length. */
async function expectSameBodies(server: Server, version: Version): Promise<void> {
  const begin = await listen(server, version);
  const post = (body: string, hasLength: boolean, key: Headers) => {
    const chunked = version === "HTTP/2" ? {} : { "transfer-encoding": "chunked" };
    const framing = hasLength ? { "content-length": String(body.length) } : chunked;
    const outgoing = begin({ "content-type": "application/json", ...framing, ...key });
    outgoing.end(body);
    return responseTo(outgoing);
  };
  for (const body of ["", '{"a":1}', JSON.stringify({ a: "1".repeat(200_000) })]) {
    for (const hasLength of [true, false]) {
      const key = { "idempotency-key": randomUUID() };
      const unkeyed = await post(body, hasLength, {});
      if (body !== "") expect(unkeyed.body).toContain(body.slice(5, -2));
      expect(await post(body, hasLength, key)).toEqual(unkeyed);
      // Fastify rejects empty JSON before the key is used.
      expect(await post(body, !hasLength, key)).toEqual({ ...unkeyed, isReplayed: unkeyed.status < 400 });
      if (body !== "") expect(await post(body.replace("1", "2"), hasLength, key)).toMatchObject({ status: 422 });
    }
  }
}

describe.each<Version>(["HTTP/1.1", "HTTP/2"])("over %s", (version) => {
  it.each(Object.entries(SERVERS))("%s gets the same body with and without a key", async (_, open) => {
    await expectSameBodies(await open(version), version);
  });

  it("Fastify gets the body once through an earlier hook that decompresses it", async () => {
    const server = await fastifyServer(version, (app) =>
      app.addHook("preParsing", (_request, _reply, payload, done) => done(null, payload.pipe(createGunzip()))),
    );
    const outgoing = (await listen(server, version))({ "content-type": "text/plain", "idempotency-key": randomUUID() });
    outgoing.write(gzipSync("pay"));
    outgoing.end();
    expect(await responseTo(outgoing)).toMatchObject({ status: 200, body: '{"body":"pay"}' });
  });

  it("a body without a length that was consumed is reported, not taken for an empty one", async () => {
    const begin = await listen(plainServer(version, echo, readByEvents), version);
    const outgoing = begin({ "idempotency-key": randomUUID() });
    outgoing.write("pay");
    outgoing.end();
    expect((await responseTo(outgoing)).body).toContain("the request body was consumed");
  });

  it("a request that is aborted within its body does not use the key", async () => {
    const arrived = Promise.withResolvers<Readable>();
    const handler = vi.fn(echo);
    const begin = await listen(plainServer(version, handler, arrived.resolve), version);
    const key = { "idempotency-key": randomUUID() };
    const aborted = begin(key);
    aborted.on("error", () => {});
    aborted.write("pa");
    const request = await arrived.promise;
    aborted.destroy();
    await new Promise((resolve) => request.on("close", resolve));
    const retry = begin(key);
    retry.end("pay");
    expect(await responseTo(retry)).toEqual({ status: 200, isReplayed: false, body: "pay" });
    expect(handler).toHaveBeenCalledOnce();
  });

  it("the status of a response whose transaction rolls back is not sent", async () => {
    using database = new DatabaseSync(":memory:");
    database.exec(SCHEMA);
    const server = plainServer(version, (request, response) =>
      forExpress.attemptOf(request)?.inTx(database, () => {
        response.writeHead(204).end();
        throw new Error("injected");
      }),
    );
    const outgoing = (await listen(server, version))({ "idempotency-key": randomUUID() });
    outgoing.end();
    await expect(responseTo(outgoing)).rejects.toThrow(/socket hang up|NGHTTP2_INTERNAL_ERROR/);
  });

  it.each(["flushHeaders", "write"] as const)("%s sends the head before the response ends", async (method) => {
    const received = Promise.withResolvers<void>();
    const server = plainServer(version, async (_, response) => {
      response.writeHead(202)[method]("");
      await received.promise;
      response.end("done");
    });
    const outgoing = (await listen(server, version))({ "idempotency-key": randomUUID() });
    outgoing.once("response", () => received.resolve());
    outgoing.end();
    expect(await responseTo(outgoing)).toMatchObject({ status: 202, body: "done" });
  });
});

describe.each([
  ["Express 4", express4],
  ["Express 5", express5],
])("%s", (_, express) => {
  it("gets the same body with and without a key", () => expectSameBodies(expressServer(express), "HTTP/1.1"));

  it("gives the body once to a listener that an earlier middleware has attached", async () => {
    const tapped = Promise.withResolvers<string>();
    const server = expressServer(express, (request, _response, next) => {
      tapped.resolve(readByEvents(request));
      next();
    });
    const headers = { "content-type": "application/json", "idempotency-key": randomUUID() };
    const outgoing = (await listen(server, "HTTP/1.1"))(headers);
    outgoing.end("[1]");
    expect([(await responseTo(outgoing)).body, await tapped.promise]).toEqual(['{"body":[1]}', "[1]"]);
  });
});
