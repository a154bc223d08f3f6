/**
 * Sends steady traffic over connections that it keeps open, and records each request in the ledger. The arguments are a
 * name for the run, the number of tries per key, and the routes. SIGTERM ends it after its running requests.
 */
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { openLedger, ROUTES, type Route, WEBHOOK_SECRET } from "./pod.ts";

const CONNECTIONS_PER_ROUTE = 4;
const PAUSE_MS = 200;
const RETRY_MS = 1000;
/** Longer than the 30 s for which a client retries Complete during an outage, ms. */
const REQUEST_MS_MAX = 60_000;
/** The traffic ends even if the test has gone, ms. */
const RUN_MS_MAX = 10 * 60_000;

const [run, tries, ...routes] = process.argv.slice(2);
const ledger = openLedger();
const stopping = new AbortController();
const stopped = AbortSignal.any([stopping.signal, AbortSignal.timeout(RUN_MS_MAX)]);
process.on("SIGTERM", () => stopping.abort());

/** The status is 0 if no response arrived. */
async function send(route: Route, key: string, agent: Agent): Promise<[status: number, body: string]> {
  const body = JSON.stringify({ key });
  const signature = `sha256=${createHmac("sha256", WEBHOOK_SECRET).update(body).digest("hex")}`;
  const headers = {
    "content-type": "application/json",
    ...(route === "inbox"
      ? { "x-github-delivery": key, "x-github-event": "push", "x-hub-signature-256": signature }
      : { "idempotency-key": key, authorization: "Bearer customer-1" }),
  };
  try {
    const options = { method: "POST", headers, agent, signal: AbortSignal.timeout(REQUEST_MS_MAX) };
    const [response] = (await once(request(ROUTES[route], options).end(body), "response")) as [IncomingMessage];
    return [response.statusCode ?? 0, await text(response)];
  } catch (error) {
    return [0, String(error)];
  }
}

async function keepSending(route: Route, connection: number): Promise<void> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  for (let number = 0; !stopped.aborted; number++) {
    const key = `${run}-${route}-${connection}-${number}`;
    for (let tried = 0; tried < Number(tries); tried++) {
      const [status, body] = await send(route, key, agent);
      await ledger.query("INSERT INTO requests VALUES ($1, $2, $3, $4, $5)", [run, route, key, status, body]);
      await sleep(status === 200 ? PAUSE_MS : RETRY_MS);
      if (status === 200) break;
    }
  }
  agent.destroy();
}

const connections = Array.from({ length: CONNECTIONS_PER_ROUTE }, (_, number) => number);
await Promise.all(routes.flatMap((route) => connections.map((number) => keepSending(route as Route, number))));
await ledger.end();
