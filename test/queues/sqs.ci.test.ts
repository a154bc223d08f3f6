import { randomUUID } from "node:crypto";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Message } from "@aws-sdk/client-sqs";
import * as otel from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Fatal, type Onceward, openOnceward, Retryable } from "../../clients/typescript/src/index.ts";
import { exampleOf, page, ROOT } from "../docs/followed.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { trace } from "../support/traced.ts";
import { describeFaults } from "./faults.ts";
import { eventually, openLab } from "./lab.ts";
import { PROGRAMS } from "./programs.ts";
import { describeSqsRecipe } from "./recipe-cases.ts";
import { failing, type Start, startAdapter } from "./sqs-adapter.ts";
import { describeSqsCases } from "./sqs-cases.ts";
import { type Sqs, type SqsQueue, startSqs, strings } from "./sqs-server.ts";

const folder = freshFolder();
let sqs: Sqs;
let onceward: Onceward;
beforeAll(async () => {
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  onceward = openOnceward({ address: ready.listen });
  sqs = await startSqs();
}, 300_000);
afterAll(async () => {
  onceward.close();
  await sqs.stop();
  await killAll();
  folder.remove();
});

const start = (queue: SqsQueue, options: Start = {}) => startAdapter(onceward, queue, options);
const keyed = (key: string, more = {}) => ({ MessageAttributes: strings({ "idempotency-key": key, ...more }) });
const reason = (pattern: RegExp) => ({ "onceward-reason": expect.stringMatching(pattern) });
const deadLettersOf = async (queue: SqsQueue) =>
  (await queue.deadLetterHeaders()).sort((a, b) => String(a.body).localeCompare(String(b.body)));
const inOrder = (): Start => ({
  stream: randomUUID(),
  ordering: ({ Body }) => ({ mode: "strictNext", sequence: JSON.parse(Body ?? "") }),
});

async function queueWith(bodies: readonly string[], options?: Parameters<Sqs["createQueue"]>[0]) {
  const queue = await sqs.createQueue(options);
  for (const body of bodies) await queue.sendOne(body);
  return queue;
}

/** An effect that throws for that body, the first few times. */
function throwsFor(body: string, error: Error, times = Number.POSITIVE_INFINITY) {
  return ({ Body }: Message) => {
    if (Body === body && times-- > 0) throw error;
  };
}

