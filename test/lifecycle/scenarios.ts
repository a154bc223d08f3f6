/** Who calls, how the target behaves, and which rules of the manual people break. */
import type { OrderingMode } from "../../src/domain/stream.ts";
import { DAY, HOUR } from "../support/commands.ts";

/** One way of calling `once`. The target drops the duplicate of a repeatable call, and of no other. */
export interface Program {
  readonly key: number;
  /** Selects the fingerprint. */
  readonly request: number;
  readonly repeatable?: true;
  readonly ask?: true;
  readonly maxAttempts?: number;
  readonly retryWindowMs?: number;
  readonly tombstoneMs?: number;
  readonly mode?: OrderingMode;
  readonly sequence?: number;
}

export interface Scenario {
  /** Either all have one key, or each is an event of one stream. */
  readonly programs: readonly Program[];
  readonly isStream?: true;
  /** How long the target remembers a key. Default: permanently, as with an effect row. */
  readonly targetRemembersMs?: number;
  /** The operator also retries in bulk, without checking the target, if an error precedes the effect. */
  readonly retriesInBulk?: true;
  readonly mistake?: "Fatal without a verdict" | "no --token" | "no wait for the attempt" | "no --tombstone-retention";
  /** The promises that a mistake or a documented limit breaks. Each must be found, and no other. */
  readonly breaks?: readonly string[];
}

const HOLD: Program = { key: 0, request: 0 };
const ASK: Program = { ...HOLD, ask: true };
const ROW: Program = { ...HOLD, repeatable: true };
const PROVIDER: Program = { ...ROW, retryWindowMs: 23 * HOUR };

function stream(base: Program, mode: OrderingMode, ...sequences: number[]): Scenario {
  return { isStream: true, programs: sequences.map((sequence, key) => ({ ...base, key, mode, sequence })) };
}

// docs/reference/lifecycle.md#the-search explains these limits.
const UNUSED_ATTEMPT_COUNTS = ["a key without doubt needs an operator"];
const MONOTONIC_LIMITS = [
  "a reservation outlasts its record",
  "an overtaken event stays unfinished",
  "an event started after a newer one happened",
];
const EXACT_LIMITS = ["a replay raised the version", "a reservation outlasts its record"];

export const TWICE = "the effect happened twice";
export const NOT_COMMITTED = "a stored success did not advance its stream";
const WRONGLY_FAILED = "FAILED, but it happened";
const WRONGLY_RESOLVED = [TWICE, WRONGLY_FAILED, "RETRYABLE without maybe_executed, but it happened"];

export const MAIN = {
  holding: { programs: [HOLD], retriesInBulk: true },
  ask: { programs: [ASK] },
  "an effect row": { programs: [ROW] },
  "a provider's key": {
    programs: [PROVIDER],
    targetRemembersMs: DAY,
    retriesInBulk: true,
    breaks: UNUSED_ATTEMPT_COUNTS,
  },
  "a strict stream": stream(ROW, "strict_next", 1, 2),
} as const satisfies Record<string, Scenario>;

export const FURTHER: Readonly<Record<string, Scenario>> = {
  "holding with two requests": { programs: [HOLD, { ...HOLD, request: 1 }] },
  "holding with one attempt": { programs: [{ ...HOLD, maxAttempts: 1 }], breaks: UNUSED_ATTEMPT_COUNTS },
  "holding with a long tombstone": { programs: [{ ...HOLD, tombstoneMs: 90 * DAY }] },
  "an effect row with two requests": { programs: [ROW, { ...ROW, request: 1 }] },
  "an effect row with two attempts": { programs: [{ ...ROW, maxAttempts: 2 }], breaks: UNUSED_ATTEMPT_COUNTS },
  "a provider's key with ask": {
    programs: [{ ...PROVIDER, ask: true }],
    targetRemembersMs: DAY,
    breaks: UNUSED_ATTEMPT_COUNTS,
  },
  "a strict stream with holding": {
    ...stream({ ...HOLD, maxAttempts: 1 }, "strict_next", 1, 2),
    breaks: UNUSED_ATTEMPT_COUNTS,
  },
  "a monotonic stream": { ...stream(ROW, "monotonic", 1, 2), breaks: MONOTONIC_LIMITS },
  "a monotonic stream with holding": { ...stream(HOLD, "monotonic", 1, 2, 3), breaks: MONOTONIC_LIMITS },
  "two writers of one version": { ...stream(HOLD, "exact", 0, 0), breaks: EXACT_LIMITS },
  "two writers of the next version": {
    ...stream(HOLD, "strict_next", 1, 1),
    breaks: ["an overtaken event stays unfinished"],
  },

  // The manual warns against each of these.
  "removing repeatable for earlier work": { programs: [ROW, HOLD], breaks: [TWICE] },
  "replacing repeatable by ask for earlier work": { programs: [ROW, ASK], breaks: [TWICE] },
  "Fatal without the target's verdict": {
    programs: [ROW],
    mistake: "Fatal without a verdict",
    breaks: [WRONGLY_FAILED],
  },
  "resolving without a token": { programs: [ASK], mistake: "no --token", breaks: WRONGLY_RESOLVED },
  "resolving while the attempt runs": {
    programs: [HOLD],
    mistake: "no wait for the attempt",
    breaks: WRONGLY_RESOLVED,
  },
  "resolving without the caller's tombstone": {
    programs: [{ ...HOLD, tombstoneMs: 90 * DAY }],
    mistake: "no --tombstone-retention",
    breaks: ["a finished key expired early"],
  },
};
