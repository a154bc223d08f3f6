import { OncewardError } from "../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { runAfter } from "../base/wait.ts";

/** Most that results take on their way to callers, bytes: a container of 256 MiB has them and a busy sidecar. */
const BYTES_MAX = 32 * 1024 * 1024;
/** What one stream may take of what is left. */
const STREAM_SHARE = 1 / 4;
/** How long calls wait for room while nobody takes an answer, ms. */
const PATIENCE_MS = 1000;
/** How long a call that was turned away should wait, ms. */
const RETRY_AFTER_MS = 100;
/** Results after which a longer one before them is half forgotten. */
const REMEMBERED = 256;

/** Where calls have to find room for what their answers bring. */
export interface AnswerRoom {
  /** What an answer with so many results will take if they are like the longest of late, bytes. */
  expect(results: number): number;
  /** A result of so many bytes has passed, in or out. */
  learn(bytes: number): void;
  /**
   * Lets a call begin that is expected to take so much; undefined = at once. Unless this throws, {@link leave} has to
   * follow, whatever becomes of the promise.
   * @throws {OncewardError} OVERLOADED, as does the promise, when nobody takes answers.
   */
  enter(bytes: number): Promise<void> | undefined;
  leave(bytes: number): void;
  /** An answer has been made, with so much in it. */
  hold(bytes: number): void;
  /** So much has been taken, or will never be. */
  free(bytes: number): void;
}

interface InLine {
  readonly bytes: number;
  readonly start: () => void;
  readonly refuse: (why: OncewardError) => void;
}

/**
 * The memory of results that are on their way to callers. How long a result is shows only when the store has answered.
 * So as many calls run at once as have room if their results are like those before, and others wait for their turn.
 * Answers that nobody takes keep their room: when nothing is left, calls are turned away.
 */
export class AnswerMemory implements AnswerRoom {
  /** Bytes of the answers that are made and that their callers have not taken yet. */
  #untaken = 0;
  /** Bytes that the answers of running calls will probably take. */
  #expected = 0;
  /** The longest result of late, bytes. */
  #longest: number;
  readonly #line: InLine[] = [];
  #callOff: (() => void) | undefined;
  #stuck = false;

  /** @param resultMax Longest result there may be, bytes; until others have passed, all are expected to be as long. */
  constructor(resultMax: number) {
    this.#longest = resultMax;
  }

  /** Most that one stream may take now, bytes. However many are not read from, something is left for the next. */
  get streamMax(): number {
    return (BYTES_MAX - this.#untaken) * STREAM_SHARE;
  }

  expect(results: number): number {
    return Math.min(results * Math.ceil(this.#longest), MESSAGE_BYTES_MAX);
  }

  learn(bytes: number): void {
    this.#longest = Math.max(bytes, this.#longest * (1 - 1 / REMEMBERED));
  }

  enter(bytes: number): Promise<void> | undefined {
    if (this.#line.length === 0 && this.#fits(bytes)) {
      this.#expected += bytes;
      return undefined;
    }
    if (this.#stuck) throw overloaded();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#line.push({ bytes, start: resolve, refuse: reject });
    this.#moveOn();
    return promise;
  }

  leave(bytes: number): void {
    this.#expected -= bytes;
    this.#moveOn();
  }

  hold(bytes: number): void {
    this.#untaken += bytes;
  }

  free(bytes: number): void {
    if (bytes === 0) return;
    this.#untaken -= bytes;
    this.#stuck = false;
    this.#callOff?.();
    this.#callOff = undefined;
    this.#moveOn();
  }

  #fits(bytes: number): boolean {
    return this.#untaken + this.#expected + bytes <= BYTES_MAX;
  }

  #moveOn(): void {
    for (let next = this.#line[0]; next !== undefined && this.#fits(next.bytes); next = this.#line[0]) {
      this.#line.shift();
      this.#expected += next.bytes;
      next.start();
    }
    // Calls that run end within the store's time limit. Nobody has to take an answer.
    if (this.#line.length > 0 && this.#expected === 0) this.#callOff ??= runAfter(PATIENCE_MS, () => this.#giveUp());
  }

  #giveUp(): void {
    this.#callOff = undefined;
    this.#stuck = true;
    for (const { bytes, refuse } of this.#line.splice(0)) {
      this.#expected += bytes; // until it leaves
      refuse(overloaded());
    }
  }
}

/** The room of one stream, within that of all. */
export class StreamRoom implements AnswerRoom {
  readonly #all: AnswerMemory;
  #expected = 0;
  #untaken = 0;

  constructor(all: AnswerMemory) {
    this.#all = all;
  }

  /** True if no more calls should be read from the stream. A stream that uses no memory is never full. */
  get full(): boolean {
    const taken = this.#expected + this.#untaken;
    return taken > 0 && taken >= this.#all.streamMax;
  }

  expect(results: number): number {
    return this.#all.expect(results);
  }

  learn(bytes: number): void {
    this.#all.learn(bytes);
  }

  enter(bytes: number): Promise<void> | undefined {
    const turn = this.#all.enter(bytes);
    this.#expected += bytes;
    return turn;
  }

  leave(bytes: number): void {
    this.#expected -= bytes;
    this.#all.leave(bytes);
  }

  hold(bytes: number): void {
    this.#untaken += bytes;
    this.#all.hold(bytes);
  }

  free(bytes: number): void {
    const held = Math.min(bytes, this.#untaken); // the stream may have been closed meanwhile
    this.#untaken -= held;
    this.#all.free(held);
  }

  /** Nobody will take anything any more. */
  close(): void {
    this.free(this.#untaken);
  }
}

function overloaded(): OncewardError {
  const why = "unread responses have filled the response memory";
  return new OncewardError("OVERLOADED", why, { retryAfterMs: RETRY_AFTER_MS });
}
