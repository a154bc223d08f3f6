import { OncewardError } from "./errors.ts";
import { brand } from "./shared.ts";

/** A lease is renewed when this share of what was told of it is over. */
const RENEW_SHARE = 1 / 3;
/** Longest that one renewal waits for its answer, as a share of the length: a stopped sidecar does not refuse. */
const ANSWER_SHARE = 1 / 5;
/** Pause after a renewal that got no answer, as a share of the length. */
const RETRY_SHARE = 1 / 40;
/** Shortest pause between two renewals, ms, however little is left to renew. */
const PAUSE_MS_MIN = 10;
/** The signal comes so long before the end, as a share of the length: whoever holds it needs time to stop. */
const MARGIN_SHARE = 1 / 20;
/** A renewal that moves the end by less than this share of the length has met the longest there is. */
const GAIN_SHARE = 1 / 10;

const SILENT = "the sidecar did not respond in time";
const USED_UP = "the maximum hold time was reached";

/** What the sidecar says to a renewal: how long it is certain to hold, or why it is lost. */
export type Renewal =
  | { readonly kind: "renewed"; readonly validMs: number }
  | { readonly kind: "lost"; readonly why: string };

/** Why the signal of a lease or an attempt was aborted: somebody else has it, or may have it soon. */
export class LeaseLost extends Error {
  constructor(message: string) {
    super(message);
    this.name = "LeaseLost";
  }
}
brand(LeaseLost, "LeaseLost");

export interface HeartbeatOptions {
  /** Length of the lease, ms. */
  readonly lengthMs: number;
  /**
   * Until when it is certainly held, by `performance.now()`. Infinity = until a renewal says otherwise, however long
   * there is no answer.
   */
  readonly validUntil: number;
  /** Asks the sidecar for a renewal. The signal is aborted when nobody needs it any more. */
  renew(timeoutMs: number, signal: AbortSignal): Promise<Renewal>;
}

/**
 * Renews a lease or an attempt that this process holds, and knows until when it does. That instant is counted from
 * before the call that told it was sent, on the monotonic clock: the true end lies behind it, however long the answer
 * was under way and however long this process was stopped. This is why it asks by itself and listens to no stream,
 * where an old answer looks new. It keeps no process running.
 */
export class Heartbeat {
  readonly #options: HeartbeatOptions;
  readonly #lost = new AbortController();
  /** Made with the first renewal: aborting one takes more than all else that a short effect needs of its heartbeat. */
  #renewing: AbortController | undefined;
  #isClosed = false;
  #validUntil: number;
  /** What the last renewal gave, ms. */
  #validMs: number;
  #trouble = SILENT;
  #nextRenewal: NodeJS.Timeout | undefined;
  #end: NodeJS.Timeout | undefined;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    this.#validUntil = options.validUntil;
    this.#validMs = options.lengthMs;
  }

  /** Aborted when the lease is lost, before anybody else can have it. The reason is a {@link LeaseLost}. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  get lengthMs(): number {
    return this.#options.lengthMs;
  }

  /** Until when the lease is certainly held, by `performance.now()`. */
  get validUntil(): number {
    return this.#validUntil;
  }

  /** Why the lease ends unless a renewal succeeds, for people. */
  get trouble(): string {
    return this.#trouble;
  }

  /** Renews until it is closed or the lease is lost. */
  start(): void {
    this.#watchEnd();
    this.#renewAfter(this.#validMs * RENEW_SHARE);
  }

  /** Renews once. Rejects when there is no answer in time. */
  async renew(timeoutMs: number): Promise<Renewal> {
    const sentAt = performance.now();
    this.#renewing ??= new AbortController();
    if (this.#isClosed) this.#renewing.abort();
    const renewal = await this.#options.renew(timeoutMs, this.#renewing.signal);
    this.heed(renewal, sentAt);
    return renewal;
  }

  /** Takes what the sidecar has said to a call that was sent at `sentAt`, by `performance.now()`. */
  heed(renewal: Renewal, sentAt: number): void {
    if (this.#isClosed) return;
    if (renewal.kind === "lost") {
      this.#lose(renewal.why);
      return;
    }
    const until = sentAt + renewal.validMs;
    this.#trouble = until < this.#validUntil + this.lengthMs * GAIN_SHARE ? USED_UP : SILENT;
    this.#validUntil = Math.max(this.#validUntil, until);
    if (Number.isFinite(renewal.validMs)) this.#validMs = renewal.validMs;
    if (this.#end !== undefined) this.#watchEnd();
  }

  /** Renews no more. Gives nothing back. Safe to call twice. */
  close(): void {
    clearTimeout(this.#nextRenewal);
    clearTimeout(this.#end);
    this.#isClosed = true;
    this.#renewing?.abort();
  }

  #lose(why: string): void {
    this.close();
    this.#lost.abort(new LeaseLost(why));
  }

  #watchEnd(): void {
    clearTimeout(this.#end);
    const leftMs = this.#validUntil - this.lengthMs * MARGIN_SHARE - performance.now();
    if (!Number.isFinite(leftMs)) return;
    this.#end = setTimeout(() => this.#lose(this.#trouble), Math.max(0, leftMs)).unref();
  }

  #renewAfter(ms: number): void {
    if (this.#isClosed) return;
    this.#nextRenewal = setTimeout(() => void this.#renewAgain(), Math.max(PAUSE_MS_MIN, ms)).unref();
  }

  async #renewAgain(): Promise<void> {
    const sentAt = performance.now();
    try {
      await this.renew(Math.max(1, Math.ceil(this.#validMs * ANSWER_SHARE)));
      this.#renewAfter(this.#validMs * RENEW_SHARE - (performance.now() - sentAt));
    } catch (error) {
      // What is said of a deadline is of no use to people.
      const isLate = error instanceof OncewardError && error.code === "DEADLINE_EXCEEDED";
      this.#trouble = isLate || !(error instanceof Error) ? SILENT : `${SILENT} (${error.message})`;
      this.#renewAfter(this.lengthMs * RETRY_SHARE);
    }
  }
}
