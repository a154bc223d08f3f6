import { statusOfSignal } from "./child.ts";

/** The signals that request termination. SIGHUP is included so that closing the terminal ends the command too. */
const ENDING = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const;

/** Calls `listener` for these signals, which then do not end this process. Returns a function that stops this. */
export function onSignals(listener: (name: NodeJS.Signals) => void): () => void {
  for (const name of ENDING) process.on(name, listener);
  return () => {
    for (const name of ENDING) process.off(name, listener);
  };
}

/** Watches for a termination signal until `close` is called. */
export class Interruption {
  readonly #controller = new AbortController();
  readonly #off: () => void;
  #by: NodeJS.Signals | undefined;

  constructor() {
    this.#off = onSignals((name) => {
      this.#by ??= name;
      this.#controller.abort();
    });
  }

  /** Aborted when the first signal comes. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** The signal that came first. */
  get by(): NodeJS.Signals | undefined {
    return this.#by;
  }

  close(): void {
    this.#off();
  }
}

/**
 * Makes this process end as if by the signal, and returns the exit status. SIGINT is raised again on exit, because a
 * shell leaves its loop on Ctrl-C only if the signal ended the program.
 */
export function endAs(name: NodeJS.Signals): number {
  if (name === "SIGINT") process.once("exit", () => void process.kill(process.pid, name));
  return statusOfSignal(name);
}
