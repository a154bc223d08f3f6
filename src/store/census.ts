/** A census counts the unfinished records of a namespace by state. This file also has the filter for listing them. */

import { durationMs } from "../base/units.ts";
import { type RecordAsOf, type RecordState, recordState, type UnfinishedRecord } from "../domain/record.ts";
import type { CensusPage, CensusQuery, IdempotencyStore, ListQuery, StateCount } from "./port.ts";

/** Adds up the counts of several pages or shards. */
export class CensusTotals {
  readonly #byState = new Map<RecordState, StateCount>();

  get byState(): ReadonlyMap<RecordState, StateCount> {
    return this.#byState;
  }

  add(state: RecordState, { records, oldest }: StateCount): void {
    const before = this.#byState.get(state);
    this.#byState.set(state, {
      records: records + (before?.records ?? 0),
      oldest: durationMs(Math.max(oldest, before?.oldest ?? 0)),
    });
  }
}

/** Counts records by listing them. Use it where listing is cheap, or to filter records with `accepts`. */
export async function censusByList(
  store: Pick<IdempotencyStore, "list">,
  query: CensusQuery & Pick<ListQuery, "accepts">,
): Promise<CensusPage> {
  const { records, next } = await store.list({ ...query, states: new Set(), olderThan: durationMs(0) });
  const totals = new CensusTotals();
  for (const { record, now } of records) {
    const state = recordState(record, now);
    const oldest = durationMs(Math.max(0, now - record.createdAt));
    if (state !== undefined) totals.add(state, { records: 1, oldest });
  }
  return { counted: totals.byState, next };
}

/** Whether a record of the query's namespace belongs in the list. */
export function matchesQuery({ record, now }: RecordAsOf<UnfinishedRecord>, query: ListQuery): boolean {
  const { states, olderThan, accepts } = query;
  if (accepts?.(record) === false) return false;
  const state = recordState(record, now);
  return now - record.updatedAt >= olderThan && (states.size === 0 || (state !== undefined && states.has(state)));
}
