/** The texts of a Begin that started no attempt. */
import type { BeginOptions } from "./arguments.ts";
import type { BeginOutcome } from "./outcomes.ts";
import { isPastWindow } from "./retry-window.ts";

/** Explains a rejected Begin in terms of its options. Undefined if they add nothing to the outcome. */
export function rejectionOf(outcome: BeginOutcome, options: BeginOptions): string | undefined {
  if (outcome.kind === "conflict") {
    if (options.ordering?.mode !== "exact") return "its sequence number belongs to another key";
    const { sequence } = options.ordering;
    return `the call has version ${sequence}, but the stream is at version ${outcome.expectedSequence}`;
  }
  if (outcome.kind !== "unresolved" || outcome.record?.state !== "deadLettered") return undefined;
  if (!isPastWindow(outcome.record, options)) return undefined;
  return `the retry window of ${options.retryWindowMs} ms has passed`;
}

/** A stream rejects a call without reporting the key's record, which may have an attempt with an unknown outcome. */
export function headlineOf(outcome: string): string {
  const isOvertaken = outcome === "stale" || outcome === "conflict";
  return `the effect was not run${isOvertaken ? " by this call, but an earlier attempt may have run it" : ""}`;
}
