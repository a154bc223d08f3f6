/** Sends to a test broker, and reads what its consumers have left there. */
import { randomUUID } from "node:crypto";
import { Admin, Consumer, Producer, stringSerializers } from "@platformatic/kafka";
import { expect } from "vitest";
import { startKafka } from "../../support/kafka.ts";
import { type DrillQueue, LANES } from "../drill.ts";
import { eventually } from "../lab.ts";

export interface Outgoing {
  readonly partition?: number;
  readonly key?: string;
  readonly timestamp?: bigint;
  /** Absent for a null value. */
  readonly value?: string;
  readonly headers?: Record<string, string>;
}

export type Broker = Awaited<ReturnType<typeof openBroker>>;

const LATEST = -1n;
const sum = (numbers: readonly bigint[]) => Number(numbers.reduce((a, b) => a + b, 0n));

export async function openBroker() {
  const kafka = await startKafka();
  const options = { clientId: "test", bootstrapBrokers: [kafka.address], retries: 20, retryDelay: 500 };
  const admin = new Admin(options);
  const producer = new Producer({ ...options, serializers: stringSerializers, idempotent: true });
  const reader = new Consumer({ ...options, groupId: "unused" });
  const ends = async (topic: string) => (await reader.listOffsets({ topics: [topic], timestamp: LATEST })).get(topic);
  const clearMetadata = () => {
    producer.clearMetadata();
    reader.clearMetadata();
  };
  /** Concurrent sends of an idempotent producer can get conflicting sequence numbers, so each topic has a queue. */
  const lastSends = new Map<string, Promise<unknown>>();
  const create = async (topics: string[], partitions = 1): Promise<void> => {
    await eventually(() => admin.createTopics({ topics, partitions }));
    for (const topic of topics) await eventually(() => ends(topic));
    clearMetadata();
  };
  return {
    address: kafka.address,
    admin,
    create,
    /** Replaces a topic that has records with an empty one. */
    async recreate(topic: string, partitions = 1): Promise<void> {
      await admin.deleteTopics({ topics: [topic] });
      await create([topic], partitions);
      // The controller can respond before the broker has deleted the old log, which would still accept records.
      await eventually(async () => expect(await ends(topic)).toEqual(Array(partitions).fill(0n)));
      clearMetadata();
    },
    /** The broker's limit of about 1 MiB applies after compression. */
    async send(topic: string, messages: readonly Outgoing[], compression: "none" | "gzip" = "none"): Promise<void> {
      const send = () =>
        producer.send({ compression, messages: messages.map((message) => ({ topic, partition: 0, ...message })) });
      const sent = (lastSends.get(topic) ?? Promise.resolve()).then(send, send);
      lastSends.set(topic, sent);
      await sent;
    },
    /** Sends a record whose `idempotency-key` is not text. */
    async sendBinaryKey(topic: string, partition: number, value: string, key: Buffer): Promise<void> {
      const own = new Producer({ ...options, idempotent: true });
      const headers = new Map([[Buffer.from("idempotency-key"), key]]);
      await own.send({ messages: [{ topic, partition, value: Buffer.from(value), headers }] });
      await own.close();
    },
    async sendInTransaction(topic: string, message: Outgoing, end: "commit" | "abort"): Promise<void> {
      const own = new Producer({
        ...options,
        serializers: stringSerializers,
        idempotent: true,
        transactionalId: randomUUID(),
      });
      const endOffset = async () => (await ends(topic))?.[message.partition ?? 0] ?? 0n;
      const before = await endOffset();
      const transaction = await own.beginTransaction();
      await transaction.send({ messages: [{ topic, ...message }] });
      await transaction[end]();
      await own.close();
      // The broker writes the marker in the background.
      await eventually(async () => expect(await endOffset()).toBe(before + 2n));
    },
    /** The records that the group has not committed, in one partition or in all. */
    async lag(topic: string, { group = topic, partition }: { group?: string; partition?: number } = {}) {
      const last = (await ends(topic)) ?? [];
      const [found] = await admin.listConsumerGroupOffsets({ groups: [group] });
      const committed = found?.topics.find(({ name }) => name === topic)?.partitions ?? [];
      const lags = last.map(
        (end, index) => end - (committed.find((one) => one.partitionIndex === index)?.committedOffset ?? 0n),
      );
      return sum(partition === undefined ? lags : lags.slice(partition, partition + 1));
    },
    /** Resolves once the group has no members, or if it has never had any. */
    left: (group: string) =>
      eventually(async () => expect((await admin.listGroups()).get(group)?.state ?? "Empty").toMatch(/^empty$/i)),
    /** All records of a topic with one partition. */
    read: (topic: string) => readAll(reader, topic),
    async stop(): Promise<void> {
      await Promise.all([admin.close(), producer.close(), reader.close()]);
      await kafka.stop();
    },
  };
}

async function readAll(reader: Consumer, topic: string): Promise<Outgoing[]> {
  const topicId = (await reader.metadata({ topics: [topic] })).topics.get(topic)?.id ?? "";
  const from = { partition: 0, fetchOffset: 0n, currentLeaderEpoch: -1, lastFetchedEpoch: -1, partitionMaxBytes: 1e7 };
  const { responses } = await reader.fetch({ node: 1, maxWaitTime: 1, topics: [{ topicId, partitions: [from] }] });
  return (responses[0]?.partitions[0]?.records ?? [])
    .flatMap((batch) => batch.records)
    .map(({ key, value, headers }) => ({
      ...(key?.length ? { key: String(key) } : {}),
      ...(value?.length ? { value: String(value) } : {}),
      headers: Object.fromEntries(headers.map(([name, text]) => [String(name), String(text ?? "")])),
    }));
}

/** A new topic for the kill drill. */
export async function drillQueue(broker: Broker, topic: string): Promise<DrillQueue> {
  await broker.create([topic], LANES);
  await broker.create([`${topic}.dead`]);
  return {
    env: { KAFKA_BROKERS: broker.address, TOPIC: topic, CONSUMERS: "orders", SESSION_MS: "2000" },
    isOrdered: true,
    send: (messages) =>
      broker.send(
        topic,
        messages.map(({ id, lane, body }) => ({ partition: lane, value: body, headers: { "idempotency-key": id } })),
      ),
    backlog: () => broker.lag(topic),
    countDeadLetters: async () => (await broker.read(`${topic}.dead`)).length,
  };
}
