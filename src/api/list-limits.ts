/**
 * Most items of each list in a request. An empty item takes two bytes, and hundreds once it is decoded, so a decoder
 * keeps one item more than the limit and skips the rest. The service must reject a list that exceeds its limit.
 */
import { BATCH_ITEMS_MAX, LOSS_SHARDS_MAX, MERGE_ITEMS_MAX, PARENT_KEYS_MAX, STATES_MAX } from "../base/limits.ts";

const LIMITS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  "onceward.v1.BeginBatchRequest": { items: BATCH_ITEMS_MAX },
  "onceward.v1.CompleteBatchRequest": { items: BATCH_ITEMS_MAX },
  "onceward.v1.ApplyRunRequest": { changes: BATCH_ITEMS_MAX },
  "onceward.v1.ListRecordsRequest": { states: STATES_MAX, moreParentKeys: PARENT_KEYS_MAX },
  "onceward.v1.GroupRecordsRequest": { states: STATES_MAX },
  "onceward.v1.ListOutcomesRequest": { states: STATES_MAX },
  "onceward.v1.AcceptLossRequest": { shards: LOSS_SHARDS_MAX },
  "onceward.v1.MergeRequest": { before: MERGE_ITEMS_MAX },
  // The service ignores this list in a request. In a response it names each field of a result at most once.
  "onceward.v1.Result": { omitted: 16 },
};

/** How many items of a list a decoder keeps. Lists of responses have no limit. */
export function keptItems(message: string, field: string): number {
  return (LIMITS[message]?.[field] ?? Infinity) + 1;
}
