/** The parts of a source's status that both stores compute alike. */
import type { EventHead } from "../../domain/inbox/event.ts";
import type { QueueStatus } from "../inbox-port.ts";

export function lagOf(oldest: EventHead | undefined, now: number): number {
  return Math.max(0, now - (oldest?.acceptedAt ?? now));
}

export function queuesInUse(queues: readonly QueueStatus[]): QueueStatus[] {
  const used = queues.filter(({ waiting, parked, dead, paused }) => paused || waiting + parked + dead > 0);
  return used.sort((a, b) => (a.target < b.target ? -1 : 1));
}
