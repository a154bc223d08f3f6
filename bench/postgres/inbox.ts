/** How long the inbox takes to accept an event, by network delay and by what other sources do meanwhile. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { EntryResult } from "../../src/store/inbox-port.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { TestQueue } from "../../test/support/inbox-queue.ts";
import { openPostgresAt } from "../../test/support/postgres-harness.ts";
import { PASSWORD, ROLE } from "../../test/support/postgres-server.ts";
import { randomKey, randomResult } from "../load/payloads.ts";
import { percentile } from "../statistics.ts";
import type { SuiteDeps } from "../suite.ts";
import { decimals, table } from "../table.ts";
import type { Part } from "./part.ts";
import { runEffect, startServer } from "./subjects.ts";

/** Added to each round trip, ms. */
const DELAYS_MS = [0, 2];
/** Events per second of each other source. */
const NEIGHBORS = { none: [], "1 × 1,000/s": [1000], "8 × 20/s": new Array<number>(8).fill(20) };
/** Events per second of the measured source, and effects per second beside it. */
const RATE = 20;
const RUN_MS = 6000;
const WARM_UP_MS = 1000;
const BODY = randomResult(1000);

export async function inboxLatency({ progress, signal }: SuiteDeps): Promise<Part> {
  await using cleanup = new AsyncDisposableStack();
  const { server, database } = await startServer(cleanup);
  const measured = [];
  for (const delayMs of DELAYS_MS) {
    await using network = await delayedPort(server.socket, delayMs);
    const { port } = network.address() as AddressInfo;
    const store = await openPostgresAt(`postgres://${ROLE}:${PASSWORD}@127.0.0.1:${port}/${database}`);
    await using _ = { [Symbol.asyncDispose]: () => store.close() };
    for (const [neighbors, rates] of Object.entries(NEIGHBORS)) {
      signal.throwIfAborted();
      progress.show(`the inbox with a delay of ${delayMs} ms, other sources: ${neighbors}`);
      const [effects, events] = await Promise.all([
        offer(RATE, () => runEffect(store, randomKey())),
        runSource(store, RATE),
        ...rates.map((rate) => runSource(store, rate)),
      ]);
      const ms = [events, effects].flatMap((sorted) => [percentile(sorted, 0.5), percentile(sorted, 0.99)]);
      measured.push({ delayMs, neighbors, ms });
    }
  }
  const header = ["Delay, ms", "Other sources", "Accept p50, ms", "p99", "Effect p50, ms", "p99"];
  const rows = measured.map((one) => [String(one.delayMs), one.neighbors, ...one.ms.map((ms) => decimals(ms, 1))]);
  return { table: table(header, rows, 2), budgets: [], measured };
}

/** Adds events, and makes the store calls of their delivery. Returns the sorted latencies of adding. */
async function runSource(store: IdempotencyStore, rate: number): Promise<Float64Array> {
  const queue = new TestQueue(await store.inbox.open());
  let [added, isOver] = [0, false];
  const deliver = async () => {
    for (let [results, claimed] = [[] as EntryResult[], 0]; !isOver;) {
      if (results.length === 0 && claimed >= added) await pause(1);
      else {
        const { claims } = await queue.inbox.step(queue, { results, count: 64 });
        await Promise.all(claims.map(({ head }) => head && queue.inbox.chunk(queue, head, 0)));
        results = claims.map(({ entry, claim }) => ({ kind: "done", entry, claim }));
        claimed += claims.length;
      }
    }
  };
  const adding = offer(rate, () => queue.add(randomKey(), { body: BODY }).then(() => added++));
  const [latencies] = await Promise.all([adding.finally(() => (isOver = true)), deliver()]);
  return latencies;
}

/** Starts calls at random times, without waiting for earlier ones. Returns their sorted latencies. */
async function offer(rate: number, call: () => Promise<unknown>): Promise<Float64Array> {
  const start = performance.now();
  const calls: Promise<number[]>[] = [];
  for (let at = 0; at < RUN_MS; at += (-Math.log(1 - Math.random()) * 1000) / rate) {
    const due = start + at;
    if (due > performance.now()) await pause(due - performance.now());
    calls.push(call().then(() => (due - start < WARM_UP_MS ? [] : [performance.now() - due])));
  }
  return Float64Array.from((await Promise.all(calls)).flat()).sort();
}

async function delayedPort(socket: string, delayMs: number) {
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect(socket);
    near.on("error", () => far.destroy()).pipe(far);
    far.on("error", () => near.destroy()).on("close", () => near.destroy());
    far.on("data", (bytes) => (delayMs === 0 ? near.write(bytes) : setTimeout(() => near.write(bytes), delayMs)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}
