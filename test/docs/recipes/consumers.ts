/** The queue consumers in TypeScript. A stand-in for the broker's library delivers one message for each try. */
import { AsyncLocalStorage } from "node:async_hooks";
import { isUtf8 } from "node:buffer";
import { EventEmitter, on } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Fatal, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { consume } from "../../../clients/typescript/src/sqs.ts";
import { page } from "../followed.ts";
import { constructing, evaluateModule } from "./blocks.ts";
import type { Host } from "./host.ts";
import { named, PAYMENTS } from "./once.ts";
import type { Intent, Recipe, Run } from "./recipe.ts";

/** Both events concern one order. */
export const ORDERS = {
  tables: "CREATE TABLE orders (id TEXT NOT NULL)",
  read: "SELECT id FROM orders",
  intents: PAYMENTS,
  rows: [["order-17"], ["order-17", "order-17"]],
} as const;

export const bodyOf = ({ cents }: Intent) => JSON.stringify({ id: "order-17", cents });

/** Throws if the message was dead-lettered, which it was if there is a reason. */
export function throwIfDead(reason: string): void {
  if (reason !== "") throw new (/^(FAILED|MISMATCH)/.test(reason) ? Fatal : Error)(reason);
}

/** Every delivery has a new position or id, as after a producer's retry. */
let deliveries = 0;

/** One host's connection to the broker. A try ends when the consumer acknowledges its message. */
class Broker {
  readonly #events = new EventEmitter();
  readonly #messages = on(this.#events, "message");
  readonly #subscribed = Promise.withResolvers<void>();
  #acknowledged = Promise.withResolvers<void>();
  #reason = "";

  async receive(): Promise<{ key: string; body: string; number: number }> {
    this.#subscribed.resolve();
    return (await this.#messages.next()).value?.[0];
  }

  deadLetter(reason: unknown): void {
    this.#reason = String(reason);
  }

  acknowledge(): void {
    this.#acknowledged.resolve();
  }

  /** Starts the program, and resolves when it waits for a message. */
  async start(code: string, host: Host, env: object, libraries: object): Promise<Run> {
    const program = evaluateModule(code, "new Promise(() => {})", {
      ...{ openOnceward: () => host.onceward, SCHEMA, isUtf8, AsyncLocalStorage, sleep, setInterval() {} },
      pg: { Pool: constructing(host.pool) },
      process: {
        env,
        on: (_: "SIGTERM", stop: () => void) => host.onKill(() => void stop()),
        exit: (status?: number) => status && this.#acknowledged.reject(new Error(`exited with ${status}`)),
      },
      console: { ...console, error() {} },
      ...libraries,
    });
    await Promise.race([program, this.#subscribed.promise]);
    return async (intent) => {
      [this.#acknowledged, this.#reason] = [Promise.withResolvers(), ""];
      this.#events.emit("message", { key: intent.id, body: bodyOf(intent), number: deliveries++ });
      await Promise.race([program, this.#acknowledged.promise]);
      throwIfDead(this.#reason);
    };
  }
}

const sqs: Recipe = {
  ...named("sqs"),
  ...ORDERS,
  open(code, host) {
    const broker = new Broker();
    type Input = { MessageAttributes: Record<string, { StringValue: string }> };
    const commands: Record<string, (input: Input) => unknown> = {
      GetQueueAttributesCommand() {},
      ChangeMessageVisibilityBatchCommand() {},
      async ReceiveMessageCommand() {
        const { key, body, number } = await broker.receive();
        const MessageAttributes = { "idempotency-key": { DataType: "String", StringValue: key } };
        return { Messages: [{ MessageId: `id-${number}`, Body: body, MessageAttributes }] };
      },
      SendMessageCommand: (input) => broker.deadLetter(input.MessageAttributes["onceward-reason"]?.StringValue),
      DeleteMessageBatchCommand: () => broker.acknowledge(),
    };
    const send = async (command: { input: Input }) => (await commands[command.constructor.name]!(command.input)) ?? {};
    const env = { QUEUE_URL: "http://127.0.0.1/1/orders", DEAD_LETTERS: "http://127.0.0.1/1/dead" };
    return broker.start(code, host, env, {
      SQSClient: constructing({ send }),
      // The adapter warns of each dead letter.
      consume: (...[onceward, client, options, apply]: Parameters<typeof consume>) =>
        consume(onceward, client, { ...options, onWarning() {} }, apply),
    });
  },
};

/** A recipe that users copy from a file. */
const inFile = (name: string) => ({ name, code: page(name) });

export const kafka = (env: object = {}): Recipe => ({
  ...inFile("examples/queues/kafka.ts"),
  ...ORDERS,
  open(code, host) {
    const broker = new Broker();
    async function* records() {
      for (;;) {
        const { key, body, number } = await broker.receive();
        const headers = new Map([[Buffer.from("idempotency-key"), Buffer.from(key)]]);
        const position = { topic: "orders", partition: 0, offset: BigInt(number), timestamp: 0n };
        yield { ...position, headers, value: Buffer.from(body), commit: () => broker.acknowledge() };
      }
    }
    const send = ({ messages: [copy] }: { messages: [{ headers: Map<Buffer, Buffer> }] }) =>
      broker.deadLetter([...copy.headers].find(([name]) => String(name) === "onceward-reason")?.[1]);
    const Consumer = constructing({ metadata: () => ({ topics: new Map() }), consume: records });
    return broker.start(code, host, env, { Consumer, Producer: constructing({ send }) });
  },
});

export const rabbitmq = (env: object = {}): Recipe => ({
  ...inFile("examples/queues/rabbitmq.ts"),
  ...ORDERS,
  open(code, host) {
    const broker = new Broker();
    async function deliver(receive: (message: object) => void) {
      for (;;) {
        const { key, body, number } = await broker.receive();
        const properties = { headers: { "idempotency-key": key }, messageId: `id-${number}` };
        receive({ content: Buffer.from(body), fields: {}, properties });
      }
    }
    const channel = {
      ...{ on() {}, prefetch() {}, checkQueue() {}, waitForConfirms() {} },
      consume: (_queue: string, receive: (message: object) => void) => void deliver(receive),
      sendToQueue: (_queue: string, _body: Buffer, { headers }: { headers: Record<string, string> }) =>
        broker.deadLetter(headers["onceward-reason"]),
      ack: () => broker.acknowledge(),
    };
    const connect = () => ({ createChannel: () => channel, createConfirmChannel: () => channel });
    return broker.start(code, host, env, { amqp: { connect } });
  },
});

export const CONSUMERS = [sqs, kafka(), rabbitmq()];
