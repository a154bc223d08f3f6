import type { Checked } from "../budgets.ts";

/** The result of one part of the suite. */
export interface Part {
  readonly table: string;
  readonly budgets: readonly Checked[];
  readonly measured: readonly object[];
  /** Values that the manual quotes, by name. */
  readonly figures?: Readonly<Record<string, string>>;
}
