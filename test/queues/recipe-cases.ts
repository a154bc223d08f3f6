/** The keys, dead letters and waiting messages of the SQS and RabbitMQ recipes. */
import { randomUUID } from "node:crypto";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import type { DrillQueue } from "./drill.ts";
import { eventually, type Lab, openLab, type Program } from "./lab.ts";
import { PROGRAMS } from "./programs.ts";
import type { Rabbitmq } from "./rabbitmq-server.ts";
import { envelope, type Sqs, strings } from "./sqs-server.ts";

const body = (id: string) => JSON.stringify({ id });
const orders = (count: number, id: string) =>
  Array.from({ length: count }, () => ({ id: randomUUID(), lane: 0, body: body(id) }));
const drained = (queue: DrillQueue) => eventually(async () => expect(await queue.backlog()).toBe(0));

/** Leaves the record that a recipe of release 0.1.0 wrote for a message that it applied. */
export async function applyAsReleased(lab: Lab, operation: string, key: string, fingerprint: string): Promise<void> {
  const client = openOnceward({ address: lab.address });
  await client.once(operation, key, () => {}, { fingerprint, repeatable: true }).finally(() => client.close());
}

/** Declares the cases that both recipes share, and returns their surroundings. */
function sharedCases(createQueue: () => Promise<DrillQueue>, recipe: () => Promise<Program>) {
  let lab: Lab;
  const start = async (env: DrillQueue["env"]) => lab.startConsumer(await recipe(), env);
  beforeAll(async () => {
    lab = await openLab();
    await lab.sql.query("ALTER TABLE orders ADD CHECK (id <> 'bad')");
  });
  afterEach(async () => {
    await lab.killConsumers();
    await lab.sql.query("TRUNCATE orders");
  });
  afterAll(() => lab.stop());

  it("applies other messages while 20 wait for a retry", async () => {
    const queue = await createQueue();
    await queue.send([...orders(20, "bad"), ...orders(20, "good")]);
    await start(queue.env);
    await eventually(async () => expect(await lab.rows()).toHaveLength(20));
    expect(await queue.countDeadLetters()).toBe(0);
  });

  it("rejects its own queue for dead letters", async () => {
    const { env } = await createQueue();
    const consumer = await start({ ...env, DEAD_LETTERS: env.QUEUE_URL ?? env.QUEUE ?? "" });
    await consumer.exited;
    expect(consumer.stderr()).toContain("DEAD_LETTERS must be another queue");
  });

  return { lab: () => lab, start };
}

export function describeSqsRecipe(sqs: () => Sqs): void {
  describe("the SQS recipe", { timeout: 300_000 }, () => {
    const { lab, start } = sharedCases(() => sqs().createQueue(), PROGRAMS.sqsRecipe);

    it("finds the producer's id and the records of release 0.1.0, and dead-letters 9 attributes", async () => {
      const queue = await sqs().createQueue();
      const send = (text: string, values = {}) => queue.sendOne(text, { MessageAttributes: strings(values) });
      for (const name of ["Idempotency-Key", "idempotency-key"]) {
        await send(body("a"), { [name]: "a" });
        await send(envelope(body("b"), { [name]: "b" }));
      }
      const old = envelope(body("old"), { "idempotency-key": "old" });
      const { MessageId: oldId = "" } = await send(old);
      await applyAsReleased(lab(), queue.name, oldId, old);
      await send(old, { "idempotency-key": oldId });
      const full = Object.fromEntries(Array.from({ length: 9 }, (_, n) => [`a${n}`, "x"]));
      const [{ MessageId: fullId }, { MessageId: messageId }] = [
        await send("full", full),
        await send("{", { "Idempotency-Key": "c" }),
      ];
      await start(queue.env);
      await drained(queue);
      expect((await lab().rows()).sort()).toEqual(["a", "b"]);
      const letters = await queue.deadLetterHeaders();
      expect(letters).toHaveLength(2);
      expect(letters).toContainEqual({ body: "full", ...full, "idempotency-key": fullId });
      expect(letters).toContainEqual({
        body: "{",
        "idempotency-key": "c",
        "onceward-reason": expect.stringMatching(/^FAILED: /),
        "onceward-origin": JSON.stringify({ queue: queue.name, messageId }),
        "onceward-key": "c",
        "onceward-operation": queue.name,
      });
    });
  });
}

