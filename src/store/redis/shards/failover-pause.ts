/**
 * `SENTINEL FAILOVER` promotes a replica about a second before it reports that. Meanwhile the old master accepts writes
 * and its other replicas confirm them, but the new master never gets them. So calls wait from the failover's start
 * until the new master confirms writes. See docs/adr/0035-confirm-writes-with-a-barrier.md.
 */
import { monotonicMs } from "../../../base/clock.ts";
import { sleep } from "../../../base/wait.ts";
import type { Logger } from "../../../telemetry/logger.ts";
import type { FailoverListener } from "../../redis-client/url.ts";
import type { TransitionName } from "../scripts/load.ts";
import { NOT_DURABLE, type ShardState } from "./state.ts";

const TIMES = {
  /** The longest pause. It leaves a second of the clients' default timeout. */
  pauseMs: 4000,
  /** Renewals then return to the old master. A promotion is reported sooner, and a lease of 3 s lasts longer. */
  renewalMs: 1500,
  /** How long `fail_open` stays off after a failover's start, and after the switch. A longer outage is a real one. */
  guardedMs: 5000,
};
/** Begins resume this much later, so that none takes over an attempt whose Complete or Renew has waited, ms. */
const BEGIN_DELAY_MS = 100;

type Waiters = "renewals" | "writes" | "begins";

export interface FailoverPauseDeps {
  /** The name of the shard. */
  readonly name: string;
  readonly logger: Logger;
  readonly state: () => ShardState;
  /** For tests, which must not depend on the speed of a failover. */
  readonly failoverTimes?: typeof TIMES;
}

export class FailoverPause implements FailoverListener {
  readonly #deps: FailoverPauseDeps;
  readonly #times: typeof TIMES;
  readonly #waits = new Map<Waiters, Promise<void>>();
  #ended = new AbortController();
  #hasSwitched = false;
  #wasReady = false;
  /** By {@link monotonicMs}. */
  #guardedUntil = 0;

  constructor(deps: FailoverPauseDeps) {
    this.#deps = deps;
    this.#times = deps.failoverTimes ?? TIMES;
  }

  /** True while the shard counts as serving, whatever happens to its connection. */
  get keepsReady(): boolean {
    return this.#wasReady && this.#waits.has("writes");
  }

  get forbidsFailOpen(): boolean {
    return monotonicMs() < this.#guardedUntil;
  }

  /** What a call must wait for; undefined if it need not wait. A lease's renewal starts with a `get`. */
  waitFor(script?: TransitionName): Promise<void> | undefined {
    if (script === "begin") return this.#waits.get("begins");
    const isRenewal = (script === "renew" || script === "get") && !this.#hasSwitched;
    return this.#waits.get(isRenewal ? "renewals" : "writes");
  }

  started(): void {
    if (this.#waits.has("writes") && !this.#hasSwitched) return;
    const { name: shard, logger, state } = this.#deps;
    logger.info({ shard }, "a sentinel is replacing the master: calls wait for the new one");
    this.#wasReady = this.keepsReady || state().reason === "";
    this.#hasSwitched = false;
    this.#guardedUntil = monotonicMs() + this.#times.guardedMs;
    this.end();
    this.#ended = new AbortController();
    const writes = sleep(this.#times.pauseMs, this.#ended.signal).then((end) => {
      if (end === "aborted" || this.#hasSwitched) return;
      logger.warn({ shard }, "the failover hangs, so calls return to the old master: check the sentinels' logs");
    });
    const begins = writes.then(() => sleep(BEGIN_DELAY_MS));
    this.#hold("renewals", sleep(this.#times.renewalMs, this.#ended.signal));
    this.#hold("writes", writes);
    this.#hold("begins", begins);
  }

  switched(): void {
    this.#hasSwitched = true;
    if (this.forbidsFailOpen || this.#deps.state().kind === "serving")
      this.#guardedUntil = monotonicMs() + this.#times.guardedMs;
  }

  cannotListen(sentinel: string, fix: string): void {
    const message = `SENTINEL FAILOVER can lose writes, because the sidecar may not listen for its start: ${fix}`;
    this.#deps.logger.warn({ shard: this.#deps.name, sentinel }, message);
  }

  /** Ends the pause once the new master confirms writes, or has a problem that waiting does not fix. */
  noteState({ kind, code }: ShardState): void {
    if (this.#hasSwitched && (kind === "refused" || (kind === "serving" && code !== NOT_DURABLE))) this.end();
  }

  end(): void {
    this.#ended.abort();
  }

  #hold(waiters: Waiters, until: Promise<unknown>): void {
    const wait = until.then(() => {
      if (this.#waits.get(waiters) === wait) this.#waits.delete(waiters);
    });
    this.#waits.set(waiters, wait);
  }
}
