/** The SQS adapter's keys, dead letters, slots and batches. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Message, SQSClient } from "@aws-sdk/client-sqs";
import { describe, expect, it } from "vitest";
import { Fatal, type Onceward, OncewardError, openOnceward, Retryable } from "../../clients/typescript/src/index.ts";
import { unpackSnapshot } from "../contract/snapshots.ts";
import { startProcess } from "../support/sidecar.ts";
import { eventually, kill } from "./lab.ts";
import { failing, type Start, startAdapter } from "./sqs-adapter.ts";
import { envelope, type Sqs, type SqsQueue, strings } from "./sqs-server.ts";

const withAttributes = (values: Record<string, string>) => ({ MessageAttributes: strings(values) });
const filler = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, n) => [`a${n}`, "x"]));
const orders = (count: number, body: string) =>
  Array.from({ length: count }, () => ({ id: randomUUID(), lane: 0, body }));
const fatal = () => Promise.reject(new Fatal("no"));

/** What a released consumer has handled, but not deleted from its queue. One of the messages failed permanently. */
interface Consumed {
  readonly operation: string;
  readonly messages: readonly Message[];
  readonly deadLetter: Readonly<Record<string, string>>;
}

/** Lets `change` see the output of each call of one command. */
function observing(sqs: SQSClient, command: string, change: (output: object) => void): SQSClient {
  sqs.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const result = await next(args);
        if (commandName === command) change(result.output);
        return result;
      },
    { step: "initialize" },
  );
  return sqs;
}

