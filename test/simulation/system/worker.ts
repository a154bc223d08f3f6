/** The TypeScript worker: POST /payments/KEY inserts one row into the ledger. It runs on the installed client. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import pg from "pg";
import { type OnceAttempt, openOnceward } from "../../../clients/typescript/src/index.ts";

const onceward = openOnceward();
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, max: 5 });
pool.on("error", console.error);

const server = createServer(async (request, response) => {
  const key = request.url?.split("/")[2] ?? "";
  const insert = "INSERT INTO ledger (key) VALUES ($1) RETURNING id AS row";
  const charge = (attempt: OnceAttempt) => attempt.inTx(pool, async (tx) => (await tx.query(insert, [key])).rows[0]);
  try {
    response.end(JSON.stringify(await onceward.once("charge", key, charge, { repeatable: true })));
  } catch (error) {
    response.writeHead(503).end(String(error));
  }
});
server.listen(0, "127.0.0.1", () => console.log(`listening ${(server.address() as AddressInfo).port}`));
