/** The sidecar's CPU with a journal, beside the same build without one. */
import type { Options } from "./options.ts";
import { featureCost } from "./side-by-side/feature-cost.ts";
import type { SuiteDeps, SuiteResult } from "./suite.ts";

const VARIANTS = ["embedded-client", "embedded", "client", "redis", "postgres-client", "postgres"];

export function journalWrites(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const cases = VARIANTS.map((name) => [name, 100] as const);
  return featureCost({ suite: "journal-writes", cases, env: { ONCEWARD_JOURNAL: "90d" } }, options, deps);
}
