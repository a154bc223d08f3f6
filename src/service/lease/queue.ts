import { monotonicMs } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";
import { durationMs } from "../../base/units.ts";
import { sleep } from "../../base/wait.ts";
import { locationOf } from "../../domain/address.ts";
import { type AcquireCommand, type AcquireOutcome, type LeaseAddress, leaseRecordAddress } from "../../domain/lease.ts";
import type { LeaseStore } from "../../store/port.ts";
import type { WaitEnd, WaitTimes } from "../../telemetry/wait-times.ts";
import type { Caller } from "../caller.ts";
import { RE_READ_MS_MAX, type Waiters, waitBudgetMs } from "../waiters.ts";

/**
 * Maximum random delay before a retry, ms, so that sidecars that saw the same lease end do not retry simultaneously.
 */
const JITTER_MS_MAX = 50;
/** How often the first waiter polls a store without notifications, ms. Jitter makes it up to three times as long. */
const POLL_MS = 50;

/** The store usually responds within this time, ms. `busyAnswer` uses it as the minimum estimate. */
const ANSWER_MS = 10;

type Busy = AcquireOutcome & { readonly kind: "busy" };

interface Deps {
  readonly leases: LeaseStore;
  /** Limits the waiting calls in this process. Each queued call takes a permit. */
  readonly places: Pick<Waiters, "enter" | "leave">;
  readonly waits: WaitTimes;
  readonly random: Random;
}

/** A queued call. `turn` is aborted when the call becomes the first in its queue. */
interface Waiter {
  readonly turn: AbortController;
  /** Records how the wait ended. Undefined until the call has started to wait. */
  ended: ((end: WaitEnd) => void) | undefined;
}

/** The calls that wait for one resource, in arrival order. Only the first waiter tries to acquire the lease. */
interface ResourceQueue {
  readonly waiters: Waiter[];
  /** The store's last response to the first waiter, and its time on the monotonic clock. A new queue has no `busy`. */
  lastAnswer: { readonly busy?: Busy; readonly at: number };
  /** Makes the first waiter retry immediately. Does nothing if the store sends its own notifications. */
  wake: () => void;
}

/** A call and its queue. The call waits until `end` on the monotonic clock, ms. */
interface Turn {
  readonly queue: ResourceQueue;
  readonly waiter: Waiter;
  readonly end: number;
}

export interface LeaseWaitOptions {
  /** How long to wait, ms; 0 returns immediately. */
  readonly forMs: number;
  /** True if the caller chose the lease id. The call may then be the holder's retry after a lost response. */
  readonly mayResume: boolean;
}

/**
 * Queues the calls that wait for a resource's lease, in arrival order. If the queue is full, a call returns
 * immediately. Only the current holder, retrying its Acquire, can bypass the queue.
 */
export class LeaseQueue {
  readonly #deps: Deps;
  readonly #queues = new Map<string, ResourceQueue>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Calls the store at least once, unless other calls are already queued for the resource. */
  async acquire(
    at: LeaseAddress,
    command: AcquireCommand,
    wait: LeaseWaitOptions,
    caller: Caller,
  ): Promise<AcquireOutcome> {
    const { leases, places, waits } = this.#deps;
    const { id } = locationOf(leaseRecordAddress(at));
    const before = this.#queues.get(id);
    const enters = wait.forMs !== 0 && places.enter(id);
    if (!enters) {
      if (wait.forMs !== 0) waits.refused("lease");
      if (before === undefined) return leases.acquire(at, command);
      return (await this.#resume(at, command, wait)) ?? busyAnswer(before);
    }
    const end = monotonicMs() + Math.min(wait.forMs, waitBudgetMs(caller.timeLeft()));
    const queue = before ?? { waiters: [], lastAnswer: { at: monotonicMs() }, wake: () => {} };
    this.#queues.set(id, queue);
    const waiter: Waiter = { turn: new AbortController(), ended: undefined };
    queue.waiters.push(waiter);
    let waited: WaitEnd = "failed";
    try {
      const outcome = await this.#queued(at, command, wait, { queue, waiter, end }, caller);
      waited = endOf(outcome, caller);
      return outcome;
    } finally {
      waiter.ended?.(waited);
      places.leave(id);
      this.#leave(id, queue, waiter);
    }
  }

  /** Reports that a lease of the resource was released or revoked through this process. */
  ended(at: LeaseAddress): void {
    this.#queues.get(locationOf(leaseRecordAddress(at)).id)?.wake();
  }

  async #queued(at: LeaseAddress, command: AcquireCommand, wait: LeaseWaitOptions, turn: Turn, caller: Caller) {
    const { queue, waiter, end } = turn;
    if (queue.waiters[0] !== waiter) {
      const own = await this.#resume(at, command, wait);
      if (own !== undefined) return own;
      waiter.ended = this.#deps.waits.started("lease");
      if (!(await waitForTurn(queue, waiter, end, caller.signal()))) return busyAnswer(queue);
    }
    return this.#asFirst(at, command, turn, caller);
  }

