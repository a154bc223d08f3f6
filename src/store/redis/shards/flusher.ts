/** The barrier delays replies until the replicas have the write (ONCEWARD_DURABILITY). */
import { runAfter } from "../../../base/wait.ts";
import type { Connection } from "../../redis-client/connection.ts";
import type { Script } from "../../redis-client/script.ts";
import type { ShardKeys } from "../scripts/keys.ts";
import type { Barrier } from "./durability/barrier.ts";

/** The longest that a call is held back while Redis has other batches, ms. Most replies come sooner. */
const HOLD_MS = 1;

/** Calls are held back while this many batches have no reply: one is running, and one waits behind it. */
const UNANSWERED_MAX = 2;

/** An object with batches that are not sent yet. */
export interface Flushable {
  flush(): void;
}

/**
 * Decides when the batches for one server are sent, and sends those of all its shards or lanes in one write. While
 * Redis has other batches, calls wait to be sent together, as in Nagle's algorithm (RFC 896). A lone caller never
 * waits, and many callers share the cost of one message. With a barrier, each flush ends with WAIT, and the calls that
 * arrive meanwhile form the next flush.
 */
export class Flusher {
  /** Undefined if ONCEWARD_DURABILITY is none. */
  readonly barrier: Barrier | undefined;
  readonly #connection: Connection;
  #waiting: Flushable[] = [];
  #unanswered = 0;
  /** How long the last reply took, ms. */
  #tookMs = 0;
  #flushDue = false;
  #stopHolding: (() => void) | undefined;

  constructor(connection: Connection, newBarrier?: (requestFlush: () => void) => Barrier) {
    this.barrier = newBarrier?.(() => this.#flushSoon());
    this.#connection = connection;
  }

  /** True if a batch has no reply yet, and the last reply took longer than `ms`. */
  isSlowerThan(ms: number): boolean {
    return this.#unanswered > 0 && this.#tookMs > ms;
  }

  /** Calls `batcher.flush` with the next flush. */
  schedule(batcher: Flushable): void {
    if (!this.#waiting.includes(batcher)) this.#waiting.push(batcher);
    if (this.#unanswered >= UNANSWERED_MAX) this.#stopHolding ??= runAfter(HOLD_MS, () => this.#flush());
    else this.#flushSoon();
  }

  /** Sends an encoded script of the shard or lane with these keys now, and returns its reply once that is durable. */
  run(keys: ShardKeys, script: Script, command: Buffer): Promise<unknown> {
    return this.barrier?.run(keys, script, command) ?? this.#connection.runEncoded(script, command);
  }

  /** Sends one batch now. Exactly one of the two functions is called. */
  send(
    keys: ShardKeys,
    script: Script,
    command: Buffer,
    onReply: (reply: unknown) => void,
    onError: (error: unknown) => void,
  ): void {
    const connection = this.#connection;
    this.#unanswered += 1;
    const sentAt = connection.ranMs;
    this.run(keys, script, command).then(
      (reply) => {
        this.#tookMs = connection.ranMs - sentAt;
        this.#answered();
        onReply(reply);
      },
      (error) => {
        this.#answered();
        onError(error);
      },
    );
  }

  #flushSoon(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    this.#flushDue = false;
    this.#stopHolding?.();
    this.#stopHolding = undefined;
    if (this.barrier?.isWaiting) return; // it requests a flush when WAIT returns
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#connection.corked(() => {
      for (const batcher of waiting) batcher.flush();
      this.barrier?.send();
    });
  }

  #answered(): void {
    this.#unanswered -= 1;
    if (this.#unanswered < UNANSWERED_MAX && this.#stopHolding !== undefined) this.#flush();
  }
}
