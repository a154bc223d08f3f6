import { RespWriter } from "../../redis-client/resp-writer.ts";
import { type ShardKeys, TOKEN_BYTES } from "../scripts/keys.ts";
import type { TransitionName } from "../scripts/load.ts";
import type { StoreReply } from "../scripts/reply-values.ts";

/**
 * Maximum number of arguments of a call, because it is sent as one byte. Only a Begin with fingerprints for hundreds of
 * secrets comes near.
 */
const ARGS_MAX = 255;
/** Maximum number of calls in one batch. Redis serves no other client while it runs, for a millisecond or two. */
const CALLS_MAX = 100;
/** A batch accepts no more calls once its arguments exceed this size, bytes. */
const BYTES_MAX = 256 * 1024;
/**
 * The batch describes each call with three bytes: its namespace's index, whether it has a stream, its argument count.
 */
const BYTES_PER_CALL = 3;

/** One call of a script. Exactly one of `settle`, `settleJoined` and `fail` is called, once. */
export interface BatchedCall {
  readonly script: TransitionName;
  readonly namespace: string;
  /** The key of the record's stream; undefined if it has none. */
  readonly streamKey: string | undefined;
  /** Writes the key of the record, or of the stream if the call has no record. */
  writeKey(out: RespWriter): void;
  /**
   * Returns the other keys that the script may use for this call, such as the body's. A cluster needs every key in
   * KEYS, and so do some standalone servers. For other servers this is not called, to save CPU.
   */
  extraKeys?(keys: ShardKeys): readonly string[];
  /** Returns how many arguments were written. */
  writeArguments(out: RespWriter): number;
  settle(reply: StoreReply): void;
  /** Like `settle`, for a reply that is `length` bytes within the joined replies of a batch. It avoids a copy. */
  settleJoined?(replies: DataView, offset: number, length: number): void;
  fail(fault: unknown): void;
}

export interface TakeOptions {
  /** The script's first argument: what this sidecar knows of the shard. */
  readonly shardState: Buffer;
  /** The index under which the shard stores this sidecar's last write. */
  readonly sidecarIndex: number;
  /** True if the server requires every key that the script uses to be listed in KEYS. */
  readonly declaresKeys: boolean;
}

const command = new RespWriter();

/** Calls of one script that have not been sent yet. `scripts/lib/batch.lua` describes keys and arguments. */
export class Batch {
  calls: BatchedCall[] = [];
  readonly #shardKeys: ShardKeys;
  readonly #keys = new RespWriter();
  readonly #args = new RespWriter();
  readonly #callBytes = new Uint8Array(BYTES_PER_CALL * CALLS_MAX + 1);
  #argCount = 0;
  /** The distinct namespaces of the calls; nearly always one. */
  #namespaces: string[] = [];
  #streams: string[] = [];

  constructor(shardKeys: ShardKeys) {
    this.#shardKeys = shardKeys;
  }

  get isFull(): boolean {
    return this.calls.length >= CALLS_MAX || this.#args.length > BYTES_MAX;
  }

  /** @throws what the call throws while it is written, or if it has too many arguments; the batch is then unchanged. */
  add(call: BatchedCall): void {
    const { streamKey } = call;
    const keysEnd = this.#keys.length;
    const argsEnd = this.#args.length;
    try {
      call.writeKey(this.#keys);
      const argCount = call.writeArguments(this.#args);
      if (argCount > ARGS_MAX) throw new Error(`${argCount} arguments: at most ${ARGS_MAX} can be told`);
      const offset = BYTES_PER_CALL * this.calls.length;
      this.#callBytes[offset] = this.#indexOf(call.namespace);
      this.#callBytes[offset + 1] = streamKey === undefined ? 0 : 1;
      this.#callBytes[offset + 2] = argCount;
      this.#argCount += argCount;
      if (streamKey !== undefined) this.#streams.push(streamKey);
      this.calls.push(call);
    } catch (fault) {
      this.#keys.cut(keysEnd);
      this.#args.cut(argsEnd);
      throw fault;
    }
  }

  /** Empties the batch, and returns its calls with the EVALSHA that runs them. */
  take(sha: string, { shardState, sidecarIndex, declaresKeys }: TakeOptions) {
    const { calls } = this;
    const keys = this.#shardKeys;
    const lastKeys = declaresKeys ? withExtraKeys(this.#streams, calls, keys) : this.#streams;
    const keyCount = 2 + calls.length + this.#namespaces.length + lastKeys.length;
    const callBytesEnd = BYTES_PER_CALL * calls.length;
    this.#callBytes[callBytesEnd] = this.#namespaces.length;
    command.restart();
    command.array(3 + keyCount + 3 + this.#argCount);
    command.text("EVALSHA");
    command.text(sha);
    command.argument(keyCount);
    command.text(keys.header);
    command.append(this.#keys);
    command.text(keys.tokens);
    for (const namespace of this.#namespaces) command.text(keys.unfinished(namespace));
    for (const key of lastKeys) command.text(key);
    command.bytes(shardState);
    command.argument(sidecarIndex * TOKEN_BYTES);
    command.bytes(this.#callBytes.subarray(0, callBytesEnd + 1));
    command.append(this.#args);
    this.calls = [];
    this.#argCount = 0;
    this.#namespaces = [];
    this.#streams = [];
    this.#keys.restart();
    this.#args.restart();
    return { calls, command: command.finish() };
  }

  /** Counts from 1, as Lua does. */
  #indexOf(namespace: string): number {
    const known = this.#namespaces.indexOf(namespace) + 1;
    return known > 0 ? known : this.#namespaces.push(namespace);
  }
}

/**
 * Includes a key that never exists. While a slot is migrated, Redis then rejects the whole script before it starts,
 * instead of failing in the middle of it at a key that the script has deleted.
 */
function withExtraKeys(streams: readonly string[], calls: readonly BatchedCall[], keys: ShardKeys): readonly string[] {
  const all = [...streams, keys.unused, keys.compact, keys.copying, keys.changed];
  // Repeating a key is harmless, and cheaper than finding duplicates.
  for (const call of calls) for (const key of call.extraKeys?.(keys) ?? []) all.push(key);
  return all;
}
