/** The product's decisions that the search runs. A test replaces one to plant a fault. */
import { decideBegin } from "../../src/domain/begin.ts";
import { decideComplete } from "../../src/domain/complete.ts";
import { decideForget } from "../../src/domain/forget.ts";
import { groupOf } from "../../src/domain/operator/cause.ts";
import { isAttemptOf } from "../../src/domain/record.ts";
import { decideRelease } from "../../src/domain/release.ts";
import { decideRenew } from "../../src/domain/renew.ts";
import { decideResolve } from "../../src/domain/resolve.ts";
import { errorHidesOutcome } from "../../src/reconcile/preview.ts";

export const PRODUCT = {
  decideBegin,
  decideComplete,
  decideForget,
  decideRelease,
  decideRenew,
  decideResolve,
  isAttemptOf,
  groupOf,
  errorHidesOutcome,
  /** If false, the background cleanup repeats an ordinary Begin. */
  hasResumeOnly: true,
};

export type Product = Readonly<typeof PRODUCT>;
