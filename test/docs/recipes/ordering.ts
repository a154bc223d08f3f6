/** The recipes of docs/ordering.md and docs/reference/streams.md. */
import { Fatal, NotRun } from "../../../clients/typescript/src/index.ts";
import { page } from "../followed.ts";
import { evaluate } from "./blocks.ts";
import { calling, named } from "./once.ts";
import type { Intent, Recipe } from "./recipe.ts";

const changes: Recipe = {
  ...named("changes"),
  open: calling("ship"),
  tables: "CREATE TABLE shipment_steps (id SERIAL, order_id TEXT, step TEXT)",
  read: "SELECT rank() OVER (ORDER BY id) || ' ' || step FROM shipment_steps",
  intents: [
    { id: "event-1", order: "order-17", number: 1, step: "packed" },
    { id: "event-2", order: "order-17", number: 2, step: "sent" },
  ],
  rows: [["1 packed"], ["1 packed", "2 sent"]],
};

const [, VERSION_COLUMN] = /`(version BIGINT .*?)`/.exec(page("docs/ordering.md")) ?? [];

export const state: Recipe = {
  ...named("state"),
  open: calling("mirror"),
  tables: `CREATE TABLE orders (id TEXT PRIMARY KEY, status TEXT, ${VERSION_COLUMN})`,
  seed: "INSERT INTO orders (id, status) VALUES ('order-17', 'from before the column')",
  read: "SELECT status FROM orders",
  intents: [
    { id: "event-1", order: "order-17", version: 0, status: "open" },
    { id: "event-2", order: "order-17", version: 5, status: "paid" },
  ],
  rows: [["open"], ["paid"]],
};

const fetchState: Recipe = {
  ...named("fetch-state"),
  callsProvider: true,
  open(code, host, world) {
    const { pool } = world.database;
    async function getInvoice() {
      await host.step("getInvoice");
      await (await world.provider()).sdk.invoices.retrieve("invoice-1");
      return (await pool.query("SELECT max(status) AS status FROM history")).rows[0];
    }
    const refresh = evaluate(code, "refresh", { onceward: host.onceward, pool: host.pool, provider: { getInvoice } });
    // The provider changes the invoice before it sends the event. "paid" sorts after "open".
    return (event) => pool.query("INSERT INTO history VALUES ($1)", [event.status]).then(() => refresh(event));
  },
  tables: "CREATE TABLE invoices (id TEXT PRIMARY KEY, status TEXT); CREATE TABLE history (status TEXT)",
  seed: "INSERT INTO invoices VALUES ('invoice-1', 'draft')",
  read: "SELECT status FROM invoices",
  intents: [
    { id: "event-1", invoice: "invoice-1", status: "open" },
    { id: "event-2", invoice: "invoice-1", status: "paid" },
  ],
  rows: [["open"], ["paid"]],
  hasNoFingerprint: true, // both events ask for the same
};

/** As the page says, a caller whose write is rejected reloads and uses a new key. This one does so once. */
function reloading(write: (key: string, intent: Intent) => Promise<unknown>) {
  return (intent: Intent) =>
    write(intent.id, intent).catch((error) => {
      const isRejected = error instanceof Fatal || (error instanceof NotRun && error.outcome === "failed");
      if (!isRejected) throw error;
      return write(`${intent.id}/again`, intent);
    });
}

const versionColumn: Recipe = {
  ...named("version-column"),
  open(code, { onceward, pool }) {
    const reserve = evaluate(code, "reserve", { onceward, pool });
    return reloading(async (key, { count }) => {
      const { rows } = await pool.query("SELECT version FROM stock");
      return reserve(key, "lamp", count, rows[0]?.version ?? 0);
    });
  },
  tables: "CREATE TABLE stock (item TEXT, count INT, version INT)",
  seed: "INSERT INTO stock VALUES ('lamp', 10, 7)",
  exact: { sql: "UPDATE stock SET count = 1", rows: ["0"] },
  read: "SELECT count::text FROM stock",
  intents: [
    { id: "reservation-1", count: 1 },
    { id: "reservation-2", count: 3 },
  ],
  rows: [["9"], ["6"]],
};

const onDevice = (name: string): Recipe => ({
  ...named(name),
  tables: "ALTER TABLE calls ADD version BIGINT",
  callsProvider: true,
  open(code, host, world) {
    const { pool } = world.database;
    const WRITE = `INSERT INTO calls (effect, reference, version) SELECT $1, $2, $3
      WHERE NOT EXISTS (SELECT FROM calls WHERE version >= $3)`;
    return reloading(async (key, { settings }) => {
      // The device keeps a log with the caller's key, and rejects a version, if it gets one, that is not higher.
      async function write(settings: string, version?: bigint) {
        await host.step("write");
        // The trials fail these calls, before and after the write.
        const { sdk } = await world.provider();
        await sdk.terminal.readers.retrieve("device-7");
        const { rowCount } = await pool.query(WRITE, [settings, key, version]);
        await sdk.terminal.readers.retrieve("device-7");
        return rowCount === 1;
      }
      const recipe = evaluate(code, "{ configure, readVersion }", { onceward: host.onceward, device: { write } });
      return recipe.configure(key, settings, await recipe.readVersion());
    });
  },
  intents: [
    { id: "change-1", settings: "bright" },
    { id: "change-2", settings: "loud" },
  ],
  rows: [["bright"], ["bright", "loud"]],
  holds: "always",
});

export const ORDERING = [
  changes,
  state,
  fetchState,
  versionColumn,
  onDevice("stream-version"),
  onDevice("stream-next"),
];
