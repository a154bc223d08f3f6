/** The parts of a source's status that both stores compute alike. */
import type { EventHead } from "../domain/inbox/event.ts";
import { type QueueStatus, UNTRIED_SCORE_MAX } from "./inbox-port.ts";

/** How long a queue's first scheduled entry has been due, ms, given its score and head. */
export function lagOf(score: number | undefined, head: EventHead | undefined, now: number): number {
  if (score === undefined) return 0;
  const dueAt = score < UNTRIED_SCORE_MAX ? (head?.acceptedAt ?? now) : Math.floor(score / 1000);
  return Math.max(0, now - dueAt);
}

export function queuesWithEntries(queues: readonly QueueStatus[]): QueueStatus[] {
  const used = queues.filter(({ waiting, parked, dead }) => waiting + parked + dead > 0);
  return used.sort((a, b) => (a.target < b.target ? -1 : 1));
}
