/** What the driver's effects do, and what comes of them, in the words of the scenarios. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Fatal, NotRun, NotStored, type OnceAttempt, Retryable } from "../../../clients/typescript/src/index.ts";

export type AskedEffect = Readonly<Record<string, string>> & {
  readonly takes_ms?: bigint;
  readonly waits_until_lost?: boolean;
  readonly receives?: bigint;
  readonly in_list?: boolean;
  readonly unencodable?: boolean;
};

interface Course {
  runs: number;
  readonly begins?: () => void;
}

export async function perform(asked: AskedEffect, attempt: OnceAttempt, course: Course): Promise<unknown> {
  course.runs++;
  course.begins?.();
  await new Promise((resolve) => setTimeout(resolve, Number(asked.takes_ms ?? 0)));
  if (asked.waits_until_lost) await new Promise((resolve) => attempt.signal.addEventListener("abort", resolve));
  if (asked.checkpoint !== undefined) await attempt.checkpoint(asked.checkpoint);
  if (asked.fails !== undefined) throw new Error(asked.fails);
  if (asked.retryable !== undefined) throw new Retryable(asked.retryable);
  if (asked.fatal !== undefined) throw new Fatal(asked.fatal);
  if (asked.in_list) return [null, await receive(Number(asked.receives))];
  if (asked.receives !== undefined) return receive(Number(asked.receives));
  return asked.unencodable ? { amount: 1n } : asked.returns;
}

async function receive(status: number): Promise<Response> {
  await using server = createServer((_, response) => response.writeHead(status).end()).listen(0, "127.0.0.1");
  await once(server, "listening");
  return await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

/** What a call returned, or its error in the words of the contract. */
export function outcomeOf(call: Promise<unknown>): Promise<object> {
  return call.then((returns) => ({ returns }), told);
}

function told(error: unknown): object {
  const inCapitals = (outcome: string) => outcome.replace(/[A-Z]/g, "_$&").toUpperCase();
  if (error instanceof NotStored) return { error: "not_stored", outcome: inCapitals(error.outcome) };
  if (!(error instanceof NotRun)) return { error: "effect", text: error instanceof Error ? error.message : error };
  return {
    error: "not_run",
    outcome: inCapitals(error.outcome),
    retry_after_ms: error.retryAfterMs,
    message: error.message,
  };
}
