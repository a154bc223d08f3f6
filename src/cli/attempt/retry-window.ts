import type { Messages, RpcRequest } from "../../../clients/typescript/src/index.ts";
import { uniqueId } from "../../base/random.ts";

/** Whether the record's last change came after the retry window. Both timestamps are from the store's clock. */
export function isPastWindow(record: Messages["Record"] | undefined, windowMs = 0): boolean {
  return windowMs > 0 && Date.parse(record?.updatedAt ?? "") - Date.parse(record?.createdAt ?? "") > windowMs;
}

/**
 * A sidecar before 0.4.0 ignores the retry window and starts the attempt. The caller must then release the attempt and
 * send the Begin with the returned fields, which dead-letters the record. The attempt must not have been renewed.
 */
export function deadLetterFields(
  { retryWindowMs = 0 }: RpcRequest<"IdempotencyService/Begin">,
  { attempt, record }: Messages["BeginResponse"],
): { readonly attemptId: string; readonly maxAttempts: number } | undefined {
  if (attempt === undefined || attempt.number <= 1 || !isPastWindow(record, Number(retryWindowMs))) return undefined;
  return { attemptId: uniqueId(), maxAttempts: attempt.number - 1 };
}
