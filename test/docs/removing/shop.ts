/**
 * A service that uses the guard, `once`, a webhook, Enqueue and the outbox, with its callers. Each effect is a row in a
 * table without a unique constraint, so only onceward or the page's check can prevent a duplicate.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { expect, onTestFinished } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { outboxScript } from "../../../src/store/postgres/outbox/schema.ts";
import { lapseAll } from "../../support/end-lease.ts";
import { eventually } from "../../support/eventually.ts";
import { type PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { freshFolder, startProcess } from "../../support/sidecar.ts";
import { SENDER_SECRETS, sendAs } from "../../support/webhook-senders.ts";

export const NAMESPACE = "payments";
/** The kinds of request that callers retry. A request's id starts with its kind. */
const RETRIED = ["charge", "debit", "hook"];
const KINDS = [...RETRIED, "order", "note"];
const PAUSE_MS = 50;

const TABLES = `${outboxScript("onceward_outbox", ROLE)}
  CREATE TABLE effects (id text);
  CREATE TABLE own_events (topic text, body text, not_before timestamptz)`;

/** What the deployed version of the service does. */
interface Version {
  readonly isNew?: (tx: pg.PoolClient, id: string) => Promise<boolean>;
  readonly bypassesInbox?: boolean;
  readonly bypassesSidecar?: boolean;
}

export type Shop = Awaited<ReturnType<typeof openShop>>;

function settingsFor(service: string) {
  return {
    http_listen: "127.0.0.1:0",
    http_upstream: service,
    http_scope: "header:authorization",
    http_retry_on: "none",
    http_namespace: NAMESPACE,
    lease: "5m",
    outbox: { url: "env:SHOP_URL", topics: ["orders"] },
    webhooks: [{ path: "/hooks/shop", scheme: "standard", secrets: "env:HOOK_SECRET", targets: ["upstream"] }],
    topics: ["orders", "notes"].map((name) => ({ name, namespace: NAMESPACE, targets: ["shipping"] })),
    targets: { upstream: { dead_letter_on: [422] }, shipping: { url: `http://${service}/events`, sign: "none" } },
  };
}

