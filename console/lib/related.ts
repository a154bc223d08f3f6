import { type Related, RelatedSearch } from "../../src/reconcile/related.ts";
import { call, type Messages } from "./api.ts";
import { useQuery } from "./query.ts";

export function relatedSearch(signal: AbortSignal) {
  return new RelatedSearch({
    listRecords: (request) => call("AdminService/ListRecords", request, { signal }),
    findRecords: (request) => call("AdminService/FindRecords", request, { signal }),
    listQueues: (request) => call("InboxService/ListQueues", request, { signal }),
  });
}

/** The record's inner calls and outer records. Undefined while they load. */
export function useRelated(record: Messages["Record"]): Related<Messages["Record"]> | undefined {
  const key = [record.address, record.state, record.attempts];
  return useQuery(key, ({ signal }) => relatedSearch(signal).of(record), "scan").data;
}
