/** Renews, completes or releases an attempt that this process holds. */
import { type Messages, OncewardError, type Renewal, type RpcRequest } from "../../../clients/typescript/src/index.ts";
import { callUntilAnswered, type RetryOptions } from "../call-until-answered.ts";
import type { CallSidecar } from "../sidecar.ts";

export interface HeldAttempt {
  readonly call: CallSidecar;
  readonly address: Messages["RecordAddress"];
  /**
   * "0" if the command runs without a record, as `fail_open` allows while the store is unavailable. There is then
   * nothing to renew, complete or release.
   */
  readonly fencingToken: string;
}

const NO_TOKEN = "0";

/** How long a Release is retried, ms. */
const RELEASE_RETRY_MS = 2000;

/** Why the lease is lost, by the outcome of Renew. */
const LOSS_REASONS = {
  FENCED: "another attempt took over, or an operator deleted the record",
  FINISHED: "another client finished the attempt",
  NOT_FOUND: "the record no longer exists",
} as const satisfies Partial<Record<Messages["RenewResponse"]["outcome"], string>>;

/** Renews the lease once, for a heartbeat. */
export async function renewAttempt(held: HeldAttempt, timeoutMs: number, signal: AbortSignal): Promise<Renewal> {
  const { call, address, fencingToken } = held;
  if (fencingToken === NO_TOKEN) return { kind: "renewed", validMs: Number.POSITIVE_INFINITY };
  const { outcome, leaseMs } = await call("IdempotencyService/Renew", { address, fencingToken }, { timeoutMs, signal });
  if (outcome === "RENEWED") return { kind: "renewed", validMs: Number(leaseMs) };
  const reasons: Readonly<Record<string, string>> = LOSS_REASONS;
  return { kind: "lost", why: reasons[outcome] ?? `the sidecar returned ${outcome}` };
}

/**
 * Reports how the command ended, and retries until the sidecar responds. Returns undefined if the command ran without a
 * record. Rejects with {@link OncewardError} if the call is invalid or the time in `retry` runs out.
 */
export async function completeAttempt(
  { call, address, fencingToken }: HeldAttempt,
  completion: Omit<RpcRequest<"IdempotencyService/Complete">, "address" | "fencingToken">,
  retry: RetryOptions,
): Promise<Messages["CompleteResponse"] | undefined> {
  if (fencingToken === NO_TOKEN) return undefined;
  const request = { ...completion, address, fencingToken };
  return await callUntilAnswered((timeoutMs) => call("IdempotencyService/Complete", request, { timeoutMs }), {
    ...retry,
    retriesUnauthenticated: true,
  });
}

/** The message for an attempt that ran nothing but could not be released. */
export const LEFT_BEHIND =
  "nothing was run, but an attempt may have been recorded: " +
  'if later calls return UNRESOLVED, note the token that "onceward find" shows, check the target, ' +
  'and pass that --token to "onceward resolve --retry"';

/** Releases an attempt that ran nothing, so that the next can start immediately. Returns false if the call fails. */
export async function releaseAttempt({ call, address, fencingToken }: HeldAttempt): Promise<boolean> {
  if (fencingToken === NO_TOKEN) return true;
  try {
    const request = { address, fencingToken };
    await callUntilAnswered((timeoutMs) => call("IdempotencyService/Release", request, { timeoutMs }), {
      forMs: RELEASE_RETRY_MS,
    });
    return true;
  } catch (error) {
    if (!(error instanceof OncewardError)) throw error;
    return false;
  }
}
