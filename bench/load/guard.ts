import { repeat, Stopwatch, type Work } from "./loops.ts";
import type { GuardCalls } from "./protocol.ts";

/** Records that duplicates are sent for, and how many callers at once finish them beforehand. */
const FINISHED_RECORDS = 500;
const PREPARE_LOOPS = 32;
/** In a mix every so many-th call is a duplicate: 5 %. */
export const MIX_DUPLICATE_EVERY = 20;

/** Something that keeps an effect from running twice. A wrong answer rejects. */
export interface Guard<Request> {
  /** Makes a request with a key that no call has used. */
  newRequest(): Request;
  /** Begins and completes the effect. */
  firstCall(request: Request, stopwatch: Stopwatch): Promise<void>;
  /** Begins a finished effect again, and expects its result. */
  duplicate(request: Request, stopwatch: Stopwatch): Promise<void>;
}

/** Work of new keys, duplicates of finished ones, or both. `items`: how many one call carries. */
export function guardWork<Request>(guard: Guard<Request>, calls: GuardCalls, items = 1): Work {
  const firstCall = (stopwatch: Stopwatch) => guard.firstCall(guard.newRequest(), stopwatch);
  if (calls === "pairs") return { step: firstCall };
  const finished: Request[] = [];
  let steps = 0;
  const duplicate = (stopwatch: Stopwatch) => {
    const request = finished[steps % finished.length];
    if (request === undefined) throw new Error("no record was finished beforehand");
    return guard.duplicate(request, stopwatch);
  };
  const every = calls === "mix" ? MIX_DUPLICATE_EVERY : 1;
  return {
    prepare: () =>
      repeat(FINISHED_RECORDS / items, PREPARE_LOOPS, async () => {
        const request = guard.newRequest();
        await guard.firstCall(request, new Stopwatch());
        finished.push(request);
      }),
    step: (stopwatch) => (++steps % every === 0 ? duplicate(stopwatch) : firstCall(stopwatch)),
  };
}
