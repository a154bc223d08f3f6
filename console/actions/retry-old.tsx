import type { VNode } from "preact";
import { OLD_RETRY_RISK } from "../../src/reconcile/advice.ts";
import { type Action, ActionButton } from "../ui/action.tsx";

interface Props {
  /** Such as "2 dead letters". */
  readonly what: string;
  /** Repeats the retry with `allowOld`. */
  readonly action: () => Action;
}

/** Reports what the sidecar found too old to retry, and offers a second dialog that confirms the retry. */
export function RetryOld({ what, action }: Props): VNode {
  return (
    <>
      Too old to retry without a confirmation: {what}. {OLD_RETRY_RISK}{" "}
      <ActionButton action={action}>Retry anyway…</ActionButton>{" "}
    </>
  );
}
