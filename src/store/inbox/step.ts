/** Applies delivery results to one queue, and claims its due entries. */
import { type Entry, positionIn } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";
import { nextClaimUs, type Pace } from "../../domain/inbox/rules.ts";
import { CLAIM_MS, type Claim, type StepRequest } from "../inbox-port.ts";
import type { Source, SourceWrites } from "./source.ts";

interface StepContext {
  readonly source: Source;
  readonly target: string;
  readonly pace: Pace;
  readonly nowUs: number;
  readonly headOf: (entry: Entry) => EventHead | undefined;
}

/** The store must commit `writes` before it hands out the claims. */
export function decideStep(context: StepContext, writes: SourceWrites, request: StepRequest) {
  const { source, target, nowUs, headOf } = context;
  // A read may throw, so all heads are read before memory is changed.
  const done = request.results.filter(({ kind }) => kind === "done");
  const heads = new Map(done.map(({ entry }) => [positionIn(entry), headOf(entry)]));
  const applied = request.results.map((result) => {
    const position = positionIn(result.entry);
    const head = heads.get(position);
    const isApplied = source.apply(writes, result, { target, nowUs, head });
    // An event has several entries in one queue if it is replayed.
    if (isApplied && result.kind === "done" && head)
      heads.set(position, { ...head, openEntries: head.openEntries - 1 });
    return isApplied;
  });
  source.save(writes);
  return { applied, ...claim(context, request) };
}

function claim({ source, target, pace, nowUs }: StepContext, request: StepRequest) {
  const { count, probe = false, ratePerSecond } = request;
  const queue = source.queues.get(target);
  const claimed: Omit<Claim, "head">[] = [];
  if (count === 0 || queue?.next === undefined || source.isPaused(target)) return { claimed, nextInMs: undefined };
  const intervalUs = ratePerSecond === undefined ? 0 : 1e6 / ratePerSecond;
  let nextUs = nextClaimUs(pace, intervalUs, nowUs);
  // The clock moves in whole ms, but an entry that is woken and claimed again within one needs another claim.
  const untilUs = nowUs + CLAIM_MS * 1000 + 2 * (queue.steps++ % 500) + 1 - (nowUs % 2);
  while (claimed.length < (probe ? 1 : count) && nextUs <= nowUs) {
    const entry = queue.claim(nowUs, untilUs, request);
    if (entry === undefined) break;
    claimed.push({ entry, claim: untilUs });
    nextUs += intervalUs;
    if (intervalUs > 0) pace.nextUs = nextUs;
  }
  return { claimed, nextInMs: Math.max(0, Math.ceil((Math.max(queue.next.score, nextUs) - nowUs) / 1000)) };
}
