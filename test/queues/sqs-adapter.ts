/** Runs the SQS adapter in the test's own process. */
import type { Message, SQSClient } from "@aws-sdk/client-sqs";
import { expect } from "vitest";
import type { Onceward } from "../../clients/typescript/src/index.ts";
import { consume, type SqsOptions } from "../../clients/typescript/src/sqs.ts";
import { eventually } from "./lab.ts";
import type { SqsQueue } from "./sqs-server.ts";

export interface Start extends Partial<SqsOptions> {
  /** Runs before the message counts as applied. */
  readonly effect?: Parameters<typeof consume>[3];
  readonly sqs?: SQSClient;
}

export function startAdapter(onceward: Onceward, queue: SqsQueue, { effect, sqs = queue.client, ...options }: Start) {
  const stopping = new AbortController();
  const runs: Message[] = [];
  const applied: (string | undefined)[] = [];
  const warnings: string[] = [];
  const { queueUrl, deadLetters } = queue;
  const all = { queueUrl, deadLetters, signal: stopping.signal, onWarning: (text: string) => warnings.push(text) };
  const ended = consume(onceward, sqs, { ...all, ...options }, async (message, attempt) => {
    runs.push(message);
    await effect?.(message, attempt);
    applied.push(message.Body);
  });
  ended.catch(() => {}); // A test awaits it later.
  const stop = () => {
    stopping.abort();
    return ended;
  };
  return {
    ...{ runs, applied, warnings, ended, stop },
    /** Stops once the queue is empty, and resolves to the bodies that were applied. */
    async drain() {
      await Promise.race([ended, eventually(async () => expect(await queue.backlog()).toBe(0))]);
      await stop();
      return applied;
    },
  };
}

/** Makes a client's calls of one command fail while `isDown` says so. */
export function failing(sqs: SQSClient, command: string, isDown: () => boolean, text = "SQS is down"): SQSClient {
  sqs.middlewareStack.add(
    (next, { commandName }) =>
      (args) =>
        commandName === command && isDown() ? Promise.reject(new Error(text)) : next(args),
    { step: "initialize" },
  );
  return sqs;
}
