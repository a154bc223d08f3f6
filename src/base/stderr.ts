import { within } from "./wait.ts";

/** Longest wait for a slow reader of stderr, ms. A parent that never reads its pipe must still see the process exit. */
const FLUSH_MS_MAX = 10_000;

const ignore = () => {};

/** Keeps a closed stderr from crashing the process, which would replace its exit code with 1. */
export function ignoreStderrErrors(): void {
  process.stderr.off("error", ignore).on("error", ignore);
}

/** Waits until stderr is written. Node queues what a full pipe rejects, and loses it at `process.exit` or a signal. */
export async function flushStderr(): Promise<void> {
  ignoreStderrErrors();
  await within(new Promise((resolve) => process.stderr.write("", resolve)), FLUSH_MS_MAX);
}
