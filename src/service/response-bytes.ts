/** Measures the results and checkpoints in messages, to limit the memory of responses. All other fields are small. */
import type { ResponseBudget } from "./response-memory.ts";

interface Content {
  readonly result?: { readonly body?: unknown } | null;
  readonly checkpoint?: { readonly data?: unknown } | null;
}

/** The fields of any response that may contain results or checkpoints. */
interface Response {
  readonly record?: Content | null;
  readonly attempt?: Content | null;
  readonly records?: readonly Content[];
  readonly items?: readonly { readonly response?: Response | null }[];
}

/** The fields of any request that determine how large its response may be. */
interface Request {
  readonly address?: object | null;
  readonly waitMs?: unknown;
  readonly kind?: string;
  readonly result?: Content["result"];
  readonly items?: readonly Request[];
}

/** How many results to reserve memory for. A waiting call reserves nothing, because it may wait for a long time. */
export function resultsFor({ address, waitMs = "0", items }: Request): number {
  if (items !== undefined) return items.length;
  return address !== undefined && waitMs === "0" ? 1 : 0;
}

/**
 * Reports the result sizes of a Complete or CompleteBatch to the budget, which estimates future responses from them. A
 * missing result counts as 0 bytes.
 */
export function observeResultSizes({ kind, result, items }: Request, budget: ResponseBudget): void {
  if (kind !== undefined) budget.observe(lengthOf(result?.body));
  if (items !== undefined) for (const item of items) observeResultSizes(item, budget);
}

/** Returns the bytes of the results and checkpoints in a response, and reports their sizes to the budget. */
export function bytesIn({ record, attempt, records, items }: Response, budget: ResponseBudget): number {
  let bytes = contentBytes(record, budget) + contentBytes(attempt, budget);
  if (records !== undefined) for (const one of records) bytes += contentBytes(one, budget);
  if (items !== undefined) for (const { response } of items) if (response) bytes += bytesIn(response, budget);
  return bytes;
}

function contentBytes(content: Content | null | undefined, budget: ResponseBudget): number {
  if (content === null || content === undefined) return 0;
  const bytes = lengthOf(content.result?.body) + lengthOf(content.checkpoint?.data);
  if (bytes > 0) budget.observe(bytes);
  return bytes;
}

function lengthOf(bytes: unknown): number {
  return bytes instanceof Uint8Array ? bytes.length : 0;
}