describe.concurrent("the SQS adapter", () => {
  it("retries an exception in process, without using up the receive count", async () => {
    const queue = await queueWith(["a"], { maxReceiveCount: 3, visibilitySeconds: 30 });
    const consumer = start(queue, { repeatable: true, effect: throwsFor("a", new Error("reset"), 3) });
    expect([await consumer.drain(), await queue.countDeadLetters()]).toEqual([["a"], 0]);
    expect(consumer.runs.map(({ Attributes }) => Attributes?.ApproximateReceiveCount)).toEqual(["1", "1", "1", "1"]);
  });

  it("keeps a FIFO group in order while its first message is retried, and lets other groups pass", async () => {
    const queue = await queueWith(["1", "2", "3"], { fifo: true });
    await queue.sendOne("other", { MessageGroupId: "other" });
    const effect = ({ Body }: Message) => {
      if (Body === "1" && !consumer.applied.includes("other")) throw new Retryable("not yet");
    };
    const consumer = start(queue, { effect });
    expect(await consumer.drain()).toEqual(["other", "1", "2", "3"]);
  });

  it("keeps running and waiting messages invisible", async () => {
    const queue = await queueWith(["1", "2"], { fifo: true, visibilitySeconds: 6, maxReceiveCount: 1 });
    const consumer = start(queue, { effect: ({ Body }) => Body === "1" && sleep(9000) });
    expect([await consumer.drain(), await queue.countDeadLetters()]).toEqual([["1", "2"], 0]);
  });

  it("runs 16 messages at a time", async () => {
    const queue = await queueWith(Array.from({ length: 20 }, (_, n) => String(n)));
    const gate = Promise.withResolvers<void>();
    const consumer = start(queue, { effect: () => gate.promise });
    await eventually(() => expect(consumer.runs).toHaveLength(16));
    await sleep(500);
    expect(consumer.runs).toHaveLength(16);
    gate.resolve();
    expect(await consumer.drain()).toHaveLength(20);
  });

  it("takes the key from the function, the attribute or the message id, and hashes a long one", async () => {
    const [queue, custom] = [await sqs.createQueue(), await queueWith(["7", "7", "8"])];
    const { MessageId = "" } = await queue.sendOne("plain");
    for (const key of ["k", "k", "é".repeat(300), "é".repeat(300)]) await queue.sendOne(`x${key.length}`, keyed(key));
    expect((await start(queue).drain()).sort()).toEqual(["plain", "x1", "x300"]);
    expect(await onceward.get({ operation: queue.name, key: MessageId })).toMatchObject({ kind: "found" });
    expect((await start(custom, { key: ({ Body }) => Number(Body) }).drain()).sort()).toEqual(["7", "8"]);
  });

  it.each([false, true])("dead-letters poison messages with their reasons (FIFO: %s)", async (fifo) => {
    const queue = await sqs.createQueue({ fifo });
    for (const body of ["fatal", "good", "throws"]) await queue.sendOne(body, keyed(body, { tenant: "a" }));
    const effect = ({ Body }: Message) => {
      if (Body === "fatal") throw new Fatal(`no such order \0${"x".repeat(5000)}`);
      if (Body === "throws") throw new Error("bad row");
    };
    const options = { effect, repeatable: true, maxAttempts: 2 };
    expect(await start(queue, options).drain()).toEqual(["good"]);
    await queue.sendOne("reused", keyed("good"));
    const consumer = start(queue, options);
    expect(await consumer.drain()).toEqual([]);
    expect(await deadLettersOf(queue)).toMatchObject([
      { body: "fatal", tenant: "a", "idempotency-key": "fatal", ...reason(/^FAILED: no such order \?x{900,999}$/) },
      { body: "reused", "idempotency-key": "good", ...reason(/^MISMATCH: /) },
      { body: "throws", tenant: "a", "idempotency-key": "throws", ...reason(/^UNRESOLVED: last error: bad row; /) },
    ]);
  });

  it("dead-letters an exception under HOLD, and applies the copy after resolve or forget", async () => {
    const queue = await queueWith(["fatal", "unknown"]);
    const effect = ({ Body }: Message) => Promise.reject(Body === "fatal" ? new Fatal("no") : new Error("timed out"));
    const first = start(queue, { effect, leaseMs: 1000 });
    expect([await first.drain(), first.runs.length]).toEqual([[], 2]);
    const dead = await deadLettersOf(queue);
    expect(dead).toMatchObject([reason(/^FAILED: no$/), reason(/^UNKNOWN: timed out$/)]);
    const [failed = "", unknown = ""] = dead.map((letter) => letter["idempotency-key"]);
    await onceward.admin.forget({ operation: queue.name, key: failed });
    const resolve = () => onceward.admin.resolve({ operation: queue.name, key: unknown }, { resolution: "retry" });
    await eventually(async () => expect(await resolve()).toEqual({ kind: "resolved" }));
    for (const { body = "", "idempotency-key": key = "" } of dead) await queue.sendOne(body, keyed(key));
    expect((await start(queue).drain()).sort()).toEqual(["fatal", "unknown"]);
  });

  it("uses ask to settle an exception", async () => {
    const queue = await queueWith(["paid"]);
    const ask = ({ Body }: Message) => ({ happened: Body === "paid", result: undefined });
    const consumer = start(queue, { ask, leaseMs: 1000, effect: throwsFor("paid", new Error("timed out")) });
    await consumer.drain();
    expect([consumer.runs.length, await queue.countDeadLetters()]).toEqual([1, 0]);
  });

  it("dead-letters a message whose key, sequence or fingerprint is bad", async () => {
    const queue = await queueWith(['""', "{", "-1", "1", "1.5"]);
    const parsed = ({ Body }: Message) => JSON.parse(Body ?? "");
    const consumer = start(queue, { ...inOrder(), key: (message) => String(parsed(message)), fingerprint: parsed });
    expect(await consumer.drain()).toEqual(["1"]);
    expect(await deadLettersOf(queue)).toMatchObject(Array(4).fill(reason(/^BAD_MESSAGE: /)));
  });

  it("resends a message that is ahead of its stream, and dead-letters it if the gap stays", async () => {
    const queue = await queueWith(["3", "2", "1"], { maxReceiveCount: 1, visibilitySeconds: 30 });
    const open = await queueWith(["2"]);
    const stuck = start(open, { ...inOrder(), holdForMs: 1000 }).drain();
    expect(await start(queue, { ...inOrder(), concurrency: 1 }).drain()).toEqual(["1", "2", "3"]);
    expect(await stuck).toEqual([]);
    expect(await deadLettersOf(open)).toMatchObject([
      { body: "2", "idempotency-key": expect.any(String), ...reason(/^GAP: /) },
    ]);
  });

  it("does not let a gap block a FIFO group indefinitely", async () => {
    const queue = await queueWith(["1", "3", "2"], { fifo: true });
    expect(await start(queue, { ...inOrder(), holdForMs: 2000 }).drain()).toEqual(["1", "2"]);
    expect(await deadLettersOf(queue)).toMatchObject([{ body: "3", ...reason(/^GAP: /) }]);
  });

  it("returns a group to the queue after holdForMs, but not a running message", async () => {
    const queue = await queueWith(["1", "2"], { fifo: true, visibilitySeconds: 600 });
    const effect = async ({ Body, Attributes }: Message) => {
      if (Attributes?.ApproximateReceiveCount === "1") throw new Retryable("busy", { retryAfterMs: 1 });
      if (Body === "2") await sleep(1500);
    };
    expect(await start(queue, { effect, holdForMs: 500 }).drain()).toEqual(["1", "2"]);
  });

  it("deletes a dead letter only after its copy has succeeded", async () => {
    const queue = await queueWith(["a"]);
    let isDown = true;
    const client = failing(sqs.connect(), "SendMessageCommand", () => isDown);
    const consumer = start(queue, { sqs: client, effect: throwsFor("a", new Fatal("no")) });
    await eventually(() => expect(consumer.warnings.join()).toContain("not deleted: SQS is down"));
    expect(await queue.backlog()).toBe(1);
    isDown = false;
    await consumer.drain();
    expect(await queue.countDeadLetters()).toBe(1);
  });

  it.each(["DeleteMessageBatchCommand", "ReceiveMessageCommand"])("survives a failed %s", async (command) => {
    const queue = await queueWith(["a"]);
    let calls = 0;
    const consumer = start(queue, { sqs: failing(sqs.connect(), command, () => calls++ === 0) });
    expect([await consumer.drain(), consumer.warnings]).toEqual([["a"], [expect.stringContaining("SQS is down")]]);
  });

  it("passes dead letters to a function, or stops", async () => {
    const queue = await queueWith(["a"]);
    const effect = throwsFor("a", new Fatal("no such order"));
    await expect(start(queue, { effect, deadLetters: "stop" }).ended).rejects.toThrow("FAILED: no such order");
    expect(await queue.backlog()).toBe(1);
    const letters: unknown[] = [];
    await start(queue, { effect, deadLetters: ({ Body }, why) => letters.push({ Body, ...why }) }).drain();
    const headers = expect.objectContaining({ "onceward-operation": queue.name, ...reason(/^FAILED: /) });
    expect(letters).toEqual([
      { Body: "a", key: expect.any(String), reason: expect.stringMatching(/^FAILED: .*order/), headers },
    ]);
  });

  it.each<[object, string]>([
    [{ repeatible: true }, "repeatible is not known"],
    [{ leaseMs: 1 }, "leaseMs must be"],
    [{ namespace: "Not Valid" }, "namespace"],
    [{ key: "id" }, "key must be a function"],
    [{ ordering: inOrder().ordering }, "ordering needs stream"],
    [{ ...inOrder(), ordering: () => ({ mode: "next", sequence: 1n }) }, "ordering.mode must be one of"],
    [{ deadLetters: undefined }, "deadLetters must be"],
    [{ concurrency: 0 }, "concurrency must be"],
  ])("stops on the wrong option %o, and deletes nothing", async (options, text) => {
    const queue = await queueWith(["1"]);
    const consumer = start(queue, options);
    await expect(consumer.ended).rejects.toMatchObject({
      name: "ConsumerStopped",
      message: expect.stringContaining(text),
    });
    expect([consumer.runs, await queue.backlog(), await queue.countDeadLetters()]).toEqual([[], 1, 0]);
  });

  it("stops if the queue or the dead-letter queue does not exist", async () => {
    const queue = await queueWith(["1"]);
    for (const options of [{ deadLetters: `${queue.deadLetters}-x` }, { queueUrl: `${queue.queueUrl}-x` }]) {
      await expect(start(queue, options).ended).rejects.toThrow(/cannot use the queue .*-x/);
    }
  });

  it("finishes the running effect on shutdown, and returns the rest of its group", async () => {
    const queue = await queueWith(["1", "2"], { fifo: true, visibilitySeconds: 600 });
    let stopped: Promise<void> | undefined;
    const effect: Start["effect"] = async (_, { signal }) => {
      stopped = consumer.stop();
      await sleep(300, undefined, { signal });
    };
    const consumer = start(queue, { effect, concurrency: 1 });
    await consumer.ended.then(() => stopped);
    expect(consumer.applied).toEqual(["1"]);
    expect(await start(queue).drain()).toEqual(["2"]);
  });
});

