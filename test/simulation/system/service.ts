/**
 * The service behind a sidecar's proxy. It does not use a client. POST /payments inserts a row for every request that
 * reaches it, and POST /hooks/stripe inserts one per event id.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import pg from "pg";

const { DATABASE_URL, WEBHOOK_DATABASE_URL, ACKNOWLEDGE_EARLY } = process.env;
const INSERT = "INSERT INTO ledger (key) VALUES ($1) RETURNING id AS row";

function openPool(connectionString: string | undefined): pg.Pool {
  const pool = new pg.Pool({ connectionString, max: 4 });
  return pool.on("error", () => {}).on("connect", (client) => client.on("error", console.error));
}

const payments = openPool(DATABASE_URL);
const events = openPool(WEBHOOK_DATABASE_URL);

async function recordEvent(id: string): Promise<void> {
  const tx = await events.connect();
  try {
    await tx.query("BEGIN");
    const { rowCount } = await tx.query("INSERT INTO webhook_events (id) VALUES ($1) ON CONFLICT DO NOTHING", [id]);
    if (rowCount === 1) await tx.query(INSERT, [id]);
    await tx.query("COMMIT");
    tx.release();
  } catch (error) {
    tx.release(true); // closing the connection rolls back
    throw error;
  }
}

const server = createServer(async (request, response) => {
  try {
    const { id } = (await json(request)) as { id: string }; // the senders' only field
    if (request.url === "/payments") response.write(JSON.stringify((await payments.query(INSERT, [id])).rows[0]));
    else if (ACKNOWLEDGE_EARLY) recordEvent(id).catch(console.error);
    else await recordEvent(id);
    response.end();
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
});
server.listen(0, "127.0.0.1", () => console.log(`listening ${(server.address() as AddressInfo).port}`));
