import { afterAll, beforeAll, beforeEach, describe } from "vitest";
import { SECOND } from "../support/commands.ts";
import { addressCases } from "./address.cases.ts";
import { attemptCases } from "./attempt.cases.ts";
import { beginCases } from "./begin.cases.ts";
import { checkpointCases } from "./checkpoint.cases.ts";
import { clockCases } from "./clock.cases.ts";
import { completeCases } from "./complete.cases.ts";
import { correctedCases } from "./corrected.cases.ts";
import { endLeaseCases } from "./end-lease.cases.ts";
import { eraseCases } from "./erase.cases.ts";
import { forgetCases } from "./forget.cases.ts";
import type { Harness, OpenHarness } from "./harness.ts";
import { historyCases } from "./history.cases.ts";
import { journalCases } from "./journal.cases.ts";
import { lackingCases } from "./lacking.cases.ts";
import { lapseCases } from "./lapse.cases.ts";
import { lifecycleRowCases } from "./lifecycle-rows.cases.ts";
import { listCases } from "./list.cases.ts";
import { lossCases } from "./loss.cases.ts";
import { holdCases } from "./operator/holds.cases.ts";
import { conditionCases, indexCases } from "./operator/indexes.cases.ts";
import { partCases } from "./operator/parts.cases.ts";
import { operatorCases } from "./operator/rpcs.cases.ts";
import { orderingCases } from "./ordering.cases.ts";
import { orderingAttemptCases } from "./ordering-attempt.cases.ts";
import { orderingLateCases } from "./ordering-late.cases.ts";
import { orderingRaceCases } from "./ordering-race.cases.ts";
import { orderingReplayCases } from "./ordering-replay.cases.ts";
import { orderingRowCases } from "./ordering-rows.cases.ts";
import { raceCases } from "./race.cases.ts";
import { resolveCases } from "./resolve.cases.ts";
import { retentionCases } from "./retention.cases.ts";
import { retryWindowCases } from "./retry-window.cases.ts";
import { sequenceCases } from "./sequence.cases.ts";
import { stubCases } from "./stub.cases.ts";
import { tombstoneCases } from "./tombstone.cases.ts";
import { unresolvedCases } from "./unresolved.cases.ts";
import { watchCases } from "./watch.cases.ts";

/**
 * The behavior that every store must have. All cases share one store. Each uses a new address and relative times, so
 * they can run in any order. A case that sets the clock back must set it forward again.
 */
export function conformance(name: string, open: OpenHarness, cases = allCases): void {
  describe(`the ${name} store`, () => {
    let harness: Harness | undefined;
    const on = (): Harness => {
      if (harness === undefined) throw new Error("the store is not open");
      return harness;
    };
    beforeAll(async () => {
      harness = await open();
    });
    // Tokens issued at the same timestamp each run 1 µs further ahead of the clock, so move the clock past them.
    beforeEach(() => on().advance(SECOND));
    afterAll(async () => harness?.close());
    cases(on);
  });
}

/** The cases of single decisions, which `npm run mutate` runs against each mutant. */
export function decisionCases(on: () => Harness): void {
  lifecycleRowCases(on);
  orderingRowCases(on);
  beginCases(on);
  lapseCases(on);
  retryWindowCases(on);
  stubCases(on);
  endLeaseCases(on);
  completeCases(on);
  lackingCases(on);
  attemptCases(on);
  correctedCases(on);
  checkpointCases(on);
  historyCases(on);
  resolveCases(on);
  forgetCases(on);
  eraseCases(on);
  journalCases(on);
  retentionCases(on);
  unresolvedCases(on);
  clockCases(on);
  lossCases(on);
  orderingCases(on);
  orderingAttemptCases(on);
  orderingLateCases(on);
  orderingReplayCases(on);
  sequenceCases(on);
  tombstoneCases(on);
  conditionCases(on);
}

function allCases(on: () => Harness): void {
  decisionCases(on);
  listCases(on);
  addressCases(on);
  watchCases(on);
  orderingRaceCases(on);
  raceCases(on);
  indexCases(on);
  operatorCases(on);
  holdCases(on);
  partCases(on);
}
