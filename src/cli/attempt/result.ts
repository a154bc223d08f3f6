/** How a command ended, as it is kept in a record and replayed. */

import type { Messages } from "../../../clients/typescript/src/index.ts";
import { RESULT_BYTES_MAX } from "../../base/limits.ts";

const STATUS = "exit-status";
const SIZE = "output-bytes";

/**
 * Most bytes of an output that are sent: one more than any sidecar keeps. The sidecar then leaves a longer output out
 * as a whole, and no later caller takes its beginning for all of it.
 */
export const OUTPUT_BYTES_MAX = RESULT_BYTES_MAX + 1;

export interface CommandResult {
  readonly status: number;
  /** Undefined = it was too long to keep, or its retention is over. */
  readonly output: Uint8Array | undefined;
}

/** `output` is the beginning of what the command printed, and `size` the length of all of it, bytes. */
export function toResult(
  status: number,
  { kept, size }: { readonly kept: Buffer; readonly size: number },
): { readonly body: Buffer; readonly metadata: Readonly<Record<string, string>> } {
  const metadata = { [STATUS]: String(status), ...(size > kept.length && { [SIZE]: String(size) }) };
  return { body: kept, metadata };
}

/** Others than `onceward run` may have finished the record: then only its state says how. */
export function fromRecord({ state, result, resultOmitted }: Messages["Record"]): CommandResult {
  const told = result?.metadata[STATUS] ?? "";
  const status = /^\d{1,3}$/.test(told) && Number(told) <= 255 ? Number(told) : Number(state !== "SUCCEEDED");
  const isCut = result?.metadata[SIZE] !== undefined;
  return { status, output: resultOmitted || isCut ? undefined : bytesOf(result) };
}

export function bytesOf(result: Messages["Result"] | undefined): Uint8Array {
  const { body = "", bodyBase64 } = result ?? {};
  return bodyBase64 === undefined ? Buffer.from(body) : Buffer.from(bodyBase64, "base64");
}