export function describeSqsCases(context: () => { sqs: Sqs; onceward: Onceward }): void {
  const create: Sqs["createQueue"] = (options) => context().sqs.createQueue(options);
  const start = (queue: SqsQueue, options: Start = {}) => startAdapter(context().onceward, queue, options);

  describe.concurrent("the SQS adapter's keys", () => {
    it("come from the attribute in any case, and from inside an SNS envelope", async () => {
      const [queue, snsId] = [await create(), randomUUID()];
      for (const name of ["Idempotency-Key", "IDEMPOTENCY-KEY", "idempotency-key"]) {
        await queue.sendOne("a", withAttributes({ [name]: "a" }));
        await queue.sendOne(envelope("a", { [name]: "a" }));
        await queue.sendOne(envelope("b", { [name]: "b" }));
        await queue.sendOne(envelope("c", {}, snsId));
      }
      await queue.sendOne("a", withAttributes({ "Idempotency-Key": "other", "idempotency-key": "a" }));
      await queue.sendOne('{"TopicArn":');
      expect([(await start(queue).drain()).length, await queue.countDeadLetters()]).toEqual([4, 0]);
    });

    it("compare the message inside an SNS envelope", async () => {
      const queue = await create({ fifo: true });
      for (const body of ["a", "a", "b"]) await queue.sendOne(envelope(body));
      expect(await start(queue, { key: () => "k" }).drain()).toHaveLength(1);
      expect(await queue.deadLetterHeaders()).toMatchObject([
        { body: expect.stringContaining('"Message":"b"'), "onceward-reason": expect.stringMatching(/^MISMATCH/) },
      ]);
    });

    it("find the records of release 0.1.0, for its messages and its dead letters", async ({ onTestFinished }) => {
      const { notes, settings, remove } = unpackSnapshot<Record<"defaultKey" | "ownKey", Consumed>>(
        "0.1.0-295178a",
        "sqs",
      );
      const sidecar = await startProcess(settings);
      const onceward = openOnceward({ address: sidecar.ready.listen });
      onTestFinished(() => {
        onceward.close();
        return kill(sidecar).finally(remove);
      });
      const check = async (
        { operation, messages, deadLetter: { body = "", ...attributes } }: Consumed,
        more: Start,
      ) => {
        const queue = await create();
        const recordedIds = new Map<unknown, string | undefined>();
        for (const { MessageId, Body = "", MessageAttributes } of messages) {
          recordedIds.set((await queue.sendOne(Body, { MessageAttributes })).MessageId, MessageId);
        }
        await queue.sendOne(body, withAttributes(attributes));
        // A redelivered message keeps its id.
        const sqs = observing(context().sqs.connect(), "ReceiveMessageCommand", (output: { Messages?: Message[] }) => {
          for (const one of output.Messages ?? []) one.MessageId = recordedIds.get(one.MessageId) ?? one.MessageId;
        });
        const reasons: string[] = [];
        const deadLetters: Start["deadLetters"] = (_, { reason }) => reasons.push(reason.slice(0, 6));
        const consumer = startAdapter(onceward, queue, { ...more, sqs, operation, deadLetters });
        expect([await consumer.drain(), reasons]).toEqual([[], ["FAILED", "FAILED"]]);
      };
      const key = ({ Body = "" }: Message) => (Body === "a" ? Body : JSON.parse(Body).Message);
      await Promise.all([check(notes.defaultKey, {}), check(notes.ownKey, { key })]);
    });
  });

  describe.concurrent("the SQS adapter's dead letters", () => {
    it("name the default key, the record and the first origin", async () => {
      const queue = await create();
      const { MessageId: messageId } = await queue.sendOne("a");
      const options = { key: () => "order-1", effect: fatal };
      await start(queue, options).drain();
      const letters = await queue.deadLetterHeaders();
      const headers = {
        "idempotency-key": messageId,
        "onceward-reason": expect.stringMatching(/^FAILED: /),
        "onceward-origin": JSON.stringify({ queue: queue.name, messageId }),
        "onceward-key": "order-1",
        "onceward-operation": queue.name,
      };
      expect(letters).toEqual([{ body: "a", ...headers }]);
      const [{ body = "", ...attributes } = {}] = letters;
      await queue.sendOne(body, withAttributes(attributes as Record<string, string>));
      const again: unknown[] = [];
      await start(queue, { ...options, deadLetters: (_, why) => again.push(why.headers) }).drain();
      expect(again).toEqual([headers]);
    });

    it.each([9, 10])("keep %d attributes, and do not block their FIFO group", async (count) => {
      const queue = await create({ fifo: true });
      const { MessageId } = await queue.sendOne("bad", withAttributes(filler(count)));
      await queue.sendOne("good");
      const consumer = start(queue, { effect: ({ Body }) => Body === "bad" && fatal() });
      expect(await consumer.drain()).toEqual(["good"]);
      const key = count === 9 && { "idempotency-key": MessageId };
      expect(await queue.deadLetterHeaders()).toEqual([{ body: "bad", ...filler(count), ...key }]);
      expect(consumer.warnings.join()).toMatch(/FAILED: no.*no room for .*onceward-reason/);
    });

    it("lose added attributes until they are small enough", async () => {
      const queue = await create();
      const { MessageId } = await queue.sendOne("a");
      let sends = 0;
      // Unlike AWS, ElasticMQ does not count attributes towards the size.
      const sqs = failing(context().sqs.connect(), "SendMessageCommand", () => ++sends < 5, "must be shorter than 1");
      await start(queue, { sqs, effect: fatal }).drain();
      expect(await queue.deadLetterHeaders()).toEqual([{ body: "a", "idempotency-key": MessageId }]);
    });

    it("cannot go to another URL of the consumer's queue", async () => {
      const queue = await create();
      const { ended } = start(queue, { deadLetters: queue.queueUrl.replace("127.0.0.1", "localhost") });
      await expect(ended).rejects.toThrow("copies would loop: use another queue");
    });

    it("slow the consumer down under HOLD, until an effect succeeds", async () => {
      const queue = await create();
      await queue.send(orders(20, "a"));
      const starts: number[] = [];
      const effect = () => starts.push(performance.now()) <= 6 && Promise.reject(new Error("the database is down"));
      const consumer = start(queue, { effect, concurrency: 1 });
      expect([(await consumer.drain()).length, await queue.countDeadLetters()]).toEqual([14, 6]);
      const [fifth = 0, sixth = 0, seventh = 0] = starts.slice(4);
      expect([sixth - fifth >= 1000, seventh - sixth >= 2000]).toEqual([true, true]);
      expect(consumer.warnings.join().match(/pauses for \d+ s/g)).toEqual(["pauses for 1 s", "pauses for 2 s"]);
    });
  });

  describe.concurrent("the SQS adapter's waiting messages", () => {
    it("hold no slot, and take one again to retry", async () => {
      const queue = await create({ visibilitySeconds: 30 });
      await queue.send([...orders(20, "bad"), ...orders(50, "good")]);
      let [running, most] = [0, 0];
      const effect = async ({ Body }: Message) => {
        most = Math.max(most, ++running);
        await sleep(20);
        running--;
        if (Body === "bad" && consumer.applied.length < 50) throw new Retryable("not yet", { retryAfterMs: 1 });
      };
      const consumer = start(queue, { effect, concurrency: 4, maxAttempts: 1000 });
      expect((await consumer.drain()).slice(0, 50)).toEqual(Array(50).fill("good"));
      expect([consumer.applied.length, most <= 4]).toEqual([70, true]);
    });

    it("wait in place for a gap if they have no room to be resent", async () => {
      const queue = await create({ visibilitySeconds: 30, maxReceiveCount: 1 });
      for (const body of ["2", "1"]) await queue.sendOne(body, withAttributes(filler(9)));
      const ordering: Start["ordering"] = ({ Body = "" }) => ({ mode: "strictNext", sequence: BigInt(Body) });
      expect(await start(queue, { stream: randomUUID(), ordering, concurrency: 1 }).drain()).toEqual(["1", "2"]);
    });

    it("keep a known success beyond the lease and holdForMs, also from a duplicate", async () => {
      const [queue, { onceward }] = [await create({ visibilitySeconds: 30 }), context()];
      let isDown = true;
      const down = () => Promise.reject(new OncewardError("UNAVAILABLE", "the sidecar is down"));
      const client: Onceward = {
        ...onceward,
        renew: (...call) => (isDown ? down() : onceward.renew(...call)),
        complete: (...call) => (isDown ? down() : onceward.complete(...call)),
      };
      const send = () => queue.sendOne("a", withAttributes({ "idempotency-key": "a" }));
      await send();
      const consumer = startAdapter(client, queue, { leaseMs: 1000, holdForMs: 500 });
      const get = () => onceward.get({ operation: queue.name, key: "a" });
      await eventually(async () => expect(await get()).toMatchObject({ record: { state: "unknown" } }));
      await send();
      await sleep(1500);
      isDown = false;
      expect([await consumer.drain(), await queue.countDeadLetters()]).toEqual([["a"], 0]);
      expect(consumer.warnings.join()).toContain("NO_ANSWER: the effect has run");
    });
  });

  describe.concurrent("the SQS adapter's batches", () => {
    it("delete several messages per call", async () => {
      const queue = await create({ visibilitySeconds: 30 });
      await queue.send(orders(100, "a"));
      let deletes = 0;
      const sqs = observing(context().sqs.connect(), "DeleteMessageBatchCommand", () => deletes++);
      expect(await start(queue, { sqs }).drain()).toHaveLength(100);
      expect(deletes).toBeLessThanOrEqual(50);
    });

    it.each([
      ["DeleteMessageBatchCommand", "delete"],
      ["ChangeMessageVisibilityBatchCommand", "change the visibility of"],
    ])("report the failed entries of %s", async (command, action) => {
      const queue = await create();
      await queue.sendOne("a");
      const Failed = [{ Id: "0", Code: "ReceiptHandleIsInvalid", Message: "expired" }];
      const sqs = observing(context().sqs.connect(), command, (output) => Object.assign(output, { Failed }));
      const consumer = start(queue, { sqs, effect: () => sleep(1000) });
      const warning = `could not ${action} 1 of the messages: ReceiptHandleIsInvalid: expired`;
      await eventually(() => expect(consumer.warnings).toContain(warning));
      await consumer.drain();
    });
  });
}
