/** Plays GitHub: sends every event as planned, and again whenever it is not told that the event is done. */
import { setTimeout as pause } from "node:timers/promises";
import type { FaultPoint } from "./faults.ts";
import { type LedgerFile, TokenRefused } from "./ledger.ts";
import { type DeliveryContext, type Ending, type Worker, withTimeout } from "./processes.ts";
import type { Count, RunLog } from "./run-log.ts";
import { changed, type Delivery, type Plan, type PlannedEvent } from "./webhooks.ts";

/** How long the sender waits for an answer before it sends again, ms. */
const PATIENCE_MS = 700;
/** How long an effect takes, ms; and a slow one: longer than the sender waits, and than the lease. */
const EFFECT_MS = 5;
const SLOW_EFFECT_MS = 1000;
/** Longest that a worker stays paused, ms; mostly it wakes up as soon as another one has finished its event. */
const PAUSE_MS_MAX = 10_000;
/** Least time between two tries that were answered, ms. */
const AGAIN_MS = 20;
/** How often a wait checks its condition, ms. */
const POLL_MS = 5;
/** Most times one delivery is handed to a worker; then the sender gives up, and the run has failed. */
const TRIES_MAX = 100;

export interface SenderOptions {
  readonly plan: Plan;
  readonly workers: number;
  readonly ledger: LedgerFile;
  readonly log: RunLog;
  startWorker(): Worker;
  /** Finds out whether the effect of an event happened, and tells the sidecar. */
  resolve(event: PlannedEvent): Promise<void>;
  /** All deliveries of the event are answered, and no worker is at it any more. */
  finished(event: PlannedEvent): void;
  /** Half of the deliveries are answered. */
  halfWay(): Promise<void>;
}

