/** The recipes of docs/once.md and docs/workflows.md, and of inbox.md and moving.md in docs/reference/. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type pg from "pg";
import type Stripe from "stripe";
import { SCHEMA } from "../../../clients/typescript/src/index.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { outboxScript } from "../../../src/store/postgres/outbox/schema.ts";
import { evaluate, recipeOf } from "./blocks.ts";
import type { Host } from "./host.ts";
import type { Intent, Recipe, World } from "./recipe.ts";

const DECLINED = { id: "payment-0", card: "stolen", cents: 100, parcels: ["a"] };

export const named = (name: string) => ({ name, code: recipeOf(name) });

/** The real SDK, with each call as a step of the host. */
export function stripeOf(host: Host, world: World): object {
  async function create(parameters: Stripe.RefundCreateParams, options: Stripe.RequestOptions) {
    await host.step("refund");
    return (await world.provider()).sdk.refunds.create(parameters, options);
  }
  return { refunds: { create } };
}

/** Like the response of many SDKs, the result cannot be written as JSON. */
const circular = (result: object | undefined) => result && Object.assign(result, { request: { result } });

/** Opens a recipe that defines the function `exported`, with a provider, a mailer and a carrier. */
export function calling(exported: string, more: (host: Host, world: World) => object = () => ({})): Recipe["open"] {
  return (code, host, world) => {
    const call = (name: string, field: string) => async (request: Record<string, string>) =>
      circular(
        request.card === DECLINED.card
          ? { declined: true }
          : await world.send(host, `${name} ${request[field]}`, request),
      );
    const find = (reference: string) => host.step("find").then(() => world.find(reference).then(circular));
    return evaluate(code, exported, {
      onceward: host.onceward,
      pool: host.pool,
      provider: { charge: call("charge", "cents"), find },
      stripe: stripeOf(host, world),
      mailer: { send: call("mail", "to") },
      carrier: { ship: call("ship", "parcel") },
      ...more(host, world),
    });
  };
}

export const PAYMENTS = [
  { id: "payment-1", account: 1, card: "card-1", cents: 100 },
  { id: "payment-2", account: 1, card: "card-1", cents: 30 },
] as const;
const CHARGES = [["charge 100"], ["charge 100", "charge 30"]] as const;
const PAYMENTS_TABLE = {
  tables: "CREATE TABLE payments (id TEXT, charge INT, cents INT)",
  read: "SELECT 'row ' || cents FROM payments",
};

const PAYS_AT_PROVIDER = { callsProvider: true, exact: {} } as const;

const transaction: Recipe = {
  ...named("transaction"),
  open: calling("debit"),
  intents: PAYMENTS,
  tables: "CREATE TABLE accounts (id INT, cents INT)",
  seed: "INSERT INTO accounts VALUES (1, 1000), (2, 5)",
  exact: { sql: "UPDATE accounts SET cents = 100 WHERE id = 1", rows: ["0", "5"] },
  read: "SELECT cents::text FROM accounts",
  rows: [
    ["5", "900"],
    ["5", "870"],
  ],
};

const ownTransaction: Recipe = {
  ...named("own-transaction"),
  open: calling("debit"),
  intents: [
    { ...PAYMENTS[0], tenant: "Acme" },
    { ...PAYMENTS[1], tenant: "Acme" },
  ],
  tables: `DROP SCHEMA IF EXISTS "Acme" CASCADE; CREATE SCHEMA "Acme";
    CREATE TABLE "Acme".debits (account INT, cents INT);
    ${SCHEMA.replace("onceward_effects", '"Acme".$&')}`,
  read: `SELECT 'row ' || cents FROM "Acme".debits`,
  rows: [["row 100"], ["row 100", "row 30"]],
};

export const provider: Recipe = {
  ...named("provider"),
  ...PAYS_AT_PROVIDER,
  declined: { id: "refund-0", charge: "refunded", cents: 100 },
  open: calling("refund"),
  intents: [
    { id: "refund-1", charge: "charge-1", cents: 100 },
    { id: "refund-2", charge: "charge-1", cents: 30 },
  ],
  rows: [["refund 100"], ["refund 100", "refund 30"]],
  parts: ["refund"],
  holds: "late",
};

export const hold: Recipe = {
  ...named("hold"),
  callsProvider: true,
  open: calling("sendReceipt"),
  intents: [
    { id: "payment-1", email: "home" },
    { id: "payment-2", email: "work" },
  ],
  rows: [["mail home"], ["mail home", "mail work"]],
  parts: ["mail"],
  holds: "always",
};

export const ask: Recipe = {
  ...named("ask"),
  ...PAYS_AT_PROVIDER,
  open: calling("charge"),
  intents: PAYMENTS,
  rows: CHARGES,
  parts: ["charge"],
  holds: "unsent",
};

