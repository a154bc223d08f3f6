import { execFileSync } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A pipe between this process and a command that is about to start. */
export interface Pipe {
  /** The command's end, for the `stdio` option of `spawn`. */
  readonly theirs: number;
  /** Call it after `spawn`. Closes this process's copy of the command's end, and opens our end. */
  open(): Socket;
}

/**
 * Makes a pipe that the command reads from or writes to. Node's own "pipe" is a socket, through which a command cannot
 * open /dev/stdin or /dev/stdout. Returns undefined if `mkfifo` or a temporary directory is missing, and the caller
 * then uses Node's socket.
 */
export function makePipe(theyDo: "read" | "write"): Pipe | undefined {
  const ends = openEnds();
  if (ends === undefined) return undefined;
  const [theirs, fd] = theyDo === "read" ? [ends.read, ends.write] : [ends.write, ends.read];
  return {
    theirs,
    open() {
      closeSync(theirs);
      return new Socket({ fd, readable: theyDo === "write", writable: theyDo === "read" });
    },
  };
}

function openEnds(): { readonly read: number; readonly write: number } | undefined {
  let folder: string | undefined;
  try {
    folder = mkdtempSync(join(tmpdir(), "onceward-"));
    const path = join(folder, "pipe");
    execFileSync("mkfifo", [path], { stdio: "ignore" });
    // The reading end is opened first and without blocking, so that neither call waits for the other.
    const read = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    return { read, write: openSync(path, constants.O_WRONLY) };
  } catch {
    return undefined;
  } finally {
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
  }
}
