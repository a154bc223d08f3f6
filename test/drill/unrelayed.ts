/** Keeps its keys in Redis. EFFECT selects where it pays, which the drill has no relay for. */
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";
import { Redis } from "ioredis";

const { EFFECT = "", EFFECTS, PROVIDER, PORT, DRILL_PORT_REDIS } = process.env;
const redis = new Redis(Number(DRILL_PORT_REDIS), "127.0.0.1");
await redis.ping();

async function pay(key: string): Promise<void> {
  if (EFFECT === "a file") appendFileSync(`${EFFECTS}/${key}`, "effect\n");
  else if (EFFECT === "a provider") await fetch(`${PROVIDER}/${key}`, { method: "POST" });
  else {
    using database = new DatabaseSync(`${EFFECTS}/payments.db`, { timeout: 60_000 });
    database.prepare("INSERT INTO payments VALUES (?)").run(key);
  }
}

createServer(async (request, response) => {
  const key = String(request.headers["idempotency-key"]);
  if ((await redis.get(key)) === null) {
    await pay(key);
    await redis.set(key, "done");
  }
  response.end();
}).listen(Number(PORT), "127.0.0.1");
