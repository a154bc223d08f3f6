/** The receive loop of an SQS consumer, and what it does with each decision. */

import { isUtf8 } from "node:buffer";
import { setMaxListeners } from "node:events";
import type { Message } from "@aws-sdk/client-sqs";
import {
  type Consumer,
  ConsumerStopped,
  type DeadLetter,
  type Decision,
  KEY_HEADER,
  REASON_HEADER,
} from "../consumer.ts";
import { messageOf } from "../errors.ts";
import { pause } from "../handle.ts";
import { GAP_ATTRIBUTE, isFifo, isMissing, type SqsQueue, within } from "./queue.ts";

export type DeadLetters = string | ((message: Message, why: DeadLetter) => unknown);

interface Setup {
  readonly consumer: Consumer<Message>;
  readonly queue: SqsQueue;
  readonly queueUrl: string;
  readonly deadLetters: DeadLetters;
  readonly concurrency: number;
  readonly holdForMs: number;
  readonly warn: (text: string) => void;
}

/** What becomes of a message: it is deleted, or becomes visible again now or after its visibility timeout. */
type Fate = "delete" | "now" | "afterTimeout";

const SHUTDOWN_WAIT_MS = 10_000;
const GAP_DELAY_SECONDS = 5;
/** How long a gap may block a FIFO group. The missing message may be behind it in the same group. */
const FIFO_GAP_MS_MAX = 60_000;
const PAUSE_MS = { first: 1000, max: 60_000 };

const backoffMs = (failures: number) => Math.min(PAUSE_MS.first * 2 ** failures, PAUSE_MS.max);

/** Resolves after the signal aborts, and rejects if the consumer cannot continue. */
export async function receiveAll(setup: Setup, signal: AbortSignal | undefined): Promise<void> {
  const receiver = new Receiver(setup);
  const stop = () => receiver.stop();
  signal?.addEventListener("abort", stop);
  if (signal?.aborted) stop();
  await receiver.run().finally(() => signal?.removeEventListener("abort", stop));
}

class Receiver {
  readonly #setup: Setup;
  readonly #stopping = new AbortController();
  /** The unfinished messages of each FIFO group, in order. In a standard queue each message is its own group. */
  readonly #groups = new Map<string | undefined, Message[]>();
  readonly #working = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | undefined;
  #wake = () => {};

