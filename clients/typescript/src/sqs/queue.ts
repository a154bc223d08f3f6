/** The SQS calls of one consumer. It keeps every message that it has received invisible until it lets go of it. */

import {
  ChangeMessageVisibilityBatchCommand,
  DeleteMessageCommand,
  GetQueueAttributesCommand,
  type Message,
  type MessageAttributeValue,
  ReceiveMessageCommand,
  SendMessageCommand,
  type SQSClient,
} from "@aws-sdk/client-sqs";
import { messageOf } from "../errors.ts";

/** When a resent message first met a gap, in milliseconds since the epoch. */
export const GAP_ATTRIBUTE = "onceward-gap-since";

/** Limits of SQS. */
const BATCH_MAX = 10;
const ATTRIBUTES_MAX = 10;
const WAIT_SECONDS = 20;
const FORBIDDEN_CHARACTERS = /[^\t\n\r\x20-\u{d7ff}\u{e000}-\u{fffd}\u{10000}-\u{10ffff}]/gu;
/**
 * The queue's visibility timeout is clamped to this. The minimum leaves time to extend it. The maximum limits how long
 * messages are stuck after a crash, or after a shutdown: SQS can still hand messages to an aborted long poll.
 */
const VISIBILITY_SECONDS = { min: 2, max: 30 };
/** The SDK has no timeout by default. */
const CALL_MS_MAX = 30_000;

export const isFifo = (url: string): boolean => url.endsWith(".fifo");
export const isMissing = (error: unknown): boolean => Object(error).name === "QueueDoesNotExist";

const limited = () => ({ abortSignal: AbortSignal.timeout(CALL_MS_MAX) });

/** Resolves to a queue's visibility timeout in seconds. */
export async function visibilityOf(sqs: SQSClient, QueueUrl: string): Promise<number> {
  const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["VisibilityTimeout"] });
  const { Attributes } = await sqs.send(command, limited());
  const seconds = Number(Attributes?.VisibilityTimeout) || 0;
  return Math.min(Math.max(seconds, VISIBILITY_SECONDS.min), VISIBILITY_SECONDS.max);
}

interface QueueSetup {
  readonly sqs: SQSClient;
  readonly url: string;
  readonly visibilitySeconds: number;
  readonly warn: (text: string) => void;
}

export class SqsQueue {
  readonly #setup: QueueSetup;
  /** The newest receipt handle of each held message, by its id. */
  readonly #held = new Map<string | undefined, string | undefined>();
  readonly #extensions = new Set<Promise<void>>();
  #timer: NodeJS.Timeout | undefined;

  constructor(setup: QueueSetup) {
    this.#setup = setup;
  }

  /** Leaves out messages that are already held, which SQS delivers again if an extension came too late. */
  async receive(most: number, signal: AbortSignal): Promise<Message[]> {
    const { sqs, url, visibilitySeconds } = this.#setup;
    const command = new ReceiveMessageCommand({
      QueueUrl: url,
      MaxNumberOfMessages: Math.min(most, BATCH_MAX),
      WaitTimeSeconds: WAIT_SECONDS,
      VisibilityTimeout: visibilitySeconds,
      MessageAttributeNames: ["All"],
      MessageSystemAttributeNames: ["All"],
    });
    const call = within(signal, WAIT_SECONDS * 1000 + CALL_MS_MAX);
    const { Messages = [] } = await sqs.send(command, { abortSignal: call.signal }).finally(call.end);
    const fresh = Messages.filter(({ MessageId, ReceiptHandle }) => {
      const isNew = !this.#held.has(MessageId);
      this.#held.set(MessageId, ReceiptHandle);
      return isNew;
    });
    if (fresh.length > 0) this.#timer ??= setInterval(() => this.#extend(), (visibilitySeconds * 1000) / 3).unref();
    return fresh;
  }

