/** The inbox's calls that write, as parts of a transaction on one source. */
import { toEpochMs } from "../../../base/units.ts";
import { entryOf, eventIdIn } from "../../../domain/inbox/entry.ts";
import type { EventHead } from "../../../domain/inbox/event.ts";
import { addEntries, decideAdd } from "../../inbox/add.ts";
import { decideStep } from "../../inbox/step.ts";
import type {
  AddOptions,
  AddOutcome,
  EraseEventOutcome,
  ReplayOutcome,
  StepOutcome,
  StepRequest,
} from "../../inbox-port.ts";
import type { Reach } from "./load-entries.ts";
import type { LockedSource } from "./locked-source.ts";

/**
 * Events are added together only up to this share of the source's limits. That is much faster than one stream is
 * delivered, and would otherwise fill the inbox, which then rejects the source's other events.
 */
const IN_ORDER_FILL_MAX = 1 / 4;

export interface Change<Result> {
  /** About how much it sends. */
  readonly bytes: number;
  /** The events whose heads it reads. */
  readonly eventIds: readonly string[];
  /** It runs after the heads are loaded. */
  reach(locked: LockedSource): readonly Reach[];
  apply(locked: LockedSource): Applied<Result>;
}

interface Applied<Result> {
  /** More events whose heads the result needs. */
  readonly eventIds?: readonly string[];
  result(): Result;
}

/** Applies the changes in their order, and writes what they did. */
export async function applyChanges<Result>(
  locked: LockedSource,
  changes: ReadonlyArray<Change<Result>>,
): Promise<Result[]> {
  await locked.loadHeads(changes.flatMap(({ eventIds }) => eventIds));
  await locked.loadEntries(changes.flatMap((change) => change.reach(locked)));
  const applied = changes.map((change) => change.apply(locked));
  await locked.loadHeads(applied.flatMap(({ eventIds = [] }) => eventIds));
  await locked.save();
  return applied.map(({ result }) => result());
}

const is = <Result>(value: Result): Applied<Result> => ({ result: () => value });

/**
 * The result is undefined, and nothing is changed, if the event is new and `firstChunk` is not given.
 * @param firstChunk give it only if the transaction has stored all later chunks
 */
export function addChange(
  template: EventHead,
  firstChunk: Buffer | undefined,
  options: AddOptions,
): Change<AddOutcome | undefined> {
  const { eventId, streamId } = template.position;
  return {
    bytes: firstChunk?.length ?? 0,
    eventIds: [eventId],
    reach(locked) {
      const stored = locked.head(eventId);
      // A new event outside any stream affects no stored entry.
      return stored === undefined && streamId === "" ? [] : reachOf(stored ?? template, options.targets, "");
    },
    apply(locked) {
      const { source, writes } = locked;
      const decision = decideAdd(locked, writes, { template, stored: locked.head(eventId), options });
      if (decision.kind !== "new") return is(decision);
      if (firstChunk === undefined) return is(undefined);
      writes.addChunk(template.uploadId, 0, firstChunk);
      source.addEvent(writes, decision.head, decision.addition);
      return is({ kind: "accepted" });
    },
  };
}

/** Applies {@link addChange}s in their order, as `InboxStore.addInOrder` describes. */
export function inOrderChange(
  adds: ReadonlyArray<Change<AddOutcome | undefined> & Pick<AddOptions, "limits">>,
  isCancelled: () => boolean,
): Change<AddOutcome[]> {
  return {
    bytes: adds.reduce((sum, { bytes }) => sum + bytes, 0),
    eventIds: adds.flatMap(({ eventIds }) => eventIds),
    reach: (locked) => adds.flatMap((add) => add.reach(locked)),
    apply(locked) {
      const outcomes: AddOutcome[] = [];
      for (const add of adds) {
        const outcome = isCancelled() ? undefined : add.apply(locked).result();
        if (outcome === undefined) break;
        outcomes.push(outcome);
        const { backlogBytes, backlogEntries } = locked.source.record;
        const fill = Math.max(backlogBytes / add.limits.backlogBytes, backlogEntries / add.limits.backlogEntries);
        if (outcome.kind === "full" || fill > IN_ORDER_FILL_MAX) break;
      }
      return is(outcomes);
    },
  };
}

export function replayChange(eventId: string, options: AddOptions & { readonly run: string }): Change<ReplayOutcome> {
  let head: EventHead | undefined;
  return {
    bytes: 0,
    eventIds: [eventId],
    reach(locked) {
      head = locked.head(eventId);
      return head === undefined ? [] : reachOf(head, options.targets, options.run);
    },
    apply(locked) {
      // An event that this very batch adds counts as missing, because its other queues are not loaded.
      const latest = head && locked.head(eventId);
      return is(
        latest === undefined ? { kind: "missing" } : addEntries(locked, locked.writes, { head: latest, options }),
      );
    },
  };
}

function reachOf({ position }: EventHead, targets: readonly string[], run: string): Reach[] {
  return targets.map((target) => ({ target, entries: [entryOf(position, run)] }));
}

export function stepChange(target: string, request: StepRequest): Change<StepOutcome> {
  const entries = request.results.map(({ entry }) => entry);
  return {
    bytes: 1000 * (entries.length + request.count),
    eventIds: request.results.flatMap(({ kind, entry }) => (kind === "done" ? eventIdIn(entry) : [])),
    reach: () => [{ target, entries, step: request }],
    apply(locked) {
      const { source, writes, headOf } = locked;
      const context = { source, target, pace: locked.pace(target), nowUs: locked.clock.nowUs(), headOf };
      const { applied, claimed, nextInMs } = decideStep(context, writes, request);
      const claims = () => claimed.map((one) => ({ ...one, head: headOf(one.entry) }));
      return {
        eventIds: claimed.map(({ entry }) => eventIdIn(entry)),
        result: () => ({ claims: claims(), applied, nextInMs, now: toEpochMs(context.nowUs) }),
      };
    },
  };
}

export function pauseChange(target: string, isPaused: boolean): Change<boolean> {
  const apply = ({ source, writes }: LockedSource) => is(source.setPaused(writes, target, isPaused));
  return { bytes: 0, eventIds: [], reach: () => [], apply };
}

export function eraseChange(eventId: string): Change<EraseEventOutcome> {
  return {
    bytes: 0,
    eventIds: [eventId],
    reach: () => [],
    apply(locked) {
      const head = locked.head(eventId);
      if (head?.openEntries !== 0) return is(head === undefined ? "missing" : "open");
      locked.source.eraseEvent(locked.writes, head);
      return is("erased");
    },
  };
}
