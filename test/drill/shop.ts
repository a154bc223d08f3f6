/** Handlers with mistakes that no client can recognise, and their corrected versions. shop.py has the same. */
import express, { type Request } from "express";
import pg from "pg";
import { attemptOf, idempotencyErrors, idempotencyKey, keepBody } from "../../clients/typescript/src/express.ts";
import { openOnceward } from "../../clients/typescript/src/index.ts";

const onceward = openOnceward({ timeoutMs: 60_000 });
const pool = new pg.Pool({ port: Number(process.env.DRILL_PORT_DB ?? process.env.PGPORT) });
pool.on("error", () => {}).on("connect", (connection) => connection.on("error", () => {}));
const holding = idempotencyKey(onceward, () => "customer", { waitMs: 0 });
const freedBy429 = idempotencyKey(onceward, () => "customer", { waitMs: 0, retryOn: [429] });
const repeatable = idempotencyKey(onceward, () => "customer", { waitMs: 0, repeatable: true, leaseMs: 5000 });

/** Returns the provider's status. Like an SDK, it retries a request that is safe to repeat. */
async function call(path: string, request: Request, key?: string, retries = 2): Promise<number> {
  const headers = key === undefined ? {} : { "Idempotency-Key": key };
  const url = `http://127.0.0.1:${process.env.DRILL_PORT_PROVIDER}${path}`;
  const reply = await fetch(url, { method: "POST", headers, body: request.body.order });
  await reply.text();
  const mayRetry = reply.status === 429 || (!reply.ok && key !== undefined);
  return mayRetry && retries > 0 ? call(path, request, key, retries - 1) : reply.status;
}

/** The account has enough for one payment. */
async function hasFunds(db: Pick<pg.Pool, "query">, request: Request): Promise<boolean> {
  return (await db.query("SELECT FROM drill_payments WHERE order_id = $1", [request.body.order])).rowCount === 0;
}

async function debit(db: Pick<pg.Pool, "query">, request: Request): Promise<void> {
  await db.query("INSERT INTO drill_payments VALUES ($1, 100)", [request.body.order]);
}

const app = express().use(express.json({ verify: keepBody }));

app.post("/copies-status", freedBy429, async (request, response) => {
  const status = await call("/charges", request);
  response.sendStatus(status === 200 ? await call("/receipts", request) : status);
});

app.post("/ignores-status", holding, async (request, response) => {
  await call("/charges", request);
  response.sendStatus(200);
});

app.post("/corrected", repeatable, async (request, response) => {
  const send = async (path: string) => (await call(path, request, attemptOf(request)?.downstreamKeyOf(path))) === 200;
  response.sendStatus((await send("/charges")) && (await send("/receipts")) ? 200 : 502);
});

app.post("/db/checks-first", repeatable, async (request, response) => {
  if (!(await hasFunds(pool, request))) return void response.sendStatus(400);
  await attemptOf(request)?.inTx(pool, (tx) => debit(tx, request));
  response.sendStatus(200);
});

app.post("/db/corrected", repeatable, async (request, response) => {
  await attemptOf(request)?.inTx(pool, async (tx) => {
    if (!(await hasFunds(tx, request))) throw Object.assign(new Error("insufficient funds"), { status: 400 });
    await debit(tx, request);
  });
  response.sendStatus(200);
});

// The remaining routes are not in shop.py.

/** Saves an order and charges. The provider's SDK does not retry, so the application does. */
async function saveAndCharge(db: Pick<pg.Pool, "query">, request: Request): Promise<void> {
  await debit(db, request);
  if ((await call("/charges", request, request.body.order, 0)) !== 200) throw new Error("the provider failed");
}

const retryOnce = (work: () => Promise<unknown>) => work().catch(work);

app.post("/orders/retries-inside", repeatable, async (request, response) => {
  await attemptOf(request)?.inTx(pool, (tx) => retryOnce(() => saveAndCharge(tx, request)));
  response.sendStatus(200);
});

app.post("/orders/retries-outside", repeatable, async (request, response) => {
  await retryOnce(async () => attemptOf(request)?.inTx(pool, (tx) => saveAndCharge(tx, request)));
  response.sendStatus(200);
});

app.post("/declines", holding, async (request, response) => {
  response.sendStatus((await call("/charges", request)) === 200 ? 200 : 402);
});

app.post("/forgets-decline", async (request, response) => {
  response.sendStatus((await call("/charges", request, request.body.order)) === 200 ? 200 : 402);
});

app.post("/refunds", holding, async (request, response) => {
  if ((await call("/charges", request)) === 200) return void response.sendStatus(200);
  await call("/refunds", request);
  response.sendStatus(402);
});

app.post("/background", holding, (request, response) => {
  setTimeout(() => call("/charges", request), 100);
  response.sendStatus(202);
});

/** These hold a key after an unknown outcome, and respond 422 both to it and to a key in the state of the path. */
const states = new Map<string, "running" | "finished" | "unavailable" | "unknown">();
app.post("/rejects/:state", async (request, response) => {
  const { order } = request.body;
  const state = states.get(order);
  if (state === "unknown" || state === request.params.state) return void response.sendStatus(422);
  if (state === "running" || state === "finished") return void response.sendStatus(state === "running" ? 409 : 200);
  states.set(order, "running");
  const status = await call("/charges", request);
  if (status === 200) states.set(order, "finished");
  else states.set(order, status === 500 ? "unknown" : "unavailable");
  response.sendStatus(status === 200 ? 200 : 502);
});

app.use(idempotencyErrors).listen(Number(process.env.PORT), "127.0.0.1");
