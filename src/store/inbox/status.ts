/** The parts of a source's status that all stores compute alike. */

import type { Entry } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import type { EntryState, QueueStatus, SourceStatus } from "../inbox-port.ts";
import type { Source } from "./source.ts";

interface StatusParts extends Pick<SourceStatus, "oldestKeptAt" | "shortage"> {
  readonly now: number;
  headOf(entry: Entry): EventHead | undefined;
  countsOf(target: string): Readonly<Record<EntryState, number>>;
}

/** Each queue must have at least its first dead entry and the candidates for its oldest one. */
export function sourceStatus(source: Source, { now, headOf, countsOf, ...parts }: StatusParts): SourceStatus {
  const sampleOf = (entry: Entry | undefined) => (entry ? [{ entry, head: headOf(entry) }] : []);
  const queues = [...new Set([...source.queues.keys(), ...(source.record.paused ?? [])])].map((target) => {
    const queue = source.queue(target);
    const waiting = sampleOf(queue.oldest);
    const lagMs = lagOf(waiting[0]?.head, now);
    const samples = [...waiting, ...sampleOf(queue.firstDead)];
    return { target, ...countsOf(target), paused: source.isPaused(target), lagMs, samples };
  });
  const { backlogBytes, backlogEntries, keptBytes } = source.record;
  return {
    source: source.record.source,
    backlogBytes,
    backlogEntries,
    keptBytes,
    ...parts,
    queues: queuesInUse(queues),
  };
}

export function lagOf(oldest: EventHead | undefined, now: number): number {
  return Math.max(0, now - (oldest?.acceptedAt ?? now));
}

export function queuesInUse(queues: readonly QueueStatus[]): QueueStatus[] {
  const used = queues.filter(({ waiting, parked, dead, paused }) => paused || waiting + parked + dead > 0);
  return used.sort((a, b) => (a.target < b.target ? -1 : 1));
}