describeSqsCases(() => ({ sqs, onceward }));

it("continues a message's trace, with and without OpenTelemetry", async () => {
  const traced = async (effect: NonNullable<Start["effect"]>) => {
    const [queue, { metadata }] = [await sqs.createQueue(), trace()];
    await queue.sendOne("a", keyed("k", metadata));
    await queue.sendOne("b", keyed("bad", { traceparent: "not\na trace" }));
    expect(await start(queue, { effect }).drain()).toHaveLength(2);
    expect(await onceward.get({ operation: queue.name, key: "k" })).toMatchObject({ record: metadata });
    return metadata.traceparent;
  };
  await traced(() => {});
  otel.context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  otel.propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  const parents: Record<string, string | undefined> = {};
  const traceparent = await traced(({ Body = "" }) => {
    parents[Body] = otel.trace.getActiveSpan()?.spanContext().traceId;
  });
  expect(parents).toEqual({ a: traceparent.split("-")[1], b: undefined });
});

it("runs the example of docs/queues.md, which creates its tables and skips a duplicate", async () => {
  const [lab, queue] = await Promise.all([openLab(), sqs.createQueue()]);
  onTestFinished(lab.stop);
  await lab.sql.query("DROP TABLE orders, onceward_effects");
  const script = join(folder.path, "example.mts");
  const example = exampleOf(page("docs/queues.md")).replace(/"@onceward\/client(?:\/(\w+))?"/g, (_, name = "index") =>
    JSON.stringify(join(ROOT, `clients/typescript/src/${name}.ts`)),
  );
  writeFileSync(script, example);
  symlinkSync(join(ROOT, "node_modules"), join(folder.path, "node_modules"));
  for (const _ of ["first", "duplicate"]) await queue.sendOne('{"id": "order-17"}', keyed("order-17"));
  await lab.startConsumer({ command: [process.execPath, script] }, queue.env);
  await eventually(async () => expect(await queue.backlog()).toBe(0));
  const { rows } = await lab.sql.query("SELECT id FROM orders");
  expect([rows, await queue.countDeadLetters()]).toEqual([[{ id: "order-17" }], 0]);
});

describeSqsRecipe(() => sqs);

describeFaults({ createQueue: () => sqs.createQueue(), program: PROGRAMS.sqsAdapter, recipe: PROGRAMS.sqsRecipe });
