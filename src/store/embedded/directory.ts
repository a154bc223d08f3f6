import { closeSync, constants, existsSync, fstatSync, fsyncSync, mkdirSync, openSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { syncDirectory } from "../disk.ts";

/** Identifies a file while it is open. The numbers may need more than 53 bits. */
interface Identity {
  readonly dev: bigint;
  readonly ino: bigint;
}

/** Errors which mean that a file does not exist. After any other error that is unknown. */
const MISSING_CODES: ReadonlySet<unknown> = new Set(["ENOENT", "ENOTDIR", "ESTALE"]);

/** Creates a directory that only its owner can read, and its missing parents. All of them survive a power failure. */
export function makeDirectory(path: string): void {
  if (existsSync(path)) return;
  const parent = dirname(path);
  makeDirectory(parent); // not `recursive`, which reports ENOENT for every error
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (cause) {
    if (!existsSync(path)) throw cause; // otherwise another process has just created it
  }
  syncDirectory(parent);
}

/**
 * The directory that a store was opened in. LevelDB finds its files by their path. If another directory appears there,
 * LevelDB writes into it and deletes the files that it does not know.
 */
export class OwnDirectory {
  readonly path: string;
  /**
   * Keeps the directory open, so that no other one gets its number. Undefined on Windows, where a directory in use
   * cannot be removed.
   */
  #descriptor: number | undefined;
  readonly #directory: Identity | undefined;
  /**
   * Identity of the file that LevelDB locks while it has the database open. It is never opened here, because closing
   * any descriptor of a file releases all locks that the process has on it.
   */
  #lock: Identity | undefined;

  /** Opens the directory. It throws the file system's error if the path is no directory or cannot be read. */
  constructor(path: string) {
    this.path = path;
    if (process.platform === "win32") return;
    this.#descriptor = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY);
    this.#directory = fstatSync(this.#descriptor, { bigint: true });
  }

  /**
   * Must be called when LevelDB has opened the database, before anything is answered from it. LevelDB writes `CURRENT`
   * by renaming a file, only when it opens, and syncs the directory before that but not after. It syncs the names of
   * later files before a MANIFEST relies on them. Answers may rely on a new log earlier, so the file system has to keep
   * the name of a new file that was synced, as ext4, XFS and Btrfs do.
   */
  noteOpened(): void {
    if (this.#descriptor === undefined) return;
    fsyncSync(this.#descriptor);
    this.#lock = statSync(join(this.path, "LOCK"), { bigint: true });
  }

  /** Must be called when LevelDB has closed the database, because another process may then open it. */
  noteClosed(): void {
    this.#lock = undefined;
  }

  /**
   * The path that was removed or replaced since the store was opened; undefined if none was. It takes a few
   * microseconds.
   */
  findReplaced(): string | undefined {
    if (this.#directory !== undefined && isReplaced(this.path, this.#directory)) return this.path;
    const lock = join(this.path, "LOCK");
    return this.#lock !== undefined && isReplaced(lock, this.#lock) ? lock : undefined;
  }

  /** Closes the directory; safe to call twice. */
  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

function isReplaced(path: string, expected: Identity): boolean {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return dev !== expected.dev || ino !== expected.ino;
  } catch (cause) {
    return cause instanceof Error && "code" in cause && MISSING_CODES.has(cause.code);
  }
}
