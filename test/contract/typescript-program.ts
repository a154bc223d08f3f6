/**
 * Runs with the TypeScript client of a tree: `typescript-program.ts TREE RUN SQLITE_FILE [FINGERPRINT...]`. It prints
 * what each call returned, which names the run that executed the effect.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";

type Client = typeof import("../../clients/typescript/src/index.ts");
type Express = typeof import("../../clients/typescript/src/express.ts");

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

const FINGERPRINTS: Readonly<Record<string, object>> = {
  plain: { b: [1n, "é"], a: new Date(0), c: {} },
  "with getters": { amount: new Money() },
  "without readable fields": new (class {})(),
};

const [tree = "", run = "", file = "", ...fingerprints] = process.argv.slice(2);
const { openOnceward, SCHEMA }: Client = await import(join(tree, "clients/typescript/src/index.ts"));
const { idempotencyKey }: Express = await import(join(tree, "clients/typescript/src/express.ts"));
const client = openOnceward({ timeoutMs: 60_000 });
const print = (...values: unknown[]) => process.stdout.write(`${JSON.stringify(values)}\n`);

for (const key of fingerprints) {
  const options = { fingerprint: FINGERPRINTS[key] ?? {} };
  print(key, await client.once("charge", key, () => ({ run, at: new Date(0) }), options));
}

// The effect fails after its transactions, so only the rows have its results.
const database = new DatabaseSync(file);
database.exec(SCHEMA);
const crash = new Error("the next run reads the rows");
await client
  .once(
    "charge",
    "row",
    (attempt) => {
      const effect = () => run;
      print("rows", attempt.inTx(database, effect), attempt.inTx(database, effect, "fee"));
      throw crash;
    },
    { repeatable: true },
  )
  .catch((error) => error === crash || Promise.reject(error));
database.close();

const guard = idempotencyKey(client, () => "u1");
const server = createServer((request, response) =>
  guard(request, response, () => response.writeHead(201, { location: `/${run}` }).end(run)),
).listen(0, "127.0.0.1");
await once(server, "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/pay?a=%20`; // it listens on TCP
const post = () => fetch(url, { method: "POST", headers: { "idempotency-key": "k" }, body: "é" });
await post();
const replay = await post();
print(replay.status, replay.headers.get("location"), replay.headers.get("idempotent-replayed"), await replay.text());
server.close().closeAllConnections();
client.close();