/** Resolves with traffic running, three held keys, a dead letter, a paused target, and a delayed and a rejected row. */
export async function openShop(server: PostgresServer, store: "postgres" | "embedded") {
  const folder = freshFolder();
  const database = await server.newDatabase();
  const storeDatabase = store === "postgres" ? await server.newDatabase() : undefined;
  const pool = new pg.Pool({ host: server.folder, port: server.port, user: "admin", database, ssl: false });
  const sql = async (text: string, ...values: unknown[]) => (await pool.query(text, values)).rows;
  await pool.query(TABLES);

  let version: Version = {};
  const failsAfterEffect = new Set(["charge-held", "debit-held"]);
  const failsBeforeEffect = new Set(["charge-missed"]);
  const rejected = new Set(["hook-dead"]);

  async function effect(id: string): Promise<true> {
    if (failsBeforeEffect.delete(id)) throw new Error("failed before the effect");
    const tx = await pool.connect();
    try {
      await tx.query("BEGIN");
      if ((await version.isNew?.(tx, id)) ?? true) await tx.query("INSERT INTO effects VALUES ($1)", [id]);
      await tx.query("COMMIT");
    } finally {
      tx.release();
    }
    if (failsAfterEffect.delete(id)) throw new Error("failed after the effect");
    return true;
  }

  const listener = createServer(async (request, response) => {
    const { id } = (await json(request)) as { id: string }; // the test's own body
    if (rejected.has(id)) response.writeHead(422).end();
    else response.writeHead((await effect(id).catch(() => false)) ? 200 : 500).end();
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const service = `127.0.0.1:${(listener.address() as AddressInfo).port}`;

  writeFileSync(join(folder.path, "onceward.yaml"), JSON.stringify(settingsFor(service)));
  const sidecar = await startProcess({
    ONCEWARD_CONFIG: join(folder.path, "onceward.yaml"),
    ONCEWARD_STORE: storeDatabase === undefined ? `embedded:${folder.path}/store` : server.url(storeDatabase),
    SHOP_URL: server.url(database),
    HOOK_SECRET: SENDER_SECRETS.standard,
  });
  await eventually(async () => (await fetch(`http://${sidecar.ready.ops}/readyz`)).ok);
  const onceward = openOnceward({ address: sidecar.ready.listen, namespace: NAMESPACE });

  async function post(isDirect: boolean | undefined, path: string, headers: Record<string, string>, body: string) {
    const host = isDirect ? service : sidecar.ready.http;
    const response = await fetch(`http://${host}${path}`, { method: "POST", headers, body });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`${path} returned ${response.status}`);
  }

  function call(id: string): Promise<unknown> {
    const { bypassesInbox, bypassesSidecar } = version;
    const body = JSON.stringify({ id });
    if (id.startsWith("charge"))
      return post(bypassesSidecar, "/charges", { authorization: "Bearer shop", "idempotency-key": id }, body);
    if (id.startsWith("debit")) return bypassesSidecar ? effect(id) : onceward.once("debit", id, () => effect(id));
    if (id.startsWith("hook")) {
      const { headers } = sendAs("standard", { id, body, at: Math.floor(Date.now() / 1000) });
      return post(bypassesInbox, "/hooks/shop", headers, body);
    }
    if (bypassesInbox) return sql("INSERT INTO own_events (body) VALUES ($1)", body);
    if (id.startsWith("note")) return onceward.enqueue("notes", id, { id });
    return sql("INSERT INTO onceward_outbox (topic, body) VALUES ('orders', $1)", body);
  }

  const requests = new Set<string>();
  /** The requests that will be retried late, each with whether it began before the page's check was deployed. */
  const toRetry = new Map<string, boolean>();
  const succeeds = (id: string) =>
    call(id)
      .then(() => true)
      .catch(() => false);

  function begin(id: string): string {
    requests.add(id);
    if (RETRIED.some((kind) => id.startsWith(kind))) toRetry.set(id, version.isNew === undefined);
    return id;
  }

  const send = (id: string) => eventually(() => call(id).then(() => true));

  for (const source of ["orders", "notes"]) {
    await onceward.call("InboxService/PauseQueue", {
      namespace: NAMESPACE,
      source,
      target: "shipping",
      reason: "test",
    });
  }
  for (const id of [...failsAfterEffect, ...failsBeforeEffect]) expect(await succeeds(begin(id))).toBe(false);
  await lapseAll(onceward, NAMESPACE);
  // Its sender has a 200, and never sends it again.
  requests.add("hook-dead").add("order-delayed").add("order-rejected");
  await send("hook-dead");
  await sql(`INSERT INTO onceward_outbox (topic, body, not_before, stream, sequence) VALUES
    ('orders', '{"id":"order-delayed"}', now() + interval '1 day', NULL, NULL),
    ('orders', '{"id":"order-rejected"}', NULL, 'order', 1)`);
  await eventually(async () => (await sql("SELECT FROM onceward_outbox WHERE error IS NOT NULL")).length === 1);
  await eventually(async () => {
    const { queues } = await onceward.call("InboxService/ListQueues", { namespace: NAMESPACE });
    return queues.some(({ dead }) => dead === "1");
  });

  let rounds = 0;
  let isOpen = true;
  const traffic = (async () => {
    for (; isOpen; rounds++) {
      await Promise.all(KINDS.map((kind) => send(begin(`${kind}-${rounds}`))));
      await sleep(PAUSE_MS);
    }
  })();

  async function stopTraffic(): Promise<void> {
    isOpen = false;
    await traffic;
  }

  onTestFinished(async () => {
    isOpen = false;
    onceward.close();
    listener.close().closeAllConnections();
    await pool.end();
    folder.remove();
  });
  // `moreTraffic` and `finish` report its error.
  traffic.catch(() => {});

  /** Every request that was running at the call has ended when this resolves. */
  async function moreTraffic(): Promise<void> {
    const until = rounds + 3;
    await Promise.race([traffic, eventually(() => rounds >= until)]);
  }

  await moreTraffic();
  await eventually(async () => (await sql("SELECT FROM effects WHERE id = 'hook-0'")).length === 1);

  return {
    folder: folder.path,
    database,
    storeDatabase,
    sidecar,
    onceward,
    sql,
    moreTraffic,

    async deploy(change: Version): Promise<void> {
      version = { ...version, ...change };
      await moreTraffic();
    },

    /** The callers of held keys retry again after the removal, as does any caller that got an error. */
    async retryOlderRequests(): Promise<void> {
      for (const [id, isOlder] of [...toRetry]) {
        if (isOlder && (await succeeds(id)) && !id.endsWith("-held")) toRetry.delete(id);
      }
    },

    /** Fixes the causes of the dead letter and of the rejected row. */
    async repair(): Promise<void> {
      rejected.clear();
      await sql("UPDATE onceward_outbox SET sequence = NULL, error = NULL WHERE error IS NOT NULL");
    },

    /** Sends the remaining retries and the events of the service's own publisher, and then counts. */
    async finish() {
      await stopTraffic();
      for (const id of toRetry.keys()) await send(id);
      for (const { body } of await sql("SELECT body FROM own_events")) await post(true, "/events", {}, body);
      const counts = Map.groupBy(await sql("SELECT id FROM effects"), ({ id }) => id);
      const ids = [...requests].toSorted();
      return {
        requests: ids.length,
        lost: ids.filter((id) => !counts.has(id)),
        doubled: ids.filter((id) => (counts.get(id)?.length ?? 0) > 1),
      };
    },
  };
}
