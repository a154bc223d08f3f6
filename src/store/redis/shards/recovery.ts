import { OncewardError } from "../../../base/errors.ts";
import { refusalIn } from "../../redis-client/connection.ts";
import type { Script } from "../../redis-client/script.ts";
import { allowedWhenFull, type StoreScripts } from "../scripts/load.ts";
import type { BatchedCall } from "./batch.ts";
import type { ShardMonitor } from "./monitor.ts";
import type { LaneRoute } from "./shard-deps.ts";

export interface RecoveryDeps {
  readonly scripts: StoreScripts;
  /** Set if the shard is a lane of a Redis Cluster, which can move to another server. */
  readonly lane?: LaneRoute;
  readonly monitor: Pick<
    ShardMonitor,
    | "connection"
    | "explain"
    | "isFull"
    | "isServed"
    | "noteMissingWrite"
    | "noteRefusal"
    | "notRechecked"
    | "notServed"
    | "recheck"
  >;
}

/**
 * Decides whether a call that a shard could not execute is queued again or fails. It is queued again after the server
 * has been checked, after a cluster redirect, after a missing write, and when Redis is out of memory.
 */
export class Recovery {
  readonly #deps: RecoveryDeps;
  readonly #add: (call: BatchedCall) => void;
  /** A call is sent again only once for each of these two causes. */
  readonly #sawRedirect = new WeakSet<BatchedCall>();
  readonly #sawMissingWrite = new WeakSet<BatchedCall>();

  /** @param add queues a call for the next batch */
  constructor(deps: RecoveryDeps, add: (call: BatchedCall) => void) {
    this.#deps = deps;
    this.#add = add;
  }

  /** Holds a call while the server is checked for lost data or the lane follows a redirect. Otherwise fails it. */
  holdOrFail(call: BatchedCall): void {
    const { monitor, lane } = this.#deps;
    if (monitor.recheck !== undefined) {
      this.#requeueAfterRecheck(call);
      return;
    }
    const isHeld = lane?.hold(() => this.requeue([call]));
    if (!isHeld) call.fail(monitor.notServed().asNotStored());
  }

  /** Follows a redirect, and fails the calls after any other error. `moves` is `lane.moves` when they were sent. */
  batchFailed(calls: readonly BatchedCall[], fault: unknown, moves: number): void {
    const { monitor, lane } = this.#deps;
    const isRedirected = lane?.noteError(fault, moves);
    if (isRedirected) {
      this.#redirect(calls, fault);
      return;
    }
    const explained = monitor.explain(fault);
    for (const call of calls) call.fail(explained);
    const isRejection = fault instanceof OncewardError && fault.refusal !== undefined;
    if (lane === undefined && isRejection) monitor.noteRefusal(fault);
  }

  /** Handles a batch that did nothing, because the shard lacks this sidecar's last write. */
  writeMissing(calls: readonly BatchedCall[]): void {
    const { monitor } = this.#deps;
    monitor.noteMissingWrite();
    for (const call of calls) {
      if (this.#sawMissingWrite.has(call)) call.fail(monitor.notRechecked());
      else this.#requeueAfterRecheck(call);
      this.#sawMissingWrite.add(call);
    }
  }

  /**
   * Handles a call that Redis rejected. If Redis is out of memory, the call is sent again with the script's `allow-oom`
   * variant, if there is one. `hasRun` is set if the call itself ran, and only the index update after it failed.
   */
  callRejected(call: BatchedCall, [, message, hasRun]: readonly unknown[], script: Script): void {
    const { scripts, monitor, lane } = this.#deps;
    const fault = monitor.connection.refused(String(message), true);
    if (lane === undefined) monitor.noteRefusal(fault);
    else lane.noteError(fault, lane.moves);
    const wasPlain = script === scripts[call.script];
    const canRepeat = monitor.isFull && wasPlain && allowedWhenFull(call.script, script) !== undefined;
    // A server that rejects all writes, such as a full one, has stopped the transition at its first write.
    const isNotStored = hasRun === undefined && refusalIn(fault)?.isTransient;
    if (fault.refusal === "OOM" && canRepeat) this.#add(call);
    else if (isNotStored) call.fail(fault.asNotStored());
    else call.fail(monitor.explain(fault));
  }

  requeue(calls: readonly BatchedCall[]): void {
    for (const call of calls) {
      try {
        this.#add(call);
      } catch (error) {
        call.fail(error);
      }
    }
  }

  #redirect(calls: readonly BatchedCall[], fault: unknown): void {
    for (const call of calls) {
      if (this.#sawRedirect.has(call)) call.fail(fault);
      else this.requeue([call]);
      this.#sawRedirect.add(call);
    }
  }

  #requeueAfterRecheck(call: BatchedCall): void {
    const { monitor } = this.#deps;
    void Promise.resolve(monitor.recheck).then(() => {
      if (monitor.isServed) this.requeue([call]);
      else call.fail(monitor.notRechecked());
    });
  }
}
