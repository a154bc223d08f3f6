import type { Clock } from "../../../base/clock.ts";
import { OncewardError } from "../../../base/errors.ts";
import type { EpochMs } from "../../../base/units.ts";
import { runEvery, sleep } from "../../../base/wait.ts";
import type { Logger } from "../../../telemetry/logger.ts";
import { withDatabaseRemedy } from "../../disk.ts";
import type { OwnDirectory } from "../directory.ts";
import type { Database, Write } from "./database.ts";

/** Name of the embedded store's only shard. */
export const SHARD = "main";

/** First delay before the database is opened again after a failure, ms. Each further delay is twice as long. */
const REOPEN_DELAY_MS = 100;
/** Longest such delay, ms, so that space freed on a full disk is noticed soon. */
const REOPEN_DELAY_MS_MAX = 5000;
/** How often to check that the directory was not replaced while nothing is written, ms. */
const DIRECTORY_CHECK_MS = 1000;
/** Longest time that closing waits for a disk that does not answer, ms. Acknowledged writes are on disk already. */
const CLOSE_MS_MAX = 5000;

export interface ReopeningDatabaseDeps {
  readonly own: OwnDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Opens the database again after a failure. */
  readonly reopen: () => Promise<Database>;
}

interface Trouble {
  readonly reason: string;
  readonly since: EpochMs;
}

/**
 * The open database, which is opened again after a failure. After a failed write the end of the log is unknown, and
 * writing on could overwrite acknowledged data. The database is therefore closed, and opening it again reads what is
 * really on disk. A directory that was removed or replaced is not opened again, because it may belong to another
 * process.
 */
export class ReopeningDatabase {
  readonly #deps: ReopeningDatabaseDeps;
  readonly #closing = new AbortController();
  readonly #cancelTimer: () => void;
  #database: Database;
  #trouble: Trouble | undefined;
  /** True if the directory is no longer the one that was opened. */
  #isReplaced = false;
  #retryAfterMs = REOPEN_DELAY_MS;

  constructor(database: Database, deps: ReopeningDatabaseDeps) {
    this.#database = database;
    this.#deps = deps;
    this.#cancelTimer = runEvery(DIRECTORY_CHECK_MS, () => this.#checkReplaced());
  }

  /**
   * The open database.
   * @throws {OncewardError} STORE_UNAVAILABLE while it is not open.
   */
  database(): Database {
    if (this.#closing.signal.aborted) throw this.#unavailable("the store is closed");
    if (this.#trouble !== undefined) throw this.#unavailable(this.#trouble.reason).asNotStored();
    return this.#database;
  }

  /**
   * Writes like {@link Database.write}. Once the directory was removed or replaced, nothing is acknowledged any more.
   */
  async write(writes: readonly Write[]): Promise<void> {
    this.#checkReplaced();
    await this.database().write(writes);
  }

  /** Makes the error for callers: the store is unavailable, why, and what helps. */
  toError(cause: unknown): OncewardError {
    return cause instanceof OncewardError ? cause : this.#unavailable(this.#explain(cause), cause);
  }

  #explain(cause: unknown): string {
    return withDatabaseRemedy(cause, this.#deps.own.path);
  }

  #unavailable(reason: string, cause?: unknown): OncewardError {
    const details = { cause, shard: SHARD, retryAfterMs: this.#retryAfterMs };
    return new OncewardError("STORE_UNAVAILABLE", `the embedded store cannot serve: ${reason}`, details);
  }

  /** The reason why the database is not open; undefined while it is. */
  trouble(): Trouble | undefined {
    return this.#trouble;
  }

  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Handles a failed write: closes the database, and tries to open it until that works. */
  handleFailure(cause: unknown): void {
    if (this.closed || this.#checkReplaced() || this.#trouble !== undefined) return;
    this.#trouble = { reason: `a write failed: ${this.#explain(cause)}`, since: this.#deps.clock.now() };
    this.#deps.logger.error({ err: cause, directory: this.#deps.own.path }, "the embedded store cannot write");
    void this.#reopenUntilOpen();
  }

  async #reopenUntilOpen(): Promise<void> {
    const { own, logger, clock, reopen } = this.#deps;
    const { signal } = this.#closing;
    const since = this.#trouble?.since ?? clock.now();
    await this.#release();
    for (this.#retryAfterMs = REOPEN_DELAY_MS; (await sleep(this.#retryAfterMs, signal)) === "elapsed";) {
      if (this.#checkReplaced()) return;
      try {
        const database = await reopen();
        if (signal.aborted || this.#isReplaced) return await database.close();
        this.#database = database;
        this.#trouble = undefined;
        logger.warn({ directory: own.path, since }, "the embedded store has recovered");
        return;
      } catch (cause) {
        if (this.#isReplaced) return;
        this.#trouble = { reason: `cannot reopen the database: ${this.#explain(cause)}`, since };
        this.#retryAfterMs = Math.min(2 * this.#retryAfterMs, REOPEN_DELAY_MS_MAX);
      }
    }
  }

  /** Checks whether the directory was replaced. If so, it closes the database for good. */
  #checkReplaced(): boolean {
    const { own, clock, logger } = this.#deps;
    const replaced = this.#isReplaced || this.closed ? undefined : own.findReplaced();
    if (replaced === undefined) return this.#isReplaced;
    const remedy = `make sure that no other onceward uses ${own.path}, then restart this sidecar`;
    const reason =
      `${replaced} was removed or replaced while the store was open, ` + `so no new attempts can start: ${remedy}`;
    this.#isReplaced = true;
    this.#trouble = { reason, since: clock.now() };
    this.#retryAfterMs = REOPEN_DELAY_MS_MAX;
    logger.error({ directory: own.path }, reason);
    void this.#release(); // before LevelDB merges files, and deletes those of another process
    return true;
  }

  async #release(): Promise<void> {
    await this.#database.close().catch(() => {});
    this.#deps.own.noteClosed();
  }

  async close(): Promise<void> {
    const isWhole = !this.#checkReplaced() && this.#trouble === undefined;
    this.#cancelTimer();
    this.#closing.abort();
    const closed = new AbortController();
    void this.#flushAndClose(isWhole).then(() => closed.abort());
    await sleep(CLOSE_MS_MAX, closed.signal);
  }

  /** Flushes if the database works, and closes it. Errors are ignored, because the next start reads the log. */
  async #flushAndClose(whole: boolean): Promise<void> {
    if (whole) await this.#database.flush().catch(() => {});
    await this.#release();
    this.#deps.own.close();
  }
}
