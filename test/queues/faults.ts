/** Faults that every adapter must survive, for any broker: a killed sidecar, a frozen consumer, a crash under HOLD. */
import { randomUUID } from "node:crypto";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { trace } from "../support/traced.ts";
import type { DrillMessage, DrillQueue } from "./drill.ts";
import { eventually, kill, type Lab, openLab, type Program } from "./lab.ts";

interface Subject {
  createQueue(): Promise<DrillQueue & { deadLetterHeaders(): Promise<Record<string, unknown>[]> }>;
  /** With the variable HOLD, its effect must be a plain insert that is not repeatable. */
  program(): Promise<Program>;
  recipe(): Promise<Program>;
}

const TEST_MS_MAX = 300_000;

function orders(count: number): DrillMessage[] {
  const ids = Array.from({ length: count }, () => randomUUID()).sort();
  return ids.map((id, lane) => ({ id, lane, body: JSON.stringify({ id }) }));
}

const idsOf = (messages: readonly DrillMessage[]) => messages.map(({ id }) => id);
const drained = (queue: DrillQueue) => eventually(async () => expect(await queue.backlog()).toBe(0));

/** Resolves when that many statements wait for a lock of that type. */
function blocked({ sql }: Lab, type: "relation" | "transactionid", count = 1): Promise<void> {
  const waiting = () => sql.query("SELECT FROM pg_locks WHERE NOT granted AND locktype = $1", [type]);
  return eventually(async () => expect((await waiting()).rowCount).toBeGreaterThanOrEqual(count));
}

/** Blocks the effects that `start` causes at their insert, and lets them go on after `fault`. */
async function duringEffects(lab: Lab, count: number, start: () => Promise<void>, fault: () => unknown): Promise<void> {
  await lab.sql.query("BEGIN; LOCK TABLE orders");
  await start();
  await blocked(lab, "relation", count);
  await fault();
  await lab.sql.query("COMMIT");
}

async function withoutSidecar(lab: Lab, subject: Subject): Promise<void> {
  const [queue, sent] = [await subject.createQueue(), orders(4)];
  await lab.killSidecar();
  await queue.send(sent);
  const consumer = await lab.startConsumer(await subject.program(), queue.env);
  await eventually(() => expect(consumer.stderr()).toContain("NO_ANSWER"));
  expect([await lab.rows(), await queue.backlog()]).toEqual([[], 4]);

  await duringEffects(lab, 4, lab.restartSidecar, lab.killSidecar);
  await eventually(async () => expect(await lab.rows()).toHaveLength(4));
  expect(await queue.backlog()).toBe(4);
  await lab.restartSidecar();
  await drained(queue);
  expect([(await lab.rows()).sort(), await queue.countDeadLetters()]).toEqual([idsOf(sent), 0]);
}

async function frozen(lab: Lab, subject: Subject): Promise<void> {
  const [queue, sent, program] = [await subject.createQueue(), orders(3), await subject.program()];
  const start = () => lab.startConsumer(program, queue.env);
  const [first, send] = [await start(), () => queue.send(sent)];
  await duringEffects(lab, 3, send, () => first.signal("SIGSTOP"));
  await start();
  // RabbitMQ does not redeliver what a frozen consumer holds, and fills its prefetch window. So send duplicates.
  await queue.send(Array.from({ length: 10 }, () => sent).flat());
  await blocked(lab, "transactionid"); // The second consumer has taken over, and waits for the first one's row.
  first.signal("SIGCONT");
  await drained(queue);
  expect([(await lab.rows()).sort(), await queue.countDeadLetters()]).toEqual([idsOf(sent), 0]);
  expect(first.hasExited()).toBe(false);
}

async function crashUnderHold(lab: Lab, subject: Subject): Promise<void> {
  const [queue, interrupted, others] = [await subject.createQueue(), orders(3), orders(5)];
  const program = await subject.program();
  const start = () => lab.startConsumer(program, { ...queue.env, HOLD: "1" });
  const [first, send] = [await start(), () => queue.send(interrupted)];
  await duringEffects(lab, 3, send, () => kill(first));
  await queue.send([...others, ...others]);
  await start();
  await drained(queue);
  // Depending on the driver, PostgreSQL still commits the interrupted inserts.
  const rows = await lab.rows();
  expect(rows).toEqual([...new Set(rows)]);
  expect(rows).toEqual(expect.arrayContaining(idsOf(others)));
  const dead = await queue.deadLetterHeaders();
  expect(dead.map((headers) => headers["idempotency-key"]).sort()).toEqual(idsOf(interrupted));
  for (const headers of dead) expect(headers["onceward-reason"]).toMatch(/^UNRESOLVED: .*onceward resolve/);
}

async function poisonedRecipe(lab: Lab, subject: Subject): Promise<void> {
  const [queue, good] = [await subject.createQueue(), orders(1)];
  const poison = [
    { id: "no-order", lane: 0, body: "{" },
    { id: "x".repeat(513), lane: 0, body: "{}" },
  ];
  await queue.send([...poison, ...good]);
  await lab.startConsumer(await subject.recipe(), queue.env);
  await drained(queue);
  const reasons = new Map(
    (await queue.deadLetterHeaders()).map((all) => [all["idempotency-key"], all["onceward-reason"]]),
  );
  expect([await lab.rows(), reasons.size]).toEqual([idsOf(good), 2]);
  expect(reasons.get("no-order")).toMatch(/^FAILED: .*the body is not an order/);
  expect(reasons.get("x".repeat(513))).toContain("512");
}

async function tracedRecipe(lab: Lab, subject: Subject): Promise<void> {
  const queue = await subject.createQueue();
  const headers: Record<string, string>[] = [trace().metadata, trace().metadata, { traceparent: "é\n1" }, {}];
  const sent = orders(headers.length).map((order, n) => ({ ...order, headers: headers[n] ?? {} }));
  await queue.send(sent);
  await lab.startConsumer(await subject.recipe(), queue.env);
  await drained(queue);
  expect((await lab.rows()).sort()).toEqual(idsOf(sent));
  const client = openOnceward({ address: lab.address });
  const operation = queue.env.QUEUE_URL?.replace(/^.*\//, "") ?? `/${queue.env.QUEUE}`;
  const found = await Promise.all(sent.map(({ id }) => client.get({ operation, key: id })));
  client.close();
  const stored = found.map((outcome) => outcome.kind === "found" && outcome.record.traceparent);
  expect(stored).toEqual([headers[0]?.traceparent, headers[1]?.traceparent, "", ""]);
}

export function describeFaults(subject: Subject): void {
  describe("a consumer process", { timeout: TEST_MS_MAX }, () => {
    let lab: Lab;
    beforeAll(async () => {
      lab = await openLab({ ONCEWARD_LEASE: "3s" });
    });
    afterEach(async () => {
      await lab.killConsumers();
      await lab.sql.query("ROLLBACK; TRUNCATE orders");
    });
    afterAll(() => lab.stop());

    it("acknowledges nothing while the sidecar is down, and then finishes", () => withoutSidecar(lab, subject));
    it("applies nothing twice after it was frozen beyond its lease", () => frozen(lab, subject));
    it("dead-letters what a crash interrupted under HOLD, and runs nothing twice", () => crashUnderHold(lab, subject));
    it("from the recipe dead-letters poison messages, and continues", () => poisonedRecipe(lab, subject));
    it("from the recipe passes on a message's trace, and ignores an invalid one", () => tracedRecipe(lab, subject));
  });
}
