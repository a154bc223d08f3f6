import type { IncomingMessage, ServerResponse } from "node:http";
import { runAfter } from "../../base/wait.ts";
import { contain } from "../http/contain.ts";
import { inPairs, type RawHeaders } from "../http/headers.ts";
import { endWith, flushHead, writeAnswerHead } from "../http/pass-on.ts";

/**
 * How long the headers wait for the first byte of the body, ms. Many servers write the two separately, and until the
 * headers are sent, a failure can still be reported as a 502.
 */
const HEAD_WAIT_MS = 20;

/** The service's answer once it has ended, or broken off. */
export interface RelayedAnswer {
  readonly status: number;
  readonly headers: RawHeaders;
  /** Undefined = longer than is kept. */
  readonly body: Buffer | undefined;
  /** Bytes of the body, kept or not. */
  readonly length: number;
  readonly complete: boolean;
}

interface RelayOptions {
  /** The headers to send and to keep. */
  readonly headers: RawHeaders;
  /** Longest body that is kept, bytes. */
  readonly keepMax: number;
  /** Sends nothing before `finish`, unless the body exceeds `keepMax`. */
  readonly isBuffered: boolean;
}

/**
 * Passes an answer on to the caller while it comes, all but its end, and keeps it. Where the caller has gone, the
 * answer is read to its end all the same.
 */
export class AnswerRelay {
  readonly #answer: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #headers: RawHeaders;
  readonly #keepMax: number;
  readonly #isBuffered: boolean;
  /** Length that the service announced; undefined = the answer ends when it ends. */
  readonly #announced: number | undefined;
  #kept: Buffer[] | undefined = [];
  #unsent: Buffer[] = [];
  #length = 0;
  #isSendingSoon = false;
  #hasEnded = false;

  constructor(answer: IncomingMessage, response: ServerResponse, { headers, keepMax, isBuffered }: RelayOptions) {
    this.#answer = answer;
    this.#response = response;
    this.#headers = headers;
    this.#isBuffered = isBuffered;
    this.#keepMax = keepMax;
    const length = answer.headers["content-length"];
    this.#announced = length === undefined ? undefined : Number(length);
  }

  /** Reads the answer to its end. */
  read(): Promise<RelayedAnswer> {
    return new Promise((resolve) => {
      const end = () => {
        this.#hasEnded = true;
        const { statusCode: status = 502, complete } = this.#answer;
        const body = this.#kept && (this.#kept.length === 1 ? this.#kept[0] : Buffer.concat(this.#kept));
        resolve({ status, headers: this.#headers, body, length: this.#length, complete });
      };
      if (!this.#answer.complete && !this.#isBuffered)
        runAfter(
          HEAD_WAIT_MS,
          contain(this.#response, () => this.#sendHead()),
        );
      this.#answer.on(
        "data",
        contain(this.#response, (piece: Buffer) => this.#take(piece)),
      );
      this.#answer.once("end", end);
      this.#answer.once("error", end);
      this.#answer.once("close", end);
    });
  }

  /** Sends the end, which the caller waits for. */
  finish(): void {
    contain(this.#response, () => this.#sendEnd())();
  }

  #sendEnd(): void {
    const { rawTrailers } = this.#answer;
    if (this.#response.destroyed) return;
    this.#begin();
    if (rawTrailers.length > 0) this.#response.addTrailers(inPairs(rawTrailers));
    const [piece, ...more] = this.#unsent;
    if (piece === undefined) this.#response.end();
    else endWith(this.#response, more.length === 0 ? piece : Buffer.concat(this.#unsent));
  }

  /** The answer broke off: so does what the caller gets. False = nothing has been sent, and another answer may be. */
  breakOff(): boolean {
    if (this.#response.headersSent) this.#response.destroy();
    return this.#response.headersSent || this.#response.closed;
  }

  #take(piece: Buffer): void {
    this.#length += piece.length;
    if (this.#length > this.#keepMax) this.#kept = undefined;
    this.#kept?.push(piece);
    this.#unsent.push(piece);
    if (this.#isBuffered && this.#kept !== undefined) return;
    // An answer without a length ends with a byte of its own, so that all of it may be sent.
    if (this.#announced === undefined) this.#sendSoon();
    else if (this.#length < this.#announced) this.#send();
  }

  /** Mostly the whole answer is there at once, and then it is sent at once. */
  #sendSoon(): void {
    if (this.#isSendingSoon) return;
    this.#isSendingSoon = true;
    const send = () => {
      this.#isSendingSoon = false;
      if (!this.#hasEnded) this.#send();
    };
    setImmediate(contain(this.#response, send));
  }

  #sendHead(): void {
    if (this.#hasEnded || this.#response.destroyed) return;
    this.#begin();
    flushHead(this.#response);
  }

  #send(): void {
    const pieces = this.#unsent;
    this.#unsent = [];
    if (this.#response.destroyed) return;
    this.#begin();
    const isTaken = pieces.map((piece) => this.#response.write(piece)).every((taken) => taken);
    // What is kept takes its memory in any case: only a longer answer waits for its caller.
    if (isTaken || this.#kept !== undefined) return;
    this.#answer.pause();
    const goOn = () => {
      this.#response.off("drain", goOn).off("close", goOn);
      this.#answer.resume();
    };
    this.#response.on("drain", goOn).on("close", goOn);
  }

  #begin(): void {
    if (this.#response.headersSent) return;
    writeAnswerHead(this.#response, this.#answer, this.#headers);
  }
}
