/** What all long-running processes share: signals and errors at the start. */
import { isatty } from "node:tty";
import { EXIT_CODE } from "../base/exit-code.ts";
import { flushStderr } from "../base/stderr.ts";
import { onOneLine } from "../base/text.ts";
import { ConfigError, type Environment } from "../config/load.ts";
import { StoreOpenError } from "../store/port.ts";

/**
 * Resolves at the first SIGTERM or SIGINT. It keeps listening, because npm and a terminal send a signal twice, and the
 * second one must not interrupt the drain.
 */
export function waitForSignal(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => resolve());
  });
}

/**
 * Resolves at the first SIGWINCH, which the pod's `preStop` hook sends. A terminal sends it too, so it counts only in
 * a pod without one. SIGURG is unsuitable: Go's runtime raises it at any time, and launchers that are written in Go
 * forward it.
 */
export function waitForPreStop({ K8S_POD_NAME }: Environment): Promise<void> {
  return new Promise((resolve) => {
    if (K8S_POD_NAME !== undefined && ![0, 1, 2].some(isatty)) process.on("SIGWINCH", () => resolve());
  });
}

/** Two signals within this time count as one, ms, see {@link waitForSignal}. */
const SAME_SIGNAL_MS = 200;

/**
 * Returns a signal that is aborted by the next SIGTERM or SIGINT, which means that the sender will not wait. Call it at
 * the first one.
 */
export function signalledAgain(): AbortSignal {
  const hurry = new AbortController();
  const calledAt = performance.now();
  const onSignal = () => {
    if (performance.now() - calledAt > SAME_SIGNAL_MS) hurry.abort();
  };
  for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, onSignal);
  return hurry.signal;
}

/** Explains on stderr why a process cannot start, and returns its exit code. A signal ends the wait for the reader. */
export async function reportStartFailure(error: unknown): Promise<number> {
  const why = error instanceof Error ? error.message : String(error);
  const lines = error instanceof ConfigError ? error.problems : [`onceward cannot start: ${why}`];
  for (const line of lines) process.stderr.write(`${onOneLine(line)}\n`);
  await Promise.race([flushStderr(), waitForSignal()]);
  return error instanceof ConfigError || error instanceof StoreOpenError ? EXIT_CODE.config : EXIT_CODE.no;
}
