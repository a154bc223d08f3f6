/** Converts a command's exit status and output to a stored result, and back. */

import type { Messages } from "../../../clients/typescript/src/index.ts";
import { RESULT_BYTES_MAX } from "../../base/limits.ts";

const STATUS = "exit-status";
const SIZE = "output-bytes";

/**
 * Maximum bytes of output that are sent: one more than any sidecar stores. The sidecar then omits a longer output
 * entirely, so that no later caller mistakes its beginning for all of it.
 */
export const OUTPUT_BYTES_MAX = RESULT_BYTES_MAX + 1;

export interface CommandResult {
  readonly status: number;
  /** Undefined if the output was too long to store, or has expired. */
  readonly output: Uint8Array | undefined;
}

/** `kept` is the beginning of the command's output, and `size` the length of all of it, bytes. */
export function toResult(
  status: number,
  { kept, size }: { readonly kept: Buffer; readonly size: number },
): { readonly body: Buffer; readonly metadata: Readonly<Record<string, string>> } {
  const metadata = { [STATUS]: String(status), ...(size > kept.length && { [SIZE]: String(size) }) };
  return { body: kept, metadata };
}

/** A record that another client finished has no exit status, so its state decides between 0 and 1. */
export function fromRecord({ state, result, resultOmitted }: Messages["Record"]): CommandResult {
  const stored = result?.metadata[STATUS] ?? "";
  const status = /^\d{1,3}$/.test(stored) && Number(stored) <= 255 ? Number(stored) : Number(state !== "SUCCEEDED");
  const isCut = result?.metadata[SIZE] !== undefined;
  return { status, output: resultOmitted || isCut ? undefined : bytesOf(result) };
}

export function bytesOf(result: Messages["Result"] | undefined): Uint8Array {
  const { body = "", bodyBase64 } = result ?? {};
  return bodyBase64 === undefined ? Buffer.from(body) : Buffer.from(bodyBase64, "base64");
}
