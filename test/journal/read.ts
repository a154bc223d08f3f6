import type { Messages, Onceward } from "../../clients/typescript/src/index.ts";

interface Listed {
  readonly outcomes: readonly Messages["JournalEntry"][];
  readonly holes: readonly Messages["JournalHole"][];
}

export async function readJournal({ call }: Pick<Onceward, "call">, request: object = {}): Promise<Listed> {
  const outcomes: Messages["JournalEntry"][] = [];
  for (let pageToken = ""; ;) {
    const page = await call("AdminService/ListOutcomes", { pageSize: 1000, ...request, pageToken });
    outcomes.push(...page.outcomes);
    pageToken = page.nextPageToken;
    if (pageToken === "") return { outcomes, holes: page.holes };
  }
}