  async #asFirst(at: LeaseAddress, command: AcquireCommand, { queue, waiter, end }: Turn, caller: Caller) {
    const { leases, random, waits } = this.#deps;
    let wake = new AbortController();
    const watch = leases.watch(at, () => wake.abort());
    if (!watch.notifies) queue.wake = () => wake.abort();
    const rest = (busy: Busy) =>
      watch.notifies ? Math.min(busy.leftMs, RE_READ_MS_MAX) + random() * JITTER_MS_MAX : POLL_MS * (1 + 2 * random());
    try {
      for (;;) {
        wake = new AbortController();
        const outcome = await leases.acquire(at, command);
        queue.lastAnswer = { busy: answerForOthers(outcome, command), at: monotonicMs() };
        if (outcome.kind === "acquired") return outcome;
        const left = end - monotonicMs();
        const gone = caller.signal();
        if (left <= 0 || gone.aborted) return outcome;
        waiter.ended ??= waits.started("lease");
        await sleep(Math.min(rest(outcome), left), AbortSignal.any([wake.signal, gone]));
        // Do not retry, because the lease would go to a disconnected caller.
        if (gone.aborted) return busyAnswer(queue);
      }
    } finally {
      queue.wake = () => {};
      watch.close();
    }
  }

  /**
   * Returns the caller's lease if the caller already holds it. It never acquires a free lease, because the first waiter
   * in the queue must get that lease.
   */
  async #resume(
    at: LeaseAddress,
    { leaseId }: AcquireCommand,
    wait: LeaseWaitOptions,
  ): Promise<AcquireOutcome | undefined> {
    return wait.mayResume ? this.#deps.leases.resume(at, leaseId) : undefined;
  }

  #leave(id: string, queue: ResourceQueue, waiter: Waiter): void {
    const index = queue.waiters.indexOf(waiter);
    queue.waiters.splice(index, 1);
    if (index === 0) queue.waiters[0]?.turn.abort();
    if (queue.waiters.length === 0) this.#queues.delete(id);
  }
}

/** False if the wait times out or the caller disconnects before its turn. */
async function waitForTurn(queue: ResourceQueue, waiter: Waiter, end: number, gone: AbortSignal): Promise<boolean> {
  await sleep(Math.max(0, end - monotonicMs()), AbortSignal.any([waiter.turn.signal, gone]));
  return queue.waiters[0] === waiter && !gone.aborted;
}

function endOf(outcome: AcquireOutcome, caller: Caller): WaitEnd {
  if (outcome.kind === "acquired") return "answered";
  return caller.signal().aborted ? "gone" : "timed_out";
}

/** Converts the first waiter's outcome to the `busy` outcome that all other callers get. */
function answerForOthers(outcome: AcquireOutcome, { owner }: AcquireCommand): Busy {
  return outcome.kind === "busy" ? outcome : { kind: "busy", owner, leftMs: outcome.validityMs };
}

/**
 * The outcome for callers that are not first in the queue, based on the first waiter's last response. Until there is a
 * response, it suggests a retry after a few milliseconds, or later if the store is slow.
 */
function busyAnswer({ lastAnswer: { busy, at } }: ResourceQueue): Busy {
  const passed = Math.ceil(monotonicMs() - at);
  if (busy !== undefined) return { ...busy, leftMs: durationMs(Math.max(1, busy.leftMs - passed)) };
  return { kind: "busy", owner: "", leftMs: durationMs(Math.min(Math.max(ANSWER_MS, passed), RE_READ_MS_MAX)) };
}
