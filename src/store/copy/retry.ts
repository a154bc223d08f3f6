/** Retries a copy after a server was lost. */

import { monotonicMs } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import { sleep } from "../../base/wait.ts";
import { withRemedy } from "../disk.ts";
import { CopyError, CopyInterrupted } from "./port.ts";

/** An interrupted copy is retried for this long, which outlasts a failover, ms. */
const RETRY_FOR_MS = 60_000;

const RETRY_AFTER_MS = 500;

/**
 * Runs `attempt` again with new connections after a server was lost. Until it first calls `onProgress`, nothing is
 * retried, so that a wrong address fails at once.
 */
export async function withRetries<Result>(
  attempt: (onProgress: () => void) => Promise<Result>,
  onRetry: (reason: string) => void,
): Promise<Result> {
  let hasConnected = false;
  let progressAt = 0;
  let giveUpAt = 0;
  const onProgress = () => {
    hasConnected = true;
    progressAt = monotonicMs();
  };
  for (let reported = ""; ; await sleep(RETRY_AFTER_MS)) {
    const startedAt = monotonicMs();
    try {
      return await attempt(onProgress);
    } catch (error) {
      if (!(error instanceof CopyInterrupted) || !hasConnected) throw diskFailure(error) ?? error;
      // An attempt that worked for a long time was stopped by a new failure.
      if (giveUpAt === 0 || progressAt - startedAt > RETRY_FOR_MS) giveUpAt = monotonicMs() + RETRY_FOR_MS;
      if (monotonicMs() > giveUpAt) throw error;
      if (error.message !== reported) onRetry(error.message);
      reported = error.message;
    }
  }
}

/** Explains an error of LevelDB or the file system; undefined for any other. */
function diskFailure(cause: unknown): CopyError | undefined {
  if (cause instanceof OncewardError && cause.code === "STORE_UNAVAILABLE")
    return new CopyError(cause.message, { cause });
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
  if (!/^(LEVEL_|E[A-Z]+$)/.test(code)) return undefined;
  return new CopyError(`cannot read or write the embedded store: ${withRemedy(cause, "or use another directory")}`, {
    cause,
  });
}
