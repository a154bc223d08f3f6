import { appendFile, open, rename, stat } from "node:fs/promises";
import { uniqueId } from "../../base/random.ts";
import { runAfter } from "../../base/wait.ts";
import {
  formatHeader,
  formatObservation,
  type Observation,
  parseHeader,
} from "../../domain/observation/observation.ts";
import type { Logger } from "../../telemetry/logger.ts";

/** How long lines are collected before they are written, ms. */
const COLLECT_MS = 200;
/** Most text that waits for a slow disk, characters; what comes on top is left out. */
const WAITING_MAX = 8 * 1024 * 1024;
/** Only the user of the sidecar reads it: it says who paid how much, if only as digests. */
const FILE_MODE = 0o600;
/** Enough for the first line of a log, bytes. */
const HEADER_BYTES_MAX = 256;
const LINE_BREAK = 10;

interface LogOptions {
  readonly path: string;
  /** Before it gets longer than this the file is kept as `path.1`, and a new one begun, bytes. */
  readonly bytesMax: number;
  readonly logger: Logger;
}

/**
 * Appends observations to a file, and is never waited for. What cannot be written is left out, which the sidecar's log
 * says once until it works again. The file is opened for each write, so that it may be moved away or removed.
 */
export class ObservationLog {
  readonly #options: LogOptions;
  #waiting: string[] = [];
  #waitingLength = 0;
  /** Settles after all writes that were asked for. One follows the other. */
  #written: Promise<void>;
  #isClosed = false;
  #hasFailed = false;
  /** True once the end of the file is known to be that of a line of ours. */
  #isChecked = false;

  constructor(options: LogOptions) {
    this.#options = options;
    // What is wrong with the path is then said at the start, and not with the first request.
    this.#written = this.#write();
  }

  add(observation: Observation): void {
    if (this.#isClosed) return;
    const line = formatObservation(observation);
    if (this.#waitingLength + line.length > WAITING_MAX) {
      this.fail(new Error("the disk is too slow"));
      return;
    }
    this.#waiting.push(line);
    this.#waitingLength += line.length;
    if (this.#waiting.length === 1) runAfter(COLLECT_MS, () => this.#writeNext());
  }

  /** Writes what waits. What is added later is left out. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#writeNext();
    await this.#written;
  }

  #writeNext(): void {
    this.#written = this.#written.then(() => this.#write());
  }

  /** Never rejects. */
  async #write(): Promise<void> {
    const text = this.#waiting.join("");
    this.#waiting = [];
    this.#waitingLength = 0;
    const { path, logger } = this.#options;
    try {
      const before = await this.#textBefore(Buffer.byteLength(text));
      if (before + text !== "") await appendFile(path, before + text, { mode: FILE_MODE });
      this.#isChecked = true;
      if (this.#hasFailed) logger.info({ path }, "the observation log is writable again");
      this.#hasFailed = false;
    } catch (error) {
      this.#isChecked = false;
      this.fail(error);
    }
  }

  /** Says that something is left out, and why; once until the next write. */
  fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    const { path, logger } = this.#options;
    logger.warn({ path, err: error }, "cannot write the observation log; requests are still forwarded");
  }

  /** Makes room for so many bytes. Returns what has to stand before them: a first line, or the end of a cut one. */
  async #textBefore(bytes: number): Promise<string> {
    const { path, bytesMax } = this.#options;
    const size = await sizeOf(path);
    if (size === 0) return formatHeader(uniqueId());
    const isFull = size + bytes > bytesMax;
    if (this.#isChecked && !isFull) return "";
    const isWhole = await endsWithLine(path, size);
    if (!isFull) return isWhole ? "" : "\n";
    await rename(path, `${path}.1`);
    return formatHeader(uniqueId());
  }
}

async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return 0;
    throw error;
  }
}

/**
 * True if the last line of a log is whole; that of a sidecar that was killed may be cut.
 * @throws {Error} if a sidecar has not begun the file: nobody else's is appended to, or moved.
 */
async function endsWithLine(path: string, size: number): Promise<boolean> {
  const handle = await open(path, "r");
  try {
    const start = await handle.read(Buffer.alloc(HEADER_BYTES_MAX), 0, HEADER_BYTES_MAX, 0);
    const [first = ""] = start.buffer.toString("utf8", 0, start.bytesRead).split("\n");
    if (parseHeader(first) === undefined)
      throw new Error("the file is not an observation log: set ONCEWARD_HTTP_OBSERVATIONS to another path");
    const end = await handle.read(Buffer.alloc(1), 0, 1, size - 1);
    return end.buffer[0] === LINE_BREAK;
  } finally {
    await handle.close();
  }
}
