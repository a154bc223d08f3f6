/**
 * The namespace `shop` of a recorded store has what format 1 releases did not store: history, a compressed result, a
 * compact tombstone, inbox events, the audit log and the indexes.
 */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Onceward } from "../../clients/typescript/src/index.ts";
import { HOUR, SECOND } from "../support/commands.ts";
import { eventually } from "../support/eventually.ts";
import { freshFolder } from "../support/sidecar.ts";
import { SENDER_SECRETS, sendAs } from "../support/webhook-senders.ts";
import type { Serving } from "./builds.ts";

export const namespace = "shop";
export const WHO = { actor: "on-call", reason: "checked with the provider" };
const TOPIC = "orders";
export const WEBHOOK = "/hooks/stripe";
/** A topic in another namespace, so that it is not among the shop's queues. See `support.ts`. */
export const REFUNDS = { namespace: "support", source: "refunds", target: "ledger" };
export const SOURCES = [TOPIC, WEBHOOK];
export const targetOf = (source: string) => (source === TOPIC ? "billing" : "upstream");
/** Each event is named after the state that it is stored in. */
const EVENTS = ["delivered", "dead", "parked", "retrying", "waiting"];
/** Longer than the first retry delay of any delivery. */
export const RETRY_MS = 3 * HOUR;
export const LONG_TEXT = "a line of the receipt\n".repeat(500);

/** Each event has its own stream. `parked` waits for `missing`, and the webhook's `waiting` takes two chunks. */
export function eventOf(source: string, id: string) {
  const [stream, sequence] = [id === "missing" ? "parked" : id, id === "parked" ? 2 : 1];
  const padding = " ".repeat(source === WEBHOOK && id === "waiting" ? 256 * 1024 : 0);
  return { stream, sequence, body: JSON.stringify({ id, stream, sequence, padding }) };
}

function settingsFile(port: number, more: object): object {
  const retries = { max_attempts: 2, backoff_base: "1h", backoff_cap: "1h" };
  const order = { order: "next", stream: "json:/stream", sequence: "json:/sequence" };
  return {
    namespaces: { [namespace]: { tombstones: "compact" } },
    topics: [
      { name: TOPIC, namespace, order: "next", targets: ["billing"] },
      { name: REFUNDS.source, namespace: REFUNDS.namespace, targets: [REFUNDS.target] },
    ],
    webhooks: [{ path: WEBHOOK, namespace, scheme: "stripe", secrets: "env:STRIPE", targets: ["upstream"], ...order }],
    targets: {
      upstream: retries,
      billing: { url: `http://127.0.0.1:${port}/${TOPIC}`, secrets: "env:BILLING", ...retries },
      [REFUNDS.target]: { url: `http://127.0.0.1:${port}/${REFUNDS.source}`, secrets: "env:BILLING" },
    },
    ...more,
  };
}

