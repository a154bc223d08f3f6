import { isStoreOutage, OncewardError, STORE_OUTAGE } from "./errors.ts";
import { brand } from "./shared.ts";

/** A lease is renewed after this fraction of its last reported validity. */
const RENEW_SHARE = 1 / 3;
/**
 * The timeout of a renewal, as a fraction of the validity. Without it, a renewal would hang on a frozen sidecar, which
 * returns no error.
 */
const TIMEOUT_SHARE = 1 / 5;
/** The pause after a failed renewal, as a fraction of the lease duration. */
const RETRY_SHARE = 1 / 40;
/** The minimum pause between renewals, ms. */
const PAUSE_MS_MIN = 10;
/** The signal aborts this fraction of the lease duration before expiry, because the holder needs time to stop. */
const MARGIN_SHARE = 1 / 20;
/**
 * If a renewal extends the lease by less than this fraction of its duration, the lease has reached its maximum hold
 * time.
 */
const GAIN_SHARE = 1 / 10;

const NO_RESPONSE = "the sidecar did not respond in time";
const HOLD_LIMIT_REACHED = "the maximum hold time was reached";

/** The result of a renewal: how long the lease is guaranteed, in ms, or why it is lost. */
export type Renewal =
  { readonly kind: "renewed"; readonly validMs: number } | { readonly kind: "lost"; readonly why: string };

/** The abort reason of a lease's or attempt's signal. Another caller holds the lease, or may acquire it soon. */
export class LeaseLost extends Error {
  constructor(message: string) {
    super(message);
    this.name = "LeaseLost";
  }
}
brand(LeaseLost, "LeaseLost");

export interface HeartbeatOptions {
  /** The lease duration, in ms. */
  readonly lengthMs: number;
  /**
   * The `performance.now()` time until which the lease is guaranteed. With `Infinity`, it counts as held until a
   * renewal reports that it is lost, however long the sidecar is unreachable.
   */
  readonly validUntil: number;
  /** Sends one renewal to the sidecar. The signal aborts when the heartbeat is closed. */
  renew(timeoutMs: number, signal: AbortSignal): Promise<Renewal>;
}

/**
 * Renews a lease or an attempt, and tracks how long it is guaranteed. It does not keep the process alive.
 *
 * The validity is counted on the monotonic clock from just before each request was sent, so the real expiry is always
 * later, even if the response was delayed or the process was paused. This is why each renewal is a separate request. If
 * the sidecar pushed renewals on a stream, the client could not tell how long a message had been delayed.
 */
export class Heartbeat {
  readonly #options: HeartbeatOptions;
  readonly #lost = new AbortController();
  /**
   * Cancels renewals in flight on `close`. It is created on the first renewal, so an effect that ends earlier has no
   * controller to abort. That abort would be the main cost of a short effect's heartbeat.
   */
  #renewing: AbortController | undefined;
  #isClosed = false;
  #validUntil: number;
  /** The validity that the last renewal returned, ms. */
  #validMs: number;
  #trouble = NO_RESPONSE;
  #nextRenewal: NodeJS.Timeout | undefined;
  #expiryTimer: NodeJS.Timeout | undefined;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    this.#validUntil = options.validUntil;
    this.#validMs = options.lengthMs;
  }

  /** Aborts when the lease is lost, before another caller can acquire it. The reason is a {@link LeaseLost}. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  get lengthMs(): number {
    return this.#options.lengthMs;
  }

  /** The `performance.now()` time until which the lease is guaranteed. */
  get validUntil(): number {
    return this.#validUntil;
  }

  /** The message of the `LeaseLost` error if no further renewal succeeds. */
  get trouble(): string {
    return this.#trouble;
  }

  /** Renews in the background until `close` is called or the lease is lost. */
  start(): void {
    this.#scheduleExpiry();
    this.#renewAfter(this.#validMs * RENEW_SHARE);
  }

  /** Renews once. Rejects if there is no response within `timeoutMs`. */
  async renew(timeoutMs: number): Promise<Renewal> {
    const sentAt = performance.now();
    this.#renewing ??= new AbortController();
    if (this.#isClosed) this.#renewing.abort();
    const renewal = await this.#options.renew(timeoutMs, this.#renewing.signal);
    this.applyRenewal(renewal, sentAt);
    return renewal;
  }

  /** Applies the result of a renewal that was sent at `sentAt`, a `performance.now()` time. */
  applyRenewal(renewal: Renewal, sentAt: number): void {
    if (this.#isClosed) return;
    if (renewal.kind === "lost") {
      this.#lose(renewal.why);
      return;
    }
    const until = sentAt + renewal.validMs;
    this.#trouble = until < this.#validUntil + this.lengthMs * GAIN_SHARE ? HOLD_LIMIT_REACHED : NO_RESPONSE;
    this.#validUntil = Math.max(this.#validUntil, until);
    if (Number.isFinite(renewal.validMs)) this.#validMs = renewal.validMs;
    if (this.#expiryTimer !== undefined) this.#scheduleExpiry();
  }

  /** Stops renewing, without releasing the lease. Safe to call twice. */
  close(): void {
    clearTimeout(this.#nextRenewal);
    clearTimeout(this.#expiryTimer);
    this.#isClosed = true;
    this.#renewing?.abort();
  }

  #lose(why: string): void {
    this.close();
    this.#lost.abort(new LeaseLost(why));
  }

  #scheduleExpiry(): void {
    clearTimeout(this.#expiryTimer);
    const leftMs = this.#validUntil - this.lengthMs * MARGIN_SHARE - performance.now();
    if (!Number.isFinite(leftMs)) return;
    this.#expiryTimer = setTimeout(() => this.#lose(this.#trouble), Math.max(0, leftMs)).unref();
  }

  #renewAfter(ms: number): void {
    if (this.#isClosed) return;
    this.#nextRenewal = setTimeout(() => void this.#renewAgain(), Math.max(PAUSE_MS_MIN, ms)).unref();
  }

  async #renewAgain(): Promise<void> {
    const sentAt = performance.now();
    try {
      await this.renew(Math.max(1, Math.ceil(this.#validMs * TIMEOUT_SHARE)));
      this.#renewAfter(this.#validMs * RENEW_SHARE - (performance.now() - sentAt));
    } catch (error) {
      // The text of a deadline error adds nothing to the message.
      const isTimeout = error instanceof OncewardError && error.code === "DEADLINE_EXCEEDED";
      const trouble = isStoreOutage(error) ? STORE_OUTAGE : NO_RESPONSE;
      this.#trouble = isTimeout || !(error instanceof Error) ? trouble : `${trouble} (${error.message})`;
      this.#renewAfter(this.lengthMs * RETRY_SHARE);
    }
  }
}
