import type { Messages, RpcRequest } from "../../../clients/typescript/src/index.ts";
import { uniqueId } from "../../base/random.ts";

/**
 * A sidecar before 0.4.0 ignores the retry window and starts the attempt. The caller must then release the attempt and
 * send the Begin with the returned fields, which dead-letters the record. The attempt must not have been
 * renewed, because its start is read from `updatedAt`.
 */
export function pastRetryWindow(
  { retryWindowMs = 0 }: RpcRequest<"IdempotencyService/Begin">,
  { attempt, record }: Messages["BeginResponse"],
): { readonly attemptId: string; readonly maxAttempts: number } | undefined {
  if (Number(retryWindowMs) === 0 || attempt === undefined || attempt.number <= 1) return undefined;
  const ageMs = Date.parse(record?.updatedAt ?? "") - Date.parse(record?.createdAt ?? "");
  return ageMs > Number(retryWindowMs) ? { attemptId: uniqueId(), maxAttempts: attempt.number - 1 } : undefined;
}
