/** Charges an account once per payment id, despite retries and crashes. */
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";
import { NotRun, openOnceward, SCHEMA } from "../../clients/typescript/src/index.ts";

const onceward = openOnceward(); // ONCEWARD_ADDRESS, or 127.0.0.1:7600
const bank = new DatabaseSync(process.env.BANK ?? "bank.db", { timeout: 5000 });
bank.exec(`${SCHEMA}; CREATE TABLE IF NOT EXISTS accounts (id INTEGER PRIMARY KEY, cents INTEGER NOT NULL);
  INSERT OR IGNORE INTO accounts VALUES (1, 1000)`);

/** A retry gets the same receipt. The id is the whole request, so there is no fingerprint. */
function charge(payment: string): Promise<object> {
  const effect = () => {
    const account = bank.prepare("UPDATE accounts SET cents = cents - 100 WHERE id = 1 RETURNING cents").get();
    if (account === undefined) throw new Error("the account does not exist");
    return { payment, left: account.cents };
  };
  return onceward.once("charge", payment, (attempt) => attempt.inTx(bank, effect), { repeatable: true });
}

const server = createServer(async (request, response) => {
  const [, payment] = /^\/payments\/(\w+)$/.exec(request.url ?? "") ?? [];
  if (request.method !== "POST" || payment === undefined) {
    response.writeHead(404).end();
    return;
  }
  try {
    response.end(`${JSON.stringify(await charge(payment))}\n`);
  } catch (error) {
    // Nothing is lost: whoever asks again learns what has become of the charge.
    const seconds = Math.ceil(((error instanceof NotRun && error.retryAfterMs) || 1000) / 1000);
    response.writeHead(503, { "Retry-After": seconds }).end(`${error}\n`);
  }
});
server.listen(Number(process.env.PORT ?? 8080), "127.0.0.1", () => {
  console.log(JSON.stringify({ listening: server.address() }));
});
