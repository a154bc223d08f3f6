/** The receive loop of an SQS consumer, and what it does with each decision. */

import { setMaxListeners } from "node:events";
import type { Message } from "@aws-sdk/client-sqs";
import {
  type Consumer,
  ConsumerStopped,
  type DeadLetter,
  type Decision,
  type Delivery,
  KEY_HEADER,
  ORIGIN_HEADER,
} from "../consumer.ts";
import { messageOf } from "../errors.ts";
import { pause } from "../handle.ts";
import { deliveryOf } from "./delivery.ts";
import { BATCH_MAX, GAP_ATTRIBUTE, isFifo, isMissing, type SqsQueue, within } from "./queue.ts";

/**
 * A queue URL, "stop", or a function. The function also gets the `headers` to set on its copy of the message. They keep
 * the idempotency key, so that the copy can safely be sent back to the queue later.
 */
export type DeadLetters =
  string | ((message: Message, why: DeadLetter & { readonly headers: Readonly<Record<string, string>> }) => unknown);

interface Setup {
  readonly consumer: Consumer<Message>;
  readonly queue: SqsQueue;
  readonly queueUrl: string;
  readonly queueName: string;
  readonly deadLetters: DeadLetters;
  readonly concurrency: number;
  readonly holdForMs: number;
  readonly warn: (text: string) => void;
}

/** What becomes of a message: it is deleted, or returned to the queue. */
type Fate = "delete" | "return";

const SHUTDOWN_WAIT_MS = 10_000;
const GAP_DELAY_SECONDS = 5;
/**
 * How long a message in a FIFO queue waits for an earlier sequence number of its stream, ms. The wait is limited
 * because the missing message may be behind the waiting message in the same group, and then cannot run.
 */
const FIFO_GAP_MS_MAX = 60_000;
/**
 * Limits on the messages that wait for a retry: their number, and the total characters in their bodies. While either
 * limit is reached, the consumer receives no new messages.
 */