export class Sender {
  readonly #options: SenderOptions;
  readonly #log: RunLog;
  readonly #stop = new AbortController();
  readonly #failure = Promise.withResolvers<never>();
  readonly #workers = new Set<Worker>();
  readonly #idle: Worker[] = [];
  /** Deliveries that wait for an idle worker, in their order. */
  readonly #waiting: ((worker: Worker) => void)[] = [];
  /** Events that some worker has finished. */
  readonly #done = new Set<PlannedEvent>();
  readonly #resolving = new Map<PlannedEvent, Promise<void>>();
  /** Deliveries that were never answered, the late ones left out. */
  readonly #unheard: Set<Delivery>;
  /** How many workers are still at a delivery although the sender has stopped waiting. */
  #overdue = 0;
  #isHalfWay = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#unheard = new Set(options.plan.deliveries.filter(({ late }) => !late));
  }

  /** Settles when every delivery is answered and every worker idle, or the signal says stop; the workers are gone. */
  async run(signal: AbortSignal): Promise<void> {
    const { plan, workers, finished } = this.#options;
    const stop = () => this.#failure.reject(signal.reason);
    signal.addEventListener("abort", stop, { once: true });
    try {
      signal.throwIfAborted();
      for (let count = 0; count < workers; count += 1) void this.#addWorker();
      const sent = plan.deliveries.map((delivery) => ({ event: delivery.event, over: this.#send(delivery) }));
      const events = [...Map.groupBy(sent, ({ event }) => event)].map(async ([event, deliveries]) => {
        await Promise.all(deliveries.map(({ over }) => over));
        finished(event);
      });
      await Promise.race([this.#failure.promise, Promise.all(events)]);
    } finally {
      signal.removeEventListener("abort", stop);
      this.#stop.abort();
      await Promise.all([...this.#workers].map((worker) => worker.close()));
    }
  }

  /** Settles when the delivery is answered for good, and no worker is at it any more. */
  async #send(delivery: Delivery): Promise<void> {
    const { event, body } = delivery;
    const log = this.#log;
    log.total += 1;
    if (delivery.late) await this.#until(() => this.#unheard.size === 0 && this.#overdue === 0);
    const overdue: Promise<void>[] = [];
    let isOpen = true;
    for (let tries = 0; isOpen && tries < TRIES_MAX; tries += 1) {
      const worker = await this.#idleWorker();
      log.handed += 1;
      const ending = worker.handle({ ...event.webhook, body }, this.#contextFor(worker, event));
      const idle = ending.then(() => this.#free(worker));
      const heard = await withTimeout(ending, PATIENCE_MS);
      if (heard === undefined) {
        log.count(event, "timed-out");
        this.#overdue += 1;
        overdue.push(
          idle.then(() => {
            this.#overdue -= 1;
          }),
        );
      } else isOpen = await this.#mustSendAgain(delivery, heard, worker);
    }
    if (isOpen) log.unanswered += 1;
    log.settled += 1;
    if (!this.#isHalfWay && log.settled * 2 >= log.total) {
      this.#isHalfWay = true;
      this.#options.halfWay().catch((error: unknown) => this.#failure.reject(error));
    }
    await Promise.all(overdue);
  }

  /** Settles when it is time to send the delivery again, or it is answered for good. */
  async #mustSendAgain(delivery: Delivery, ending: Ending, { pid }: Worker): Promise<boolean> {
    const { event, body, changed: isChanged = false } = delivery;
    const log = this.#log;
    if (ending.kind !== "gone" && ending.kind !== "failed") this.#unheard.delete(delivery);
    switch (ending.kind) {
      case "gone":
        return true;
      case "failed":
        log.failed(ending.why);
        await this.#pause(AGAIN_MS);
        return true;
      case "again":
        await this.#pause(Math.max(ending.afterMs, AGAIN_MS));
        return true;
      case "unresolved":
        await this.#resolve(event);
        return true;
      case "refused":
        if (isChanged) log.refusedChanged += 1;
        else log.refusedWrongly += 1;
        return false;
      case "done": {
        this.#done.add(event);
        if (ending.skipped !== undefined) log.count(event, ending.skipped, pid);
        const fault = log.strike(event, "answered", pid);
        if (fault === "lose-reply") return true;
        log.done.push({ event, receipt: ending.receipt, changed: isChanged });
        if (fault === "change-payload") await this.#send({ event, body: changed(body), changed: true });
        return false;
      }
    }
  }

  /** What a worker is answered on its way. Most faults strike here. */
  #contextFor(worker: Worker, event: PlannedEvent): DeliveryContext {
    const { ledger, log } = this.#options;
    const { pid } = worker;
    const count = (what: Count) => log.count(event, what, pid);
    return {
      count,
      reply: async (question) => {
        try {
          switch (question.ask) {
            case "begun":
            case "completed":
              return log.strike(event, question.ask, pid) === "lose-reply";
            case "find": {
              const receipt = ledger.find(question.id, question.token);
              count(receipt === undefined ? "asked-absent" : "asked-there");
              return receipt;
            }
            case "append": {
              await this.#strike(worker, event, "before-effect");
              await this.#pause(EFFECT_MS);
              const receipt = ledger.append(question.webhook, pid, question.token);
              count("appended");
              await this.#strike(worker, event, "effect-done");
              return receipt;
            }
          }
        } catch (error) {
          if (error instanceof TokenRefused) count("refused-by-target");
          throw error;
        }
      },
    };
  }

  async #strike(worker: Worker, event: PlannedEvent, at: FaultPoint): Promise<void> {
    const fault = this.#log.strike(event, at, worker.pid);
    if (fault === "lose-reply") throw new Error("the ledger did not respond");
    if (fault === "slow") await this.#pause(SLOW_EFFECT_MS);
    if (fault === "kill") {
      worker.kill();
      throw new Error("the worker is gone");
    }
    if (fault === "pause") {
      const end = performance.now() + PAUSE_MS_MAX;
      await worker.pause(this.#until(() => this.#done.has(event) || performance.now() > end));
      this.#log.step(event, "woke up", worker.pid);
    }
  }

  /** Calls an operator, who decides when no worker is at anything any more. */
  async #resolve(event: PlannedEvent): Promise<void> {
    const { workers, resolve } = this.#options;
    const resolving =
      this.#resolving.get(event) ?? this.#until(() => this.#idle.length === workers).then(() => resolve(event));
    this.#resolving.set(event, resolving);
    await resolving;
    this.#resolving.delete(event);
  }

  async #addWorker(): Promise<void> {
    const worker = this.#options.startWorker();
    this.#workers.add(worker);
    try {
      await worker.ready();
      this.#free(worker);
    } catch (error) {
      this.#failure.reject(error);
    }
  }

  #idleWorker(): Promise<Worker> {
    const worker = this.#idle.shift();
    if (worker !== undefined) return Promise.resolve(worker);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** A dead one is replaced. */
  #free(worker: Worker): void {
    if (this.#stop.signal.aborted) return;
    if (worker.isGone) {
      this.#workers.delete(worker);
      void this.#addWorker();
      return;
    }
    const next = this.#waiting.shift();
    if (next === undefined) this.#idle.push(worker);
    else next(worker);
  }

  /** Both reject when the run is over. */
  #pause(ms: number): Promise<void> {
    return pause(ms, undefined, { signal: this.#stop.signal });
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.#pause(POLL_MS);
  }
}
