/**
 * Releases attempts whose effect never started. With the lapse policy `hold`, such an attempt would otherwise block its
 * key until an operator resolves it.
 */
import type { Address, BeginOptions } from "./arguments.ts";
import { backlogOf } from "./backlog.ts";
import { OncewardError, wasNeverSent } from "./errors.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import type { BeginOutcome } from "./outcomes.ts";
import { isTransient } from "./retry.ts";

/** Releases an attempt. If the sidecar does not respond, this rejects, and Release is retried in the background. */
export async function release(client: IdempotencyCalls, address: Address, token: bigint): Promise<void> {
  const send = (calls: IdempotencyCalls) => calls.release(address, { token });
  await send(client).catch((error: unknown) => {
    if (error instanceof OncewardError && isTransient(error))
      backlogOf(client)?.add({ address, bytes: 0, send }, error);
    throw error;
  });
}

/**
 * Cleans up after a Begin that failed but may have started an attempt. In the background, it repeats the Begin with
 * `resumeOnly` to get that attempt's token, and releases the attempt.
 */
export function abandon(client: IdempotencyCalls, address: Address, given: BeginOptions, error: unknown): void {
  if (!(error instanceof OncewardError) || !error.outcomeUnknown || wasNeverSent(error)) return;
  if (error.code === "RESOURCE_EXHAUSTED" && !isTransient(error)) return; // the request is too large
  const { signal: _, waitMs: __, timeoutMs: ___, ...options } = given;
  let token: bigint | undefined;
  const send = async (calls: IdempotencyCalls) => {
    token ??= ownToken(await calls.begin(address, { ...options, resumeOnly: true }));
    if (token !== undefined) await calls.release(address, { token });
  };
  const parts = Object.values<string | Uint8Array | undefined>(options.fingerprint ?? {});
  const bytes = parts.reduce((sum, part) => sum + (part?.length ?? 0), 0);
  backlogOf(client)?.add({ address, bytes, send }, error);
}

/** The token of the attempt that a Begin started, now or in an earlier try. */
export function ownToken(outcome: BeginOutcome): bigint | undefined {
  if (outcome.kind === "started") return outcome.attempt.token;
  return outcome.kind === "unresolved" && outcome.ownAttempt ? outcome.token : undefined;
}