const WAITING_MAX = { messages: 1000, size: 64 * 1024 * 1024 };
/** How long a receive waits for more free slots, so that it fetches a whole batch. */
const RECEIVE_WAIT_MS = 10;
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
  /** Callbacks of the groups that wait for one of the `concurrency` slots. These groups run before new messages. */
  readonly #ready: (() => void)[] = [];
  /** The number of groups that hold a slot. */
  #busy = 0;
  readonly #waiting = { messages: 0, size: 0 };
  #failure: { readonly error: unknown } | undefined;
  #wake = () => {};

  constructor(setup: Setup) {
    this.#setup = setup;
    setMaxListeners(0, this.#stopping.signal);
  }

  stop(failure?: { readonly error: unknown }): void {
    this.#failure ??= failure;
    this.#stopping.abort();
    this.#fillSlots();
  }

  async run(): Promise<void> {
    const { queue, concurrency, warn } = this.#setup;
    const batch = Math.min(concurrency, BATCH_MAX);
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted;) {
      if (this.#room() > 0 && this.#room() < batch) await pause(RECEIVE_WAIT_MS, signal);
      if (signal.aborted) break;
      if (this.#room() === 0) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      try {
        this.#start(await queue.receive(this.#room(), signal));
        failures = 0;
      } catch (cause) {
        if (isMissing(cause)) this.stop({ error: new ConsumerStopped("the queue no longer exists", { cause }) });
        if (!signal.aborted) warn(`could not receive messages: ${messageOf(cause)}`);
        await pause(backoffMs(failures++), signal);
      }
    }
    const ended = new AbortController();
    await Promise.race([Promise.all(this.#working).then(() => queue.flush()), pause(SHUTDOWN_WAIT_MS, ended.signal)]);
    ended.abort();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** How many messages to receive. */
  #room(): number {
    const { messages, size } = this.#waiting;
    return messages >= WAITING_MAX.messages || size >= WAITING_MAX.size ? 0 : this.#setup.concurrency - this.#busy;
  }

  #takeSlot(): Promise<void> {
    return new Promise((resolve) => {
      this.#ready.push(resolve);
      this.#fillSlots();
    });
  }

  #freeSlot(): void {
    this.#busy--;
    this.#fillSlots();
  }

  /** Gives free slots to waiting groups. After a stop, every group gets a slot, so that it can return its messages. */
  #fillSlots(): void {
    while (this.#ready.length > 0 && (this.#busy < this.#setup.concurrency || this.#stopping.signal.aborted)) {
      this.#busy++;
      this.#ready.shift()?.();
    }
    this.#wake();
  }

  /** Gives up the group's slot during a pause. Resolves to false if the pause was aborted or the consumer stops. */
  async #idle(message: Message, pausing: Promise<boolean>): Promise<boolean> {
    const group = this.#groups.get(this.#groupOf(message)) ?? [];
    const [count, size] = [group.length, group.reduce((sum, { Body = "" }) => sum + Body.length, 0)];
    this.#waiting.messages += count;
    this.#waiting.size += size;
    this.#freeSlot();
    const isOver = await pausing;
    this.#waiting.messages -= count;
    this.#waiting.size -= size;
    await this.#takeSlot();
    return isOver && !this.#stopping.signal.aborted;
  }

  #groupOf({ Attributes, MessageId }: Message): string | undefined {
    return isFifo(this.#setup.queueUrl) ? Attributes?.MessageGroupId : MessageId;
  }

  #start(messages: readonly Message[]): void {
    for (const message of messages) {
      const id = this.#groupOf(message);
      if (this.#groups.get(id)?.push(message)) continue;
      const group = [message];
      this.#groups.set(id, group);
      const work: Promise<void> = this.#work(id, group).then(() => void this.#working.delete(work));
      this.#working.add(work);
    }
  }

  /**
   * Processes the messages of one group in order. If a message is not deleted, the rest of its group returns to the
   * queue too, so that no later message overtakes it.
   */
  async #work(id: string | undefined, group: Message[]): Promise<void> {
    const { queue } = this.#setup;
    await this.#takeSlot();
    for (let message = group[0]; message !== undefined; message = group[0]) {
      const fate = await this.#process(message).catch((error: unknown) => this.stop({ error }));
      if (fate !== "delete") break;
      queue.delete(message);
      group.shift();
    }
    this.#groups.delete(id);
    // If the consumer has failed, the messages stay invisible until their timeout. Otherwise a consumer that keeps
    // restarting would quickly use up their receive counts.
    const released = queue.letGo(group, this.#failure === undefined ? "now" : "afterTimeout");
    this.#freeSlot();
    await released;
  }

  async #process(message: Message): Promise<Fate> {
    const { queueUrl, queueName, holdForMs } = this.#setup;
    if (this.#stopping.signal.aborted) return "return";
    const delivery = deliveryOf(message, queueName);
    // A gap means that an earlier message of the stream must run first. In a FIFO queue the message waits here, because
    // resending it would lose its position. In a standard queue it is resent below.
    let decision = await this.#decide(delivery, isFifo(queueUrl) ? Math.min(FIFO_GAP_MS_MAX, holdForMs) : 0);
    const since = Number(message.MessageAttributes?.[GAP_ATTRIBUTE]?.StringValue) || Date.now();
    const gapMsLeft = since + holdForMs - Date.now();
    if (decision.action === "gap" && !isFifo(queueUrl) && gapMsLeft > 0) {
      const fate = await this.#resend(delivery, decision, since);
      if (fate !== undefined) return fate;
      decision = await this.#decide(delivery, gapMsLeft);
    }
    if (decision.action === "ack") return "delete";
    return decision.action === "later" ? "return" : this.#deadLetter(delivery, { ...decision, action: "dead" });
  }

  /** Processes the message. If an earlier message of its stream must run first, retries for up to `gapMs`. */
  async #decide(delivery: Delivery<Message>, gapMs: number): Promise<Decision> {
    const { consumer, holdForMs } = this.#setup;
    const stopping = this.#stopping.signal;
    const { signal, end } = within(stopping, holdForMs);
    const idle = (pausing: Promise<boolean>) => this.#idle(delivery.message, pausing);
    try {
      let decision = await consumer.decide(delivery, { signal, stopping, idle });
      const gapEnd = performance.now() + gapMs;
      while (decision.action === "gap" && performance.now() < gapEnd) {
        if (!(await idle(pause(PAUSE_MS.first, stopping)))) return { ...decision, action: "later" };
        decision = await consumer.decide(delivery, { signal, stopping, idle });
      }
      return decision;
    } finally {
      end();
    }
  }

  /**
   * Sends a copy of a message that hit a gap to the end of the queue. Resolves to undefined if the copy has no room for
   * two required attributes: the idempotency key, and the time when the gap was first seen.
   */
  async #resend(delivery: Delivery<Message>, decision: Decision, since: number): Promise<Fate | undefined> {
    const { consumer, queue, queueUrl: url } = this.#setup;
    const headers = consumer.headersOf(delivery, decision);
    // Attributes are dropped from the end if they do not fit, so the three most important come first. `headers` then
    // fills in the empty values.
    const added = { [KEY_HEADER]: "", [GAP_ATTRIBUTE]: String(since), [ORIGIN_HEADER]: "", ...headers };
    const isReplaced = (name: string) => consumer.isReplaced(name);
    const copy = { url, added, required: 2, isReplaced, delaySeconds: GAP_DELAY_SECONDS };
    let hasRoom = true;
    const fate = await this.#copied(delivery.message, decision, async () => {
      hasRoom = (await queue.copy(delivery.message, copy)) !== undefined;
    });
    return hasRoom ? fate : undefined;
  }

  #deadLetter(delivery: Delivery<Message>, decision: Decision): Promise<Fate> {
    const { consumer, queue, deadLetters, warn } = this.#setup;
    const [{ message }, { key, reason }] = [delivery, decision];
    const text = `the message ${JSON.stringify(key)} cannot be processed: ${reason}`;
    if (deadLetters === "stop") throw new ConsumerStopped(text);
    warn(text);
    const headers = consumer.headersOf(delivery, decision);
    const isReplaced = (name: string) => consumer.isReplaced(name);
    return this.#copied(message, decision, async () => {
      if (typeof deadLetters !== "string") return deadLetters(message, { key, reason, headers });
      const omitted = await queue.copy(message, { url: deadLetters, added: headers, required: 0, isReplaced });
      if (omitted?.length) warn(`the dead letter ${JSON.stringify(key)} has no room for ${omitted.join(", ")}`);
      return undefined;
    });
  }

  /** Calls `copy` until it succeeds, for up to `holdForMs`. The original message is deleted only after a success. */
  async #copied(message: Message, { key }: DeadLetter, copy: () => Promise<unknown>): Promise<Fate> {
    const { holdForMs, warn } = this.#setup;
    const deadline = performance.now() + holdForMs;
    for (let failures = 0; ; failures++) {
      try {
        await copy();
        return "delete";
      } catch (error) {
        warn(`could not copy the message ${JSON.stringify(key)}, so it is not deleted: ${messageOf(error)}`);
      }
      if (performance.now() >= deadline) return "return";
      if (!(await this.#idle(message, pause(backoffMs(failures), this.#stopping.signal)))) return "return";
    }
  }
}
