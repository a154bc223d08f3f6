/** Adds events and entries on Redis. Chunks are written by plain commands, because Lua would copy and hash them. */
import { OncewardError } from "../../../base/errors.ts";
import { uniqueId } from "../../../base/random.ts";
import { countedBytes, type NewEvent } from "../../../domain/inbox/event.ts";
import { packHead } from "../../format/event-head.ts";
import { encodePayload, newHead } from "../../inbox/payload.ts";
import type { AddOptions, AddOutcome, Full, ReplayOutcome } from "../../inbox-port.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import { TurnBatches } from "./batches.ts";
import type { SourceKeys } from "./keys.ts";
import type { InboxShard } from "./shard.ts";

/** Chunks expire after this time unless their event is accepted, ms. */
const UPLOAD_MS = 60_000;

/** Where to add, and with which limits. Calls with equal values share a script. */
export interface Destination extends AddOptions {
  readonly shard: InboxShard;
  readonly keys: SourceKeys;
  readonly run: string;
}

/** One event's part of `add.lua`. */
interface AddCall {
  readonly to: Destination;
  readonly eventId: string;
  /** Empty for a replay. */
  readonly head: Buffer | "";
  readonly isMemoryShort: boolean;
  /** Empty to ask whether the event should be uploaded. */
  readonly chunkKeys: readonly string[];
  /** Sent in the same write as the script. The other chunks have been uploaded. */
  readonly firstChunk?: Buffer | undefined;
}

/** What `add.lua` says under Returns. */
type Reply = Exclude<AddOutcome | ReplayOutcome, Full>["kind"] | Full["limit"] | "upload" | "expired";

export class Adder {
  readonly #batches = new TurnBatches(sendBatch);

  async add(to: Destination, event: NewEvent): Promise<AddOutcome> {
    const { chunks, ...payload } = encodePayload(event);
    const head = newHead(event, { ...payload, uploadId: uniqueId() });
    const memory = await to.shard.memory();
    const isMemoryShort = memory.roomBytes < countedBytes(head);
    const call = { to, eventId: event.eventId, head: packHead(head), isMemoryShort };
    try {
      // Asking first avoids uploading a duplicate, or an event that does not fit.
      let reply = chunks.length > 1 || isMemoryShort ? await this.#send({ ...call, chunkKeys: [] }) : "upload";
      if (reply === "upload") {
        memory.roomBytes -= countedBytes(head);
        const chunkKeys = to.keys.chunks(head);
        for (let n = 1; n < chunks.length; n++) await setChunk(to.shard, chunkKeys[n], chunks[n]);
        reply = await this.#send({ ...call, chunkKeys, firstChunk: chunks[0] });
      }
      return reply === "accepted" || reply === "duplicate" || reply === "mismatch" ? { kind: reply } : full(to, reply);
    } catch (error) {
      return fullIfOutOfMemory(error);
    }
  }

  async replay(to: Destination, eventId: string): Promise<ReplayOutcome> {
    const isMemoryShort = (await to.shard.memory()).roomBytes < 0;
    try {
      const reply = await this.#send({ to, eventId, head: "", isMemoryShort, chunkKeys: [] });
      return reply === "added" || reply === "present" || reply === "missing" ? { kind: reply } : full(to, reply);
    } catch (error) {
      return fullIfOutOfMemory(error);
    }
  }

  async #send(call: AddCall): Promise<Reply> {
    const group = `${call.to.keys.counts} ${sharedArguments(call.to).join(" ")}`;
    const reply = await this.#batches.add(call, { group, bytes: call.firstChunk?.length ?? 0 });
    if (reply instanceof Error) throw reply;
    return reply;
  }
}

function full({ shard }: Destination, reply: Reply): Full {
  if (reply === "backlog_bytes" || reply === "backlog_entries" || reply === "memory") {
    return { kind: "full", limit: reply };
  }
  throw shard.unavailable(`shard ${shard.shard.name} dropped a part of the payload before the event was stored`);
}

function fullIfOutOfMemory(error: unknown): Full {
  if (error instanceof OncewardError && error.refusal === "OOM") return { kind: "full", limit: "memory" };
  throw error;
}

function setChunk({ shard }: InboxShard, key = "", chunk: Argument = ""): Promise<unknown> {
  return shard.send("set", key, chunk, "PX", UPLOAD_MS);
}

function sharedArguments({ keys, targets, limits, run, withoutEntries, order = "arrival" }: Destination): Argument[] {
  const { backlogEntries, backlogBytes, bodyBytesMax, keepMs, keepBytes } = limits;
  const queues = targets.map((target) => `${target} ${keys.at.source}`);
  const numbers = [backlogEntries, backlogBytes, bodyBytesMax, keepMs, keepBytes];
  return [...numbers, run, order, withoutEntries ? 1 : 0, targets.length, ...queues];
}

async function sendBatch(calls: readonly [AddCall, ...AddCall[]]): Promise<ReadonlyArray<Reply | Error>> {
  const { to } = calls[0];
  const { shard, keys } = to;
  const scriptKeys = [
    keys.queues,
    keys.counts,
    keys.events,
    keys.kept,
    ...to.targets.flatMap((one) => keys.queueForScript(one)),
  ];
  const args = sharedArguments(to);
  for (const { eventId, head, isMemoryShort, chunkKeys } of calls) {
    scriptKeys.push(keys.head(eventId), ...chunkKeys);
    args.push(head, chunkKeys.length, isMemoryShort ? 1 : 0);
  }
  scriptKeys.push(shard.shard.keys.copying, shard.shard.keys.changed);
  const chunkErrors: Error[] = [];
  const script = shard.shard.monitor.connection.corked(() => {
    for (const [n, { chunkKeys, firstChunk }] of calls.entries()) {
      if (firstChunk === undefined) continue;
      setChunk(shard, chunkKeys[0], firstChunk).catch((error: Error) => (chunkErrors[n] = error));
    }
    return shard.run("add", scriptKeys, args);
  });
  const replies = ((await script) as readonly Buffer[]).map((reply) => String(reply) as Reply); // see Reply
  // A rejected chunk explains why the script did not find it.
  return replies.map((reply, n) => (reply === "expired" && chunkErrors[n]) || reply);
}
