import { constants, openSync, write } from "node:fs";
import { Writable } from "node:stream";
import { ignoreStderrErrors } from "../../base/stderr.ts";
import { sleep } from "../../base/wait.ts";

/** The pause before a write to a blocked terminal is retried, ms. */
const TERMINAL_AGAIN_MS = 10;

/** Exits quietly when stdout's reader closes its end, as in `onceward list | head -1`. */
export function endWhenNobodyReads(): void {
  process.stdout.on("error", stopWhenNobodyReads);
}

function stopWhenNobodyReads(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE") throw error;
  process.exit();
}

/**
 * Returns stdout for a command that must continue even if stdout or stderr is closed. A failed write becomes an `error`
 * event of the stream. Writing never blocks this process.
 */
export function openStdout(): Writable {
  process.stdout.off("error", stopWhenNobodyReads);
  ignoreStderrErrors();
  return (process.stdout.isTTY && openTerminal()) || process.stdout;
}

/** Reopens the terminal without blocking, because Node's writes block after Ctrl-S. Undefined if that fails. */
function openTerminal(): Writable | undefined {
  try {
    const fd = openSync("/proc/self/fd/1", constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    return new Writable({ write: (chunk: Buffer, _encoding, done) => writeAll(fd, chunk, done) });
  } catch {
    return undefined;
  }
}

function writeAll(fd: number, bytes: Uint8Array, done: (error?: Error | null) => void): void {
  write(fd, bytes, (error, written) => {
    if (error?.code === "EAGAIN") void sleep(TERMINAL_AGAIN_MS).then(() => writeAll(fd, bytes, done));
    else if (error !== null || written === bytes.length) done(error);
    else writeAll(fd, bytes.subarray(written), done);
  });
}
