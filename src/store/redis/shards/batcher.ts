/**
 * Sends one shard's calls to Redis in batches, and gives each call its reply.
 *
 * The barrier delays replies until the replicas have the write (ONCEWARD_DURABILITY).
 */
import { OncewardError } from "../../../base/errors.ts";
import type { DurationMs } from "../../../base/units.ts";
import { dataViewOf } from "../../format/byte-writer.ts";
import { RETRY_AFTER_MS } from "../../redis-client/connection.ts";
import type { Script } from "../../redis-client/script.ts";
import { type ShardKeys, TOKEN_BYTES } from "../scripts/keys.ts";
import { allowedWhenFull, isAboutRunningAttempt, type TransitionName } from "../scripts/load.ts";
import { isWrongStamp, type StoreReply, storeReplyTag, WRITE_MISSING } from "../scripts/reply-values.ts";
import { Batch, type BatchedCall } from "./batch.ts";
import type { Flushable } from "./flusher.ts";
import type { ShardMonitor } from "./monitor.ts";
import type { RedisNode } from "./node.ts";
import { Recovery, type RecoveryDeps } from "./recovery.ts";
import { laneMoved } from "./state.ts";

/**
 * New Begins are rejected while replies take longer than this share of the command timeout. They would otherwise time
 * out although their attempts had started.
 */
const BUSY_SHARE = 0.75;

export interface BatcherDeps extends RecoveryDeps {
  /** The name of the shard. */
  readonly name: string;
  readonly commandTimeout: DurationMs;
  /** The digest of the shard table, which the script compares with the shard's header. */
  readonly stamp: Buffer;
  readonly keys: ShardKeys;
  readonly monitor: RecoveryDeps["monitor"] &
    Pick<ShardMonitor, "lastServed" | "mayHaveLostRecords" | "noteWrongStamp" | "sidecarIndex"> & {
      readonly pause: Pick<ShardMonitor["pause"], "waitFor">;
      readonly node: Pick<RedisNode, "flusher">;
    };
}

/**
 * Sends the calls of one script that are made in one event-loop turn to Redis as one batch. Each is decided separately
 * and in order, as if it had come alone. Calls are encoded as they arrive and settled by callbacks, because with a
 * promise for each, a batch of a hundred spent most of its time on promises. {@link Recovery} decides which calls are
 * sent again.
 */
export class Batcher implements Flushable {
  readonly #deps: BatcherDeps;
  readonly #open = new Map<TransitionName, Batch>();
  /**
   * The first argument of `lib/batch.lua`: the stamp, the highest token, whether records may be lost, the lowest
   * number for this write, and the number of the last acknowledged one.
   */
  readonly #shardState: Buffer;
  readonly #recovery: Recovery;
  /** The number of sent batches without a reply. */
  #unanswered = 0;
  /** Set by {@link close}, and resolved when no batch is left. */
  #closing: PromiseWithResolvers<void> | undefined;

  constructor(deps: BatcherDeps) {
    this.#deps = deps;
    this.#recovery = new Recovery(deps, (call) => this.add(call));
    this.#shardState = Buffer.concat([deps.stamp, Buffer.alloc(3 * TOKEN_BYTES + 1)]);
  }

  /**
   * Sends a call with the next batch of its script. The call fails without any effect while the shard is not serving
   * (STORE_UNAVAILABLE), unless its lane holds it, or if the shard has another table's stamp (SHARD_TABLE_CHANGED).
   * @throws what the call throws while it is encoded; it is then not sent.
   */
  add(call: BatchedCall): void {
    const { name: shard, monitor } = this.#deps;
    if (this.#closing !== undefined) {
      const details = { shard, retryAfterMs: RETRY_AFTER_MS, neverFailOpen: true };
      call.fail(new OncewardError("STORE_UNAVAILABLE", `shard ${shard} is closed`, details).asNotStored());
      return;
    }
    const paused = monitor.pause.waitFor(call.script);
    if (paused !== undefined) {
      void paused.then(() => this.#recovery.requeue([call]));
      return;
    }
    // `recheck` is pending while the monitor checks whether the server has lost data.
    if (monitor.recheck !== undefined || !monitor.isServed) {
      this.#recovery.holdOrFail(call);
      return;
    }
    const fault = this.#notDurable(call.script) ?? this.#overloaded(call);
    if (fault !== undefined) {
      call.fail(fault.asNotStored());
      return;
    }
    const batch = this.#batchOf(call.script);
    batch.add(call);
    if (batch.isFull) this.#send(call.script, batch);
    else monitor.node.flusher.schedule(this);
  }

  flush(): void {
    for (const [name, batch] of this.#open) if (batch.calls.length > 0) this.#send(name, batch);
  }

  /**
   * Sends the queued calls and rejects later ones. Resolves when each batch has its reply, including any WAIT, or has
   * reached the command timeout.
   */
  close(): Promise<void> {
    this.#closing ??= Promise.withResolvers();
    this.flush();
    if (this.#unanswered === 0) this.#closing.resolve();
    return this.#closing.promise;
  }

  #answered(): void {
    this.#unanswered--;
    if (this.#unanswered === 0) this.#closing?.resolve();
  }

  /** The error for a call while too few replicas confirm writes. Calls about a running attempt are still sent. */
  #notDurable(script: TransitionName): OncewardError | undefined {
    const { monitor } = this.#deps;
    const { barrier } = monitor.node.flusher;
    if (barrier === undefined || isAboutRunningAttempt(script)) return undefined;
    const error = barrier.rejection();
    if (error !== undefined) monitor.noteRefusal(error);
    return error;
  }

  /** The error for a Begin while replies are too slow; undefined for any other call. */
  #overloaded({ script }: BatchedCall): OncewardError | undefined {
    const { name: shard, commandTimeout, monitor } = this.#deps;
    if (script !== "begin" || !monitor.node.flusher.isSlowerThan(commandTimeout * BUSY_SHARE)) return undefined;
    const message = `more calls are queued for shard ${shard} than it can serve in time`;
    return new OncewardError("OVERLOADED", message, { shard, retryAfterMs: RETRY_AFTER_MS });
  }

  #batchOf(name: TransitionName): Batch {
    const batch = this.#open.get(name) ?? new Batch(this.#deps.keys);
    this.#open.set(name, batch);
    return batch;
  }

