import { monotonicMs } from "../base/clock.ts";

/** Work that ends sooner shows no progress, ms. */
const QUIET_MS = 1000;
const TERMINAL_EVERY_MS = 200;
/** In a file or pipe each update is a line of its own. It ends with " ...", unlike a warning or an error. */
const LOG_EVERY_MS = 5000;
const CLEAR_LINE = "\r\u001b[K";

export interface ProgressLine {
  /** Shows the text if an update is due. */
  show(text: () => string): void;
  /** Removes the line from the terminal. Call it before printing anything else. */
  clear(): void;
}

interface Output {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

/** Reports the progress of long work on stderr. */
export function openProgressLine(output: Output = process.stderr, now: () => number = monotonicMs): ProgressLine {
  let dueAt = now() + QUIET_MS;
  let isShown = false;
  return {
    show(text) {
      if (now() < dueAt) return;
      isShown = output.isTTY === true;
      dueAt = now() + (isShown ? TERMINAL_EVERY_MS : LOG_EVERY_MS);
      output.write(isShown ? `${CLEAR_LINE}onceward: ${text()}` : `onceward: ${text()} ...\n`);
    },
    clear() {
      if (isShown) output.write(CLEAR_LINE);
      isShown = false;
    },
  };
}