  /** A failure is only logged: the message comes back, and is skipped as a duplicate. */
  async delete(message: Message): Promise<void> {
    const { sqs, url, warn } = this.#setup;
    const command = new DeleteMessageCommand({ QueueUrl: url, ReceiptHandle: this.#drop(message) });
    await sqs.send(command, limited()).catch((error) => warn(`could not delete a message: ${messageOf(error)}`));
  }

  /** Stops extending the messages. They become visible now, or when their visibility timeout ends. */
  async letGo(messages: readonly Message[], when: "now" | "afterTimeout"): Promise<void> {
    const receipts = messages.map((message) => this.#drop(message));
    if (when === "afterTimeout" || receipts.length === 0) return;
    await Promise.all(this.#extensions); // One in flight would hide the messages again.
    await this.#setVisibility(receipts, 0);
  }

  /** Sends a copy with more attributes. Resolves to false if SQS's limits leave no room for them. */
  async copy(message: Message, url: string, added: Record<string, string>, delaySeconds?: number): Promise<boolean> {
    const attributes: Record<string, MessageAttributeValue> = {};
    for (const [name, { DataType, StringValue, BinaryValue }] of Object.entries(message.MessageAttributes ?? {})) {
      if (name !== GAP_ATTRIBUTE) attributes[name] = { DataType, StringValue, BinaryValue };
    }
    for (const [name, value] of Object.entries(added)) {
      if (value !== "")
        attributes[name] = { DataType: "String", StringValue: value.replace(FORBIDDEN_CHARACTERS, "?") };
    }
    if (Object.keys(attributes).length > ATTRIBUTES_MAX) return false;
    const { MessageGroupId: group, AWSTraceHeader: trace } = message.Attributes ?? {};
    const command = new SendMessageCommand({
      QueueUrl: url,
      MessageBody: message.Body,
      MessageAttributes: attributes,
      MessageSystemAttributes: trace ? { AWSTraceHeader: { DataType: "String", StringValue: trace } } : undefined,
      DelaySeconds: delaySeconds,
      ...(url === this.#setup.url && { MessageGroupId: group }),
      ...(isFifo(url) && { MessageGroupId: group ?? message.MessageId, MessageDeduplicationId: message.MessageId }),
    });
    return this.#setup.sqs.send(command, limited()).then(
      () => true,
      (error) => (/must be shorter|too ?long/i.test(String(error)) ? false : Promise.reject(error)),
    );
  }

  #drop({ MessageId }: Message): string | undefined {
    const receipt = this.#held.get(MessageId);
    this.#held.delete(MessageId);
    return receipt;
  }

  #extend(): void {
    if (this.#held.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
      return;
    }
    const extension = this.#setVisibility([...this.#held.values()], this.#setup.visibilitySeconds);
    this.#extensions.add(extension);
    void extension.then(() => this.#extensions.delete(extension));
  }

  /** A failure is only logged: another consumer may then receive the message, and waits for this attempt. */
  async #setVisibility(receipts: readonly (string | undefined)[], VisibilityTimeout: number): Promise<void> {
    const { sqs, url, warn } = this.#setup;
    const entries = receipts.map((ReceiptHandle, index) => ({ Id: String(index), ReceiptHandle, VisibilityTimeout }));
    const calls: Promise<unknown>[] = [];
    while (entries.length > 0) {
      const command = new ChangeMessageVisibilityBatchCommand({ QueueUrl: url, Entries: entries.splice(0, BATCH_MAX) });
      calls.push(sqs.send(command, limited()));
    }
    await Promise.all(calls).catch((error) => warn(`could not change the visibility of messages: ${messageOf(error)}`));
  }
}

/**
 * A signal that aborts with `parent`, or after `ms`; call `end` when it is no longer needed. `AbortSignal.any` would
 * leave a reference in the long-lived parent for every message.
 */
export function within(parent: AbortSignal, ms: number): { readonly signal: AbortSignal; end(): void } {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, ms);
  parent.addEventListener("abort", abort);
  if (parent.aborted) abort();
  return {
    signal: controller.signal,
    end() {
      clearTimeout(timer);
      parent.removeEventListener("abort", abort);
    },
  };
}
