/**
 * The outcomes of the low-level calls. A newer sidecar may return one that this client does not recognize. Its kind is
 * then `unknown`, and a caller of `begin` must not run the effect.
 */

/** An address with all its parts. An empty namespace is returned as `default`. */
export interface RecordAddress {
  readonly namespace: string;
  readonly operation: string;
  readonly stream: string;
  readonly key: string;
}

/** The stored result of an effect, which retries receive. */
export interface Result {
  /** Empty if it was not stored. See the record's `resultOmitted`. */
  readonly body: Buffer;
  readonly contentType: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** The location of a body that the caller stored elsewhere, or empty. */
  readonly reference: string;
  /** The size of the original body in bytes, even if it was not stored. */
  readonly bodySize: number;
  /** The SHA-256 of the original body. Empty if the body was empty. */
  readonly bodySha256: Buffer;
  /**
   * The fields that the result had but this response lacks, because they were too large, have expired or are hidden
   * from this caller: `body`, `metadata`, `reference`, `contentType`.
   */
  readonly omitted: readonly string[];
}

export interface Checkpoint {
  readonly name: string;
  readonly data: Buffer;
  /** Unix time in ms, by the store's clock. */
  readonly savedAt: number | undefined;
  /** 0 if the checkpoint was saved without a step. */
  readonly step: bigint;
}

export interface Attempt {
  /** 1 for the record's first attempt. */
  readonly number: number;
  readonly attemptId: string;
  /** The fencing token for `complete`, `renew`, `checkpoint` and `release`. 0 only if `unguarded`. */
  readonly token: bigint;
  /** The remaining lease when the sidecar responded, ms. */
  readonly leaseMs: number;
  /** The previous attempt's lease expired. Its effect may have happened, partly or completely. */
  readonly takeover: boolean;
  /** A retried Begin returned the attempt that already has this `attemptId`. */
  readonly resumed: boolean;
  /**
   * An earlier attempt was taken over. Check with the target whether the effect has happened before you run it. This
   * flag does not cover a request that your HTTP client resends within this attempt. Some HTTP clients do that even
   * with retries turned off.
   */
  readonly maybeExecuted: boolean;
  /** The store is unavailable and `fail_open` applies. Duplicates are not detected, and no Complete is needed. */
  readonly unguarded: boolean;
  /** The last checkpoint of an earlier attempt. */
  readonly checkpoint: Checkpoint | undefined;
}

/** `unknown`: the lease expired, and the effect may have happened. `unrecognized`: upgrade the client. */
export type RecordState =
  "inProgress" | "unknown" | "succeeded" | "failed" | "retryable" | "deadLettered" | "unrecognized";

/** The record of one address. Timestamps are Unix ms by the store's clock, or undefined if they do not apply. */
export interface OncewardRecord {
  readonly address: RecordAddress;
  readonly state: RecordState;
  readonly attempts: number;
  readonly result: Result | undefined;
  /** The body was too large to store, or has expired. The effect still does not run again. */
  readonly resultOmitted: boolean;
  readonly createdAt: number | undefined;
  readonly updatedAt: number | undefined;
  readonly finishedAt: number | undefined;
  readonly expiresAt: number | undefined;
  readonly leaseUntil: number | undefined;
  readonly owner: string;
  readonly checkpoint: Checkpoint | undefined;
  readonly lastError: string;
  /**
   * True if the record is unfinished and an earlier attempt may have run the effect, even if `lastError` suggests that
   * nothing happened.
   */
  readonly maybeExecuted?: boolean;
  readonly duplicates: number;
  readonly traceparent: string;
}

/** The sidecar returned an outcome that this client does not recognize. */
export interface Unknown {
  readonly kind: "unknown";
}

/** The stream's ordering rejected the call. */
export interface OutOfTurn {
  readonly kind: "stale" | "gap" | "conflict";
  /** The lowest sequence number that would be accepted now. In `exact` mode, the version to compare with. */
  readonly expectedSequence: bigint;
  readonly streamEpoch: bigint;
  /** How long to wait before a retry, ms. 0 if that is unknown, or if waiting does not help. */
  readonly retryAfterMs: number;
}

export type BeginOutcome =
  /** Run the effect now. `record` is set if there was an earlier attempt. */
  | { readonly kind: "started"; readonly attempt: Attempt; readonly record: OncewardRecord | undefined }
  /** The effect has already finished. `record` has its state and result. */
  | { readonly kind: "replay"; readonly record: OncewardRecord }
  /** Another attempt is running for this address (then `record` is set) or in its stream. */
  | {
      readonly kind: "inProgress";
      readonly record: OncewardRecord | undefined;
      readonly retryAfterMs: number;
      readonly expectedSequence: bigint;
      readonly streamEpoch: bigint;
    }
  /** The key was already used for a different request. */
  | { readonly kind: "mismatch"; readonly record: OncewardRecord | undefined }
  /**
   * The outcome of an earlier attempt is unknown. An operator must resolve it, or a caller that can query the target
   * can `complete` it with this token.
   */
  | {
      readonly kind: "unresolved";
      readonly record: OncewardRecord | undefined;
      readonly token: bigint;
      /** The lapsed attempt has this call's `attemptId`. If its effect never started, `release` it with `token`. */
      readonly ownAttempt?: true;
    }
  /** The last attempt ended as retryable, and its backoff has not expired. */
  | { readonly kind: "backingOff"; readonly retryAfterMs: number }
  | OutOfTurn
  | Unknown;

export type CompleteOutcome =
  | {
      readonly kind: "stored";
      /** The lease had expired, but no other attempt had taken over. */
      readonly late: boolean;
      /** The store had lost the record, and this Complete restored it. */
      readonly restored: boolean;
      readonly resultOmitted: boolean;
      /** The backoff after `retryable`, ms. Otherwise 0. */
      readonly retryAfterMs: number;
      readonly record: OncewardRecord | undefined;
    }
  /** The attempt was already completed, usually by an earlier try whose response was lost. */
  | {
      readonly kind: "alreadyStored";
      /** The stored result differs from this one. See `record`. */
      readonly resultDiffers: boolean;
      readonly resultOmitted: boolean;
      readonly retryAfterMs: number;
      readonly record: OncewardRecord | undefined;
    }
  /** Another attempt took over. Nothing was written. */
  | { readonly kind: "fenced"; readonly record: OncewardRecord | undefined }
  /** The result was stored, but another record has taken its sequence number in the stream. */
  | { readonly kind: "superseded"; readonly resultOmitted: boolean; readonly record: OncewardRecord | undefined }
  /** The address has no attempt with this token, and nothing was written. Use the same address as for Begin. */
  | { readonly kind: "notFound" }
  | Unknown;

export type GetOutcome =
  { readonly kind: "found"; readonly record: OncewardRecord } | { readonly kind: "notFound" } | Unknown;

/** The caller no longer holds the attempt. */
export interface NotHeld {
  readonly kind: "fenced" | "finished" | "notFound";
}

/** `leaseMs` is the remaining lease. */
export type RenewOutcome = { readonly kind: "renewed"; readonly leaseMs: number } | NotHeld | Unknown;
/** `stale`: a later step is already saved. The caller still holds the attempt. */
export type CheckpointOutcome = { readonly kind: "saved" | "stale"; readonly leaseMs: number } | NotHeld | Unknown;
export type ReleaseOutcome = { readonly kind: "released" } | NotHeld | Unknown;
