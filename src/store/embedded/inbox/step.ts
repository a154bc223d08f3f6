/** Applies delivery results and claims due entries in the embedded inbox. */
import { type EpochUs, toEpochMs } from "../../../base/units.ts";
import { positionIn } from "../../../domain/inbox/entry.ts";
import type { Source } from "../../inbox/source.ts";
import { CLAIM_MS, type Claim, RATE_BURST_MS, type StepOutcome, type StepRequest } from "../../inbox-port.ts";
import { type InboxDisk, Writes } from "./disk.ts";

/** A target's rate limit: the earliest time of its next claim, µs. */
export interface Pace {
  nextUs: number;
}

interface StepContext {
  readonly disk: InboxDisk;
  readonly source: Source;
  readonly target: string;
  readonly pace: Pace;
  readonly nowUs: EpochUs;
}

/** Resolves once the results, and the events that were claimed, are on disk. */
export async function step(context: StepContext, request: StepRequest): Promise<StepOutcome> {
  const { disk, source, target, nowUs } = context;
  // A read may throw, so all heads are read before memory is changed.
  const done = request.results.filter(({ kind }) => kind === "done");
  const heads = new Map(done.map(({ entry }) => [positionIn(entry), source.headOf(disk, entry)]));
  const writes = new Writes();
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
  const { claimed, nextInMs } = claim(context, request);
  await disk.commit(writes);
  const claims = claimed.map((one): Claim => ({ ...one, head: source.headOf(disk, one.entry) }));
  return { claims, applied, nextInMs, now: toEpochMs(nowUs) };
}

function claim({ source, target, pace, nowUs }: StepContext, request: StepRequest) {
  const { count, probe = false, ratePerSecond } = request;
  const queue = source.queues.get(target);
  const claimed: Omit<Claim, "head">[] = [];
  if (count === 0 || queue?.next === undefined || source.isPaused(target)) return { claimed, nextInMs: undefined };
  const intervalUs = ratePerSecond === undefined ? 0 : 1e6 / ratePerSecond;
  // The rate may have been raised, or the clock may have stepped back.
  if (intervalUs > 0) pace.nextUs = Math.min(pace.nextUs, nowUs + intervalUs);
  let nextUs = intervalUs === 0 ? 0 : Math.max(pace.nextUs, nowUs - RATE_BURST_MS * 1000);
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
