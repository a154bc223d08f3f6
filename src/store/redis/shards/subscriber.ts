import type { Redis } from "ioredis";
import { runAfter } from "../../../base/wait.ts";
import type { Logger } from "../../../telemetry/logger.ts";
import type { Watch } from "../../port.ts";
import { type DriverDeps, newDriver } from "../../redis-client/driver.ts";
import { ENDED_CHANNEL } from "../scripts/keys.ts";

/** The pause before a rejected SUBSCRIBE is retried, ms. Waiting calls poll meanwhile. */
const RESUBSCRIBE_MS = 5000;

export interface SubscriberDeps extends Omit<DriverDeps, "onReady" | "onDown" | "onNeedlessLogin"> {
  /** The name of the shard, for the log. */
  readonly name: string;
  readonly logger: Logger;
}

/**
 * Subscribes to the ends of attempts on one shard, and wakes the calls that wait for them. It connects on the first
 * watch and stays connected, so a sidecar whose callers never wait needs no second connection. After every connection
 * it wakes all watchers, in case they missed a message.
 */
export class Subscriber {
  #deps: SubscriberDeps;
  readonly #watchers = new Map<string, Set<() => void>>();
  #redis: Redis | undefined;
  #closed = false;
  #cancelRetry = () => {};

  constructor(deps: SubscriberDeps) {
    this.#deps = deps;
  }

  /** Calls `wake` whenever an attempt of the record with this id has ended. */
  watch(id: string, wake: () => void): Watch {
    this.#connect();
    const own = () => wake(); // two watches may share one function
    const watching = this.#watchers.get(id) ?? new Set();
    this.#watchers.set(id, watching.add(own));
    return {
      close: () => {
        watching.delete(own);
        if (watching.size === 0 && this.#watchers.get(id) === watching) this.#watchers.delete(id);
      },
    };
  }

  /** Listens on another node of the cluster from now on. */
  moveTo(endpoint: SubscriberDeps["endpoint"]): void {
    if (endpoint === this.#deps.endpoint) return;
    this.#deps = { ...this.#deps, endpoint };
    this.#redis?.disconnect();
    this.#redis = undefined;
    if (this.#watchers.size > 0) this.#connect();
  }

  close(): void {
    this.#closed = true;
    this.#cancelRetry();
    this.#redis?.disconnect();
    this.#watchers.clear();
  }

  #connect(): void {
    if (this.#closed || this.#redis !== undefined) return;
    const redis = newDriver({
      ...this.#deps,
      onReady: () => void this.#subscribe(redis),
      onDown: () => {}, // the shard's other connection reports it
    });
    this.#redis = redis;
    redis.on("message", (_channel: string, id: string) => this.#wake(id));
    redis.connect().catch(() => {}); // the driver retries automatically
  }

  async #subscribe(redis: Redis): Promise<void> {
    if (this.#closed || redis.status !== "ready") return;
    try {
      await redis.subscribe(ENDED_CHANNEL);
    } catch (err) {
      this.#deps.logger.debug({ err, shard: this.#deps.name }, "could not subscribe; waiting calls will poll");
      this.#cancelRetry();
      this.#cancelRetry = runAfter(RESUBSCRIBE_MS, () => void this.#subscribe(redis));
    }
    for (const id of this.#watchers.keys()) this.#wake(id);
  }

  #wake(id: string): void {
    for (const wake of [...(this.#watchers.get(id) ?? [])]) wake();
  }
}
