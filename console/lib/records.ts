/** Reads the unfinished records that match the filter in a URL. */
import { readGroups } from "../../clients/typescript/src/groups.ts";
import { allPages, call, type Messages } from "./api.ts";
import type { LoadContext } from "./query.ts";
import { filterRequest } from "./record-filter.ts";
import type { Params } from "./route.ts";

export type Cause = Messages["RecordGroup"];

export function listRecords(
  params: Params,
  page: { readonly pageSize: number; readonly pageToken: string },
  signal: AbortSignal,
  { matchCauses = true } = {},
): Promise<Messages["ListRecordsResponse"]> {
  const request = { ...filterRequest(params), matchCauses };
  return call("AdminService/ListRecords", { ...request, ...page }, { signal });
}

/** Shows the causes so far after each part of the index. */
export async function loadCauses(params: Params, { signal, partial }: LoadContext<Cause[]>): Promise<Cause[]> {
  const { group, ...request } = { ...filterRequest(params), matchCauses: true };
  const read = (pageToken: string) => call("AdminService/GroupRecords", { ...request, pageToken }, { signal });
  let causes: Cause[] = [];
  for await (const page of allPages(read)) {
    const groups = [...causes, ...page.groups.filter(({ id }) => !group || id === group)];
    causes = await readGroups(async () => ({ ...page, groups, nextPageToken: "" }));
    if (page.nextPageToken !== "" && causes.length > 0) partial(causes);
  }
  return causes;
}

export function recordsIn(causes: readonly Cause[]): number {
  return causes.reduce((sum, { count }) => sum + Number(count), 0);
}
