/** File system calls and errors, for the embedded store and for backups. */

import { closeSync, fsyncSync, openSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";

const MIB = 1024 * 1024;
const OTHER_DIRECTORY = "or set ONCEWARD_STORE to another directory";
/** A table of short entries is larger than their log, because it adds sequence numbers, an index and a filter. */
const TABLE_BYTES_PER_LOG_BYTE = 1.25;

/** The message of the innermost cause, which is the most specific. It may name files, but never keys. */
function rootCauseMessage(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  return cause.cause instanceof Error ? rootCauseMessage(cause.cause) : cause.message;
}

/**
 * Turns an error of Node or LevelDB into a message that explains why a directory cannot be used and how to fix that.
 * `orElse` is a second remedy, which ends the message.
 */
export function withRemedy(cause: unknown, orElse = OTHER_DIRECTORY): string {
  const message = rootCauseMessage(cause);
  if (/EROFS|read-only file system/i.test(message)) {
    return `the file system is read-only: mount a volume there, ${orElse}`;
  }
  if (isDiskFull(cause)) return `the disk is full: free some space, ${orElse}`;
  if (/EACCES|EPERM|permission denied|not permitted/i.test(message)) {
    return `permission denied: make the directory writable, ${orElse}`;
  }
  if (/ENOTDIR|EEXIST/.test(message)) return `part of the path is a file (ENOTDIR): remove it, ${orElse}`;
  const code = /^(E[A-Z]{3,}):/.exec(message)?.[1];
  return code === undefined ? message : `system error (${code}): check the disk, ${orElse}`;
}

/**
 * Like {@link withRemedy}, for the LevelDB in `directory`. To open, LevelDB writes its logs into tables before it
 * deletes them, so a full disk needs that much space again.
 */
export function withDatabaseRemedy(cause: unknown, directory: string): string {
  if (!isDiskFull(cause)) return withRemedy(cause);
  const neededMib = 1 + Math.ceil((TABLE_BYTES_PER_LOG_BYTE * logBytes(directory)) / MIB);
  return `the disk is full: free at least ${neededMib} MiB, ${OTHER_DIRECTORY}`;
}

function isDiskFull(cause: unknown): boolean {
  return /ENOSPC|EDQUOT|no space left|quota exceeded/i.test(rootCauseMessage(cause));
}

function logBytes(directory: string): number {
  try {
    const logs = readdirSync(directory).filter((name) => name.endsWith(".log"));
    return logs.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
  } catch {
    return 0; // the message about the full disk matters more than this error
  }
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
