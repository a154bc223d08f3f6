/** The filter of the lists of records, from the URL to a request and to command-line options. */
import type { Params } from "./route.ts";

type UnfinishedState = "UNKNOWN" | "DEAD_LETTERED" | "RETRYABLE" | "IN_PROGRESS";

export const AGES = { "5m": 300_000, "1h": 3_600_000, "1d": 86_400_000, "7d": 604_800_000 } as const;

export function ageMs(name: string | undefined): number {
  return Object.entries(AGES).find(([age]) => age === name)?.[1] ?? 0;
}

/** `DEAD_LETTERED` is `dead-lettered` in a URL and on the command line. */
export function stateParam(state: string): string {
  return state.toLowerCase().replace("_", "-");
}

export function filterParams({ state, operation, error, older, key, from, to }: Params): Params {
  return { state, operation, error, older, key, from, to };
}

/** @throws if the URL has an invalid time, which must not select every record. */
function boundMs(time: string | undefined): number {
  if (!time) return 0;
  const ms = Date.parse(time);
  if (ms > 0) return ms;
  throw new Error(`${time} is not a time after 1970: correct the filter`);
}

export function filterRequest({ ns, state, operation, error, older, group, key, from, to }: Params) {
  // The server rejects an invalid state.
  const states = state ? [state.toUpperCase().replace("-", "_") as UnfinishedState] : [];
  return {
    namespace: ns,
    states,
    operation: operation || undefined,
    errorContains: error,
    olderThanMs: ageMs(older),
    group,
    keyContains: key,
    startedAfterMs: boundMs(from),
    startedBeforeMs: boundMs(to),
    excludeInbox: !operation,
  };
}

export function outcomesRequest({ ns, state, operation, key, from, to }: Params) {
  const [finishedAfterMs, finishedBeforeMs] = [boundMs(from), boundMs(to)];
  if (to && finishedBeforeMs <= finishedAfterMs) throw new Error("the period must end after it starts");
  // The server rejects an invalid state.
  const states = state ? [state.toUpperCase() as "SUCCEEDED" | "FAILED"] : [];
  return {
    namespace: ns,
    states,
    operation: operation || undefined,
    keyContains: key,
    finishedAfterMs,
    finishedBeforeMs,
  };
}

export function filterOptions({ ns, state, operation, error, older, group, key, from, to }: Params) {
  return {
    ...{ namespace: ns, state, operation, error, "older-than": older, "group-id": group },
    ...{ "key-contains": key, "started-after": from, "started-before": to },
  };
}
