/** Sends an order's events twice and out of order to two callers, kills one, and prints what happened. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { promisify } from "node:util";
import { ROOT_CONTEXT, trace } from "@opentelemetry/api";
import { type Onceward, openOnceward } from "../../clients/typescript/src/index.ts";
import { pythonWithGrpc } from "./python.ts";
import { startSystem, stopSystem } from "./system.ts";
import { collector, printTraces, provider } from "./tracing.ts";

export interface Message {
  readonly operation: string;
  readonly key: string;
  readonly body: object;
  readonly stream: string;
  readonly mode: "STRICT_NEXT" | "EXACT";
  readonly sequence: number;
  /** The Python caller kills itself between the effect and Complete. */
  readonly crash?: boolean;
}

type Send = (caller: "TypeScript" | "Python", message: Message) => Promise<void>;

/** Stops a running caller, which would otherwise retry for a minute. */
const exiting = new AbortController();
process.once("exit", () => exiting.abort());

async function story(send: Send, operator: Onceward, ledger: DatabaseSync): Promise<void> {
  // The three events are steps of one consumer, so they share a stream.
  const ofOrder = { stream: "order-17", mode: "STRICT_NEXT" } as const;
  const order = { ...ofOrder, operation: "order", key: "event-1", sequence: 1, body: { item: "lamp", count: 2 } };
  const invoice = { ...ofOrder, operation: "invoice", key: "event-2", sequence: 2, body: { cents: 5000 } };
  const stock = { ...ofOrder, operation: "stock", key: "event-3", sequence: 3, body: { item: "lamp", change: -2 } };

  console.log("\nThe events arrive in reverse, and the order twice");
  await send("TypeScript", stock);
  await send("Python", invoice);
  await send("TypeScript", order);
  await send("Python", order);

  console.log("\nA caller is killed after it has written the invoice");
  await send("Python", { ...invoice, crash: true });
  await send("TypeScript", invoice);
  for await (const { address, token } of operator.admin.list({ states: ["unknown"] })) {
    const row = ledger
      .prepare("SELECT 1 FROM ledger WHERE operation = ? AND key = ?")
      .get(address.operation, address.key);
    const resolution = row === undefined ? "retry" : "succeeded";
    await operator.admin.resolve(address, { resolution, reason: "checked the ledger", token });
    console.log(`  Unknown outcome: ${address.operation} ${address.key}. An operator checks the ledger: ${resolution}`);
  }
  await send("TypeScript", invoice);
  await send("Python", stock);
  await send("TypeScript", stock);

  const version = Number((await operator.sequences.get({ stream: "price/lamp" }))?.last ?? 0n);
  console.log(`\nCompare-and-set: two writers have read version ${version} of a price`);
  const price = { operation: "price", stream: "price/lamp", mode: "EXACT", sequence: version } as const;
  await send("Python", { ...price, key: "sale", body: { cents: 2000 } });
  await send("TypeScript", { ...price, key: "raise", body: { cents: 2700 } });
}

async function main(folder: string): Promise<void> {
  const python = pythonWithGrpc();
  console.log("Starting three Redis servers and two sidecars");
  const [first, second] = await startSystem(folder, collector);
  const callers = {
    TypeScript: { program: process.execPath, file: "caller.ts", sidecar: first },
    Python: { program: python, file: "caller.py", sidecar: second },
  };
  using ledger = new DatabaseSync(join(folder, "ledger.db"), { readBigInts: true });
  ledger.exec("CREATE TABLE ledger (operation TEXT, key TEXT, caller TEXT, token INTEGER)"); // nothing is unique
  const tracer = provider.getTracer("shop");
  const checkout = tracer.startSpan("checkout order-17");

  const send: Send = async (caller, message) => {
    const { program, file, sidecar } = callers[caller];
    const title = `${caller.padEnd(10)} ${message.operation} ${message.key}`;
    const span = tracer.startSpan(title, {}, trace.setSpan(ROOT_CONTEXT, checkout));
    const { traceId, spanId } = span.spanContext();
    const env = {
      ONCEWARD_ADDRESS: sidecar,
      LEDGER: join(folder, "ledger.db"),
      TRACEPARENT: `00-${traceId}-${spanId}-01`,
    };
    const cwd = join(import.meta.dirname, "../..");
    const options = { cwd, env: { PATH: process.env.PATH, ...env }, signal: exiting.signal };
    const args = [join(import.meta.dirname, file), JSON.stringify(message)];
    const { stdout } = await promisify(execFile)(program, args, options).catch((error) => {
      if (error.signal !== "SIGKILL") throw error;
      return { stdout: "killed" };
    });
    span.end();
    console.log(`  ${title.padEnd(32)} ${stdout.trim()}`);
  };

  const operator = openOnceward({ address: first, namespace: "shop" });
  await story(send, operator, ledger).finally(() => operator.close());
  checkout.end();

  console.log("\nThe ledger, with the fencing token of each write's Redlock lease");
  for (const { operation, key, caller, token } of ledger.prepare("SELECT * FROM ledger").all()) {
    console.log(`  ${`${operation} ${key}`.padEnd(18)} ${`${caller}`.padEnd(10)} ${token}`);
  }
}

const folder = mkdtempSync(join(tmpdir(), "onceward-orders-"));
process.once("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
// npm forwards Ctrl-C, so it arrives twice. Without a listener, the second would abort the cleanup.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));
try {
  await main(folder);
  await Promise.all([stopSystem(), provider.shutdown()]);
  printTraces();
} catch (error) {
  console.error(`${error}`);
  process.exit(1);
}
