/** Runs Erase to its last page, for the CLI and the console. */
import type { Address } from "./bulk.ts";

interface ErasePage {
  readonly outcome: string;
  readonly records: readonly Address[];
  readonly eventIds: readonly string[];
  readonly nextPageToken: string;
}

/** Returns the last response, with what all pages have erased. */
export async function eraseAllPages<Page extends ErasePage>(call: (pageToken: string) => Promise<Page>): Promise<Page> {
  const records = new Map<string, Address>();
  const eventIds: string[] = [];
  for (let pageToken = ""; ;) {
    const page = await call(pageToken);
    for (const address of page.records) records.set(JSON.stringify(address), address);
    eventIds.push(...page.eventIds);
    pageToken = page.nextPageToken;
    if (pageToken !== "") continue;
    const wasFoundEarlier = page.outcome === "NOT_FOUND" && records.size + eventIds.length > 0;
    return { ...page, outcome: wasFoundEarlier ? "ERASED" : page.outcome, records: [...records.values()], eventIds };
  }
}
