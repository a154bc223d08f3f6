/**
 * The phases in which a sidecar stops. Each is a signal that the servers read. docs/reference/process.md has the table.
 *
 * - Leaving: everything is served, but HTTP callers and deliveries move to other pods.
 * - Finishing: the proxy and the inbox accept nothing new, and the API serves until the running attempts have ended.
 * - Closing: waiting calls return, and the API closes.
 */
import { monotonicMs } from "../base/clock.ts";
import { WORK_MS_MAX } from "../base/limits.ts";
import { runAfter, sleep, within } from "../base/wait.ts";
import type { Settings } from "../config/settings.ts";
import { STORE_TRAITS } from "../config/store-setting.ts";
import type { GuardServer } from "../proxy/listener.ts";
import type { ServiceDeps } from "../service/context.ts";
import type { Logger } from "../telemetry/logger.ts";
import type { RunningAttempts } from "./running-attempts.ts";

/** Time for the servers to record and close what they have aborted, ms. */
const ABORT_MS_MAX = 1500;
/** Least time for calls after the wait for attempts, so that waiting calls can still return, ms. */
const RESPONSE_MS = 500;
/** The end of the wait for attempts, in which new attempts are rejected so that the last ones can finish, ms. */
const LAST_ATTEMPTS_MS = 2000;
/** How long the store may take to say which attempts are left, ms. */
const COUNT_MS_MAX = 250;

interface Stoppable {
  stop(drainMs: number): Promise<void>;
}

export interface Servers {
  readonly api: Stoppable[];
  listener?: GuardServer;
  deliveries?: Stoppable;
}

export class Shutdown {
  readonly #settings: Settings;
  readonly #logger: Logger;
  readonly #leaving = new AbortController();
  readonly #unready = new AbortController();
  readonly #finishing = new AbortController();
  readonly #reconnecting = new AbortController();
  readonly #closing = new AbortController();

  constructor(settings: Settings, logger: Logger) {
    this.#settings = settings;
    this.#logger = logger;
  }

  /** Aborted at SIGTERM. The pod's `preStop` hook leaves readiness alone. */
  get unready(): AbortSignal {
    return this.#unready.signal;
  }

  /** The proxy stops when Finishing begins, and the API when it ends. */
  signalsFor(part: "api" | "proxy"): Pick<ServiceDeps, "leaving" | "reconnecting" | "stopping"> {
    const stopping = (part === "api" ? this.#closing : this.#finishing).signal;
    return { leaving: this.#leaving.signal, reconnecting: this.#reconnecting.signal, stopping };
  }

  /** Starts Leaving for the pod's `preStop` hook. */
  leave(): void {
    if (!this.#leaving.signal.aborted) this.#logger.info("leaving: closing each HTTP connection after its response");
    this.#leaving.abort();
  }

  /** Ends readiness, and stays in Leaving for `stop_notice` or until `hurry` is aborted. */
  async announce(hurry?: AbortSignal): Promise<void> {
    this.#leaving.abort();
    this.#unready.abort();
    if (this.#settings.stop_notice > 0) await sleep(this.#settings.stop_notice, hurry);
  }

  /** Goes straight to Closing, so that {@link finish} does not wait for the attempts of clients. */
  skipToClosing(): void {
    for (const phase of [this.#leaving, this.#unready, this.#finishing, this.#closing]) phase.abort();
  }

  /** Runs Finishing and Closing. All waits share one limit, which holds even if a server misses a connection. */
  async finish({ api, listener, deliveries }: Servers, attempts: RunningAttempts): Promise<void> {
    const { drain } = this.#settings;
    const limitMs = Math.max(drain, WORK_MS_MAX);
    const endsAt = monotonicMs() + limitMs;
    this.#finishing.abort();
    const waited = this.#waitForAttempts(attempts, limitMs).then(() => Math.max(endsAt - monotonicMs(), RESPONSE_MS));
    const stopped = Promise.all([
      deliveries?.stop(drain),
      listener?.hasInbox() && this.#keepsEvents()
        ? waited.then((leftMs) => listener.stop(Math.min(drain, leftMs), leftMs))
        : listener?.stop(drain),
      waited.then((leftMs) => Promise.all(api.map((server) => server.stop(Math.min(drain, leftMs))))),
    ]);
    await within(stopped, limitMs + ABORT_MS_MAX);
    const left = await attempts.count(timeout(COUNT_MS_MAX));
    if (left === 0) return;
    const message = "stopped with attempts still running: unless they complete later, their outcome is unknown";
    this.#logger.warn({ attempts: left }, message);
  }

  async #waitForAttempts(attempts: RunningAttempts, limitMs: number): Promise<void> {
    const deadline = this.#closing.signal;
    const cancelTimer = runAfter(limitMs, () => this.#closing.abort());
    const logged = attempts.count(deadline).then((count) => {
      if (count > 0 && !deadline.aborted) this.#logger.info({ attempts: count }, "waiting for running attempts");
    });
    // Clients that reconnected earlier might find no sidecar for the Complete of an attempt that began before SIGTERM.
    const reconnect = () => STORE_TRAITS[this.#settings.store.kind].isShared && this.#reconnecting.abort();
    await Promise.all([logged, attempts.ended(deadline, timeout(limitMs - LAST_ATTEMPTS_MS), reconnect)]);
    cancelTimer();
    this.#closing.abort();
  }

  /**
   * True if the inbox should accept events while the API waits: no other sidecar can, and the next start delivers them.
   * With a shared store, a refused connection lets a proxy fail over. `ephemeral_store` allows no inbox.
   */
  #keepsEvents(): boolean {
    const { store, event_loss_acknowledged } = this.#settings;
    return !STORE_TRAITS[store.kind].isShared && !event_loss_acknowledged;
  }
}

function timeout(ms: number): AbortSignal {
  const controller = new AbortController();
  runAfter(ms, () => controller.abort());
  return controller.signal;
}
