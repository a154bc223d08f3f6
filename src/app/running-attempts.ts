/** Remembers the attempts that this sidecar has started, so that a shutdown can wait for their results. */
import type { FencingToken } from "../base/units.ts";
import { sleep } from "../base/wait.ts";
import type { RecordAddress } from "../domain/address.ts";
import type { BeginOutcome } from "../domain/begin.ts";
import { isLive } from "../domain/record.ts";
import { STOPPING } from "../service/call.ts";
import type { IdempotencyStore } from "../store/port.ts";

/** An attempt that crashes or ends through another sidecar is never removed. At this many, half are dropped. */
export const ATTEMPTS_MAX = 16_384;
/** During a shutdown: the records that are read at a time, and the pause while one of them is running, ms. */
const STEP_RECORDS = 64;
const POLL_MS = 50;

interface Attempt {
  readonly at: RecordAddress;
  readonly token: FencingToken;
  /** The next attempt in the same bucket. */
  next: Attempt | undefined;
}

export class RunningAttempts {
  readonly #store: IdempotencyStore;
  /** A hash table by token. Every Begin writes to it, and a Map with bigint keys costs several times as much. */
  readonly #buckets = new Array<Attempt | undefined>(ATTEMPTS_MAX).fill(undefined);
  #size = 0;
  /** Store calls that may be starting an attempt now. */
  #pendingBegins = 0;
  #rejectsBegin = false;

  /** @param store as `observedStore` returns it: a plain object, whose methods can be copied */
  constructor(store: IdempotencyStore) {
    this.#store = store;
  }

