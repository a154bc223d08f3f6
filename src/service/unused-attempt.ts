/**
 * The store may write a Begin and then be unavailable for longer than its lease. A retry of that Begin
 * would find an unknown outcome, although the effect never ran.
 */
import type { BeginCommand, BeginOutcome } from "../domain/begin.ts";
import type { IdempotencyStore } from "../store/port.ts";

type BeginStore = Pick<IdempotencyStore, "begin">;
type Unresolved = Extract<BeginOutcome, { readonly kind: "unresolved" }>;

/** True if the key is held only by an attempt that an earlier try of this Begin started. */
export function isOwnLapsedAttempt(outcome: BeginOutcome, { attemptId }: BeginCommand): outcome is Unresolved {
  if (outcome.kind !== "unresolved") return false;
  return outcome.record.state === "in_progress" && outcome.record.attemptId === attemptId;
}

/**
 * Wraps `begin` so that it releases a lapsed attempt with its own attempt id, and starts again. This is safe only for
 * a caller that never repeats a Begin once it has started the effect, so clients get `own_attempt` instead.
 */
export function releasingUnusedAttempt(inner: BeginStore, store: Pick<IdempotencyStore, "release">): BeginStore {
  return {
    async begin(at, command, options) {
      const outcome = await inner.begin(at, command, options);
      if (!isOwnLapsedAttempt(outcome, command)) return outcome;
      await store.release(at, { token: outcome.record.token, retention: command.retention });
      return inner.begin(at, command, options);
    },
  };
}
