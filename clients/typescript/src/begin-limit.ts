/** Rejects new Begins during an overload, before they are sent. See "Overload" in docs/calling.md. */
import { OncewardError } from "./errors.ts";
import { isWithinEffect } from "./inner-runs.ts";

/** A response that takes more than this share of its timeout is slow. */
const SLOW = 1 / 40;
/** A slower one starts an overload if the backlog has grown, and responses have been slow for the share BURST. */
const GROWING = 1 / 10;
/** A slower one always starts an overload. */
const BURST = 1 / 4;
const GROWTH = 1.5;
/** An overload ends this long after its last rejection, ms. It must outlast a long turn of the event loop. */
const OVERLOAD_MS = 5000;
/** With fewer unanswered Begins, nothing is rejected. */
const UNANSWERED_MIN = 500;
const BURST_CALLS = 10_000;
export const RETRY_AFTER_MS = 1000;

/** The property of a client that holds its limit. */
export const BEGIN_LIMIT = Symbol.for("onceward.beginLimit");

export function beginLimitOf(client: object): BeginLimit | undefined {
  return (client as { [BEGIN_LIMIT]?: BeginLimit })[BEGIN_LIMIT];
}

export class BeginLimit {
  #unanswered = 0;
  /** A response has started an overload. If nothing is rejected before the backlog is gone, it was a burst. */
  #hasStarted = false;
  #overloadedUntil = 0;
  /** Since when all responses have been slow, and the backlog then. */
  #slow: { readonly since: number; readonly unanswered: number } | undefined;
  /** One error for all rejections, because a stack trace for each would add to the load. */
  #rejection: OncewardError | undefined;
  readonly #timeoutMs: number;
  #isWatching = false;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Returns the error to reject a new Begin with, if any. A Begin within an effect is never rejected, because that
   * would leave the outcome of the enclosing effect unknown.
   */
  check(): OncewardError | undefined {
    const isOverloaded = this.#slow && this.#unanswered >= UNANSWERED_MIN && (this.#hasStarted || this.#hasRejected);
    if (!isOverloaded || isWithinEffect()) return undefined;
    this.#overloadedUntil = performance.now() + OVERLOAD_MS;
    const details = { reason: "CLIENT_OVERLOADED", retryAfterMs: RETRY_AFTER_MS, outcomeUnknown: false };
    const message = "the sidecar or this process is overloaded, so the call was not sent";
    this.#rejection ??= new OncewardError("RESOURCE_EXHAUSTED", message, details);
    return this.#rejection;
  }

  /** Like {@link check}. Without an error the Begin is counted, and the caller must call {@link leave}. */
  enter(): OncewardError | undefined {
    const rejection = this.check();
    if (rejection === undefined && ++this.#unanswered >= UNANSWERED_MIN && !this.#isWatching) this.#watchEventLoop();
    return rejection;
  }

  /**
   * A saturated event loop reads responses too late to show an overload, but a late timer shows it. A timer cannot
   * interrupt a turn, so calls that are made in one turn are all accepted.
   */
  #watchEventLoop(): void {
    this.#isWatching = true;
    const slowMs = SLOW * this.#timeoutMs;
    const since = performance.now();
    let checkedAt = since;
    let lowest = Number.POSITIVE_INFINITY;
    const timer = setInterval(() => {
      const now = performance.now();
      const isLate = now - checkedAt > 2 * slowMs;
      checkedAt = now;
      lowest = Math.min(lowest, this.#unanswered);
      const exceedsBurst = (isLate && now - since > BURST * this.#timeoutMs) || this.#unanswered > BURST_CALLS;
      this.#isWatching = this.#unanswered >= UNANSWERED_MIN;
      if (!this.#isWatching) clearInterval(timer);
      else if ((isLate && this.#hasRejected) || (exceedsBurst && this.#unanswered > GROWTH * lowest)) this.#start();
    }, slowMs).unref();
  }

  leave(): void {
    if (--this.#unanswered > 0 || this.#slow === undefined) return;
    this.#hasStarted = false;
    if (!this.#hasRejected) this.#slow = undefined;
  }

  get #hasRejected(): boolean {
    return performance.now() < this.#overloadedUntil;
  }

  /** Takes the duration of a successful first try. That of a retry says nothing about load. */
  responded(tookMs: number, timeoutMs: number): void {
    if (tookMs <= SLOW * timeoutMs) {
      this.#slow = undefined;
      this.#hasStarted = false;
      return;
    }
    const now = performance.now();
    this.#slow ??= { since: now - tookMs, unanswered: this.#unanswered };
    const isGrowing = now - this.#slow.since > BURST * timeoutMs && this.#unanswered > GROWTH * this.#slow.unanswered;
    if (tookMs > (isGrowing ? GROWING : BURST) * timeoutMs) this.#hasStarted = true;
  }

  tryFailed({ reason }: OncewardError): void {
    if (reason === "OVERLOADED") this.#start();
  }

  #start(): void {
    this.#slow ??= { since: performance.now(), unanswered: this.#unanswered };
    this.#hasStarted = true;
  }
}
