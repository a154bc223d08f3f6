/** The application in every pod. Each effect is one row in the ledger, which has no unique key. */
import { existsSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { openLedger, SLOW_FLAG } from "./pod.ts";

/** Long enough that every stop meets running effects, ms. */
const EFFECT_MS = 300;
/** Longer than {@link EXIT_MS}, so that the application's exit interrupts a delivery, ms. */
const SLOW_EVENT_MS = 3000;
/** From SIGTERM to the exit, ms. */
const EXIT_MS = 1500;

const ledger = openLedger();
const onceward = openOnceward();
let isStopping = false;

async function effect(key: string, ms: number): Promise<string> {
  await ledger.query("INSERT INTO effects (key) VALUES ($1)", [key]);
  await sleep(ms);
  return key;
}

async function handle({ url, headers }: IncomingMessage): Promise<string> {
  const key = String(headers["idempotency-key"]);
  if (url === "/pay") return onceward.once("pay", key, () => effect(key, EFFECT_MS));
  if (url === "/charges") return effect(key, EFFECT_MS);
  if (url === "/hooks/github") {
    return effect(String(headers["x-github-delivery"]), existsSync(SLOW_FLAG) ? SLOW_EVENT_MS : 0);
  }
  return "catalogue";
}

const server = createServer(async (request, response) => {
  const [status, body] = await handle(request.resume()).then(
    (text) => [200, text] as const,
    (error: Error) => [503, error.message] as const,
  );
  response.writeHead(status, isStopping ? { connection: "close" } : {}).end(body);
}).listen(process.env.PORT);

// A caller that keeps its connection must be told to leave. Behind the guard, only the sidecar can do that.
process.on("SIGTERM", () => {
  isStopping = true;
  if (process.env.IS_GUARDED) server.close();
  setTimeout(() => process.exit(), EXIT_MS);
});
