/** The recipes that are HTTP endpoints or shell commands. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import * as nest from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { transformSync } from "esbuild";
import express from "express";
import { fastify } from "fastify";
import { Hono } from "hono";
import type pg from "pg";
import * as forExpress from "../../../clients/typescript/src/express.ts";
import * as forFastify from "../../../clients/typescript/src/fastify.ts";
import * as forFetch from "../../../clients/typescript/src/fetch.ts";
import * as forHono from "../../../clients/typescript/src/hono.ts";
import { Fatal } from "../../../clients/typescript/src/index.ts";
import * as forNest from "../../../clients/typescript/src/nest.ts";
import { DATABASE, toolPath } from "../../support/database.ts";
import { COMPILE_CACHE } from "../../support/program.ts";
import { toolEnvironment } from "../../support/tools.ts";
import { page, withTestedProgram } from "../followed.ts";
import { constructing, evaluateModule } from "./blocks.ts";
import type { Host } from "./host.ts";
import { named, PAYMENTS, stripeOf } from "./once.ts";
import type { Intent, Recipe } from "./recipe.ts";

type Handler = (request: Request) => Response | Promise<Response>;

const [PAYMENTS_TABLE] = /^CREATE TABLE payments .*/m.exec(page("docs/tutorial.md")) ?? [];
const INSERT = "INSERT INTO payments (customer, reference, cents) VALUES ('', '', $1)";
const USER = { id: "customer-1" };

/** Each payment is debited from an account that cannot be overdrawn. */
const ACCOUNT = `CREATE TABLE account (balance INT CHECK (balance >= 0));
  CREATE FUNCTION debit() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN UPDATE account SET balance = balance - NEW.cents; RETURN NEW; END';
  CREATE TRIGGER debit AFTER INSERT ON payments FOR EACH ROW EXECUTE FUNCTION debit()`;

/** The responses after which a caller gives up. */
export const REJECTIONS = [400, 422];

export const ENDPOINT = {
  tables: `${PAYMENTS_TABLE} ${ACCOUNT}`,
  exact: { sql: "INSERT INTO account VALUES (100)" },
  read: "SELECT cents::text FROM payments",
  intents: PAYMENTS,
  rows: [["100"], ["100", "30"]],
  holds: "late",
} as const;

/** `start` gets the variables that the pages take for granted. */
function endpoint(name: string, start: (code: string, scope: object, host: Host) => Promise<Handler>): Recipe {
  return {
    ...named(name),
    ...ENDPOINT,
    async open(code, host, world) {
      const debit = async (tx: pg.PoolClient, { cents }: Intent) => ({
        rows: (await tx.query(INSERT, [cents])).rowCount,
      });
      const handle = await start(
        code,
        { onceward: host.onceward, db: host.pool, debit, stripe: stripeOf(host, world) },
        host,
      );
      return async ({ id, cents }) => {
        const headers = { Authorization: "Bearer token", "Content-Type": "application/json", "Idempotency-Key": id };
        const init = { method: "POST", headers, body: JSON.stringify({ reference: "order-17", cents }) };
        const response = await handle(
          new Request(`http://127.0.0.1${/"(\/\w+)"/.exec(code)?.[1] ?? "/charges"}`, init),
        );
        const body = await response.text();
        if (response.status !== 201)
          throw new (REJECTIONS.includes(response.status) ? Fatal : Error)(`${response.status} ${body}`);
      };
    },
  };
}

async function forwardTo(server: Server, host: Host): Promise<Handler> {
  if (!server.listening) await once(server, "listening");
  host.onKill(() => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return (request) => fetch(origin + new URL(request.url).pathname, request);
}

export const tutorial = endpoint("tutorial", async (code, { stripe }: { stripe?: object }, host) => {
  const scope = {
    ...{ ...forExpress, express, stripe, openOnceward: () => host.onceward },
    pg: { Pool: constructing(host.pool) },
    process: { env: { API_TOKEN: "token" }, on() {} },
    console: { error() {} },
  };
  return forwardTo(await evaluateModule(code, "server", scope), host);
});

const inExpress = endpoint("express", async (code, scope, host) => {
  const authenticate: express.Handler = (request, _, next) => next(void Object.assign(request, { user: USER }));
  return forwardTo(await evaluateModule(code, "server", { ...scope, ...forExpress, express, authenticate }), host);
});

const inFastify = endpoint("fastify", async (code, scope, host) => {
  const authenticate = async (request: object) => void Object.assign(request, { user: USER });
  return forwardTo(await evaluateModule(code, "app.server", { ...scope, ...forFastify, fastify, authenticate }), host);
});

/** Node does not run decorators. */
const DECORATORS = { loader: "ts", tsconfigRaw: { compilerOptions: { experimentalDecorators: true } } } as const;

const inNest = endpoint("nest", async (code, scope, host) => {
  const { Body, Controller, Post, Req, UseInterceptors } = nest;
  const names = { ...scope, ...forNest, Body, Controller, Post, Req, UseInterceptors };
  const Charges = await evaluateModule(transformSync(code, DECORATORS).code, "Charges", names);
  const app = await NestFactory.create({ module: class {}, controllers: [Charges] }, { logger: false });
  app.useGlobalGuards({ canActivate: (context) => Reflect.set(context.switchToHttp().getRequest(), "user", USER) });
  return forwardTo(await app.listen(0, "127.0.0.1"), host);
});

const inHono = endpoint("hono", (code, scope) => {
  const app = new Hono<{ Variables: { user: string } }>().use((context, next) => {
    context.set("user", USER.id);
    return next();
  });
  app.onError((error, context) => context.text(error.message, 500));
  return evaluateModule(code, "app.fetch", { ...scope, ...forHono, app });
});

const inFetch = endpoint("fetch", (code, scope) =>
  evaluateModule(code, "POST", { ...scope, ...forFetch, userOf: () => USER.id }),
);

const nightlyJob: Recipe = {
  ...named("nightly-job"),
  open(code, host) {
    const insert = "INSERT INTO calls (effect, reference) VALUES ('invoices $1', '$1')";
    const psql = `exec ${toolPath("psql")} -Xq -h "$PWD" -U test ${DATABASE} -c "${insert}"`;
    writeFileSync(join(host.folder.path, "send-invoices"), `#!/bin/sh\n${psql}\n`, { mode: 0o755 });
    return async ({ id }) => {
      const env = { ...toolEnvironment(), ...COMPILE_CACHE, ONCEWARD_ADDRESS: host.sidecar.address, DAY: id };
      const line = `exec ${withTestedProgram(code)}`;
      const child = spawn("sh", ["-c", line], { cwd: host.folder.path, env, stdio: ["ignore", "ignore", "pipe"] });
      host.onKill(() => child.kill("SIGKILL"));
      const [errors, [status]] = await Promise.all([text(child.stderr), once(child, "exit")]);
      if (status !== 0) throw new Error(errors);
    };
  },
  intents: [{ id: "2026-11-29" }, { id: "2026-11-30" }],
  rows: [["invoices 2026-11-29"], ["invoices 2026-11-29", "invoices 2026-11-30"]],
  holds: "always",
  hasNoFingerprint: true,
};

export const PROGRAMS = [tutorial, inExpress, inFastify, inNest, inHono, inFetch, nightlyJob];
