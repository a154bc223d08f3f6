/**
 * Limits the unary Begins and guarded requests that start in one turn of the event loop. When CPU is short, their
 * backlog would otherwise build up in the sockets, with Complete and Renew behind it. Here it waits before its bodies
 * are read, where it takes little memory and is cheap to reject.
 *
 * Calls that live for long make garbage collection so expensive that rejections cannot keep up. So during an overload
 * nothing waits, and turns are kept short.
 */
import { performance } from "node:perf_hooks";
import { monotonicMs } from "../../base/clock.ts";
import { runAfter } from "../../base/wait.ts";
import type { BeginQueue } from "./begin-queue.ts";
import { GROWING_MS, LONG_AGO, OverloadDetector } from "./detector.ts";
import { WAIT_MS_MAX, type Waiting, WaitingLine } from "./waiting-line.ts";

const STARTS_PER_TURN = 128;
/** The same while calls wait or are rejected. With more, a call outlives the young generation. */
const STARTS_UNDER_LOAD = 48;
/**
 * While the store is busy, waiting calls start at this interval, ms. Turns are short then, and would otherwise move the
 * backlog to the store, where a call takes several times the memory. They do not stop, because a distant store needs
 * many calls in flight.
 */
const BUSY_STORE_MS = 5;
/** Fewer start then, because a store that runs one batch at a time needs several turns for each. */
const STARTS_FOR_BUSY_STORE = 16;
/** After a turn with a rejection, no call may wait for this long, ms. */
const NO_WAITING_MS = 50;
/** During an overload, nothing starts after a longer turn, because its Complete would be read late, ms. */
const TURN_MS_MAX = 250;
/** That lasts for this share of the turn. Short turns can follow while a caller's backlog waits for flow control. */
const PAUSE_SHARE = 1 / 4;
const PAUSE_MS_MAX = 500;
/** Besides its wait, a call takes a turn in the socket, one at the store and one for its response. */
const TURNS_PER_CALL = 3;
/** Fewer waiting calls do not count as a backlog. */
const LONG_LINE = 1024;
/** Memory is checked whenever the line has grown by this many calls, which take about 3 MB. */
const CALLS_PER_MEMORY_CHECK = 256;
/** If more calls arrive while some are waiting, it is no burst. */
const BURST_CALLS_MAX = 11_000;
/**
 * At most this many multiplexed calls are rejected per turn after waiting. They are written together with the
 * rejections for the next 64 kB that Node reads. Over 1,024 HTTP/2 frames do not fit in one system call, and Node would
 * then send nothing more on that connection until the next turn, while it keeps reading.
 */
const REJECTIONS_PER_TURN = 256;
/**
 * If more calls are waiting for each one that was served, most of them may be late. During an overload, their wait is
 * then shortened by the time that rejecting them all would take, but at most by half.
 */
const WAITING_PER_SERVED_MAX = 2;
/** An overload also ends if the event loop was idle for this share of a period. */
const IDLE_SHARE = 1 / 3;
const IDLE_PERIOD_MS = 500;

const eventLoopIdleMs = (): number => performance.eventLoopUtilization().idle;

interface IntakeLimits {
  readonly waitingMax: number;
  /** If this returns true, a line of at least {@link LONG_LINE} calls stops growing. */
  isMemoryShort(): boolean;
}

export class Intake {
  readonly #begins: Pick<BeginQueue, "rejects" | "isBusy">;
  readonly #limits: IntakeLimits;
  readonly #now: () => number;
  readonly #idleMs: () => number;
  readonly #line = new WaitingLine();
  readonly #overload = new OverloadDetector();
  /** It is refilled only once it is used up, so that light traffic needs no callback per turn. */
  #startsLeft = STARTS_PER_TURN;
  #refilledAt = 0;
  #noWaitingUntil = LONG_AGO;
  #pausedUntil = LONG_AGO;
  #period = { since: 0, idleMs: 0 };
  /** These two count since the line was last empty. */
  #arrived = 0;
  #served = 0;

  constructor(
    begins: Pick<BeginQueue, "rejects" | "isBusy">,
    limits: IntakeLimits,
    now = monotonicMs,
    idleMs = eventLoopIdleMs,
  ) {
    this.#begins = begins;
    this.#limits = limits;
    this.#now = now;
    this.#idleMs = idleMs;
  }

  get hasBacklog(): boolean {
    return this.#line.length >= LONG_LINE || this.#now() < this.#noWaitingUntil;
  }

  /** Whether the current turn of an overload is too long to start a call at its end. */
  get isBehind(): boolean {
    const now = this.#now();
    return now < this.#noWaitingUntil && now - this.#refilledAt > TURN_MS_MAX;
  }

