import { monotonicMs } from "../../../base/clock.ts";
import { runAfter } from "../../../base/wait.ts";

/** How often a shard that is connected but not served is probed, ms. It is short because an operator is waiting. */
export const PROBE_AGAIN_MS = 2000;
/** Time for another sidecar to finish stamping the shards of a new table, and for a server to load some data, ms. */
export const PROBE_SOON_MS = 500;
/** The time between probes while calls wait for a new master, ms. */
export const PROBE_PAUSED_MS = 50;
/** The minimum time between reconnections to find another server, ms. An address may keep leading to a replica. */
const RECONNECT_EVERY_MS = 5000;

/** Errors that usually end within moments. */
const TRANSIENT: readonly string[] = ["LOADING", "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN"];

export interface ProbeTimerDeps {
  readonly probe: () => void;
  readonly reconnect: () => void;
}

/** Schedules a shard's next probe or reconnection. Each request replaces the previous one. */
export class ProbeTimer {
  readonly #deps: ProbeTimerDeps;
  /** By {@link monotonicMs}. */
  #reconnectedAt = Number.NEGATIVE_INFINITY;
  #cancel = () => {};

  constructor(deps: ProbeTimerDeps) {
    this.#deps = deps;
  }

  cancel(): void {
    this.#cancel();
  }

  /** Schedules what follows a probe that failed with this error code. */
  retryAfter(code: string): void {
    if (code === "MASTERDOWN") this.reconnect();
    else this.probeIn(TRANSIENT.includes(code) ? PROBE_SOON_MS : PROBE_AGAIN_MS);
  }

  probeIn(ms: number): void {
    this.#cancel();
    this.#cancel = runAfter(ms, this.#deps.probe);
  }

  /** Reconnects as soon as {@link RECONNECT_EVERY_MS} allows. After a failover, the address leads to another server. */
  reconnect(): void {
    this.#cancel();
    this.#cancel = runAfter(Math.max(0, this.#reconnectedAt + RECONNECT_EVERY_MS - monotonicMs()), () => {
      this.#reconnectedAt = monotonicMs();
      this.#deps.reconnect();
    });
  }
}
