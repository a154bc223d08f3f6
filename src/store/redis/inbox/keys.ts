/**
 * The inbox's keys. All keys of a namespace have the hash tag of one slot, so one script can change them together.
 *
 * | key | holds |
 * |---|---|
 * | `{owNNNN}q<namespace>` | the namespace's queues, as `<target> <source>`: a sorted set |
 * | `{owNNNN}t<namespace>:<target>` | the earliest time of the target's next claim, if it has a rate |
 * | `{owNNNN}t<namespace>:<target>:paused:<source id>` | exists while the queue is paused |
 * | `{owNNNN}i<source id>:` and: | |
 * | `n` | the source's counts: see `scripts/inbox/lib/counts.lua` |
 * | `e<event id>` | a head |
 * | `p<upload id><index>` | a chunk |
 * | `events` | the positions of all events: a sorted set |
 * | `kept` | the positions of delivered events, by accept time |
 * | `<target>:line`, `<target>:dead` | entries: sorted sets |
 * | `<target>:due`, `<target>:parked` | two disjoint subsets of the line; `due` has the scores |
 */
import type { Slot } from "../../../base/units.ts";
import { streamLocationOf } from "../../../domain/address.ts";
import { type InboxSource, sourceIdOf } from "../../../domain/inbox/entry.ts";
import { chunkCount, type EventHead } from "../../../domain/inbox/event.ts";
import type { ShardKeys } from "../scripts/keys.ts";

/** The slot of a namespace's inbox. */
export function inboxSlot(namespace: string): Slot {
  return streamLocationOf({ namespace, stream: "" }).slot;
}

/** The key that lists a namespace's queues. `keys` are those of the shard that holds its slot. */
export function queuesKey(namespace: string, keys: ShardKeys): string {
  return `${keys.tag(inboxSlot(namespace))}q${namespace}`;
}

export class SourceKeys {
  readonly at: InboxSource;
  readonly queues: string;
  readonly counts: string;
  readonly events: string;
  readonly kept: string;
  readonly #tag: string;
  readonly #id: string;
  readonly #prefix: string;

  /** @param keys those of the shard that holds the namespace's slot */
  constructor(at: InboxSource, keys: ShardKeys) {
    this.at = at;
    this.#tag = keys.tag(inboxSlot(at.namespace));
    this.queues = `${this.#tag}q${at.namespace}`;
    this.#id = sourceIdOf(at);
    this.#prefix = `${this.#tag}i${this.#id}:`;
    this.counts = `${this.#prefix}n`;
    this.events = `${this.#prefix}events`;
    this.kept = `${this.#prefix}kept`;
  }

  head(eventId: string): string {
    return `${this.#prefix}e${eventId}`;
  }

  chunk(uploadId: string, index: number): string {
    return `${this.#prefix}p${uploadId}${index}`;
  }

  chunks({ uploadId, bodyBytes }: EventHead): string[] {
    return Array.from({ length: chunkCount(bodyBytes) }, (_, index) => this.chunk(uploadId, index));
  }

  queue(target: string): Readonly<Record<"line" | "dead" | "due" | "parked", string>> {
    const prefix = `${this.#prefix}${target}`;
    return { line: `${prefix}:line`, dead: `${prefix}:dead`, due: `${prefix}:due`, parked: `${prefix}:parked` };
  }

  /** The keys of a queue, in the order in which the scripts take them. */
  queueForScript(target: string): readonly string[] {
    const { line, dead, due, parked } = this.queue(target);
    return [line, dead, due, parked];
  }

  rate(target: string): string {
    return `${this.#tag}t${this.at.namespace}:${target}`;
  }

  /** It extends the rate's key, so `onceward copy` treats both as one kind of key. */
  pause(target: string): string {
    return `${this.rate(target)}:paused:${this.#id}`;
  }
}
