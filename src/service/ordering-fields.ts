import type { Ordering__Output } from "../api/gen/onceward/v1/Ordering.ts";
import { type Ordering, UINT64_MAX } from "../domain/stream.ts";
import type { FieldChecks } from "./field-checks.ts";

export const ORDERING_MODE = {
  STRICT_NEXT: "strict_next",
  MONOTONIC: "monotonic",
  LAST_WRITE_WINS: "last_write_wins",
  EXACT: "exact",
} as const;

const UNKNOWN_STREAM = { REQUIRE_INITIAL: "require_initial", ADOPT: "adopt" } as const;
const TERMINAL_FAILURE = { BLOCK: "block", SKIP: "skip" } as const;
/** The default first sequence number of a stream. */
const INITIAL = 1n;

/** Returns undefined if the request has no ordering. `stream` is the stream in the request's address. */
export function readOrdering(
  fields: FieldChecks,
  value: Ordering__Output | null,
  stream: string | undefined,
): Ordering | undefined {
  if (value === null) return undefined;
  if (stream === "") fields.reject("ordering", "needs address.stream");
  const mode = fields.choice("ordering.mode", value.mode, ORDERING_MODE);
  const strict = mode === "strict_next";
  const exact = mode === "exact";
  const initial = value.initial === undefined ? INITIAL : BigInt(value.initial);
  if (exact && initial === 0n)
    fields.reject(
      "ordering.initial",
      "must be at least 1 in EXACT mode, because a new stream's version is initial - 1",
    );
  if (initial === UINT64_MAX) fields.reject("ordering.initial", "must be below 2^64-1");
  return {
    mode,
    sequence: fields.sequence("ordering.sequence", value.sequence),
    epoch: BigInt(value.epoch),
    tiebreak: mode === "last_write_wins" ? BigInt(value.tiebreak) : 0n,
    initial,
    onUnknownStream: fields.choice(
      "ordering.on_unknown_stream",
      value.onUnknownStream,
      UNKNOWN_STREAM,
      strict || exact ? "require_initial" : "adopt",
    ),
    onTerminalFailure: fields.choice(
      "ordering.on_terminal_failure",
      value.onTerminalFailure,
      TERMINAL_FAILURE,
      strict ? "block" : "skip",
    ),
  };
}
