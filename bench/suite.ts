import type { Progress } from "./progress.ts";
import type { Results } from "./results.ts";
import type { Workspace } from "./support/workspace.ts";

export interface SuiteDeps {
  readonly workspace: Workspace;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

export interface SuiteResult {
  /** Machine, commit and method, a line each. */
  readonly heading: readonly string[];
  /** Markdown tables, each with the sentence that explains it. */
  readonly tables: readonly string[];
  /** Values that the README and the manual quote, by name. */
  readonly figures?: Readonly<Record<string, string>>;
  /** Why the run failed. It is still printed and saved. */
  readonly failures?: readonly string[];
  /** For programs. */
  readonly results: Results;
}