  /**
   * The store, with its attempts tracked. Its promises are returned unchanged, so no response is delayed.
   * @param client after {@link ended}, a `remote` client's Begin is rejected, because its Complete would find no server
   */
  trackedFor(client: "remote" | "in-process"): IdempotencyStore {
    const store = this.#store;
    const settled = () => void this.#pendingBegins--;
    const begun = (outcome: BeginOutcome) => {
      settled();
      this.#add(outcome);
    };
    const begunMany = (results: ReadonlyArray<PromiseSettledResult<BeginOutcome>>) => {
      settled();
      for (const result of results) if (result.status === "fulfilled") this.#add(result.value);
    };
    // An attempt stays if its Complete fails, because its client retries that call.
    const keep = () => {};
    return {
      ...store,
      begin: (at, command, options) => {
        if (this.#rejectsBegin && client === "remote") return Promise.reject(STOPPING);
        const pending = store.begin(at, command, options);
        this.#pendingBegins++;
        pending.then(begun, settled);
        return pending;
      },
      beginMany: (calls) => {
        if (this.#rejectsBegin && client === "remote") return Promise.reject(STOPPING);
        const pending = store.beginMany(calls);
        this.#pendingBegins++;
        pending.then(begunMany, settled);
        return pending;
      },
      complete: (at, command) => {
        const pending = store.complete(at, command);
        pending.then(() => this.#remove(at, command.token), keep);
        return pending;
      },
      completeMany: (calls) => {
        const pending = store.completeMany(calls);
        pending.then((results) => {
          calls.forEach(({ at, command }, n) => {
            if (results[n]?.status === "fulfilled") this.#remove(at, command.token);
          });
        }, keep);
        return pending;
      },
    };
  }

  /**
   * Resolves when every attempt has ended or lapsed, or at `deadline`. The store decides that, because a lease may have
   * been renewed or released, and an attempt may have ended through another sidecar.
   * @param nearDeadline from then on Begin is rejected, or steady traffic would leave attempts running at the deadline.
   * That waits for the attempts that are running now, because they may need a nested Begin.
   * @param onEarlierEnded called once if the attempts that are running now end before the wait does
   */
  async ended(deadline: AbortSignal, nearDeadline = deadline, onEarlierEnded = () => {}): Promise<void> {
    const isAnyRunning = (attempts: Attempt[]) => this.#check(attempts, deadline, "until_running");
    const earlier = new Set(this.#oldestFirst());
    let haveEarlierEnded = false;
    while (!deadline.aborted && this.#size + this.#pendingBegins > 0) {
      if (!haveEarlierEnded) {
        haveEarlierEnded = !(await isAnyRunning(this.#oldestFirst().filter((attempt) => earlier.has(attempt))));
        if (haveEarlierEnded) onEarlierEnded();
      }
      if (haveEarlierEnded && nearDeadline.aborted) this.#rejectsBegin = true;
      const isBusy = !haveEarlierEnded || this.#size === 0 || (await isAnyRunning(this.#oldestFirst()));
      if (isBusy) await sleep(POLL_MS, deadline);
    }
    this.#rejectsBegin = true;
  }

  /** How many attempts are running. Those that the store has not reported on by `deadline` count as running. */
  async count(deadline: AbortSignal): Promise<number> {
    await this.#check(this.#oldestFirst(), deadline, "all");
    return this.#size;
  }

  /** Reads the attempts' records, newest first. Returns true if it stopped early, at a running one or at `deadline`. */
  async #check(attempts: Attempt[], deadline: AbortSignal, extent: "all" | "until_running"): Promise<boolean> {
    const expired = Promise.withResolvers<undefined>();
    const expire = () => expired.resolve(undefined);
    deadline.addEventListener("abort", expire);
    let hasStopped = false;
    while (attempts.length > 0 && !hasStopped && !deadline.aborted) {
      const step = Promise.all(attempts.splice(-STEP_RECORDS).map((attempt) => this.#isRunning(attempt)));
      const running = await Promise.race([step, expired.promise]);
      hasStopped = extent === "until_running" && running?.includes(true) === true;
    }
    deadline.removeEventListener("abort", expire);
    return hasStopped || deadline.aborted;
  }

  /** Removes the attempt if it is not running. While the store is unavailable, it counts as running. */
  async #isRunning({ at, token }: Attempt): Promise<boolean> {
    const found = await this.#store.get(at).catch(() => undefined);
    if (found === undefined) return true;
    if (found.kind === "found") {
      const { record, now } = found;
      if (record.state === "in_progress" && record.token === token && isLive(record, now)) return true;
    }
    this.#remove(at, token);
    return false;
  }

  #add(outcome: BeginOutcome): void {
    if (outcome.kind !== "started") return;
    const { address: at, token } = outcome.record;
    if (outcome.resumed) this.#remove(at, token);
    if (this.#size === ATTEMPTS_MAX) {
      for (const old of this.#oldestFirst().slice(0, ATTEMPTS_MAX / 2)) this.#remove(old.at, old.token);
    }
    const bucket = bucketOf(token);
    this.#buckets[bucket] = { at, token, next: this.#buckets[bucket] };
    this.#size++;
  }

  #remove(at: RecordAddress, token: FencingToken): void {
    const bucket = bucketOf(token);
    let previous: Attempt | undefined;
    let attempt = this.#buckets[bucket];
    // Different shards can issue the same token.
    while (attempt !== undefined && !(attempt.token === token && isSameAddress(attempt.at, at))) {
      previous = attempt;
      attempt = attempt.next;
    }
    if (attempt === undefined) return;
    if (previous === undefined) this.#buckets[bucket] = attempt.next;
    else previous.next = attempt.next;
    this.#size--;
  }

  #oldestFirst(): Attempt[] {
    const all: Attempt[] = [];
    for (let attempt of this.#buckets) {
      for (; attempt !== undefined; attempt = attempt.next) all.push(attempt);
    }
    return all.sort((a, b) => (a.token < b.token ? -1 : 1));
  }
}

function bucketOf(token: FencingToken): number {
  return Number(token) & (ATTEMPTS_MAX - 1);
}

function isSameAddress(a: RecordAddress, b: RecordAddress): boolean {
  return a.key === b.key && a.operation === b.operation && a.namespace === b.namespace && a.stream === b.stream;
}
