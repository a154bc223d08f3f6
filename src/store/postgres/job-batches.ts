import { setImmediate } from "node:timers/promises";
import { monotonicMs } from "../../base/clock.ts";
import { timedOut, unavailable } from "./errors.ts";
import type { Login } from "./login.ts";

const BATCH_JOBS_MAX = 256;
const BATCH_BYTES_MAX = 4 * 1024 * 1024;

interface Waiting<Job, Result> extends PromiseWithResolvers<Result> {
  readonly job: Job;
  readonly deadline: number;
}

/** Runs one batch at a time. Jobs that arrive meanwhile form the next one. */
export class Batches<Job extends { readonly bytes: number }, Result> {
  readonly #login: Login;
  readonly #run: (jobs: readonly Job[]) => Promise<readonly Result[]>;
  readonly #waiting: Waiting<Job, Result>[] = [];
  #running: Promise<void> | undefined;

  /** @param run returns one result per job */
  constructor(login: Login, run: (jobs: readonly Job[]) => Promise<readonly Result[]>) {
    this.#login = login;
    this.#run = run;
  }

  get isIdle(): boolean {
    return this.#running === undefined;
  }

  add(job: Job): Promise<Result> {
    const waiting = { job, deadline: monotonicMs() + this.#login.timeoutMs, ...Promise.withResolvers<Result>() };
    this.#waiting.push(waiting);
    this.#running ??= this.#drain();
    return waiting.promise;
  }

  async settled(): Promise<void> {
    await this.#running;
  }

  async #drain(): Promise<void> {
    while (this.#waiting.length > 0) {
      await setImmediate();
      const batch = this.#take();
      try {
        const results = batch.length === 0 ? [] : await this.#run(batch.map(({ job }) => job));
        for (const [n, result] of results.entries()) batch[n]?.resolve(result);
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#running = undefined;
  }

  #take(): Waiting<Job, Result>[] {
    const { timeoutMs, url } = this.#login;
    const now = monotonicMs();
    const expired = this.#waiting.splice(0, this.#waiting.findLastIndex(({ deadline }) => deadline < now) + 1);
    for (const { reject } of expired) reject(unavailable(timedOut(timeoutMs), url));
    let count = 0;
    let bytes = 0;
    while (count < BATCH_JOBS_MAX && bytes < BATCH_BYTES_MAX && count < this.#waiting.length) {
      bytes += this.#waiting[count++]?.job.bytes ?? 0;
    }
    return this.#waiting.splice(0, count);
  }
}
