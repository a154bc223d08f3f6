/** A circuit breaker for one queue in one sidecar. Times are in ms on any monotonic clock. */

export interface BreakerSettings {
  /** Different events that must fail in a row; 0 turns the breaker off. */
  readonly breaker_failures: number;
  readonly breaker_pause: number;
  readonly breaker_pause_max: number;
  /** How long a probe that risks its event is awaited before the pause begins. */
  readonly hangs_after: number;
}

/** A request that is sent while the breaker is open. */
export interface Probe {
  /** True if the event has no failure to spare. A full pause follows when such a probe fails or hangs. */
  readonly risksEvent: boolean;
}

/** What one request showed about the target's health. */
interface Observation {
  /** Undefined if no event was sent. Each such failure counts, because no event can have caused it. */
  readonly eventId: string | undefined;
  /** Undefined if the delivery says nothing about it. */
  readonly isHealthy: boolean | undefined;
  /** True if the failure may be about this event alone, so that the next new event could succeed. */
  readonly mayBlameEvent?: boolean | undefined;
  readonly probe?: Probe | undefined;
}

export class Breaker {
  /** Counting events instead of requests keeps one poison event from opening the breaker. */
  readonly #failing = new Set<string | number>();
  #pauseMs = 0;
  #probeAt: number | undefined;
  #latestProbe: Probe | undefined;

  get isOpen(): boolean {
    return this.#probeAt !== undefined;
  }

  /** When the next probe may be sent; undefined while the breaker is closed. */
  get probeAt(): number | undefined {
    return this.#probeAt;
  }

  /** The next probe waits for this one, but a handler that hangs must not stop the queue. */
  startProbe(probe: Probe, settings: BreakerSettings, now: number): void {
    if (!this.isOpen) return;
    this.#latestProbe = probe;
    this.#probeAt = now + (probe.risksEvent ? settings.hangs_after : 0) + settings.breaker_pause_max;
  }

  observe({ eventId, isHealthy, mayBlameEvent, probe }: Observation, settings: BreakerSettings, now: number): void {
    if (isHealthy || settings.breaker_failures === 0) this.close();
    else if (!this.isOpen) {
      if (isHealthy === undefined) return;
      this.#failing.add(eventId ?? this.#failing.size);
      if (this.#failing.size >= settings.breaker_failures) this.#pause(settings.breaker_pause, now);
    } else if (probe !== undefined && probe === this.#latestProbe) {
      // Older requests that are still in flight do not lengthen the pause.
      if (isHealthy === undefined || (mayBlameEvent && !probe.risksEvent)) this.#probeAt = now;
      else this.#pause(Math.min(2 * this.#pauseMs, settings.breaker_pause_max), now);
    }
  }

  close(): void {
    if (this.#failing.size > 0) this.#failing.clear();
    this.#probeAt = undefined;
    this.#latestProbe = undefined;
  }

  /** The pause does not postpone the time that {@link startProbe} has set. */
  #pause(ms: number, now: number): void {
    this.#pauseMs = ms;
    this.#probeAt = Math.min(now + ms, this.#probeAt ?? Number.POSITIVE_INFINITY);
  }
}
