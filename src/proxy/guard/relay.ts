import type { IncomingMessage, ServerResponse } from "node:http";
import { runAfter } from "../../base/wait.ts";
import { contain } from "../http/contain.ts";
import { inPairs, type RawHeaders } from "../http/headers.ts";
import { endWith, flushHead, writeResponseHead } from "../http/pass-on.ts";

/**
 * How long the response headers are withheld while the first byte of the body is awaited, ms. Many servers write the
 * two separately. Until the headers are sent to the client, a failure can still be reported as a 502.
 */
const HEAD_WAIT_MS = 20;

/** The upstream's response after it has ended or was aborted. */
export interface RelayedResponse {
  readonly status: number;
  readonly headers: RawHeaders;
  /** Undefined if the body is longer than `keepMax`. */
  readonly body: Buffer | undefined;
  /** The size of the body in bytes, even if it is not kept. */
  readonly length: number;
  readonly complete: boolean;
}

interface RelayOptions {
  /** The headers to send and to store. */
  readonly headers: RawHeaders;
  /** Maximum size of a body that is kept for storing, bytes. */
  readonly keepMax: number;
  /** Sends nothing before `finish`, unless the body exceeds `keepMax`. */
  readonly isBuffered: boolean;
}

/**
 * Streams the upstream's response to the client, and keeps a copy. It holds back the end until `finish`, so that the
 * response can be stored first. If the client disconnects, the response is still read to its end.
 */
export class ResponseRelay {
  readonly #upstreamResponse: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #headers: RawHeaders;
  readonly #keepMax: number;
  readonly #isBuffered: boolean;
  /** The upstream's `Content-Length`; undefined if it sent none. */
  readonly #announced: number | undefined;
  #kept: Buffer[] | undefined = [];
  #unsent: Buffer[] = [];
  #length = 0;
  #isSendingSoon = false;
  #hasEnded = false;

  constructor(
    upstreamResponse: IncomingMessage,
    response: ServerResponse,
    { headers, keepMax, isBuffered }: RelayOptions,
  ) {
    this.#upstreamResponse = upstreamResponse;
    this.#response = response;
    this.#headers = headers;
    this.#isBuffered = isBuffered;
    this.#keepMax = keepMax;
    const length = upstreamResponse.headers["content-length"];
    this.#announced = length === undefined ? undefined : Number(length);
  }

  /** Reads the upstream's response to its end. */
  read(): Promise<RelayedResponse> {
    return new Promise((resolve) => {
      const end = () => {
        this.#hasEnded = true;
        const { statusCode: status = 502, complete } = this.#upstreamResponse;
        const body = this.#kept && (this.#kept.length === 1 ? this.#kept[0] : Buffer.concat(this.#kept));
        resolve({ status, headers: this.#headers, body, length: this.#length, complete });
      };
      if (!this.#upstreamResponse.complete && !this.#isBuffered)
        runAfter(
          HEAD_WAIT_MS,
          contain(this.#response, () => this.#sendHead()),
        );
      this.#upstreamResponse.on(
        "data",
        contain(this.#response, (piece: Buffer) => this.#onData(piece)),
      );
      this.#upstreamResponse.once("end", end);
      this.#upstreamResponse.once("error", end);
      this.#upstreamResponse.once("close", end);
    });
  }

  /** Sends the end of the response, which was held back. */
  finish(): void {
    contain(this.#response, () => this.#sendEnd())();
  }

  #sendEnd(): void {
    const { rawTrailers } = this.#upstreamResponse;
    if (this.#response.destroyed) return;
    this.#writeHead();
    if (rawTrailers.length > 0) this.#response.addTrailers(inPairs(rawTrailers));
    const [piece, ...more] = this.#unsent;
    if (piece === undefined) this.#response.end();
    else endWith(this.#response, more.length === 0 ? piece : Buffer.concat(this.#unsent));
  }

  /**
   * Aborts the client's response after the upstream aborted its own. Returns false if nothing has been sent yet, so
   * that an error response is still possible.
   */
  abort(): boolean {
    if (this.#response.headersSent) this.#response.destroy();
    return this.#response.headersSent || this.#response.closed;
  }

  #onData(piece: Buffer): void {
    this.#length += piece.length;
    if (this.#length > this.#keepMax) this.#kept = undefined;
    this.#kept?.push(piece);
    this.#unsent.push(piece);
    if (this.#isBuffered && this.#kept !== undefined) return;
    // A client detects the end of the response from `Content-Length`, so the last piece is withheld. Without that
    // header, only `finish` signals the end, and every piece may be sent.
    if (this.#announced === undefined) this.#sendSoon();
    else if (this.#length < this.#announced) this.#send();
  }

  /** Sends at the end of the event-loop turn. By then the whole response has usually arrived, and needs one write. */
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
    this.#writeHead();
    flushHead(this.#response);
  }

  #send(): void {
    const pieces = this.#unsent;
    this.#unsent = [];
    if (this.#response.destroyed) return;
    this.#writeHead();
    const hasRoom = pieces.map((piece) => this.#response.write(piece)).every((written) => written);
    // A body within `keepMax` is in memory anyway, so the upstream is paused for a slow client only beyond that size.
    if (hasRoom || this.#kept !== undefined) return;
    this.#upstreamResponse.pause();
    const resume = () => {
      this.#response.off("drain", resume).off("close", resume);
      this.#upstreamResponse.resume();
    };
    this.#response.on("drain", resume).on("close", resume);
  }

  #writeHead(): void {
    if (this.#response.headersSent) return;
    writeResponseHead(this.#response, this.#upstreamResponse, this.#headers);
  }
}
