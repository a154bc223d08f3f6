import type { Readable, Writable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";

/** Maximum bytes to read after a command has exited: a pipe's capacity. A background process may keep writing to it. */
const REST_BYTES_MAX = 1024 * 1024;
/** The initial size of the buffer for the kept output, bytes. It doubles as it fills. */
const KEPT_BYTES_FIRST = 4096;

/** Errors that mean that the reader has closed its end, which is not a failure. */
const READER_GONE = ["EPIPE", "EIO", "ECONNRESET"];

/**
 * Forwards a command's stdout at its reader's pace, and keeps the beginning. If the reader closes its end, the command
 * does not notice: it runs to its end, and all of its output is read.
 */
export class OutputRelay {
  readonly #to: Writable;
  readonly #keptMax: number;
  #from: Readable | undefined;
  #kept = Buffer.alloc(KEPT_BYTES_FIRST);
  #size = 0;
  #open = true;
  #writeError: string | undefined;

  constructor(to: Writable, { keptBytesMax = 0 } = {}) {
    this.#to = to;
    this.#keptMax = keptBytesMax;
    to.on("drain", () => this.#from?.resume());
    to.on("error", (error: NodeJS.ErrnoException) => {
      this.#open = false;
      if (!READER_GONE.includes(error.code ?? "")) this.#writeError ??= error.message;
      this.#from?.resume();
    });
  }

  /** The number of bytes that the command has written. */
  get size(): number {
    return this.#size;
  }

  /** The beginning of the output, up to `keptBytesMax`. */
  get kept(): Buffer {
    return this.#kept.subarray(0, Math.min(this.#size, this.#keptMax));
  }

  /** The error that stopped the forwarding; undefined if there was none, or if the reader closed its end. */
  get writeError(): string | undefined {
    return this.#writeError;
  }

  readonly read = (from: Readable): void => {
    this.#from = from;
    // A read error ends the output, and what was read so far is kept. The command's exit status decides the outcome.
    from.on("error", () => {});
    from.on("data", (chunk: Buffer) => {
      this.#keep(chunk);
      if (!this.write(chunk)) from.pause();
    });
  };

  /** Writes bytes to the reader. Returns false if the writer should pause, like `Writable.write`. */
  write(bytes: Uint8Array): boolean {
    return !this.#open || this.#to.write(bytes);
  }

  /** Reads what an exited command left in its pipe, without waiting for our own reader. */
  async finish(): Promise<void> {
    const from = this.#from;
    // A write to a file reports its error in the next turn of the event loop.
    if (from === undefined) return void (await nextTurn());
    const end = this.#size + REST_BYTES_MAX;
    let before: number;
    do {
      before = this.#size;
      from.resume();
      // Data in the pipe arrives within one full turn of the event loop. The current turn may be partly over.
      await nextTurn();
      await nextTurn();
    } while (!from.readableEnded && this.#size > before && this.#size < end);
    from.destroy();
  }

  #keep(chunk: Buffer): void {
    const wanted = Math.min(this.#size + chunk.length, this.#keptMax);
    if (wanted > this.#kept.length) {
      const larger = Buffer.alloc(Math.min(this.#keptMax, Math.max(wanted, this.#kept.length * 2)));
      this.#kept.copy(larger);
      this.#kept = larger;
    }
    if (this.#size < this.#keptMax) chunk.copy(this.#kept, this.#size);
    this.#size += chunk.length;
  }
}
