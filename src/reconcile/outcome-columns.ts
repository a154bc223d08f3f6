import type { Address } from "./bulk.ts";

interface Outcome {
  readonly address?: Address | undefined;
  readonly state: string;
  readonly ending: string;
  readonly attempts: number;
  readonly maybeExecuted: boolean;
  readonly createdAt?: string | undefined;
  readonly finishedAt?: string | undefined;
}

/** The CSV columns of the journal's rows, for the CLI and the console. */
export const OUTCOME_COLUMNS: Readonly<Record<string, (outcome: Outcome) => string>> = {
  namespace: ({ address }) => address?.namespace ?? "",
  operation: ({ address }) => address?.operation ?? "",
  stream: ({ address }) => address?.stream ?? "",
  key: ({ address }) => address?.key ?? "",
  state: ({ state }) => state,
  ending: ({ ending }) => ending,
  attempts: ({ attempts }) => String(attempts),
  maybe_executed: ({ maybeExecuted }) => String(maybeExecuted),
  created_at: ({ createdAt }) => createdAt ?? "",
  finished_at: ({ finishedAt }) => finishedAt ?? "",
};