export function describeRabbitmqRecipe(rabbitmq: () => Rabbitmq): void {
  describe("the RabbitMQ recipe", { timeout: 300_000 }, () => {
    const { lab, start } = sharedCases(() => rabbitmq().createQueue(), PROGRAMS.rabbitmqRecipe);

    it("finds the producer's id and the records of release 0.1.0, and names a dead letter's origin", async () => {
      const [queue, { channel }] = [await rabbitmq().createQueue(), rabbitmq()];
      await channel.bindQueue(queue.name, "amq.topic", "order.payé");
      const send = (text: string, headers: object, messageId: string = randomUUID()) =>
        channel.publish("amq.topic", "order.payé", Buffer.from(text), { headers, messageId });
      for (const name of ["Idempotency-Key", "idempotency-key"]) send(body("a"), { [name]: "a" });
      for (const byte of [0xfe, 0xff, 0xff]) send(body(`b${byte}`), { "idempotency-key": Buffer.of(byte) });
      await applyAsReleased(lab(), `/${queue.name}`, "old-id", body("old"));
      send(body("old"), { "Idempotency-Key": "old" }, "old-id");
      send("{", { "Idempotency-Key": "c" });
      await channel.waitForConfirms();
      await start(queue.env);
      await drained(queue);
      expect((await lab().rows()).sort()).toEqual(["a", "b254", "b255"]);
      const expected = {
        "idempotency-key": "c",
        "onceward-reason": expect.stringMatching(/^FAILED: /),
        "onceward-origin": `{"queue":"${queue.name}","exchange":"amq.topic","routingKey":"order.pay\\u00e9"}`,
        "onceward-key": "c",
        "onceward-operation": `/${queue.name}`,
      };
      const letters = await queue.deadLetterHeaders();
      expect(letters).toMatchObject([expected]);
      expect(letters[0]).not.toHaveProperty("Idempotency-Key");
      channel.sendToQueue(queue.name, Buffer.from("{"), { headers: letters[0] });
      await eventually(async () => expect(await queue.countDeadLetters()).toBe(1));
      expect(await queue.deadLetterHeaders()).toMatchObject([expected]);
    });

    it("outlasts the loss of its idle database connections, and exits cleanly at SIGTERM", async () => {
      const queue = await rabbitmq().createQueue();
      const consumer = await start(queue.env);
      for (const [done, name] of ["before", "after"].entries()) {
        await queue.send(orders(1, name));
        await eventually(async () => expect(await lab().rows()).toHaveLength(done + 1));
        const terminate = "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = $1";
        await lab().sql.query(terminate, [consumer.user]);
      }
      consumer.signal("SIGTERM");
      expect(await consumer.exited).toEqual({ code: 0, signal: null });
    });

    it("acknowledges messages while a memory alarm blocks a dead letter", async () => {
      const [queue, { evaluate }] = [await rabbitmq().createQueue(), rabbitmq()];
      const setLimit = async (share: number, alarms: string) => {
        await evaluate(`vm_memory_monitor:set_vm_memory_high_watermark(${share})`);
        await eventually(async () => expect(await evaluate("length(rabbit_alarm:get_alarms())")).toBe(alarms));
      };
      await queue.send([{ id: "garbled", lane: 0, body: "{" }, ...orders(40, "good")]);
      await setLimit(0.001, "1");
      try {
        await start(queue.env);
        await eventually(async () => expect([(await lab().rows()).length, await queue.backlog()]).toEqual([40, 1]));
      } finally {
        await setLimit(0.4, "0");
      }
      await drained(queue);
      expect(await queue.countDeadLetters()).toBe(1);
    });
  });
}
