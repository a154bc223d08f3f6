import { monotonicMs } from "../../base/clock.ts";
import { HighChurnMap } from "../../base/high-churn-map.ts";
import type { DurationMs } from "../../base/units.ts";
import { runEvery } from "../../base/wait.ts";

/** Thrown when no reply came in time, although this process had the time to read one. */
export class ReplyTimeout extends Error {}

/** Checks per time-out: how often overdue replies are looked for. */
const CHECKS = 8;
/**
 * Time-outs without any reply from which on the server is taken for gone. A slow one recovers in less. Each single
 * reply is waited for no longer than one time-out.
 */
const SILENT_TIMEOUTS_MAX = 4;

interface Waiter {
  readonly id: number;
  /** When the call began to wait, by {@link ReplyTimer.ranMs}. */
  readonly since: number;
  readonly giveUp: () => void;
}

export interface ReplyTimerDeps {
  readonly timeout: DurationMs;
  /** Called when no reply at all has come for {@link SILENT_TIMEOUTS_MAX} time-outs. */
  readonly onSilent: () => void;
}

/**
 * Limits how long a server's replies are waited for, and counts only time in which this process ran. While it is held
 * up, by a limit on its CPU or by its own work, replies lie unread in the socket, and the server is not to blame. What
 * has arrived is read before anything is given up.
 */
export class ReplyTimer {
  readonly #deps: ReplyTimerDeps;
  readonly #checkMs: number;
  /** By id. A `Set` would keep finished waiters, and so their replies, until the next full garbage collection. */
  readonly #waiting = new HighChurnMap<number, Waiter>();
  #nextId = 0;
  /** Number of replies that may still come, waited for or not. */
  #outstanding = 0;
  /** Time that had counted at the last check, ms; and when that was, by {@link monotonicMs}. */
  #countedMs = 0;
  #checkedAt = 0;
  /** When the last reply came, as {@link ranMs} counts. */
  #repliedAtMs = 0;
  #stopChecking: (() => void) | undefined;

  constructor(deps: ReplyTimerDeps) {
    this.#deps = deps;
    this.#checkMs = Math.max(1, deps.timeout / CHECKS);
  }

  /** Settles as `reply` does, or rejects with {@link ReplyTimeout}. */
  wait<T>(reply: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#startChecking();
      const giveUp = () => reject(new ReplyTimeout("the command timed out"));
      const id = this.#nextId++;
      this.#waiting.set(id, { id, since: this.ranMs(), giveUp });
      this.#outstanding += 1;
      const replied = () => {
        this.#waiting.delete(id);
        this.#outstanding -= 1;
        this.#repliedAtMs = this.ranMs();
      };
      reply.then(
        (value) => {
          replied();
          resolve(value);
        },
        (fault) => {
          replied();
          reject(fault);
        },
      );
    });
  }

  /** A clock that stops while this process is held up, ms. A turn of the event loop counts for two checks at most. */
  ranMs(): number {
    return this.#countedMs + Math.min(monotonicMs() - this.#checkedAt, 2 * this.#checkMs);
  }

  #startChecking(): void {
    if (this.#stopChecking !== undefined) return;
    this.#checkedAt = monotonicMs();
    this.#repliedAtMs = this.#countedMs;
    this.#stopChecking = runEvery(this.#checkMs, () => {
      this.#countedMs = this.ranMs();
      this.#checkedAt = monotonicMs();
      setImmediate(() => this.#check()); // after sockets are read
    });
  }

  #check(): void {
    const { timeout, onSilent } = this.#deps;
    for (const waiter of this.#waiting.values()) {
      if (this.#countedMs - waiter.since < timeout) continue;
      this.#waiting.delete(waiter.id);
      waiter.giveUp();
    }
    if (this.#outstanding === 0) {
      this.#stopChecking?.();
      this.#stopChecking = undefined;
    } else if (this.#countedMs - this.#repliedAtMs >= timeout * SILENT_TIMEOUTS_MAX) {
      this.#repliedAtMs = this.#countedMs;
      onSilent();
    }
  }
}
