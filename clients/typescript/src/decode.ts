/** Converts responses to outcomes. A response that lacks a field needed to act on it becomes `unknown`. */
import { errorOfItem } from "./details.ts";
import type {
  BeginResponse,
  CheckpointResponse,
  CompleteResponse,
  GetResponse,
  ReleaseResponse,
  RenewResponse,
  SessionResponse,
  Status,
} from "./gen/responses.ts";
import type {
  BeginOutcome,
  CheckpointOutcome,
  CompleteOutcome,
  GetOutcome,
  NotHeld,
  ReleaseOutcome,
  RenewOutcome,
  Unknown,
} from "./outcomes.ts";
import type { BatchOutcomes } from "./queues.ts";
import { toAttempt, toRecord } from "./record.ts";
import { isOlder } from "./version.ts";

const UNKNOWN: Unknown = { kind: "unknown" };
const OUT_OF_TURN = { STALE: "stale", GAP: "gap", CONFLICT: "conflict" } as const;

/** A Begin's outcome, wrapped if it comes from a sidecar that is older than this client. */
export type CheckedBegin = BeginOutcome | { readonly kind: "olderSidecar"; readonly outcome: BeginOutcome };

export function decodeCheckedBegin(message: BeginResponse): CheckedBegin {
  const outcome = decodeBegin(message);
  return isOlder(message.sidecarVersion) ? { kind: "olderSidecar", outcome } : outcome;
}

export function decodeBeginBatch({ beginBatch, error }: SessionResponse): BatchOutcomes<CheckedBegin> {
  return decodeBatch(beginBatch?.items, error, decodeCheckedBegin);
}

export function decodeCompleteBatch({ completeBatch, error }: SessionResponse): BatchOutcomes<CompleteOutcome> {
  return decodeBatch(completeBatch?.items, error, decodeComplete);
}

interface Item<Response> {
  readonly response?: Response | null | undefined;
  readonly error?: Status | null | undefined;
}

function decodeBatch<Response, Out>(
  items: readonly Item<Response>[] | undefined,
  refusal: Status | null | undefined,
  decode: (response: Response) => Out,
): BatchOutcomes<Out> {
  if (refusal) return errorOfItem(refusal);
  return items?.map(({ response, error }) => {
    if (response) return decode(response);
    return error ? errorOfItem(error) : undefined;
  });
}

export function decodeBegin(message: BeginResponse): BeginOutcome {
  const { outcome, attempt, retryAfterMs, expectedSequence, streamEpoch } = message;
  const record = toRecord(message.record);
  switch (outcome) {
    case "STARTED":
      // Without a token, the attempt could be neither completed nor fenced.
      if (attempt === null || (attempt.fencingToken === 0n && !attempt.unguarded)) return UNKNOWN;
      return { kind: "started", attempt: toAttempt(attempt), record };
    case "REPLAY":
      return record?.state === "succeeded" || record?.state === "failed" ? { kind: "replay", record } : UNKNOWN;
    case "IN_PROGRESS":
      return { kind: "inProgress", record, retryAfterMs, expectedSequence, streamEpoch };
    case "MISMATCH":
      return { kind: "mismatch", record };
    case "UNRESOLVED": {
      const token = message.record?.fencingToken ?? 0n;
      return { kind: "unresolved", record, token, ...(message.ownAttempt && { ownAttempt: true }) };
    }
    case "BACKING_OFF":
      return { kind: "backingOff", retryAfterMs };
    case "STALE":
    case "GAP":
    case "CONFLICT":
      return { kind: OUT_OF_TURN[outcome], expectedSequence, streamEpoch, retryAfterMs };
    default:
      return UNKNOWN;
  }
}

export function decodeComplete(message: CompleteResponse): CompleteOutcome {
  const { outcome, late, restored, resultDiffers, resultOmitted, retryAfterMs } = message;
  const record = toRecord(message.record);
  switch (outcome) {
    case "STORED":
      return { kind: "stored", late, restored, resultOmitted, retryAfterMs, record };
    case "ALREADY_STORED":
      return { kind: "alreadyStored", resultDiffers, resultOmitted, retryAfterMs, record };
    case "FENCED":
      return { kind: "fenced", record };
    case "SUPERSEDED":
      return { kind: "superseded", resultOmitted, record };
    case "NOT_FOUND":
      return { kind: "notFound" };
    default:
      return UNKNOWN;
  }
}

export function decodeGet({ found, ...message }: GetResponse): GetOutcome {
  if (!found) return { kind: "notFound" };
  const record = toRecord(message.record);
  return record === undefined ? UNKNOWN : { kind: "found", record };
}

export function decodeRenew({ outcome, leaseMs }: RenewResponse): RenewOutcome {
  return outcome === "RENEWED" ? { kind: "renewed", leaseMs } : notHeld(outcome);
}

export function decodeCheckpoint({ outcome, leaseMs }: CheckpointResponse): CheckpointOutcome {
  if (outcome === "SAVED") return { kind: "saved", leaseMs };
  return outcome === "STALE" ? { kind: "stale", leaseMs } : notHeld(outcome);
}

export function decodeRelease({ outcome }: ReleaseResponse): ReleaseOutcome {
  return outcome === "RELEASED" ? { kind: "released" } : notHeld(outcome);
}

function notHeld(outcome: string): NotHeld | Unknown {
  switch (outcome) {
    case "FENCED":
      return { kind: "fenced" };
    case "FINISHED":
      return { kind: "finished" };
    case "NOT_FOUND":
      return { kind: "notFound" };
    default:
      return UNKNOWN;
  }
}
