/** What the trials need to know about a recipe, besides its code. */
import type pg from "pg";
import type { EmbeddedHarness } from "../../support/embedded-harness.ts";
import type { StripeStandIn } from "../../support/stripe.ts";
import type { Host } from "./host.ts";

export const TRIALS = {
  duplicate: "a duplicate, also at the same time",
  second: "a different second effect on the same entity",
  kill: "a kill after each statement, and a retry",
  pause: "a pause past the lease",
  late: "a retry after the default retentions",
  empty: "an empty target",
  outage: "a 429, 503, 500 or 409 from each call to the provider",
  exact: "a retry when the account had exactly enough",
} as const;

export type Trial = keyof typeof TRIALS;

export interface Database {
  readonly pool: pg.Pool;
  readonly folder: string;
}

/** What a recipe's hosts share. */
export interface World {
  readonly database: Database;
  readonly store: EmbeddedHarness;
  provider(): Promise<StripeStandIn>;
  /** Calls the provider through its SDK, without an idempotency key. */
  send(host: Host, effect: string, request: { reference?: string; cents?: unknown }): Promise<object>;
  /** The provider's lookup. */
  find(...references: string[]): Promise<object | undefined>;
}

/** One thing that a caller wants done, such as a refund. */
export interface Intent {
  readonly id: string;
  readonly [field: string]: unknown;
}

export interface Recipe {
  /** The name in the page's `recipe` comment, or the path of a file in examples/. */
  readonly name: string;
  readonly code: string;
  /** Returns the function that runs one try on this host. It throws `Fatal` if the recipe rejects the intent. */
  open(code: string, host: Host, world: World): Run | Promise<Run>;
  /** Two intents for the same entity. */
  readonly intents: readonly [Intent, Intent];
  /** An intent for that entity which the target declines. */
  readonly declined?: Intent;
  /** The rows after the first intent, and after both. */
  readonly rows: readonly [readonly string[], readonly string[]];
  /** Creates the recipe's tables. */
  readonly tables?: string;
  /** Inserts the entity's row. The empty target lacks it. */
  readonly seed?: string;
  /** Set if the recipe calls the provider, which adds the trial `outage`. */
  readonly callsProvider?: true;
  /**
   * Set if the recipe spends from an account, which adds the trial `exact`. The provider's account then has exactly
   * enough for the first intent, and `sql` does the same in the database. `rows` replaces the rows after that intent.
   */
  readonly exact?: { readonly sql?: string; readonly rows?: readonly string[] };
  /** Selects the recipe's rows, as one text column. */
  readonly read?: string;
  readMore?(world: World): Promise<readonly string[]>;
  /** The parts that the operator searches the provider for. */
  readonly parts?: readonly string[];
  /** Whatever else the page tells an operator to do who releases a record. */
  afterRelease?(world: World, key: string): Promise<unknown>;
  /**
   * When an operator may be needed: after any crash, only if the provider has not got the call, or only for a late
   * retry. Default: never.
   */
  readonly holds?: "always" | "unsent" | "late";
  /** Set if the recipe cannot tell that a key was reused for the second intent. */
  readonly hasNoFingerprint?: true;
  /** Limits the other trials. Default: all. */
  readonly only?: readonly Trial[];
}

export type Run = (intent: Intent) => Promise<unknown>;

export function applies(trial: Trial, { callsProvider, exact, only }: Recipe): boolean {
  if (trial === "outage") return callsProvider === true;
  return trial === "exact" ? exact !== undefined : only?.includes(trial) !== false;
}
