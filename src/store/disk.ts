/** File system calls and errors, for the embedded store and for backups. */

import { closeSync, fsyncSync, openSync } from "node:fs";

/** The message of the innermost cause, which is the most specific. It may name files, but never keys. */
function rootCauseMessage(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  return cause.cause instanceof Error ? rootCauseMessage(cause.cause) : cause.message;
}

/**
 * Turns an error of Node or LevelDB into a message that explains why a directory cannot be used and how to fix that.
 * `orElse` is a second remedy, which ends the message.
 */
export function withRemedy(cause: unknown, orElse = "or set ONCEWARD_STORE to another directory"): string {
  const message = rootCauseMessage(cause);
  if (/EROFS|read-only file system/i.test(message)) {
    return `the file system is read-only: mount a volume there, ${orElse}`;
  }
  if (/ENOSPC|EDQUOT|no space left|quota exceeded/i.test(message))
    return `the disk is full: free some space, ${orElse}`;
  if (/EACCES|EPERM|permission denied|not permitted/i.test(message)) {
    return `permission denied: make the directory writable, ${orElse}`;
  }
  if (/ENOTDIR|EEXIST/.test(message)) return `part of the path is a file (ENOTDIR): remove it, ${orElse}`;
  const code = /^(E[A-Z]{3,}):/.exec(message)?.[1];
  return code === undefined ? message : `system error (${code}): check the disk, ${orElse}`;
}

/** True if the operating system gave this error code as the reason. */
export function hasCode(cause: unknown, code: string): boolean {
  return cause instanceof Error && "code" in cause && cause.code === code;
}

/** Syncs a directory's entries to disk. */
export function syncDirectory(path: string): void {
  if (process.platform === "win32") return; // Windows cannot open a directory, and needs no sync
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
