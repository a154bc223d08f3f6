import { OncewardError } from "../../clients/typescript/src/index.ts";
import { monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import { isRefusal } from "./failure.ts";

/** Pause before the second try, ms. It doubles after each try, up to the maximum. */
const PAUSE_MS_FIRST = 50;
const PAUSE_MS_MAX = 1000;

export interface RetryOptions {
  /** Longest time for all tries, ms. */
  readonly forMs: number;
  /** Longest time for one try, ms; by default `forMs`. */
  readonly tryMs?: number;
  /** After it is aborted there is no further try. */
  readonly signal?: AbortSignal;
  /** For Complete, whose effect has run: the token file may be fixed in time. */
  readonly retriesUnauthenticated?: boolean;
}

/**
 * Repeats one call, with the same arguments, until it is answered: the sidecar may be restarted meanwhile. Rejects with
 * the last error if the call is refused or the time is over.
 */
export async function callUntilAnswered<Answer>(
  send: (timeoutMs: number) => Promise<Answer>,
  { forMs, tryMs = forMs, signal, retriesUnauthenticated = false }: RetryOptions,
): Promise<Answer> {
  const end = monotonicMs() + forMs;
  for (let pauseMs = PAUSE_MS_FIRST; ; pauseMs = Math.min(PAUSE_MS_MAX, pauseMs * 2)) {
    try {
      return await send(Math.max(1, Math.min(tryMs, end - monotonicMs())));
    } catch (error) {
      if (!(error instanceof OncewardError)) throw error;
      if (isRefusal(error) && !(retriesUnauthenticated && error.code === "UNAUTHENTICATED")) throw error;
      const restMs = Math.max(pauseMs, error.retryAfterMs ?? 0);
      if (monotonicMs() + restMs >= end || (await sleep(restMs, signal)) === "aborted") throw error;
    }
  }
}
