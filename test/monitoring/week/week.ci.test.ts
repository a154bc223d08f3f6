/** A week's ordinary events for the tutorial's programs: what stays unknown, what pages, and what the operator does. */

import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { IN_NAMESPACE } from "../../../monitoring/source/expressions.ts";
import { RULES } from "../../../monitoring/source/rules.ts";
import { follow, paste } from "../../cli/process.ts";
import { PYTHON_MS_MAX } from "../../clients/python/python.ts";
import { page } from "../../docs/followed.ts";
import { eventually } from "../../support/eventually.ts";
import { openService } from "../../support/guarded.ts";
import { reservePort } from "../../support/ports.ts";
import { PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { freshFolder, killAll, type RunningSidecar, startReadyProcess } from "../../support/sidecar.ts";
import { Customers, deploy, installPackages, isServing, POLL, ROUTES, TABLES } from "./shop.ts";
import { Timeline } from "./timeline.ts";

const PAGES = "warning|critical";
const HELD = ["OncewardUnknownRecords", "payments"] as const;
const DEAD = ["OncewardOldestUnfinished", "jobs"] as const;
const NAMESPACES = ["shop", "payments", "jobs"];

const started = new AsyncDisposableStack();
const folder = started.adopt(freshFolder(), (one) => one.remove()).path;
const timeline = new Timeline();
let database: PostgresServer;
let databaseName: string;
let env: { readonly DATABASE_URL: string; readonly ONCEWARD_ADDRESS: string };
let sidecar: RunningSidecar;
let client: Onceward;
let customers: Customers;

async function startSidecar(): Promise<void> {
  sidecar = await startReadyProcess({
    ONCEWARD_STORE: env.DATABASE_URL,
    ONCEWARD_LISTEN: env.ONCEWARD_ADDRESS,
    ONCEWARD_CONFIG: `${folder}/onceward.yaml`,
  });
}

beforeAll(async () => {
  database = started.adopt(await PostgresServer.start(), (one) => one.remove());
  started.defer(killAll);
  databaseName = await database.newDatabase();
  env = { DATABASE_URL: database.url(databaseName), ONCEWARD_ADDRESS: `127.0.0.1:${await reservePort()}` };
  await database.sql(`SET ROLE ${ROLE}; ${TABLES}`, databaseName);
  installPackages(folder);
  const target = started.adopt(await openService((_, response) => void response.end()), (one) => one.close());
  const topics = ["next", "newer"].map((order) => ({ name: order, namespace: "default", order, targets: ["log"] }));
  const targets = { log: { url: `http://${target.address}/`, sign: "none" } };
  writeFileSync(`${folder}/onceward.yaml`, JSON.stringify({ topics, targets }));
  await startSidecar();
  client = started.adopt(openOnceward({ address: env.ONCEWARD_ADDRESS }), (one) => one.close());
  customers = new Customers(await deploy(folder, env));
}, PYTHON_MS_MAX);
afterAll(() => started.disposeAsync());

/** Runs `act` while a request on each route, and each steady customer, is inside its handler. */
async function whileHandlersRun(event: string, act: () => Promise<void>, signal?: AbortSignal) {
  const lock = await database.connect(databaseName);
  await lock.query("BEGIN; LOCK TABLE payments");
  const responses = Promise.all(ROUTES.map((route) => customers.pay(event, route, signal)));
  const blocked = "SELECT FROM pg_locks WHERE relation = 'payments'::regclass AND NOT granted";
  await eventually(async () => (await lock.query(blocked)).rowCount === 2 * ROUTES.length, POLL);
  await act().finally(() => lock.end());
  return responses;
}

/** The unknown records of an event, once no attempt is running. */
async function unknownAfter(event: string, namespaces = ["shop", "payments"]): Promise<string[]> {
  const list = async (state: "IN_PROGRESS" | "UNKNOWN") => {
    const query = { states: [state], keyContains: event, pageSize: 1000 };
    const pages = namespaces.map((namespace) => client.call("AdminService/ListRecords", { ...query, namespace }));
    return (await Promise.all(pages)).flatMap(({ records }) => records.map(({ address }) => address?.key ?? ""));
  };
  await expect.poll(() => list("IN_PROGRESS"), POLL).toEqual([]);
  return list("UNKNOWN");
}

/** Returns /metrics once its counts of these namespaces began after `since`. */
function scrape(namespaces: readonly string[], since = performance.now()): Promise<string> {
  const isFresh = (text: string, namespace: string, sentAt: number) => {
    const age = new RegExp(`^onceward_census_age_seconds\\{onceward_namespace="${namespace}"\\} (.*)`, "m").exec(text);
    return sentAt - Number(age?.[1]) * 1000 > since;
  };
  const read = async () => {
    const sentAt = performance.now();
    const text = await (await fetch(`http://${sidecar.ready.ops}/metrics`)).text();
    return namespaces.every((namespace) => isFresh(text, namespace, sentAt)) && text;
  };
  return eventually(read, { ...POLL, interval: 500 });
}

/** Starts the new version, moves the traffic to it, and stops the old one. */
async function rollOut(hasBug: boolean): Promise<void> {
  const old = customers.deployment;
  customers.deployment = await deploy(folder, env, hasBug);
  for (const one of old.processes) one.signal("SIGTERM");
}

/** Waits until each route has returned this status for `count` more payments. */
async function untilEachRouteReturns(status: number, count = 1): Promise<void> {
  const before = customers.payments.length;
  const seen = (route: object) =>
    customers.payments.slice(before).filter((one) => one.route === route && one.status === status);
  await eventually(() => ROUTES.every((route) => seen(route).length >= count), POLL);
}

async function stopTogether(): Promise<void> {
  await untilEachRouteReturns(201);
  const stopped = sidecar;
  const responses = await whileHandlersRun("stop", async () => {
    for (const one of [stopped, ...customers.deployment.processes]) one.signal("SIGTERM");
    await eventually(async () => (await fetch(`http://${stopped.ready.ops}/readyz`)).status === 503, POLL);
    await eventually(async () => !(await isServing(customers.deployment)), POLL);
  });
  expect(responses.map(({ status }) => status)).toEqual([201, 201, 201, 201]);
  expect(await stopped.exited).toEqual({ code: 0, signal: null });
  await startSidecar();
  customers.deployment = await deploy(folder, env);
}

async function deployBug(): Promise<void> {
  await rollOut(true);
  await untilEachRouteReturns(500, 3);
  await rollOut(false);
  await untilEachRouteReturns(201);
}

async function restartDatabase(): Promise<void> {
  await database.stop("SIGINT");
  await database.resume();
  await untilEachRouteReturns(201);
}

async function disconnect(): Promise<void> {
  const impatience = new AbortController();
  const leave = async () => {
    impatience.abort();
    await isServing(customers.deployment); // a later request, so the servers have seen the disconnects
  };
  await whileHandlersRun("disconnect", leave, impatience.signal);
}

async function kill(): Promise<void> {
  await whileHandlersRun("kill", async () => {
    for (const one of customers.deployment.processes) one.signal("SIGKILL");
    await Promise.all(customers.deployment.processes.map(({ exited }) => exited));
  });
}

async function deadLetterAJob(): Promise<void> {
  const begin = { address: { namespace: "jobs", key: "payroll" }, maxAttempts: 1 };
  const { attempt } = await client.call("IdempotencyService/Begin", begin);
  await client.call("IdempotencyService/Complete", {
    address: begin.address,
    fencingToken: attempt?.fencingToken,
    kind: "RETRYABLE",
  });
  await client.call("IdempotencyService/Begin", begin);
}

/** Reordered and repeated events, and a sender's retries after an outage of some hours. */
async function sendLateEvents(): Promise<void> {
  const times = [0, 3, 2, 1].map((hours) => Date.now() - hours * 3_600_000);
  const queues = async () => (await client.call("InboxService/ListQueues", {})).queues;
  for (const [topic, stream, sequences] of [
    ["next", "s", [2, 1, 1, 3]],
    ["newer", "s", [900, 700]],
    ["newer", "t", times],
  ] as const) {
    for (const sequence of sequences) {
      await client.enqueue(topic, `e${sequence}`, "", { stream, sequence });
      await expect.poll(queues, POLL).toMatchObject([{ waiting: "0" }, { waiting: "0" }]);
    }
  }
  expect(await queues()).toMatchObject([{ stale: "4" }, { stale: "0" }]);
}

/** Follows the alert to the groups, and the runbook to release one of them. */
async function releaseOneGroup(): Promise<void> {
  const run = (text: string, words: string) => follow(text, words, env.ONCEWARD_ADDRESS);
  const alert = RULES.find(({ name }) => name === HELD[0])?.remedy.replaceAll(IN_NAMESPACE, "--namespace payments");
  const { stdout } = await run(alert ?? "", "list --group");
  const groupOf = (cause: string) => stdout.split("\n").find((line) => line.includes("(held)") && line.includes(cause));
  expect(stdout.match(/POST \/orders\/\*\/(charge|payout): .*TypeError/g), stdout).toHaveLength(2);
  expect(groupOf("(none reported)"), stdout).toBeDefined();

  const before = await unknownAfter("", ["payments"]);
  const id = groupOf("/charge: status 500, TypeError")?.slice(0, 12) ?? "";
  const command = /onceward resolve --all .*\$GROUP.*/.exec(page("docs/runbook.md"))?.[0] ?? "";
  expect(await paste(`GROUP=${id}; ${command}`, env.ONCEWARD_ADDRESS)).toMatchObject({ code: 0 });
  const after = await unknownAfter("", ["payments"]);
  const released = before.filter((key) => !after.includes(key)).map((key) => key.split(":").at(-1));
  const thrown = customers.payments.filter(
    ({ order, route, status }) => order.startsWith("bug") && route === ROUTES[2] && status === 500,
  );
  expect(released.sort()).toEqual(thrown.map(({ order }) => order).sort());
}

it("holds only uncertain payments, and pages only while someone must decide", { timeout: 600_000 }, async () => {
  await customers.during("stop", stopTogether);
  expect(await unknownAfter("stop")).toEqual([]);
  timeline.add(await scrape(["shop", "payments"], 0), 80);
  timeline.expect(PAGES, 80, []);

  await customers.during("bug", deployBug);
  await customers.during("restart", restartDatabase);
  await customers.during("disconnect", disconnect);
  expect(await unknownAfter("disconnect")).toEqual([]);
  await deadLetterAJob();
  await sendLateEvents();
  // Half of the customers retry, which succeeds on the repeatable routes.
  await unknownAfter("");
  const failed = customers.payments.filter(({ route, status }) => route.path === "/payments" && status !== 201);
  const retries = failed.filter((_, n) => n % 2 === 0);
  // One at a time: a slow deploy leaves many, and each opens a database connection.
  for (const one of retries) await customers.send(one);
  expect(new Set(retries.map(({ status }) => status))).toEqual(new Set([201]));
  timeline.add(await scrape(NAMESPACES), 80);
  timeline.expect(PAGES, 80, [HELD, DEAD, ["OncewardUnknownBurn", "payments"]]);

  await customers.during("kill", kill);
  expect(await unknownAfter("kill")).toHaveLength(2 * ROUTES.length);
  sidecar.signal("SIGKILL");
  await sidecar.exited;
  timeline.add("", 3);
  timeline.expect(PAGES, 1, [HELD, DEAD]);
  await startSidecar();
  timeline.add(await scrape(NAMESPACES, 0), 80);
  timeline.expect(PAGES, 80, [HELD, DEAD]);
  timeline.expect(PAGES, 1, [HELD, DEAD]);

  await releaseOneGroup();
  const orders = (await database.sql("SELECT reference FROM payments", databaseName)).map(({ reference }) => reference);
  for (const key of await unknownAfter("", ["payments"])) {
    const resolution = orders.includes(key.split(":").at(-1)) ? "SUCCEEDED" : "RETRY";
    await client.call("AdminService/Resolve", {
      address: { namespace: "payments", operation: "POST", key },
      resolution,
    });
  }
  await client.call("AdminService/Resolve", { address: { namespace: "jobs", key: "payroll" }, resolution: "FAILED" });
  timeline.add(await scrape(NAMESPACES), 80);
  timeline.expect(PAGES, 80, []);
  timeline.expect("info", 1, [
    ["OncewardAwaitingRetry", "shop"],
    ["OncewardAwaitingRetry", "payments"],
  ]);
  const { ok, says } = await timeline.check(folder);
  expect(ok, says).toBe(true);

  expect(sidecar.stdout()).not.toMatch(/STALE|sequence number 0|no longer repeatable/);
  expect(new Set(orders).size).toBe(orders.length);
  const acknowledged = customers.payments.filter(({ status }) => status === 201);
  expect(acknowledged.filter(({ order }) => !orders.includes(order))).toEqual([]);
});
