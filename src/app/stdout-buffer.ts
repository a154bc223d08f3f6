import { writeSync } from "node:fs";
import { monotonicMs } from "../base/clock.ts";
import { runAfter } from "../base/wait.ts";

const STDOUT = 1;
/** Most lines that are kept for a slow reader. Further lines are lost. */
const LINES_MAX = 1000;
/** The pause before a write to a full pipe is retried, ms. */
const RETRY_MS = 10;
/** Longest wait for a slow reader at exit, ms. It is short because it counts towards a pod's grace period. */
const EXIT_MS_MAX = 1000;

/** Buffered lines for stdout. */
export interface StdoutBuffer {
  /** Writes a line. It never throws, because a line that nobody reads must not end a call or the process. */
  write(line: string): void;
  /** Writes `first` before all other lines, and then those that were held back. */
  begin(first?: string): void;
}

/**
 * Holds back lines for stdout until `begin` is called, because programs wait for the first line. After that each line
 * is written synchronously, because the last one before a crash matters most. If the pipe is full, the write is
 * retried, also when the process exits.
 */
export function openStdoutBuffer(out: (bytes: Buffer) => number = (bytes) => writeSync(STDOUT, bytes)): StdoutBuffer {
  const lines: Buffer[] = [];
  let hasBegun = false;
  let cancelRetry: (() => void) | undefined;
  /** Returns whether lines wait for a full pipe. */
  const flush = (): boolean => {
    try {
      for (let line = lines[0]; line !== undefined; line = lines[0]) {
        const rest = line.subarray(out(line));
        if (rest.length > 0) lines[0] = rest;
        else lines.shift();
      }
      return false;
    } catch (error) {
      const isFull = error instanceof Error && "code" in error && error.code === "EAGAIN";
      cancelRetry?.();
      if (isFull) cancelRetry = runAfter(RETRY_MS, flush);
      return isFull;
    }
  };
  process.once("exit", () => {
    // Timers no longer run here.
    const deadline = monotonicMs() + EXIT_MS_MAX;
    const pause = new Int32Array(new SharedArrayBuffer(4));
    while (flush() && monotonicMs() < deadline) Atomics.wait(pause, 0, 0, RETRY_MS);
  });
  return {
    write(line) {
      if (lines.length < LINES_MAX) lines.push(Buffer.from(line));
      if (hasBegun) flush();
    },
    begin(first) {
      if (first !== undefined) lines.unshift(Buffer.from(first));
      hasBegun = true;
      flush();
    },
  };
}
