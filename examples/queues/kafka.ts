/** Inserts each order from a Kafka topic into PostgreSQL once and in order, even if this process is killed. */
import { isUtf8 } from "node:buffer";
import { Consumer, type Message, Producer } from "@platformatic/kafka";
import pg from "pg";
import { Fatal, type OnceAttempt, openOnceward } from "../../clients/typescript/src/index.ts";

const { KAFKA_BROKERS = "127.0.0.1:9092", TOPIC = "orders", SESSION_MS = "45000", DATABASE_URL } = process.env;
const { GROUP = TOPIC } = process.env;
// The whole effect is inside inTx, so a retry is safe, even after the default window of 23 hours.
const retries = { repeatable: true, retryWindowMs: 0 };
const options = { ...retries, maxAttempts: 10, retryForMs: Infinity, tombstoneRetentionMs: 30 * 86_400_000 };
const operation = `${GROUP}/${TOPIC}`; // Groups that shared an operation would skip each other's records.
const kafka = { clientId: "orders", bootstrapBrokers: KAFKA_BROKERS.split(",") };
const sessionTimeout = Number(SESSION_MS);
const consumer = new Consumer({ ...kafka, groupId: GROUP, sessionTimeout, heartbeatInterval: sessionTimeout / 4 });
const producer = new Producer({ ...kafka, acks: -1 });
const database = new pg.Pool({ connectionString: DATABASE_URL });
database.on("error", console.error); // Without a listener, a PostgreSQL restart ends the process.
const stopping = new AbortController();
let traceparent: string | undefined; // Of the current message: they are processed one at a time.
const onceward = openOnceward({ traceparent: () => traceparent });

async function apply({ value }: Message, attempt: OnceAttempt): Promise<void> {
  const order = await new Response(value).json().catch(() => Promise.reject(new Fatal("the body is not JSON")));
  await attempt.inTx(database, async (tx) => {
    await tx.query("INSERT INTO orders (id) VALUES ($1)", [Object(order).id]);
  });
}

type Headers = Record<string, Buffer | undefined>;
const isValid = (key: string) => key !== "" && Buffer.byteLength(key) <= 512;

/** The producer's id, or else the record's position. */
async function keyOf({ topic, partition, offset, timestamp }: Message, headers: Headers): Promise<string> {
  const exact = headers["idempotency-key"];
  const id = exact ?? Object.entries(headers).find(([name, id]) => /^idempotency-key$/i.test(name) && id?.length)?.[1];
  const position = `${topic}/${partition}/${offset}/${timestamp}`;
  const key = id?.toString(isUtf8(id) ? "utf8" : "hex") ?? position;
  // The recipe of release 0.1.0 ignored other spellings, and read any id as text. A new consumer can return `key`.
  const old = exact?.toString() ?? position;
  return old !== key && isValid(old) && (await onceward.get({ operation, key: old })).kind === "found" ? old : key;
}

/** Resolves to the reason if the message must be dead-lettered. */
async function handle(message: Message, key: string): Promise<string | undefined> {
  if (!isValid(key)) return "BAD_MESSAGE: the key must have 1 to 512 bytes";
  const effect = (attempt: OnceAttempt) => apply(message, attempt);
  const call = { ...options, fingerprint: message.value ?? "", signal: stopping.signal };
  const { action, outcome, error } = await onceward.handle(operation, key, effect, call);
  // Never continue after "later": the next commit would cover this message too.
  if (action === "later" && stopping.signal.aborted) process.exit();
  if (action === "later" || outcome === "refused") throw error;
  return action === "dead" || outcome === "failed" ? `${outcome.toUpperCase()}: ${error}`.slice(0, 1000) : undefined;
}

async function deadLetter(message: Message, headers: Headers, key: string, reason: string): Promise<void> {
  const { topic, partition, offset, value } = message;
  const [first, start] = [String(headers["onceward-origin"]), `{"topic":"${topic}",`];
  const added = {
    // The producer's header stays in any spelling, because another group may read it.
    ...(headers["idempotency-key"] === undefined && { "idempotency-key": key }),
    "onceward-reason": reason,
    "onceward-origin": first.startsWith(start) ? first : `${start}"partition":${partition},"offset":${offset}}`,
    "onceward-key": isValid(key) ? key : "",
    "onceward-operation": operation,
  };
  const copied = new Map([...message.headers].filter(([name]) => !Object.hasOwn(added, String(name))));
  for (const [name, text] of Object.entries(added)) if (text !== "") copied.set(Buffer.from(name), Buffer.from(text));
  await producer.send({ messages: [{ topic: `${topic}.dead`, key: message.key, value, headers: copied }] });
}

const topicIdOf = async (forceUpdate: boolean) =>
  (await consumer.metadata({ topics: [TOPIC], forceUpdate })).topics.get(TOPIC)?.id;
const topicId = await topicIdOf(true);

/** The offsets of a deleted topic would skip the records of a new one. */
async function checkTopic(forceUpdate: boolean): Promise<void> {
  if ((await topicIdOf(forceUpdate)) !== topicId) throw new Error(`${TOPIC} was re-created: restart the consumer`);
}

/** After a failed commit the message is delivered again, and skipped. */
const warn = (error: unknown) => console.warn(`could not commit: ${error}`);
const from = { mode: "committed", fallbackMode: "earliest" } as const;
const stream = await consumer.consume({ topics: [TOPIC], autocommit: false, ...from });
let isBusy = false;
process.on("SIGTERM", () => (isBusy ? stopping.abort() : process.exit())); // Finishes the running effect first.

// When idle, commit the position: the marker that ends a producer's transaction would leave a lag of 1.
setInterval(async () => {
  if (isBusy || stream.readableLength > 0) return;
  const offsets = (consumer.assignments?.[0]?.partitions ?? []).flatMap((partition) => {
    const offset = stream.offsetsToFetch.get(`${TOPIC}:${partition}`);
    return offset === undefined ? [] : [{ topic: TOPIC, partition, offset, leaderEpoch: -1 }];
  });
  await checkTopic(true)
    .then(() => consumer.commit({ offsets }))
    .catch(warn);
}, 5000);

for await (const message of stream) {
  isBusy = true;
  await checkTopic(false);
  const headers: Headers = Object.fromEntries([...message.headers].map(([name, text]) => [String(name), text]));
  traceparent = headers.traceparent?.toString();
  const key = await keyOf(message, headers);
  const reason = await handle(message, key);
  if (reason !== undefined) await deadLetter(message, headers, key, reason);
  await checkTopic(true);
  await Promise.resolve(message.commit()).catch(warn);
  if (stopping.signal.aborted) process.exit();
  isBusy = false;
}