  #send(name: TransitionName, batch: Batch): void {
    const { scripts, monitor, lane } = this.#deps;
    const { node, sidecarIndex } = monitor;
    const whenFull = monitor.isFull ? allowedWhenFull(name, scripts[name]) : undefined;
    const script = whenFull ?? scripts[name];
    const declaresKeys = lane !== undefined || !monitor.connection.allowsUndeclaredKeys;
    const { calls, command } = batch.take(script.sha, {
      shardState: this.#writeShardState(),
      sidecarIndex,
      declaresKeys,
    });
    // The server may have changed since these calls were queued. `add` then keeps them until it has been checked.
    const isOnUncheckedServer = monitor.recheck !== undefined || (lane !== undefined && !monitor.isServed);
    if (isOnUncheckedServer || monitor.pause.waitFor(name) !== undefined) {
      this.#recovery.requeue(calls);
      return;
    }
    const notDurable = this.#notDurable(name); // the WAIT behind which these calls were queued may have failed
    if (notDurable !== undefined) {
      this.#failAll(calls, notDurable.asNotStored());
      return;
    }
    // `moves` counts the lane's changes of server. A reply from before a change is not trusted.
    const moves = lane?.moves ?? 0;
    this.#unanswered++;
    node.flusher.send(
      this.#deps.keys,
      script,
      command,
      (replies) => {
        this.#answered();
        const hasLaneMoved = lane !== undefined && lane.moves !== moves;
        if (hasLaneMoved) this.#failAll(calls, laneMoved(this.#deps.name));
        else if (isWrongStamp(replies)) this.#failAll(calls, monitor.noteWrongStamp(replies));
        else if (replies === WRITE_MISSING) this.#recovery.writeMissing(calls);
        else if (Buffer.isBuffer(replies)) this.#settleJoined(calls, replies);
        else this.#settleEach(calls, replies as readonly StoreReply[], script); // as batch.lua lists under Returns
      },
      (fault) => {
        this.#answered();
        this.#recovery.batchFailed(calls, fault, moves);
      },
    );
  }

  #writeShardState(): Buffer {
    const { stamp, monitor } = this.#deps;
    const state = this.#shardState;
    const tokenEnd = state.writeBigUInt64BE(BigInt(monitor.lastServed.highestToken), stamp.length);
    const flagEnd = state.writeUInt8(monitor.mayHaveLostRecords ? 1 : 0, tokenEnd);
    monitor.lastServed.writeNumbers(state, flagEnd);
    return state;
  }

  #failAll(calls: readonly BatchedCall[], fault: unknown): void {
    for (const call of calls) call.fail(fault);
  }

  /** Settles calls whose replies are joined strings of equal length, followed by the number of the write. */
  #settleJoined(calls: readonly BatchedCall[], replies: Buffer): void {
    const view = dataViewOf(replies);
    const end = replies.length - TOKEN_BYTES;
    const length = end / calls.length;
    if (end >= 0) this.#noteWrite(replies.subarray(end));
    if (end < 0 || !Number.isInteger(length)) {
      this.#failAll(calls, this.#noReply(`it was left out of ${replies.length} bytes`));
      return;
    }
    let offset = 0;
    for (const call of calls) {
      if (call.settleJoined === undefined) call.settle(replies.subarray(offset, offset + length));
      else call.settleJoined(view, offset, length);
      offset += length;
    }
  }

  #settleEach(calls: readonly BatchedCall[], replies: readonly StoreReply[], script: Script): void {
    this.#noteWrite(replies[calls.length]);
    for (const [n, call] of calls.entries()) {
      const reply = replies[n];
      if (reply === undefined) call.fail(this.#noReply("the reply has no entry for this call"));
      else if (Buffer.isBuffer(reply) || storeReplyTag(reply) !== "fault") call.settle(reply);
      else this.#recovery.callRejected(call, reply, script);
    }
  }

  #noteWrite(number: StoreReply | undefined): void {
    if (Buffer.isBuffer(number)) this.#deps.monitor.lastServed.noteWrite(Number(number.readBigUInt64BE()));
  }

  #noReply(why: string): OncewardError {
    const { name } = this.#deps;
    const details = { cause: new Error(why), shard: name, retryAfterMs: RETRY_AFTER_MS };
    return new OncewardError("STORE_UNAVAILABLE", `shard ${name} did not respond`, details);
  }
}
