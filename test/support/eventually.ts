import { setTimeout as sleep } from "node:timers/promises";

/** Long enough for a busy machine, and shorter than a test's timeout, so that the check's own error is reported. */
const LIMIT_MS = 80_000;

/** Polls until `check` no longer throws, and returns its result. The longer it takes, the less often it polls. */
export async function eventually<T>(check: () => T | Promise<T>, limitMs = LIMIT_MS): Promise<T> {
  const start = performance.now();
  for (;;) {
    try {
      return await check();
    } catch (error) {
      const waitedMs = performance.now() - start;
      if (waitedMs > limitMs) throw error;
      await sleep(Math.min(10 + waitedMs / 20, 100));
    }
  }
}
