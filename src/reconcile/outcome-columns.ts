import type { Messages } from "../../clients/typescript/src/gen/messages.ts";

/** The CSV columns of the journal's rows, for the CLI and the console. */
export const OUTCOME_COLUMNS: Readonly<Record<string, (entry: Messages["JournalEntry"]) => string>> = {
  namespace: ({ address }) => address?.namespace ?? "",
  operation: ({ address }) => address?.operation ?? "",
  stream: ({ address }) => address?.stream ?? "",
  key: ({ address }) => address?.key ?? "",
  state: ({ state }) => String(state),
  ending: ({ ending }) => String(ending),
  attempts: ({ attempts }) => String(attempts),
  maybe_executed: ({ maybeExecuted }) => String(maybeExecuted),
  created_at: ({ createdAt }) => createdAt ?? "",
  finished_at: ({ finishedAt }) => finishedAt ?? "",
};
