import { durationMs, epochMs } from "../../base/units.ts";
import { type StreamAddress, streamLocationOf } from "../../domain/address.ts";
import { ADVANCE_INITIAL, type AdvanceCommand, type AdvanceOutcome } from "../../domain/advance.ts";
import type { ResetCommand, ResetOutcome } from "../../domain/reset.ts";
import { type StreamStatus, streamStatus } from "../../domain/stream-status.ts";
import { packOrdering } from "../format/sections.ts";
import { unpackStream } from "../format/stream.ts";
import { describeSlot, type SequenceStore } from "../port.ts";
import type { Argument } from "../redis-client/encoded.ts";
import { type AuditCall, auditCall } from "./indexes.ts";
import {
  outcomeIn,
  type ReplySource,
  requireTag,
  type StoreReply,
  storeReplyTag,
  type TaggedReply,
  uint64In,
} from "./scripts/reply-values.ts";
import type { ShardSet } from "./shards/shard-set.ts";

/** What `scripts/reset.lua` does with an unknown stream: makes it known, or leaves it unknown. */
const RESET = 1;
const ONLY_KNOWN = 2;

interface StreamReply extends ReplySource {
  readonly source: string;
  readonly reply: TaggedReply;
}

/** The calls about streams alone, without a record. */
export class RedisSequences implements SequenceStore {
  readonly #shards: ShardSet;

  constructor(shards: ShardSet) {
    this.#shards = shards;
  }

  async advance(at: StreamAddress, command: AdvanceCommand): Promise<AdvanceOutcome> {
    const { mode, sequence, expected, epoch, tiebreak, attemptId } = command;
    const adopts = mode === "monotonic" || mode === "last_write_wins";
    const section = packOrdering({
      mode,
      sequence,
      epoch,
      tiebreak,
      initial: ADVANCE_INITIAL,
      onTerminalFailure: "block",
      onUnknownStream: adopts ? "adopt" : "require_initial",
    });
    const answer = await this.#run("advance", at, [section, uint64Bytes(expected), attemptId]);
    const { reply } = answer;
    const { kind } = outcomeIn(reply, answer, ["advanced", "duplicate", "stale", "gap", "conflict", "fenced"]);
    const streamEpoch = uint64In(reply[2], answer);
    return { kind, last: lastIn(answer), streamEpoch, leaseLeftMs: durationMs(Number(reply[3])) };
  }

  async reset(at: StreamAddress, command: ResetCommand): Promise<ResetOutcome> {
    const { expectedLast, to, epoch, onlyKnown } = command;
    const audit = auditCall(command.audit, this.#shards);
    const args = [
      expectedLast === undefined ? "" : uint64Bytes(expectedLast),
      uint64Bytes(to),
      onlyKnown ? ONLY_KNOWN : RESET,
      epoch === undefined ? "" : uint64Bytes(epoch),
      ...audit.args,
    ];
    const answer = await this.#run("reset", at, args, audit.keys);
    return { ...outcomeIn(answer.reply, answer, ["reset", "conflict", "not_found"]), last: lastIn(answer) };
  }

  async read(at: StreamAddress): Promise<StreamStatus | undefined> {
    const answer = await this.#run("stream-status", at, []);
    const { reply, source } = answer;
    if (outcomeIn(reply, answer, ["known", "unknown"]).kind === "unknown") return undefined;
    const stream = unpackStream(reply[2] as Buffer, source); // what stream-status.lua says under Returns
    return streamStatus(stream, epochMs(Number(reply[1])));
  }

  async #run(
    script: "advance" | "reset" | "stream-status",
    at: StreamAddress,
    args: Argument[],
    extraKeys: AuditCall["keys"] = () => [],
  ): Promise<StreamReply> {
    const location = streamLocationOf(at);
    const shard = this.#shards.shardOf(location.slot);
    const source = describeSlot(shard.name, location.slot);
    const answer = Promise.withResolvers<StoreReply>();
    shard.batcher.add({
      script,
      namespace: at.namespace,
      writeKey: (out) => out.text(shard.keys.stream(location)),
      streamKey: undefined,
      extraKeys,
      writeArguments(out) {
        for (const arg of args) out.argument(arg);
        return args.length;
      },
      settle: answer.resolve,
      fail: answer.reject,
    });
    const reply = requireTag(await answer.promise, { source });
    if (storeReplyTag(reply) === "damaged") unpackStream(Buffer.alloc(0), source); // throws as for any damaged one
    return { reply, source };
  }
}

/** The stream's last sequence; -1 before the first. */
function lastIn({ reply, source }: StreamReply): bigint {
  const [, last] = reply;
  return Buffer.isBuffer(last) && last.length === 0 ? -1n : uint64In(last, { source });
}

function uint64Bytes(number: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(number);
  return bytes;
}
