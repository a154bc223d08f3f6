import { monotonicMs } from "../base/clock.ts";
import { ERRORS, OncewardError } from "../base/errors.ts";
import { type DurationMs, durationMs } from "../base/units.ts";
import { runAfter, sleep } from "../base/wait.ts";
import type { LeaseAddress, LeaseHandle } from "../domain/lease.ts";
import type { ServiceDeps } from "./context.ts";
import { leaseTtl } from "./lease/fields.ts";
import { observe } from "./observe.ts";

/** A lease is renewed when this share of its length is over: two renewals may fail before it is in danger. */
const RENEW_SHARE = 1 / 3;
/** Share of the last reported validity that is left when a loss is reported: time for the holder to stop. */
const LOSS_MARGIN_SHARE = 1 / 8;
/** Pause after a renewal that got no answer: this share of the length, within bounds in ms. */
const RETRY_SHARE = 1 / 20;
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 500;

export interface LeaseKeepAliveCall {
  readonly address: LeaseAddress;
  readonly handle: LeaseHandle;
  /** Length that each renewal asks for; 0 = the default. */
  readonly ttlMs: DurationMs;
  /** The lease is renewed only while the holder is heard of at least so often; 0 = always. */
  readonly everyMs: DurationMs;
  /** How long the holder believes that the lease is valid; 0 = not known. */
  readonly validityMs: DurationMs;
}

export type LeaseUpdate =
  | { readonly kind: "renewed"; readonly validity: DurationMs }
  /** The last update. `validity`: what is left of the one reported before. */
  | { readonly kind: "lost"; readonly validity: DurationMs; readonly reason: string };

type Deps = Pick<ServiceDeps, "leases" | "settings" | "counters" | "tracing" | "holds" | "logger" | "admission">;

interface Listener {
  readonly report: (update: LeaseUpdate) => void;
  /** What no repetition mends; the last that is heard. */
  readonly fail: (error: unknown) => void;
}

/**
 * Renews a lease until it is lost or this is closed, and reports a loss before the last reported validity is over.
 * Times itself by the monotonic clock alone. A holder who does not say what it has is taken to have the third that is
 * left at the latest when a holder should ask.
 */
export class LeaseHeartbeat {
  readonly #deps: Deps;
  readonly #call: LeaseKeepAliveCall;
  readonly #listener: Listener;
  readonly #closed = new AbortController();
  #ttlMs: DurationMs;
  /** Ends the sleep between renewals. */
  #wake = new AbortController();
  /** Asked for again since the renewal under way was sent. */
  #mustRenewAgain = false;
  #silent = false;
  #trouble = "no renewal succeeded in time";
  /** When the last reported validity is over, and when its loss is reported: on the monotonic clock, ms. */
  #validUntil: number;
  #lossAt: number;
  #stopLossTimer = () => {};
  #stopSilenceTimer = () => {};

  constructor(deps: Deps, call: LeaseKeepAliveCall, listener: Listener) {
    this.#deps = deps;
    this.#call = call;
    this.#listener = listener;
    this.#ttlMs = leaseTtl(deps, call.ttlMs);
    this.#validUntil = monotonicMs();
    this.#lossAt = this.#validUntil;
  }

  start(): void {
    this.#count(this.#call.validityMs || this.#ttlMs * RENEW_SHARE);
    this.#startSilenceTimer();
    this.#run().catch((error: unknown) => this.#end(() => this.#listener.fail(error)));
  }

  /** The holder is there: renews at once. A `ttlMs` of 0 leaves the length as it is. */
  renewNow(ttlMs: DurationMs): void {
    if (this.#closed.signal.aborted) return;
    if (ttlMs !== 0) this.#ttlMs = ttlMs;
    this.#silent = false;
    this.#startSilenceTimer();
    this.#mustRenewAgain = true;
    this.#wake.abort();
  }

  /** Stops renewals and reports. The lease runs out by itself. */
  close(): void {
    this.#closed.abort();
    this.#stopLossTimer();
    this.#stopSilenceTimer();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      const sentAt = monotonicMs();
      this.#wake = new AbortController();
      this.#mustRenewAgain = false;
      const restMs = this.#silent ? Number.POSITIVE_INFINITY : await this.#renew(sentAt);
      if (!this.#mustRenewAgain) await sleep(Math.max(0, restMs), AbortSignal.any([signal, this.#wake.signal]));
    }
  }

  /** How long to rest before the next, ms. */
  async #renew(sentAt: number): Promise<number> {
    const { leases, admission } = this.#deps;
    const { address, handle } = this.#call;
    try {
      admission.enter("high");
      const outcome = await leases.renew(address, { ...handle, ttlMs: this.#ttlMs }).finally(() => admission.leave());
      if (this.#closed.signal.aborted) return 0;
      if (outcome.kind === "lost") this.#lose("the lease expired, was released or was revoked");
      else this.#renewed(outcome.validityMs);
      return this.#ttlMs * RENEW_SHARE - (monotonicMs() - sentAt);
    } catch (error) {
      if (!mayPass(error)) throw error;
      this.#trouble = `no renewal succeeded in time: ${error.message}`;
      return Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, this.#ttlMs * RETRY_SHARE));
    }
  }

  #renewed(validity: DurationMs): void {
    this.#count(validity);
    this.#trouble = "no renewal succeeded in time";
    this.#report({ kind: "renewed", validity });
  }

  #count(validityMs: number): void {
    this.#validUntil = monotonicMs() + validityMs;
    this.#startLossTimer(validityMs * (1 - LOSS_MARGIN_SHARE));
  }

  #startLossTimer(ms: number): void {
    this.#stopLossTimer();
    this.#lossAt = monotonicMs() + ms;
    this.#stopLossTimer = runAfter(ms, () => this.#checkLoss());
  }

  /** A timer may come a little early by the other clock. */
  #checkLoss(): void {
    const left = this.#lossAt - monotonicMs();
    if (left > 1) this.#startLossTimer(left);
    else this.#lose(this.#silent ? `no message from the holder for ${this.#call.everyMs} ms` : this.#trouble);
  }

  #startSilenceTimer(): void {
    const { everyMs } = this.#call;
    this.#stopSilenceTimer();
    if (everyMs === 0) return;
    this.#stopSilenceTimer = runAfter(everyMs, () => {
      this.#silent = true;
    });
  }

  #lose(reason: string): void {
    const validity = durationMs(Math.max(0, Math.floor(this.#validUntil - monotonicMs())));
    this.#end(() => this.#report({ kind: "lost", validity, reason }));
  }

  #report(update: LeaseUpdate): void {
    const { address, handle } = this.#call;
    if (update.kind === "lost") this.#deps.holds.ended(address, handle.leaseId, "lost");
    observe(this.#deps, this.#call.address, "LeaseKeepAlive", update.kind);
    this.#listener.report(update);
  }

  #end(say: () => void): void {
    if (this.#closed.signal.aborted) return;
    this.close();
    say();
  }
}

/** Whether the same renewal may succeed a little later. */
function mayPass(error: unknown): error is OncewardError {
  if (!(error instanceof OncewardError)) return false;
  const { status } = ERRORS[error.code];
  return status === "UNAVAILABLE" || status === "RESOURCE_EXHAUSTED";
}
