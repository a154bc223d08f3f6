/** The queues to which a merge adds waiting events, and whether sidecars will send those events. */
import type { InboxQueue } from "../../../domain/inbox/entry.ts";
import { CopyError, type MergeTarget, type WholeEvent } from "../port.ts";

export interface MergedQueue extends InboxQueue {
  /** The deliveries that were added, without dead letters. */
  waiting: number;
  /** Why the queue is paused after the merge. Absent if sidecars send its events immediately. */
  readonly pausedBy?: "source" | "target" | "merge";
}

export class MergedQueues {
  readonly #queues = new Map<string, MergedQueue>();
  readonly #target: MergeTarget;
  readonly #pause: boolean;

  /** @param pause true to pause each queue together with adding its first waiting event */
  constructor(target: MergeTarget, pause: boolean) {
    this.#target = target;
    this.#pause = pause;
  }

  get all(): MergedQueue[] {
    return [...this.#queues.values()];
  }

  /** Counts events that the target lacks, and returns them as they must be added. */
  async prepare(events: readonly WholeEvent[]): Promise<WholeEvent[]> {
    for (const { namespace, source, entries } of events) {
      for (const { target, isDead, isPaused } of entries) {
        if (isDead && !isPaused) continue;
        const queue = await this.#find({ namespace, source, target }, isPaused);
        if (!isDead) queue.waiting += 1;
      }
    }
    return events.map((event) => ({
      ...event,
      entries: event.entries.map((entry) => (this.#pause && !entry.isDead ? { ...entry, isPaused: true } : entry)),
    }));
  }

  async #find(name: InboxQueue, isPausedInSource: boolean): Promise<MergedQueue> {
    const id = JSON.stringify(name);
    const queue = this.#queues.get(id) ?? { ...name, waiting: 0, ...(await this.#pauseOf(name, isPausedInSource)) };
    this.#queues.set(id, queue);
    return queue;
  }

  async #pauseOf(name: InboxQueue, isPausedInSource: boolean): Promise<Pick<MergedQueue, "pausedBy">> {
    if (isPausedInSource) return { pausedBy: "source" };
    if (await this.#target.isPaused(name)) return { pausedBy: "target" };
    return this.#pause ? { pausedBy: "merge" } : {};
  }
}

/** Both the source and the target would deliver the events of these queues. */
export class SourceStillDelivers extends CopyError {
  readonly queues: readonly MergedQueue[];

  constructor(source: string, queues: readonly MergedQueue[]) {
    super(`sidecars still serve ${source}, so both stores would deliver its waiting events`);
    this.queues = queues;
  }
}