  constructor(setup: Setup) {
    this.#setup = setup;
    setMaxListeners(0, this.#stopping.signal);
  }

  stop(failure?: { readonly error: unknown }): void {
    this.#failure ??= failure;
    this.#stopping.abort();
    this.#wake();
  }

  async run(): Promise<void> {
    const { queue, concurrency, warn } = this.#setup;
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted; ) {
      if (this.#groups.size >= concurrency) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      try {
        this.#start(await queue.receive(concurrency - this.#groups.size, signal));
        failures = 0;
      } catch (cause) {
        if (isMissing(cause)) this.stop({ error: new ConsumerStopped("the queue no longer exists", { cause }) });
        if (!signal.aborted) warn(`could not receive messages: ${messageOf(cause)}`);
        await pause(backoffMs(failures++), signal);
      }
    }
    const ended = new AbortController();
    await Promise.race([Promise.all(this.#working), pause(SHUTDOWN_WAIT_MS, ended.signal)]);
    ended.abort();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #start(messages: readonly Message[]): void {
    const byGroup = isFifo(this.#setup.queueUrl);
    for (const message of messages) {
      const id = byGroup ? message.Attributes?.MessageGroupId : message.MessageId;
      if (this.#groups.get(id)?.push(message)) continue;
      const group = [message];
      this.#groups.set(id, group);
      const work: Promise<void> = this.#work(id, group).then(() => void this.#working.delete(work));
      this.#working.add(work);
    }
  }

  /** Once a message is not deleted, the rest of its group returns to the queue with it, or it would overtake. */
  async #work(id: string | undefined, group: Message[]): Promise<void> {
    const { queue } = this.#setup;
    let fate: Fate = "delete";
    for (let message = group[0]; message !== undefined; message = group[0]) {
      fate = await this.#process(message).catch((error: unknown) => {
        this.stop({ error });
        return "afterTimeout";
      });
      if (fate !== "delete") break;
      await queue.delete(message);
      group.shift();
    }
    this.#groups.delete(id);
    // After a failure, an immediate return would let a restarting consumer use up the messages' receive counts.
    const released = queue.letGo(group, fate === "now" && this.#failure === undefined ? "now" : "afterTimeout");
    this.#wake();
    await released;
  }

  async #process(message: Message): Promise<Fate> {
    const { queueUrl, holdForMs } = this.#setup;
    if (this.#stopping.signal.aborted) return "now";
    const decision = await this.#decide(message);
    if (decision.action === "ack") return "delete";
    if (decision.action === "later") return "now";
    const since = Number(attributeOf(message, GAP_ATTRIBUTE)) || Date.now();
    if (decision.action === "gap" && Date.now() - since < holdForMs) {
      const added = { ...attributesOf(decision), [GAP_ATTRIBUTE]: String(since) };
      return this.#copied(decision, () => this.#setup.queue.copy(message, queueUrl, added, GAP_DELAY_SECONDS));
    }
    return this.#deadLetter(message, decision);
  }

  /** In a FIFO queue a gap is waited for, because a resent message would lose its position. */
  async #decide(message: Message): Promise<Decision> {
    const { consumer, queueUrl, holdForMs } = this.#setup;
    const header = (name: string) => attributeOf(message, name);
    const delivery = { message, body: message.Body ?? "", brokerKey: message.MessageId, header };
    const holding = within(this.#stopping.signal, holdForMs);
    try {
      let decision = await consumer.decide(delivery, holding.signal);
      if (!isFifo(queueUrl)) return decision;
      const gapEnd = performance.now() + Math.min(FIFO_GAP_MS_MAX, holdForMs);
      while (decision.action === "gap") {
        if (performance.now() >= gapEnd) return { ...decision, action: "dead" };
        if (!(await pause(PAUSE_MS.first, this.#stopping.signal))) return { ...decision, action: "later" };
        decision = await consumer.decide(delivery, holding.signal);
      }
      return decision;
    } finally {
      holding.end();
    }
  }

  #deadLetter(message: Message, { key, reason }: DeadLetter): Promise<Fate> {
    const { queue, deadLetters, warn } = this.#setup;
    const why = { key, reason };
    const text = `the message ${JSON.stringify(key)} cannot be processed: ${reason}`;
    if (deadLetters === "stop") throw new ConsumerStopped(text);
    warn(text);
    return this.#copied(why, async () => {
      if (typeof deadLetters === "string") return queue.copy(message, deadLetters, attributesOf(why));
      await deadLetters(message, why);
      return true;
    });
  }

  /** Retries a copy for as long as a message may be held. `copy` resolves to false if it has no room. */
  async #copied({ key }: DeadLetter, copy: () => Promise<boolean>): Promise<Fate> {
    const { holdForMs, warn } = this.#setup;
    const deadline = performance.now() + holdForMs;
    for (let failures = 0; ; failures++) {
      try {
        if (await copy()) return "delete";
        warn(`the message ${JSON.stringify(key)} has no room for more attributes, and is left to the redrive policy`);
        return "afterTimeout";
      } catch (error) {
        warn(`could not copy the message ${JSON.stringify(key)}, so it is not deleted: ${messageOf(error)}`);
      }
      if (performance.now() >= deadline || !(await pause(backoffMs(failures), this.#stopping.signal))) return "now";
    }
  }
}

function attributeOf({ MessageAttributes }: Message, name: string): string | undefined {
  const { StringValue, BinaryValue } = MessageAttributes?.[name] ?? {};
  if (StringValue !== undefined || BinaryValue === undefined) return StringValue;
  // Decoding binary ids as UTF-8 would map different ids to one key.
  const bytes = Buffer.from(BinaryValue);
  return bytes.toString(isUtf8(bytes) ? "utf8" : "hex");
}

function attributesOf({ key, reason }: DeadLetter): Record<string, string> {
  return { [KEY_HEADER]: key, [REASON_HEADER]: reason };
}
