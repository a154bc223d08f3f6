/**
 * The store may write a Begin of the proxy and then be unavailable for longer than its lease. A retry of that Begin
 * would find an unknown outcome, although the request was never forwarded.
 */
import type { IdempotencyStore } from "../store/port.ts";

type BeginStore = Pick<IdempotencyStore, "begin">;

/**
 * Wraps `begin` so that it releases a lapsed attempt with its own attempt id, and starts again. This is safe only for
 * a caller that never repeats a Begin once it has started the effect, so it is not the rule for clients.
 */
export function releasingUnusedAttempt(inner: BeginStore, store: Pick<IdempotencyStore, "release">): BeginStore {
  return {
    async begin(at, command, options) {
      const outcome = await inner.begin(at, command, options);
      if (outcome.kind !== "unresolved") return outcome;
      const { record } = outcome;
      if (record.state !== "in_progress" || record.attemptId !== command.attemptId) return outcome;
      await store.release(at, { token: record.token, retention: command.retention });
      return inner.begin(at, command, options);
    },
  };
}
