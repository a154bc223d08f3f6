import type { Caller } from "../caller.ts";

/** A call that would take longer in all is rejected, because a client might time out before the response, ms. */
export const WAIT_MS_MAX = 4500;
/** The same for a call whose own deadline is this close, ms. */
const TIME_LEFT_MS_MIN = 250;

export interface Waiting extends Pick<Caller, "timeLeft"> {
  readonly arrivedAt: number;
  /** Whether its connection carries other calls at the same time. */
  readonly isMultiplexed?: boolean;
  start(): void;
  reject(): void;
}

/** Calls that have changed nothing yet, in the order of their arrival. */
export class WaitingLine {
  /** The line is `#front` from its end, and then `#back`. Neither keeps a call that has left. */
  #front: Waiting[] = [];
  #back: Waiting[] = [];

  get length(): number {
    return this.#front.length + this.#back.length;
  }

  get first(): Waiting | undefined {
    return this.#front.at(-1) ?? this.#back[0];
  }

  /** How long the first call has waited, ms. */
  delayMs(now: number): number {
    return now - (this.first?.arrivedAt ?? now);
  }

  add(call: Waiting): void {
    this.#back.push(call);
  }

  /**
   * Starts the first call. It rejects the call instead if its caller would probably miss the response,
   * because an attempt that nobody knows of holds its key. `takesMs` is how long it should take once started.
   * @returns whether a call was started
   */
  serveFirst(now: number, takesMs = 0): boolean {
    const call = this.#take();
    if (call === undefined) return false;
    const waitedMs = now - call.arrivedAt;
    // A call with a short deadline that has hardly waited gets its chance.
    const neededMs = Math.min(takesMs + TIME_LEFT_MS_MIN, waitedMs);
    const isLate = waitedMs + takesMs > WAIT_MS_MAX || call.timeLeft() < neededMs;
    if (isLate) call.reject();
    else call.start();
    return !isLate;
  }

  #take(): Waiting | undefined {
    if (this.#front.length === 0) [this.#front, this.#back] = [this.#back.reverse(), this.#front];
    return this.#front.pop();
  }
}
