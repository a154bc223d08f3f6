import { OncewardError } from "../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { runAfter } from "../base/wait.ts";

/**
 * The memory for results in responses that are not yet read, bytes. It fits a busy sidecar in a container of 256 MiB.
 */
const BYTES_MAX = 32 * 1024 * 1024;
/** The share of the free memory that one gRPC stream may use. */
const STREAM_SHARE = 1 / 4;
/** Waiting calls are rejected if no caller has read a response for this long, ms. */
const PATIENCE_MS = 1000;
/** The retry delay of a rejected call, ms. */
const RETRY_AFTER_MS = 100;
/** The size estimate shrinks by one part in this many with each smaller result. */
const REMEMBERED = 256;

/** The memory that calls reserve for their responses: either all of it, or one gRPC stream's part. */
export interface AnswerRoom {
  /** Estimates the bytes of a response with this many results, from the largest recent result. */
  expect(results: number): number;
  /** Updates the estimate with the size of a result that was stored or returned, bytes. */
  learn(bytes: number): void;
  /**
   * Reserves memory for a call. Returns undefined if the call may start immediately, or else a promise to wait for.
   * Unless this method throws, call {@link leave} afterwards, even if the promise rejects.
   * @throws {OncewardError} OVERLOADED if callers do not read their responses. The promise can reject with it too.
   */
  enter(bytes: number): Promise<void> | undefined;
  leave(bytes: number): void;
  /** Counts a finished response until its caller has read it. */
  hold(bytes: number): void;
  /** Releases the bytes of a response that was read or discarded. */
  free(bytes: number): void;
}

interface InLine {
  readonly bytes: number;
  readonly start: () => void;
  readonly refuse: (why: OncewardError) => void;
}

/**
 * Limits the memory of results in responses. A result's size is known only once the store has returned it, so a call
 * reserves an estimate, and waits if that does not fit. A response keeps its memory until its caller has read it. If
 * unread responses fill the memory, calls are rejected.
 */
export class AnswerMemory implements AnswerRoom {
  /** Bytes of the finished responses that their callers have not read yet. */
  #untaken = 0;
  /** Bytes that running calls have reserved. */
  #expected = 0;
  /** The largest recent result, bytes. */
  #longest: number;
  readonly #line: InLine[] = [];
  #callOff: (() => void) | undefined;
  #stuck = false;

  /** @param resultMax The largest allowed result, bytes. It is the estimate until real results have been seen. */
  constructor(resultMax: number) {
    this.#longest = resultMax;
  }

  /** The most that one gRPC stream may use now, bytes. Streams that are not read always leave some for the next one. */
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
    // Running calls end within the store's timeout, but a caller may never read its response.
    if (this.#line.length > 0 && this.#expected === 0) this.#callOff ??= runAfter(PATIENCE_MS, () => this.#giveUp());
  }

  #giveUp(): void {
    this.#callOff = undefined;
    this.#stuck = true;
    for (const { bytes, refuse } of this.#line.splice(0)) {
      this.#expected += bytes; // `leave` subtracts it again
      refuse(overloaded());
    }
  }
}

/** One gRPC stream's part of the response memory. */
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

  /** Releases the responses that the caller will never read. */
  close(): void {
    this.free(this.#untaken);
  }
}

function overloaded(): OncewardError {
  const why = "unread responses have filled the response memory";
  return new OncewardError("OVERLOADED", why, { retryAfterMs: RETRY_AFTER_MS });
}
