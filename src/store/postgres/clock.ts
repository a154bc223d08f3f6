import { monotonicMs } from "../../base/clock.ts";
import { type EpochUs, epochUs } from "../../base/units.ts";

/** How long a sample counts, ms. It counts for up to twice as long. */
const SAMPLE_MS = 1000;

/**
 * Estimates the database's time at which a request that is sent now arrives at the earliest. `onceward.swap` writes
 * nothing that was decided at a wrong time, so a bad estimate only costs a round trip.
 */
export class DatabaseClock {
  /** The lowest database time minus send time, µs, of the current period and of the one before. */
  #offsets: [number, number] = [Infinity, Infinity];
  #periodEnd = 0;

  /** Needs at least one sample. */
  nowUs(): EpochUs {
    return epochUs(Math.floor(monotonicMs() * 1000 + Math.min(...this.#offsets)));
  }

  /** @param sentAt when the request was sent, by {@link monotonicMs} */
  sample(timeUs: number, sentAt: number): void {
    const offset = timeUs - sentAt * 1000;
    const now = monotonicMs();
    // The database's clock has stepped forward if it was ahead of where the estimate is even now.
    if (timeUs - SAMPLE_MS * 100 > now * 1000 + Math.min(...this.#offsets)) this.#offsets = [offset, offset];
    else if (now < this.#periodEnd) this.#offsets[0] = Math.min(this.#offsets[0], offset);
    else [this.#offsets, this.#periodEnd] = [[offset, this.#offsets[0]], now + SAMPLE_MS];
  }
}
