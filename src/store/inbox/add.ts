/** Decides whether an event is new, a duplicate or over a limit. */
import { invariant } from "../../base/assert.ts";
import type { Clock } from "../../base/clock.ts";
import { entryOf } from "../../domain/inbox/entry.ts";
import { type EventHead, isErased } from "../../domain/inbox/event.ts";
import { isMismatch } from "../../domain/inbox/rules.ts";
import type { AddOptions, AddOutcome, ReplayOutcome, Shortage } from "../inbox-port.ts";
import type { Addition, Source, SourceWrites } from "./source.ts";

interface AddContext {
  readonly source: Source;
  readonly clock: Clock;
  /** Says why the store has no room for that many more bytes, if it has none. */
  readonly space: { shortage(bytes?: number): Shortage | undefined };
}

interface Arrival {
  readonly template: EventHead;
  /** The stored event with the same id. */
  readonly stored: EventHead | undefined;
  readonly options: AddOptions;
}

/** Handles a duplicate completely. For a new event it changes nothing. */
export function decideAdd(
  context: AddContext,
  writes: SourceWrites,
  { template, stored, options }: Arrival,
): AddOutcome | { readonly kind: "new"; readonly head: EventHead; readonly addition: Addition } {
  const { source, space, clock } = context;
  if (stored !== undefined) {
    if (isMismatch(stored, template)) return { kind: "mismatch" };
    if (!options.withoutEntries) addEntries(context, writes, { head: stored, options: { ...options, run: "" } });
    return { kind: "duplicate" };
  }
  const position = { ...template.position, arrival: source.record.arrival + 1 };
  const head = { ...template, position, acceptedAt: clock.now() };
  const shortage = space.shortage(head.payloadBytes);
  if (options.withoutEntries) {
    const { limits } = options;
    const addition = { kind: "room", entry: entryOf(position), targets: [], limits, nowUs: clock.nowUs() } as const;
    return shortage === undefined ? { kind: "new", head, addition } : { kind: "full", limit: shortage };
  }
  const plan = source.plan(head, { ...options, run: "", shortage, nowUs: clock.nowUs() });
  invariant(plan.kind !== "present", "a new event has a target");
  return plan.kind === "room" ? { kind: "new", head, addition: plan } : plan;
}

/** Adds the entries that a stored event lacks. */
export function addEntries(
  { source, space, clock }: AddContext,
  writes: SourceWrites,
  { head, options }: { readonly head: EventHead; readonly options: AddOptions & { readonly run: string } },
): ReplayOutcome {
  if (isErased(head)) return { kind: "missing" };
  const plan = source.plan(head, { ...options, shortage: space.shortage(), nowUs: clock.nowUs() });
  if (plan.kind !== "room") return plan;
  source.reopenEvent(writes, head, plan);
  return { kind: "added" };
}
