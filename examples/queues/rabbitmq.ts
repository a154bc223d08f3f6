/** Inserts each order from a RabbitMQ queue into PostgreSQL once, even if this process is killed. */
import { AsyncLocalStorage } from "node:async_hooks";
import amqp, { type Message } from "amqplib";
import pg from "pg";
import { Fatal, type OnceAttempt, openOnceward } from "../../clients/typescript/src/index.ts";

const { AMQP_URL = "amqp://127.0.0.1", QUEUE = "orders", DEAD_LETTERS = "orders.dead", DATABASE_URL } = process.env;
const options = { repeatable: true, maxAttempts: 10, retryForMs: 1_200_000, tombstoneRetentionMs: 30 * 86_400_000 };
const current = new AsyncLocalStorage<Message | null>();
const onceward = openOnceward({ traceparent: () => current.getStore()?.properties.headers?.traceparent?.toString() });
const database = new pg.Pool({ connectionString: DATABASE_URL, max: 16 });
const channel = await (await amqp.connect(AMQP_URL)).createConfirmChannel();

async function apply({ content }: Message, attempt: OnceAttempt): Promise<void> {
  const { id } = Object(await new Response(content).json().catch(() => undefined));
  if (id === undefined) throw new Fatal("the body is not an order");
  await attempt.inTx(database, async (tx) => {
    await tx.query("INSERT INTO orders (id) VALUES ($1)", [id]);
  });
}

/** Resolves when the broker has confirmed the copy. */
function copy({ content, properties }: Message, queue: string, reason: string): Promise<void> {
  const { expiration, userId, ...kept } = properties; // With these, the copy could expire or be rejected.
  const headers = { ...properties.headers, CC: undefined, "onceward-reason": reason.slice(0, 1000) };
  channel.sendToQueue(queue, content, { ...kept, headers, persistent: true, mandatory: true });
  return channel.waitForConfirms();
}

async function receive(message: Message | null): Promise<void> {
  if (message === null) return stop("the broker cancelled the consumer");
  const key = String(message.properties.headers?.["idempotency-key"] ?? message.properties.messageId ?? "");
  if (key === "" || Buffer.byteLength(key) > 512) {
    await copy(message, DEAD_LETTERS, "BAD_MESSAGE: the message needs an id of 1 to 512 bytes");
    return channel.ack(message);
  }
  const effect = (attempt: OnceAttempt) => apply(message, attempt);
  const call = { ...options, fingerprint: message.content };
  const { action, outcome, error } = await onceward.handle(`/${QUEUE}`, key, effect, call);
  if (outcome === "refused") return stop(error); // An option is wrong; the message is not.
  // Never requeue: that counts towards the delivery limit. A copy starts again at zero.
  if (action === "later") await copy(message, QUEUE, `${outcome}: ${error}`);
  else if (action === "dead" || outcome === "failed") await copy(message, DEAD_LETTERS, `${outcome}: ${error}`);
  channel.ack(message);
}

/** The broker redelivers whatever is not acknowledged. */
function stop(reason: unknown): never {
  console.error(reason);
  process.exit(1);
}

channel.on("return", ({ fields }) => stop(`the queue ${fields.routingKey} does not exist`));
channel.on("close", () => stop("the channel was closed"));
await channel.prefetch(16);
await channel.consume(QUEUE, (message) => void current.run(message, receive, message).catch(stop));