const inner: Recipe = {
  ...ask,
  ...PAYMENTS_TABLE,
  name: "inner",
  code: ask.code + recipeOf("inner"),
  open: calling("pay"),
  declined: DECLINED,
  read: "SELECT 'row ' || cents FROM payments JOIN calls ON calls.id = charge",
  rows: [
    ["charge 100", "row 100"],
    ["charge 100", "charge 30", "row 100", "row 30"],
  ],
};

export const workflow: Recipe = {
  ...PAYS_AT_PROVIDER,
  name: "workflow",
  code: ask.code + recipeOf("workflow"),
  open: calling("checkOut"),
  declined: DECLINED,
  intents: [
    { ...PAYMENTS[0], parcels: ["a", "b"] },
    { ...PAYMENTS[1], parcels: ["c"] },
  ],
  rows: [
    ["charge 100", "ship a", "ship b"],
    ["charge 100", "charge 30", "ship a", "ship b", "ship c"],
  ],
  parts: ["charge", "ship"],
  holds: "always",
};

const TOPIC = {
  topics: [{ name: "payments", targets: ["audit"] }],
  targets: { audit: { url: "http://127.0.0.1:1/", sign: "none" } },
};

const enqueue: Recipe = {
  ...named("enqueue"),
  ...PAYMENTS_TABLE,
  open(code, host, world) {
    const file = join(host.folder.path, "onceward.json");
    writeFileSync(file, JSON.stringify(TOPIC));
    // No dispatcher runs, so the events stay in the inbox.
    host.sidecar.deps.inbox.replace(loadSettings({ ONCEWARD_CONFIG: file }, JSON.parse).settings);
    return calling("book")(code, host, world);
  },
  async readMore({ store }) {
    const inbox = await store.store.inbox.open();
    const { items } = await inbox.events({ namespace: "default", source: "payments" }, { limit: 10, cursor: "" });
    return items.map(() => "event");
  },
  intents: PAYMENTS,
  rows: [
    ["event", "row 100"],
    ["event", "event", "row 100", "row 30"],
  ],
};

/** No relay runs, so the events stay in the table. ../outbox.ci.test.ts delivers them. */
const publish: Recipe = {
  ...named("publish"),
  open: calling("book"),
  holds: "late",
  tables: `${PAYMENTS_TABLE.tables}; ${outboxScript("onceward_outbox", undefined)}`,
  read: `${PAYMENTS_TABLE.read} UNION ALL SELECT 'event ' || (body::json ->> 'cents') FROM onceward_outbox`,
  intents: PAYMENTS,
  rows: [
    ["event 100", "row 100"],
    ["event 100", "event 30", "row 100", "row 30"],
  ],
};

const fromTable: Recipe = {
  ...named("from-table"),
  ...PAYMENTS_TABLE,
  tables: `${PAYMENTS_TABLE.tables}; CREATE TABLE processed (id TEXT PRIMARY KEY)`,
  open: calling("pay", () => ({
    charge: (tx: pg.PoolClient, { cents }: Intent) => tx.query("INSERT INTO payments (cents) VALUES ($1)", [cents]),
  })),
  intents: PAYMENTS,
  rows: [["row 100"], ["row 100", "row 30"]],
};

/** The application's Redis keys are rows here, so that they expire by the simulated clock. */
function redisOf(host: Host, { store, database: { pool } }: World) {
  const now = () => Math.floor(store.nowUs() / 1e6);
  const SET = "INSERT INTO keys VALUES ($1, $2, $3) ON CONFLICT (key) DO UPDATE SET value = $2, until = $3";
  return {
    async set(key: string, value: string, _: "EX", seconds: number, ...[onlyNew]: "NX"[]) {
      await host.step("SET");
      const sql = onlyNew ? `${SET} WHERE keys.until <= ${now()}` : SET;
      return (await pool.query(sql, [key, value, now() + seconds])).rowCount === 1 ? "OK" : null;
    },
    get: async (key: string) => (await pool.query("SELECT value FROM keys WHERE key = $1", [key])).rows[0].value,
  };
}

const fromRedis: Recipe = {
  ...named("from-redis"),
  ...PAYS_AT_PROVIDER,
  tables: "CREATE TABLE keys (key TEXT PRIMARY KEY, value TEXT, until BIGINT)",
  open: calling("pay", (host, world) => ({
    redis: redisOf(host, world),
    charge: ({ id, cents }: Intent) => world.send(host, `charge ${cents}`, { reference: id, cents }),
  })),
  afterRelease: ({ database }, key) => database.pool.query("DELETE FROM keys WHERE key = $1", [`charge:${key}`]),
  intents: PAYMENTS,
  rows: CHARGES,
  holds: "always",
};

export const ONCE = [
  transaction,
  ownTransaction,
  provider,
  hold,
  ask,
  inner,
  workflow,
  enqueue,
  publish,
  fromTable,
  fromRedis,
];
