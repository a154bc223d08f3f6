/** Measures the results and checkpoints in messages, for the response budget. All other fields are small. */
import type { AnswerRoom } from "./answer-memory.ts";

interface Carrier {
  readonly result?: { readonly body?: unknown } | null;
  readonly checkpoint?: { readonly data?: unknown } | null;
}

/** The fields of any response that may contain results or checkpoints. */
interface Answer {
  readonly record?: Carrier | null;
  readonly attempt?: Carrier | null;
  readonly records?: readonly Carrier[];
  readonly items?: readonly { readonly response?: Answer | null }[];
}

/** The fields of any request that determine how large its response may be. */
interface Request {
  readonly address?: object | null;
  readonly waitMs?: unknown;
  readonly kind?: string;
  readonly result?: Carrier["result"];
  readonly items?: readonly Request[];
}

/** How many results to reserve memory for. A waiting call reserves nothing, because it may wait for a long time. */
export function resultsFor({ address, waitMs = "0", items }: Request): number {
  if (items !== undefined) return items.length;
  return address !== undefined && waitMs === "0" ? 1 : 0;
}

/** Reports the result sizes of a Complete or CompleteBatch to the budget. A missing result counts as 0 bytes. */
export function learnFrom({ kind, result, items }: Request, room: AnswerRoom): void {
  if (kind !== undefined) room.learn(lengthOf(result?.body));
  if (items !== undefined) for (const item of items) learnFrom(item, room);
}

/** Returns the bytes of the results and checkpoints in a response, and reports their sizes to the budget. */
export function bytesIn({ record, attempt, records, items }: Answer, room: AnswerRoom): number {
  let bytes = carriedBy(record, room) + carriedBy(attempt, room);
  if (records !== undefined) for (const one of records) bytes += carriedBy(one, room);
  if (items !== undefined) for (const { response } of items) if (response) bytes += bytesIn(response, room);
  return bytes;
}

function carriedBy(carrier: Carrier | null | undefined, room: AnswerRoom): number {
  if (carrier === null || carrier === undefined) return 0;
  const bytes = lengthOf(carrier.result?.body) + lengthOf(carrier.checkpoint?.data);
  if (bytes > 0) room.learn(bytes);
  return bytes;
}

function lengthOf(bytes: unknown): number {
  return bytes instanceof Uint8Array ? bytes.length : 0;
}
