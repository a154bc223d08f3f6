/** Inserts each order from a RabbitMQ queue into PostgreSQL once, even if this process is killed. */
import { AsyncLocalStorage } from "node:async_hooks";
import { isUtf8 } from "node:buffer";
import { setTimeout as sleep } from "node:timers/promises";
import amqp, { type Message } from "amqplib";
import pg from "pg";
import { Fatal, type OnceAttempt, openOnceward } from "../../clients/typescript/src/index.ts";

const { AMQP_URL = "amqp://127.0.0.1", QUEUE = "orders", DEAD_LETTERS = "orders.dead", DATABASE_URL } = process.env;
// The whole effect is inside inTx, so a retry is safe, even after the default window of 23 hours.
const retries = { repeatable: true, retryWindowMs: 0 };
const options = { ...retries, maxAttempts: 10, retryForMs: 1_200_000, tombstoneRetentionMs: 30 * 86_400_000 };
// Queues that shared an operation would skip each other's messages. The default vhost has no name here.
const vhost = decodeURIComponent(new URL(AMQP_URL).pathname).replace(/^\/+|\/+$/g, "");
const operation = `${vhost}/${QUEUE}`;
const current = new AsyncLocalStorage<Message | null>();
const onceward = openOnceward({ traceparent: () => current.getStore()?.properties.headers?.traceparent?.toString() });
const database = new pg.Pool({ connectionString: DATABASE_URL, max: 16 }); // This limits the running effects.
database.on("error", console.error); // Without a listener, a PostgreSQL restart ends the process.
const stopping = new AbortController();
const channel = await (await amqp.connect(AMQP_URL)).createChannel();
// A memory alarm blocks a connection that publishes, and would block its acknowledgements too.
const publisher = await (await amqp.connect(AMQP_URL)).createConfirmChannel();

async function apply({ content }: Message, attempt: OnceAttempt): Promise<void> {
  const { id } = Object(await new Response(content).json().catch(() => undefined));
  if (id === undefined) throw new Fatal("the body is not an order");
  await attempt.inTx(database, async (tx) => {
    await tx.query("INSERT INTO orders (id) VALUES ($1)", [id]);
  });
}

const isValid = (key: string) => key !== "" && Buffer.byteLength(key) <= 512;

/** The producer's id, or else the message id. */
async function keyOf({ properties: { headers = {}, messageId } }: Message): Promise<string> {
  const exact = headers["idempotency-key"];
  const id = exact ?? Object.entries(headers).find(([name, id]) => /^idempotency-key$/i.test(name) && id)?.[1];
  const key = Buffer.isBuffer(id) && !isUtf8(id) ? id.toString("hex") : String(id ?? messageId ?? "");
  // The recipe of release 0.1.0 ignored other spellings, and read any id as text. A new consumer can return `key`.
  const old = String(exact ?? messageId ?? "");
  while (old !== key && isValid(old)) {
    const outcome = await onceward.get({ operation, key: old }).catch(console.warn);
    if (outcome) return outcome.kind === "found" ? old : key;
    await sleep(1000);
  }
  return key;
}

/** Gives a copy the exchange and routing key of its original. */
function restoreOrigin({ fields, properties }: Message): void {
  try {
    const { queue, exchange, routingKey } = JSON.parse(properties.headers?.["onceward-origin"] ?? "{}");
    if (queue === QUEUE) Object.assign(fields, { exchange: String(exchange), routingKey: String(routingKey) });
  } catch (error) {
    console.warn(`ignoring onceward-origin: ${error}`);
  }
}

/** Resolves when the broker has confirmed the copy. */
function copy({ content, fields, properties }: Message, queue: string, key: string, reason: string): Promise<void> {
  const { expiration, userId, ...kept } = properties; // With these, the copy could expire or be rejected.
  const origin = JSON.stringify({ queue: QUEUE, exchange: fields.exchange, routingKey: fields.routingKey });
  const others = Object.entries(properties.headers ?? {}).filter(([name]) => !/^idempotency-key$/i.test(name));
  const headers = {
    ...Object.fromEntries(others),
    CC: undefined,
    "idempotency-key": key || undefined,
    "onceward-reason": reason.slice(0, 1000),
    "onceward-origin": origin.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
    "onceward-key": isValid(key) ? key : undefined,
    "onceward-operation": operation,
  };
  publisher.sendToQueue(queue, content, { ...kept, headers, persistent: true, mandatory: true });
  return publisher.waitForConfirms();
}

async function receive(message: Message | null): Promise<void> {
  if (message === null) return stop("the broker cancelled the consumer");
  restoreOrigin(message);
  const key = await keyOf(message);
  if (!isValid(key)) {
    await copy(message, DEAD_LETTERS, key, "BAD_MESSAGE: the message needs an id of 1 to 512 bytes");
    return channel.ack(message);
  }
  const effect = (attempt: OnceAttempt) => apply(message, attempt);
  const call = { ...options, fingerprint: message.content, signal: stopping.signal };
  const { action, outcome, error } = await onceward.handle(operation, key, effect, call);
  if (action === "later" && stopping.signal.aborted) return;
  if (outcome === "refused") return stop(error); // An option is wrong; the message is not.
  const reason = `${outcome.replace(/[A-Z]/g, "_$&").toUpperCase()}: ${error}`;
  // Never requeue: that counts towards the delivery limit. A copy starts again at zero.
  if (action === "later") await copy(message, QUEUE, key, reason);
  else if (action === "dead" || outcome === "failed") await copy(message, DEAD_LETTERS, key, reason);
  channel.ack(message);
}

/** The broker redelivers whatever is not acknowledged. */
function stop(reason: unknown): never {
  console.error(reason);
  process.exit(1);
}

if (DEAD_LETTERS === QUEUE) stop("DEAD_LETTERS must be another queue than QUEUE, or dead letters would loop");
await publisher.checkQueue(DEAD_LETTERS);
publisher.on("return", ({ fields }) => stop(`the queue ${fields.routingKey} does not exist`));
for (const each of [channel, publisher]) each.on("close", () => stop("a channel was closed"));
await channel.prefetch(1000); // Messages that wait for a retry count towards this, and must not block the others.
const running = new Set<Promise<void>>();
await channel.consume(QUEUE, (message) => {
  const received = current.run(message, receive, message).catch(stop);
  running.add(received);
  void received.then(() => running.delete(received));
});
process.on("SIGTERM", async () => {
  stopping.abort(); // Ends the retries, but not a running effect.
  await Promise.all(running);
  process.exit();
});
