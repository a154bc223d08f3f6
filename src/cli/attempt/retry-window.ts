import type { Messages, RpcRequest } from "../../../clients/typescript/src/index.ts";
import { uniqueId } from "../../base/random.ts";

/**
 * A sidecar before 0.4.0 ignores the retry window and starts the attempt. If that has happened, the caller must release
 * the attempt and send the Begin with the returned fields, which dead-letters the record. Both timestamps are the store's.
 */
export function pastRetryWindow(
  { retryWindowMs = 0 }: RpcRequest<"IdempotencyService/Begin">,
  { attempt, record }: Messages["BeginResponse"],
): { readonly attemptId: string; readonly maxAttempts: number } | undefined {
  if (Number(retryWindowMs) === 0 || attempt === undefined || attempt.number <= 1) return undefined;
  // A renewal moves `updatedAt` of an attempt that is then resumed, so that field serves only if the start is not given.
  const ageMs = Date.parse(record?.startedAt ?? record?.updatedAt ?? "") - Date.parse(record?.createdAt ?? "");
  return ageMs > Number(retryWindowMs) ? { attemptId: uniqueId(), maxAttempts: attempt.number - 1 } : undefined;
}
