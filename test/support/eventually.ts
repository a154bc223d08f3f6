import { setTimeout as sleep } from "node:timers/promises";

/** Long enough for a busy machine, and shorter than a test's timeout, so that the check's own error is reported. */
const TIMEOUT_MS = 80_000;

/** The times are in ms, as for `expect.poll`. */
interface Polling {
  readonly timeout?: number;
  /** By default, the longer the wait takes, the less often it polls. */
  readonly interval?: number;
  /** Names the condition in the error. By default, it is the check's own error, or has the check's source. */
  readonly what?: string;
}

/** Polls until `check` neither throws nor returns `false`, and returns its result. */
export async function eventually<T>(
  check: () => T | false | Promise<T | false>,
  { timeout = TIMEOUT_MS, interval, what }: Polling = {},
): Promise<T> {
  const start = performance.now();
  for (;;) {
    let cause: unknown;
    try {
      const result = await check();
      if (result !== false) return result;
    } catch (error) {
      cause = error;
    }
    const waitedMs = performance.now() - start;
    if (waitedMs > timeout) {
      if (what === undefined && cause !== undefined) throw cause;
      throw new Error(`timed out waiting for ${what ?? check}`, { cause });
    }
    await sleep(interval ?? Math.min(5 + waitedMs / 20, 100));
  }
}