  /** What to do with a new request. After `wait`, pass it to {@link hold}. */
  decide(): "start" | "wait" | "reject" {
    if (this.#begins.rejects()) return "reject";
    if (this.#startsLeft > 0) {
      if (--this.#startsLeft === 0) this.#scheduleRefill();
      return "start";
    }
    const { length } = this.#line;
    const now = this.#now();
    this.#endOverloadIfIdle(now);
    if (length === 0) this.#arrived = this.#served = 0;
    this.#arrived++;
    const exceedsBurst = this.#arrived > BURST_CALLS_MAX && this.#line.delayMs(now) > GROWING_MS;
    if (!exceedsBurst) {
      if (length >= this.#limits.waitingMax) return "reject";
      const isOverloaded = now < this.#noWaitingUntil || this.#overload.rejects(length, this.#now);
      if (!isOverloaded && this.#hasMemoryFor(length)) return "wait";
    }
    this.#overload.extend(now);
    this.#noWaitingUntil = Infinity;
    return "reject";
  }

  /** Calls either `start` or `reject` later. */
  hold({ timeLeft, isMultiplexed, start, reject }: Required<Omit<Waiting, "arrivedAt">>): void {
    const now = this.#now();
    this.#line.add({ arrivedAt: now, timeLeft, isMultiplexed, start, reject });
    // One turn can read thousands of requests.
    this.#overload.observe(this.#line.delayMs(now), this.#line.length, now);
  }

  #hasMemoryFor(length: number): boolean {
    return length < LONG_LINE || length % CALLS_PER_MEMORY_CHECK !== 0 || !this.#limits.isMemoryShort();
  }

  /** Light traffic that comes in clumps also uses up a turn's starts, so its rejections would never end otherwise. */
  #endOverloadIfIdle(now: number): void {
    const { since, idleMs } = this.#period;
    if (now - since < IDLE_PERIOD_MS) return;
    this.#period = { since: now, idleMs: this.#idleMs() };
    if (this.#period.idleMs - idleMs < IDLE_SHARE * (now - since)) return;
    this.#noWaitingUntil = LONG_AGO;
    this.#overload.end();
  }

  /**
   * `turnMs` is the last turn's length during an overload. It only decides about a call that could start now, because
   * the turn that reads a burst says nothing about the next ones.
   * @returns how many of the starts are left for new calls
   */
  #serveLine(now: number, starts: number, waitMsMax: number, turnMs: number): number {
    const takesMs = Math.max(TURNS_PER_CALL * turnMs, WAIT_MS_MAX - waitMsMax);
    let [startsLeft, rejectionsLeft] = [starts, REJECTIONS_PER_TURN];
    for (let call = this.#line.first; call !== undefined; call = this.#line.first) {
      if (rejectionsLeft === 0 || (startsLeft === 0 && now - call.arrivedAt <= waitMsMax)) return 0;
      if (this.#line.serveFirst(now, startsLeft === 0 ? Infinity : takesMs)) {
        startsLeft--;
        this.#served++;
      } else if (call.isMultiplexed) {
        rejectionsLeft--;
      }
    }
    return startsLeft;
  }

  #scheduleRefill(): void {
    if (this.#line.length > 0 && this.#begins.isBusy) runAfter(BUSY_STORE_MS, this.#nextTurn);
    else setImmediate(this.#nextTurn);
  }

  readonly #nextTurn = (): void => {
    const now = this.#now();
    // A long turn can end long after its last rejection, because Node frees its streams first.
    this.#noWaitingUntil = Math.min(this.#noWaitingUntil, now + NO_WAITING_MS);
    const isRejecting = now < this.#noWaitingUntil;
    const turnMs = now - this.#refilledAt;
    if (isRejecting && turnMs > TURN_MS_MAX) this.#pausedUntil = now + Math.min(PAUSE_SHARE * turnMs, PAUSE_MS_MAX);
    this.#refilledAt = now;
    const startsUnderLoad = this.#begins.isBusy ? STARTS_FOR_BUSY_STORE : STARTS_UNDER_LOAD;
    const starts = isRejecting || this.#line.length > 0 ? startsUnderLoad : STARTS_PER_TURN;
    const isTooLong = this.#line.length > WAITING_PER_SERVED_MAX * this.#served;
    const rejectingMs = isRejecting && isTooLong ? (this.#line.length / REJECTIONS_PER_TURN) * turnMs : 0;
    const waitMsMax = Math.max(WAIT_MS_MAX - rejectingMs, WAIT_MS_MAX / 2);
    this.#startsLeft = this.#serveLine(now, now < this.#pausedUntil ? 0 : starts, waitMsMax, isRejecting ? turnMs : 0);
    if (this.#startsLeft === 0) this.#scheduleRefill();
    this.#overload.observe(this.#line.delayMs(now), this.#line.length, now);
  };
}
