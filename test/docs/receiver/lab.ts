/** Starts the sender, the receiving sidecar and the handler of docs/reference/guarded-receiver.md from its text. */
import { once } from "node:events";
import { readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { drizzle } from "drizzle-orm/node-postgres";
import { pgTable, text } from "drizzle-orm/pg-core";
import { expect, onTestFinished } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { outboxScript } from "../../../src/store/postgres/outbox/schema.ts";
import { QUICK } from "../../proxy/inbox/lab.ts";
import { MINUTE } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { reserveAddress } from "../../support/ports.ts";
import { type PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { COMPILE_CACHE, MAIN } from "../../support/program.ts";
import { freshFolder, killAll, LONG_TIMEOUTS, type SidecarProcess, spawnSidecar } from "../../support/sidecar.ts";
import { SENDER_SECRETS } from "../../support/webhook-senders.ts";
import { blockOf, page, ROOT } from "../followed.ts";

export const PAGE = page("docs/reference/guarded-receiver.md");

/** No table has a unique constraint, so a second booking is a second row. */
const TABLES = `${outboxScript("onceward_outbox", ROLE)}
  CREATE TABLE orders (payment text);
  CREATE TABLE accounts AS SELECT 'alice' AS id;
  CREATE TABLE bookings (payment text, account text, cents bigint, delivery text, number serial);
  GRANT ALL ON accounts, bookings, bookings_number_seq TO ${ROLE}`;
const orders = pgTable("orders", { payment: text() });
const outbox = pgTable("onceward_outbox", { topic: text(), stream: text(), body: text() });
/** Retries are quick and few. No request times out while a process restarts. */
const TARGET = Object.entries({ ...QUICK, max_attempts: 5, timeout: "10m" }).map((field) => field.join(": "));

export const QUEUE = { source: "payments", target: "ledger" };

export interface Payment {
  readonly id: string;
  readonly account: string;
  readonly cents: number;
}

type Program = "sender" | "guard" | "handler";
/** Named after the program that a link leads to. */
type Link = Exclude<Program, "sender">;
/** Stands in for one request on a link. Unless it returns what `forward` returned, the connection is reset. */
export type Fault = <Response>(forward: () => Promise<Response>) => Promise<Response | undefined>;
export type Lab = Awaited<ReturnType<typeof openLab>>;

export function payment(id: string, changed: Partial<Payment> = {}): Payment {
  return { id, account: "alice", cents: 100, ...changed };
}

/** The page without these texts. */
export function pageWithout(...texts: readonly RegExp[]): string {
  return texts.reduce((rest, text) => {
    expect(rest).toMatch(text);
    return rest.replace(text, "");
  }, PAGE);
}

interface Variant {
  /** The page, or a changed copy. */
  readonly text?: string;
  /** The handler gets the page's middleware, and the sender bypasses the guard. */
  readonly hasMiddleware?: boolean;
}

export async function openLab(postgres: PostgresServer, { text = PAGE, hasMiddleware = false }: Variant = {}) {
  const folder = freshFolder();
  const path = (name: string) => join(folder.path, name);
  const database = await postgres.newDatabase();
  const client = await postgres.connect(database);
  await client.query(TABLES);
  const http = { guard: await reserveAddress(), handler: await reserveAddress() };
  const grpc = { sender: await reserveAddress(), guard: await reserveAddress() };
  const sender = openOnceward({ address: grpc.sender, timeoutMs: 60_000 });
  onTestFinished(() => Promise.all([sender.close(), client.end(), killAll()]).then(folder.remove));

  let restarted: Promise<unknown> = Promise.resolve();
  const faults = new Map<`${Link} ${string}`, Fault>();
  const requests: { link: Link; payment: string; headers: IncomingMessage["headers"]; body: Buffer }[] = [];
  const openLink = (link: Link) =>
    openProxy(http[link], async ({ headers }, body, forward) => {
      const [, payment = ""] = /"id":"(.*?)"/.exec(body.toString()) ?? [];
      requests.push({ link, payment, headers, body });
      await restarted;
      return faults.get(`${link} ${payment}`)?.(forward) ?? forward();
    });
  const links = { guard: await openLink("guard"), handler: await openLink("handler") };

  const target = [`${hasMiddleware ? links.handler : links.guard}/events`, ...TARGET].join("\n    ");
  writeFileSync(path("sender.yaml"), blockOf(text, "sender").replace("127.0.0.1:8080/events", target));
  const settings = blockOf(text, "receiver").replace("127.0.0.1:8080", http.guard);
  writeFileSync(path("guard.yaml"), settings.replace("127.0.0.1:3000", links.handler));
  const handler = blockOf(text, "handler")
    .replace(/^app\.post.*/m, (route) => (hasMiddleware ? blockOf(text, "middleware") : route))
    .replace(/@onceward\/client\/?(\w*)/g, (_, name) => join(ROOT, `clients/typescript/src/${name || "index"}.ts`))
    .replace('3000, "127.0.0.1"', `${http.handler.split(":")[1]}, "127.0.0.1", () => console.log("is ready")`);
  writeFileSync(path("handler.mjs"), handler);
  symlinkSync(join(ROOT, "node_modules"), path("node_modules"));

  let aheadMs = 0;
  const advance = (ms: number) => {
    aheadMs += ms;
    writeFileSync(path("next"), String(aheadMs));
    renameSync(path("next"), path("clock"));
  };
  advance(0);
  const url = postgres.url(database);
  const clock = JSON.stringify(join(import.meta.dirname, "shared-clock.cjs"));
  const shared = {
    ...{ ...LONG_TIMEOUTS, ...COMPILE_CACHE, NODE_OPTIONS: `${COMPILE_CACHE.NODE_OPTIONS} --require=${clock}` },
    ...{ CLOCK_FILE: path("clock"), SHOP_URL: url, DATABASE_URL: url, LEDGER_SECRET: SENDER_SECRETS.standard },
  };
  const running = new Map<Program, SidecarProcess>();
  const start = async (name: Program) => {
    const [own, ...args] =
      name === "handler"
        ? [{ ONCEWARD_ADDRESS: grpc.guard }, path("handler.mjs")]
        : [sidecarEnvironment(path(name), grpc[name]), MAIN, "serve"];
    const started = spawnSidecar({ ...shared, ...own }, [process.execPath, ...args]);
    running.set(name, started);
    await eventually(() => started.stdout().includes("is ready")).catch((cause) => {
      throw new Error(`the ${name} did not start: ${started.stdout()}${started.stderr()}`, { cause });
    });
  };
  await Promise.all([start("sender"), start("guard"), start("handler")]);

  const sql = async (query: string) => (await client.query({ text: query, rowMode: "array" })).rows.flat();
  const list = async (state: "WAITING" | "DEAD") =>
    (await sender.call("InboxService/ListDeliveries", { ...QUEUE, state })).deliveries;
  return {
    ...{ url, http, grpc, sender, faults, advance, sql },
    /** The ids of the payments, in the order of their bookings. */
    booked: (): Promise<string[]> => sql("SELECT payment FROM bookings ORDER BY number"),
    /** One transaction of the ORM, which rolls back if `rollsBack` is set. */
    publish: (stream: string, payments: readonly Payment[], { rollsBack = false } = {}) =>
      drizzle(client).transaction(async (tx) => {
        await tx.insert(orders).values(payments.map(({ id }) => ({ payment: id })));
        const rows = payments.map((one) => ({ topic: "payments", stream, body: JSON.stringify(one) }));
        await tx.insert(outbox).values(rows);
        if (rollsBack) tx.rollback();
      }),
    /** The requests for this payment that were sent over a link. */
    sent: (link: Link, id: string) => requests.filter((one) => one.link === link && one.payment === id),
    redriveAll: () => sender.call("InboxService/Redrive", { ...QUEUE, reason: "unchecked" }),
    /** Takes effect at the sender's next start. */
    editSender: (edit: (settings: string) => string) =>
      writeFileSync(path("sender.yaml"), edit(readFileSync(path("sender.yaml"), "utf8"))),
    /** `kill -9`, and a restart. A minute passes in between, so the leases of the killed process have lapsed. */
    kill(name: Program) {
      running.get(name)?.signal("SIGKILL");
      restarted = running.get(name)!.exited.then(() => advance(MINUTE));
      restarted = restarted.then(() => start(name));
      return restarted;
    },
    /** Waits until each committed event is delivered or a dead letter, and returns the dead letters. */
    settled: () =>
      eventually(async () => {
        if ((await sql("SELECT id FROM onceward_outbox")).length > 0) return false;
        await restarted;
        return (await list("WAITING")).length === 0 && list("DEAD");
      }),
  };
}

function sidecarEnvironment(prefix: string, listen: string) {
  return { ONCEWARD_CONFIG: `${prefix}.yaml`, ONCEWARD_STORE: `embedded:${prefix}`, ONCEWARD_LISTEN: listen };
}

type Reply = readonly [head: IncomingMessage, body: Buffer];
type Relay = (incoming: IncomingMessage, body: Buffer, forward: () => Promise<Reply>) => Promise<Reply | undefined>;

/** Returns the address of a proxy to `address`. It resets the connection if `relay` has no response. */
async function openProxy(address: string, relay: Relay): Promise<string> {
  const server = createServer({ keepAliveTimeout: 0 }, async (incoming, response) => {
    try {
      const body = await buffer(incoming);
      const relayed = await relay(incoming, body, async () => {
        const options = { method: incoming.method, path: incoming.url, headers: incoming.headers, agent: false };
        const outgoing = request(`http://${address}`, options).on("error", () => {});
        const [head] = await once(outgoing.end(body), "response");
        return [head, await buffer(head)];
      });
      if (relayed === undefined) response.destroy();
      else response.writeHead(relayed[0].statusCode!, relayed[0].headers).end(relayed[1]);
    } catch {
      response.destroy();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
