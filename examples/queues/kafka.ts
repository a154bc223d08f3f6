/** Inserts each order from a Kafka topic into PostgreSQL once and in order, even if this process is killed. */
import { Consumer, type Message, Producer } from "@platformatic/kafka";
import pg from "pg";
import { Fatal, type OnceAttempt, openOnceward } from "../../clients/typescript/src/index.ts";

const { KAFKA_BROKERS = "127.0.0.1:9092", TOPIC = "orders", SESSION_MS = "45000", DATABASE_URL } = process.env;
const options = { repeatable: true, maxAttempts: 10, retryForMs: Infinity, tombstoneRetentionMs: 30 * 86_400_000 };
const kafka = { clientId: "orders", bootstrapBrokers: KAFKA_BROKERS.split(",") };
const sessionTimeout = Number(SESSION_MS);
const consumer = new Consumer({ ...kafka, groupId: TOPIC, sessionTimeout, heartbeatInterval: sessionTimeout / 4 });
const producer = new Producer({ ...kafka, acks: -1 });
const database = new pg.Pool({ connectionString: DATABASE_URL });
let traceparent: string | undefined; // Of the current message: they are processed one at a time.
const onceward = openOnceward({ traceparent: () => traceparent });

async function apply({ value }: Message, attempt: OnceAttempt): Promise<void> {
  const order = await new Response(value).json().catch(() => Promise.reject(new Fatal("the body is not JSON")));
  await attempt.inTx(database, async (tx) => {
    await tx.query("INSERT INTO orders (id) VALUES ($1)", [Object(order).id]);
  });
}

/** Resolves to the reason if the message must be dead-lettered. */
async function handle(message: Message, key: string): Promise<string | undefined> {
  if (key === "" || Buffer.byteLength(key) > 512) return "BAD_MESSAGE: the key must have 1 to 512 bytes";
  const effect = (attempt: OnceAttempt) => apply(message, attempt);
  const call = { ...options, fingerprint: message.value ?? "" };
  const { action, outcome, error } = await onceward.handle(`${consumer.groupId}/${message.topic}`, key, effect, call);
  // Never continue after "later": the next commit would cover this message too.
  if (action === "later" || outcome === "refused") throw error;
  return action === "dead" || outcome === "failed" ? `${outcome}: ${error}`.slice(0, 1000) : undefined;
}

const from = { mode: "committed", fallbackMode: "earliest" } as const;
for await (const message of await consumer.consume({ topics: [TOPIC], autocommit: false, ...from })) {
  const { topic, partition, offset, timestamp, key: recordKey, value } = message;
  const headers = Object.fromEntries([...message.headers].map(([name, text]) => [String(name), text]));
  const key = headers["idempotency-key"]?.toString() ?? `${topic}/${partition}/${offset}/${timestamp}`;
  traceparent = headers.traceparent?.toString();
  const reason = await handle(message, key);
  if (reason !== undefined) {
    const all = Object.entries({ ...headers, "idempotency-key": key, "onceward-reason": reason });
    const copied = new Map(all.map(([name, text]) => [Buffer.from(name), Buffer.from(text ?? "")]));
    await producer.send({ messages: [{ topic: `${topic}.dead`, key: recordKey, value, headers: copied }] });
  }
  // After a failed commit the message is delivered again, and skipped.
  await Promise.resolve(message.commit()).catch((error) => console.warn(`could not commit: ${error}`));
}
