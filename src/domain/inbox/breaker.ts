/** A circuit breaker for one queue in one sidecar. Times are in ms on any monotonic clock. */

export interface BreakerSettings {
  /** Different events that must fail in a row; 0 turns the breaker off. */
  readonly breaker_failures: number;
  readonly breaker_pause: number;
  readonly breaker_pause_max: number;
}

/** What one request showed about the target's health. */
interface Observation {
  /** Undefined if no event was sent. Each such failure counts, because no event can have caused it. */
  readonly eventId: string | undefined;
  readonly isHealthy: boolean;
  readonly isProbe: boolean;
}

export class Breaker {
  /** Counting events instead of requests keeps one poison event from opening the breaker. */
  readonly #failing = new Set<string | number>();
  #pauseMs = 0;
  #probeAt: number | undefined;

  get isOpen(): boolean {
    return this.#probeAt !== undefined;
  }

  /** When the next probe may be sent; undefined while the breaker is closed. */
  get probeAt(): number | undefined {
    return this.#probeAt;
  }

  observe({ eventId, isHealthy, isProbe }: Observation, settings: BreakerSettings, now: number): void {
    if (isHealthy || settings.breaker_failures === 0) this.close();
    else if (!this.isOpen) {
      this.#failing.add(eventId ?? this.#failing.size);
      if (this.#failing.size >= settings.breaker_failures) this.#pause(settings.breaker_pause, now);
    } else if (isProbe) {
      // Requests that were already in flight when the breaker opened do not lengthen the pause.
      this.#pause(Math.min(2 * this.#pauseMs, settings.breaker_pause_max), now);
    }
  }

  close(): void {
    if (this.#failing.size > 0) this.#failing.clear();
    this.#probeAt = undefined;
  }

  #pause(ms: number, now: number): void {
    this.#pauseMs = ms;
    this.#probeAt = now + ms;
  }
}
