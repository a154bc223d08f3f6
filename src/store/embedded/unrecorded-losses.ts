/**
 * A file with the losses that were found but are not in the database yet. LevelDB leaves no trace of a loss, and the
 * start that found it may fail, for example because the disk is full.
 */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type FencingToken, fencingToken } from "../../base/units.ts";
import { syncDirectory } from "../disk.ts";
import { StoreOpenError } from "../port.ts";

const FILE_NAME = "untold-losses";

/** A loss that was found before the database was opened. */
export interface FoundLoss {
  readonly what: string;
  /**
   * Writes acknowledged until this token are not lost; 0 if that is unknown. Undefined means the last token that is
   * left.
   */
  readonly after?: FencingToken | undefined;
}

/**
 * Reads the losses that earlier starts found.
 * @throws {StoreOpenError} if the file exists but cannot be read, because nothing else knows of them.
 */
export function readUnrecordedLosses(directory: string): readonly FoundLoss[] {
  const path = join(directory, FILE_NAME);
  if (!existsSync(path)) return [];
  try {
    const found = JSON.parse(readFileSync(path, "utf8")) as readonly Record<string, string>[];
    return found.map(({ what = "", after }) => ({
      what,
      after: after === undefined ? after : fencingToken(BigInt(after)),
    }));
  } catch (cause) {
    const remedy = "make it readable, or remove it to discard the data losses detected at earlier starts";
    throw new StoreOpenError(`${path} cannot be read: ${remedy}`, { cause });
  }
}

/**
 * Writes the losses. They are on disk when this returns, or the file is as it was before. It throws the file system's
 * errors.
 */
export function writeUnrecordedLosses(directory: string, losses: readonly FoundLoss[]): void {
  const text = JSON.stringify(losses.map(({ what, after }) => ({ what, after: after?.toString() })));
  const path = join(directory, FILE_NAME);
  writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
  renameSync(`${path}.new`, path);
  syncDirectory(directory);
}

/** Deletes the file. It must be called when the database has recorded the losses. */
export function deleteUnrecordedLosses(directory: string): void {
  rmSync(join(directory, FILE_NAME), { force: true });
}
