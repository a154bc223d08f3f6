import { randomUUID } from "node:crypto";
import type { CallOptions, Ordering } from "./arguments.ts";
import { type KindOf, kindOf, nameOf, toBigint, toEpochMs } from "./native-values.ts";
import { type CallRpc, type RpcRequest, type RpcResponse, splitOptions } from "./rpc.ts";

/** A stream, as in the address of an ordered effect. */
export interface StreamName {
  /** Left out or empty = `default`. */
  readonly namespace?: string | undefined;
  readonly stream: string;
}

export interface AdvanceOptions extends CallOptions {
  readonly mode: Ordering["mode"];
  /** The place to move to. */
  readonly sequence: bigint;
  /** The place that the stream must stand at; in `exact` only. */
  readonly expected?: bigint | undefined;
  readonly epoch?: bigint | undefined;
  readonly tiebreak?: bigint | undefined;
  /** A fresh random id per try, never derived from the place. Left out = the client makes one. */
  readonly attemptId?: string | undefined;
}

export interface AdvanceOutcome {
  /** `advanced`: by this call. `duplicate`: the stream stood there already. Any other: it did not move. */
  readonly kind: KindOf<RpcResponse<"SequenceService/Advance">["outcome"]>;
  /** The place committed last; undefined = none was. */
  readonly last: bigint | undefined;
  readonly streamEpoch: bigint;
  /** When to ask again where an attempt of the stream is running; 0 = waiting does not help. */
  readonly retryAfterMs: number;
}

/** Where a stream stands. */
export interface StreamPosition {
  /** The place committed last; undefined = the stream stands before place 0. */
  readonly last: bigint | undefined;
  readonly epoch: bigint;
  readonly tiebreak: bigint;
  /** The place that an attempt holds. */
  readonly reservation: { readonly sequence: bigint; readonly leaseMs: number; readonly revoked: boolean } | undefined;
  /** By the store's clock, ms since 1970. */
  readonly updatedAt: number | undefined;
}

export interface SkipOptions extends CallOptions {
  /** Where the stream was seen to stand; left out = unknown, or before place 0. */
  readonly expectedLast?: bigint | undefined;
  /** Where it is to stand: the next place is the one after. */
  readonly to: bigint;
  /** Why, for the audit log. */
  readonly reason: string;
  /** Who decides, for the audit log. */
  readonly actor?: string | undefined;
}

export interface ResetOptions extends SkipOptions {
  /** The epoch of the stream's producer; left out = the one that it is in. */
  readonly epoch?: bigint | undefined;
}

/** Whether an operator's move took place, and where the stream stands after it. */
export interface MoveOutcome<Kind extends string> {
  readonly kind: Kind;
  readonly last: bigint | undefined;
}

/** A stream that a missing or failed event blocks. */
export interface BlockedStream {
  readonly stream: string;
  readonly cause: KindOf<RpcResponse<"SequenceService/ListStreams">["streams"][number]["cause"]>;
  /** When it was first seen blocked, ms since 1970. */
  readonly blockedAt: number | undefined;
  /** Pass it as `expectedLast` to `skip` or `reset`. */
  readonly last: bigint | undefined;
  /** The sequence that it waits for. */
  readonly nextSequence: bigint;
  /** The sequence, operation and key of the event that failed, or of the first one that came too early. */
  readonly sequence: bigint;
  readonly operation: string;
  readonly key: string;
}

/** Where streams stand: the same streams that ordered effects move. */
export interface Sequences {
  /** Moves a stream if it is that place's turn. For "drop what is old", where losing the effect does no harm. */
  advance(stream: StreamName, options: AdvanceOptions): Promise<AdvanceOutcome>;
  /** Where does the stream stand? Undefined = nothing was ever begun in it. */
  get(stream: StreamName, options?: CallOptions): Promise<StreamPosition | undefined>;
  /** The blocked streams of a namespace, in no order. */
  blocked(options?: CallOptions & { readonly namespace?: string | undefined }): AsyncGenerator<BlockedStream, void>;
  /** Sets where a stream stands, forward or back. Back, places may run again. */
  reset(
    stream: StreamName,
    options: ResetOptions,
  ): Promise<MoveOutcome<KindOf<RpcResponse<"SequenceService/Reset">["outcome"]>>>;
  /** Steps over places that will never be committed. */
  skip(
    stream: StreamName,
    options: SkipOptions,
  ): Promise<MoveOutcome<KindOf<RpcResponse<"SequenceService/Skip">["outcome"]>>>;
}

export function sequencesOver(call: CallRpc): Sequences {
  return {
    async advance(stream, { attemptId, ...options }) {
      const { limits, fields } = splitOptions(options);
      const mode: RpcRequest<"SequenceService/Advance">["mode"] = nameOf(options.mode);
      const message = { ...stream, ...fields, mode, attemptId: attemptId || randomUUID() };
      const { outcome, last, streamEpoch, retryAfterMs } = await call("SequenceService/Advance", message, limits);
      const epoch = BigInt(streamEpoch);
      return { kind: kindOf(outcome), last: toBigint(last), streamEpoch: epoch, retryAfterMs: Number(retryAfterMs) };
    },
    async get(stream, options) {
      const { found, last, epoch, tiebreak, reservation, updatedAt } = await call(
        "SequenceService/Get",
        stream,
        options,
      );
      if (!found) return undefined;
      return {
        last: toBigint(last),
        epoch: BigInt(epoch),
        tiebreak: BigInt(tiebreak),
        reservation: reservation && {
          sequence: BigInt(reservation.sequence),
          leaseMs: Number(reservation.leaseMs),
          revoked: reservation.revoked,
        },
        updatedAt: toEpochMs(updatedAt),
      };
    },
    blocked: (options) => blockedStreams(call, options),
    async reset(stream, options) {
      const { limits, fields } = splitOptions(options);
      const { outcome, last } = await call("SequenceService/Reset", { ...stream, ...fields }, limits);
      return { kind: kindOf(outcome), last: toBigint(last) };
    },
    async skip(stream, options) {
      const { limits, fields } = splitOptions(options);
      const { outcome, last } = await call("SequenceService/Skip", { ...stream, ...fields }, limits);
      return { kind: kindOf(outcome), last: toBigint(last) };
    },
  };
}

async function* blockedStreams(call: CallRpc, options: Parameters<Sequences["blocked"]>[0] = {}) {
  const { limits, fields } = splitOptions(options);
  let pageToken = "";
  do {
    const page = await call("SequenceService/ListStreams", { ...fields, pageToken }, limits);
    for (const { position, cause, blockedAt, nextSequence, sequence, ...names } of page.streams) {
      const numbers = {
        last: toBigint(position?.last),
        nextSequence: BigInt(nextSequence),
        sequence: BigInt(sequence),
      };
      yield { ...names, ...numbers, cause: kindOf(cause), blockedAt: toEpochMs(blockedAt) };
    }
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
}
