/** The same endpoint in every framework. Each is guarded twice, as by a global and a route middleware. */
import { once } from "node:events";
import type { Server } from "node:http";
import { createAdaptorServer } from "@hono/node-server";
import { HttpException } from "@nestjs/common";
import { type AbstractHttpAdapter, BaseExceptionFilter, NestFactory } from "@nestjs/core";
import { ExpressAdapter } from "@nestjs/platform-express";
import { FastifyAdapter } from "@nestjs/platform-fastify";
import express, { type ErrorRequestHandler, type Request as ExpressRequest } from "express";
import { fastify } from "fastify";
import { Hono } from "hono";
import { cors } from "hono/cors";
import { HTTPException } from "hono/http-exception";
import { map } from "rxjs";
import * as forExpress from "../../../clients/typescript/src/express.ts";
import * as forFastify from "../../../clients/typescript/src/fastify.ts";
import * as forFetch from "../../../clients/typescript/src/fetch.ts";
import * as forHono from "../../../clients/typescript/src/hono.ts";
import type { IdempotencyOptions } from "../../../clients/typescript/src/http/guard.ts";
import type { OnceAttempt, Onceward } from "../../../clients/typescript/src/index.ts";
import * as forNest from "../../../clients/typescript/src/nest.ts";
import { AUTHENTICATION, moduleOf } from "./nest-module.ts";

/** Its value is sent as `{ data }` with status 201. */
export type Handler = (attempt: OnceAttempt, body: unknown) => unknown;
/** The application's own exception. Its error handler, which knows nothing of onceward, responds with `code`. */
export class AppError extends Error {
  readonly code: number;

  constructor(code: number) {
    super("mapped by the application");
    this.code = code;
  }
}

/** The error handlers for NestJS and Hono also copy the status of any other error, as Express and Fastify do. */
function statusOf(error: unknown): number | undefined {
  return error instanceof AppError ? error.code : (Object(error).statusCode ?? Object(error).status);
}

export type Options = IdempotencyOptions<unknown>;

interface Framework {
  listen(client: Onceward, handler: Handler, options: Options): Promise<Server>;
  /** The framework's own exception for a 402. */
  readonly declined?: Error;
}

async function listening(server: Server): Promise<Server> {
  await once(server, "listening");
  return server;
}

function serveFetch(fetch: (request: Request) => unknown): Promise<Server> {
  return listening(createAdaptorServer({ fetch }).listen(0, "127.0.0.1") as Server);
}

const nest = (adapter: () => AbstractHttpAdapter): Framework => ({
  declined: new HttpException("declined", 402),
  async listen(client, handler, options) {
    const routes = moduleOf({ pay: (request) => handler(forNest.attemptOf(request)!, request.body) });
    const app = await NestFactory.create(routes, adapter(), { logger: false });
    const guard = () => forNest.idempotencyKey<{ user: { id: string } }>(client, ({ user }) => user.id, options);
    const http = app.getHttpAdapter();
    const standard = new BaseExceptionFilter(http);
    app.useGlobalFilters({
      catch: (error, host) =>
        statusOf(error) !== undefined && !(error instanceof HttpException)
          ? http.reply(host.switchToHttp().getResponse(), {}, statusOf(error))
          : standard.catch(error, host),
    });
    app.useGlobalGuards(AUTHENTICATION);
    app.useGlobalInterceptors(
      { intercept: (_, next) => next.handle().pipe(map((data) => ({ data }))) },
      guard(),
      guard(),
    );
    return app.listen(0, "127.0.0.1");
  },
});

/** As the http-errors package creates it. */
const declined = Object.assign(new Error("declined"), { status: 402, statusCode: 402, expose: true });

export const FRAMEWORKS: Readonly<Record<string, Framework>> = {
  Express: {
    declined,
    listen(client, handler, options) {
      const guard = () =>
        forExpress.idempotencyKey(client, (request: ExpressRequest) => request.get("x-user"), options);
      const app = express().use(guard());
      app.post("/pay", express.json(), guard(), async (request, response) => {
        response.status(201).json({ data: await handler(forExpress.attemptOf(request)!, request.body) });
      });
      const mapped: ErrorRequestHandler = (error, _request, response, next) =>
        error instanceof AppError ? response.sendStatus(error.code) : next(error);
      return listening(app.use(forExpress.idempotencyErrors, mapped).listen(0, "127.0.0.1"));
    },
  },
  Fastify: {
    declined,
    async listen(client, handler, options) {
      const guard = () => forFastify.idempotencyKey(client, ({ headers }) => headers["x-user"]?.toString(), options);
      const app = fastify();
      app.setErrorHandler((error, _request, reply) =>
        error instanceof AppError ? reply.code(error.code).send() : reply.send(error),
      );
      await app.register(guard()).register(guard());
      app.post("/pay", async (request, reply) => {
        reply.code(201);
        return { data: await handler(forFastify.attemptOf(request)!, request.body) };
      });
      await app.listen({ port: 0, host: "127.0.0.1" });
      return app.server;
    },
  },
  "NestJS on Express": nest(() => new ExpressAdapter()),
  "NestJS on Fastify": nest(() => new FastifyAdapter()),
  Hono: {
    declined: new HTTPException(402),
    listen(client, handler, options) {
      const guard = () => forHono.idempotencyKey(client, (c) => c.req.header("x-user"), options);
      const app = new Hono().use(cors(), guard());
      app.post("/pay", guard(), async (c) =>
        c.json({ data: await handler(forHono.attemptOf(c)!, await c.req.json()) }, 201),
      );
      app.onError((error) => {
        if (error instanceof HTTPException) return error.getResponse();
        return new Response(null, { status: statusOf(error) ?? 500 });
      });
      return serveFetch(app.fetch);
    },
  },
  fetch: {
    listen(client, handler, options) {
      const guard = forFetch.idempotencyKey(client, (request) => request.headers.get("x-user"), options);
      const pay = async (request: Request) =>
        Response.json({ data: await handler(forFetch.attemptOf(request)!, await request.json()) }, { status: 201 });
      const mapped = (request: Request) =>
        pay(request).catch((error) =>
          error instanceof AppError ? new Response(null, { status: error.code }) : Promise.reject(error),
        );
      return serveFetch(guard(guard(mapped)));
    },
  },
};