interface Received {
  readonly source: string;
  readonly id: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface Shop {
  readonly call: Onceward["call"];
  /** The URL of the sidecar's HTTP proxy. */
  readonly proxy: string;
  /** Sends an event to a source, and fails unless it is acknowledged. */
  send(source: string, id: string): Promise<void>;
  /** Starts delivering. The targets reject the events with these ids. */
  deliver(...rejected: readonly string[]): Promise<void>;
  /** The requests that the targets got, in order. */
  readonly received: readonly Received[];
}

/** The sidecar's modules in the build that serves the store. */
async function modulesOf({ from }: Serving) {
  return {
    ...(await from<typeof import("../../src/base/clock.ts")>("src/base/clock.ts")),
    ...(await from<typeof import("../../src/config/load.ts")>("src/config/load.ts")),
    ...(await from<typeof import("../../src/app/compose.ts")>("src/app/compose.ts")),
    ...(await from<typeof import("../../src/app/stores.ts")>("src/app/stores.ts")),
    ...(await from<typeof import("../../src/telemetry/logger.ts")>("src/telemetry/logger.ts")),
    ...(await from<typeof import("../../src/server/grpc/server.ts")>("src/server/grpc/server.ts")),
    ...(await from<typeof import("../../src/proxy/listener.ts")>("src/proxy/listener.ts")),
    ...(await from<typeof import("../../src/proxy/background.ts")>("src/proxy/background.ts")),
    ...(await from<typeof import("../../clients/typescript/src/index.ts")>("clients/typescript/src/index.ts")),
  };
}

/**
 * Runs `work` with a sidecar that has the store's clock, so that no recording expires. It has the shop's settings,
 * except for those that `settings` replaces.
 */
export async function withShop<Result>(
  serving: Serving,
  work: (shop: Shop) => Promise<Result>,
  settings: object = {},
): Promise<Result> {
  const build = await modulesOf(serving);
  await using closing = new AsyncDisposableStack();
  const realClock = { ...build.systemClock };
  Object.assign(build.systemClock, { now: () => Math.floor(serving.nowUs() / 1000), nowUs: serving.nowUs });
  closing.defer(() => void Object.assign(build.systemClock, realClock));

  const received: Received[] = [];
  let rejected: readonly string[] = [];
  const target = createServer(async (request, response) => {
    const body = await text(request);
    const { id } = JSON.parse(body);
    const source = request.url === WEBHOOK ? WEBHOOK : `${request.url}`.slice(1);
    received.push({ source, id, headers: request.headers, body });
    response.writeHead(rejected.includes(id) ? 400 : 200).end();
  }).listen(0, "127.0.0.1");
  closing.defer(() => target.close().closeAllConnections());
  await once(target, "listening");
  const { port } = target.address() as AddressInfo;

  const folder = freshFolder();
  closing.defer(folder.remove);
  const environment = {
    ONCEWARD_CONFIG: join(folder.path, "onceward.yaml"),
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: `127.0.0.1:${port}`,
    STRIPE: SENDER_SECRETS.stripe,
    BILLING: SENDER_SECRETS.standard,
  };
  writeFileSync(environment.ONCEWARD_CONFIG, JSON.stringify(settingsFile(port, settings)));
  const { settings: read } = await build.readSettings(environment);
  const [{ store }, logger, stopping] = [serving, build.silentLogger, new AbortController()];
  const leases = await build.openLeases(read, { store, logger });
  const deps = build.compose(read, { store, leases, logger, stopping: stopping.signal });
  const [server, guard] = [await build.startGrpcServer(deps, "127.0.0.1:0"), await build.startGuardServer(deps)];
  const running: Pick<typeof guard, "stop">[] = [server, guard];
  const client = build.openOnceward({ address: server.address, timeoutMs: 60 * SECOND });
  closing.defer(async () => {
    client.close();
    stopping.abort();
    await Promise.all(running.map((one) => one.stop(20 * SECOND)));
    await deps.indexer.flush();
    await Promise.all([deps.indexer.close(), deps.census.close()]);
  });

  return await work({
    call: client.call,
    proxy: `http://${guard.address}`,
    received,
    async send(source, id) {
      const event = eventOf(source, id);
      if (source === TOPIC) {
        const request = { namespace, topic: TOPIC, key: id, contentType: "application/json", ...event };
        const { outcome } = await client.call("InboxService/Enqueue", request);
        if (outcome === "MISMATCH") throw new Error(`Enqueue of ${id} returned ${outcome}`);
        return;
      }
      const { headers } = sendAs("stripe", { body: event.body, at: Math.floor(serving.nowUs() / 1e6) });
      const response = await fetch(`http://${guard.address}${source}`, { method: "POST", headers, body: event.body });
      const answer = await response.text();
      if (!response.ok) throw new Error(`the webhook ${id} got ${response.status}: ${answer}`);
    },
    async deliver(...ids) {
      rejected = ids;
      running.push(await build.startBackground(deps, environment, guard));
    },
  });
}

export const addressOf = (key: string, stream = "") => ({ namespace, operation: "charge", stream, key });

async function storeRecords({ call }: Shop, { pass }: Serving): Promise<void> {
  const start = async (key: string, more: object = {}) => {
    const address = addressOf(key);
    const request = { address, owner: "worker-1", fingerprint: { json: "100" }, ...more };
    return { address, fencingToken: (await call("IdempotencyService/Begin", request)).attempt?.fencingToken };
  };
  const complete = "IdempotencyService/Complete";
  await call(complete, { ...(await start("compressed")), kind: "SUCCEEDED", result: { body: LONG_TEXT } });
  const brief = await start("compact", { retentionMs: SECOND });
  await call(complete, { ...brief, kind: "SUCCEEDED", result: { body: "paid", reference: "receipt-1" } });

  await call(complete, { ...(await start("history")), kind: "RETRYABLE", error: "timeout", retryAfterMs: 1 });
  await pass(SECOND);
  await start("history", { leaseMs: SECOND });
  await pass(2 * SECOND);
  await start("history", { leaseMs: SECOND });
  await pass(2 * SECOND);
  await call("AdminService/Resolve", { address: addressOf("history"), resolution: "SUCCEEDED", ...WHO });

  await pass(SECOND);
  await call("SequenceService/Reset", { namespace, stream: "account", to: 4, ...WHO });
  const ordering = { mode: "STRICT_NEXT", sequence: 7 } as const;
  await call("IdempotencyService/Begin", { address: addressOf("early", "account"), ordering });
}

/** Fills the namespace. Each step has its own sidecar, so that nothing is delivered while the clock moves. */
export async function storeShop(serving: Serving): Promise<void> {
  await withShop(serving, (shop) => storeRecords(shop, serving));
  const step = (ids: readonly string[], isDone?: (shop: Shop) => Promise<boolean>) =>
    withShop(serving, async (shop) => {
      for (const id of ids) {
        await serving.pass(1);
        for (const source of SOURCES) await shop.send(source, id);
      }
      if (isDone === undefined) return;
      await shop.deliver("dead", "retrying");
      await eventually(() => isDone(shop));
    });
  const hasTwoRequestsEach = async ({ received }: Shop) => received.length === 2 * SOURCES.length;
  await step(["parked", "delivered", "dead"], hasTwoRequestsEach);
  await serving.pass(RETRY_MS);
  await step(["retrying"], hasTwoRequestsEach);
  await serving.pass(1);
  await step([], async (shop) => (await queuesOf(shop)).every(({ parked, dead }) => parked === "1" && dead === "1"));
  await step(["waiting"]);
}

export async function queuesOf({ call }: Shop) {
  return (await call("InboxService/ListQueues", { namespace })).queues;
}

/** A reopened embedded store and a restored backup list a parked delivery as waiting, until it is tried again. */
async function deliveriesOf({ call }: Shop, source: string) {
  const { deliveries } = await call("InboxService/ListDeliveries", { namespace, source, target: targetOf(source) });
  return deliveries.map(({ state, ...delivery }) => ({ ...delivery, isDead: state === "DEAD" }));
}

/** The responses of the RPCs that read the namespace. */
export function describeShop(serving: Serving): Promise<object> {
  return withShop(serving, async (shop) => {
    const { call } = shop;
    const each = async (keys: readonly string[], read: (key: string) => Promise<unknown>) =>
      Object.fromEntries(await Promise.all(keys.map(async (key) => [key, await read(key)])));
    const withoutBody = <Response extends object>({ body: _, ...rest }: Response & { body?: unknown }) => rest;
    const { namespaces } = await call("AdminService/ListNamespaces", {});
    const audit = await call("AdminService/ListAudit", { namespace });
    return {
      records: await each(["history", "compact"], (key) => call("IdempotencyService/Get", { address: addressOf(key) })),
      // Reading the events below adds entries.
      audit: { ...audit, entries: audit.entries.filter(({ action }) => action !== "read_event") },
      blocked: await call("SequenceService/ListStreams", { namespace }),
      isListed: namespaces.some((one) => one.namespace === namespace),
      found: await call("AdminService/FindRecords", { namespace, key: "history" }),
      sources: await each(SOURCES, async (source) => ({
        deliveries: await deliveriesOf(shop, source),
        gaps: await call("InboxService/ListGaps", { namespace, source, target: targetOf(source) }),
        events: await each(EVENTS, (key) =>
          call("InboxService/GetEvent", { namespace, source, key, stream: key }).then(withoutBody),
        ),
      })),
    };
  });
}
