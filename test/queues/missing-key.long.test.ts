/** Each adapter keeps a message whose record its sidecar cannot decrypt, for longer than any of its own limits. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import { FIRST, keySettings, SECOND } from "../encryption/keys.ts";
import { freshFolder } from "../support/sidecar.ts";
import { DRILL_MS_MAX } from "./drill.ts";
import { type Broker, drillQueue, openBroker } from "./kafka/broker.ts";
import { ADAPTERS } from "./kafka/programs.ts";
import { eventually, openLab } from "./lab.ts";
import { PROGRAMS } from "./programs.ts";
import { type Rabbitmq, startRabbitmq } from "./rabbitmq-server.ts";
import { type Sqs, startSqs } from "./sqs-server.ts";

/** The adapters give up on a gap or a decoding error after a minute. */
const MISSING_MS = 70_000;

let kafka: Broker;
let rabbitmq: Rabbitmq;
let sqs: Sqs;
beforeAll(async () => {
  [kafka, rabbitmq, sqs] = await Promise.all([openBroker(), startRabbitmq(), startSqs()]);
}, DRILL_MS_MAX);
afterAll(() => Promise.all([kafka, rabbitmq, sqs].map((broker) => broker?.stop())));

const order = (id: string) => ({ id, lane: 0, body: JSON.stringify({ id }) });

it.concurrent.for([
  ["Java on Kafka", ADAPTERS.java, () => drillQueue(kafka, "java")],
  ["Spring on Kafka", ADAPTERS.spring, () => drillQueue(kafka, "spring")],
  ["Python on Kafka", ADAPTERS.python, () => drillQueue(kafka, "python")],
  ["Python on RabbitMQ", PROGRAMS.rabbitmqAdapter, () => rabbitmq.createQueue()],
  ["TypeScript on SQS", PROGRAMS.sqsAdapter, () => sqs.createQueue({ fifo: false })],
] as const)(
  "%s waits for a missing key",
  { timeout: DRILL_MS_MAX },
  async ([, program, createQueue], { expect, onTestFinished }) => {
    const folder = freshFolder();
    onTestFinished(folder.remove);
    const [lab, queue] = [await openLab(keySettings(folder.path)), await createQueue()];
    onTestFinished(lab.stop);
    const client = openOnceward({ address: lab.address, timeoutMs: 60_000 });
    onTestFinished(() => client.close());
    const drained = () => eventually(async () => expect(await queue.backlog()).toBe(0), { timeout: 180_000 });
    const restartWith = async (keys: Buffer[]) => {
      await lab.killSidecar();
      await lab.restartSidecar(keySettings(folder.path, keys));
    };
    await queue.send([order("first")]);
    const consumer = await lab.startConsumer(await program(), queue.env);
    await drained();
    // Some adapters store an empty result, which needs no key. So this record is finished with one.
    const { records } = await client.call("AdminService/FindRecords", { key: "first" });
    await client.once(records[0]?.address?.operation ?? "", "paid", () => "receipt");

    await restartWith([SECOND]);
    await queue.send(["paid", "first", "new"].map(order));
    await sleep(MISSING_MS);
    await eventually(() => expect(consumer.stdout() + consumer.stderr()).toContain(keyIdOf(FIRST)));
    expect(await queue.backlog()).toBeGreaterThan(0);

    await restartWith([SECOND, FIRST]);
    await drained();
    expect([await lab.rows(), await queue.countDeadLetters()]).toEqual([["first", "new"], 0]);
  },
);
