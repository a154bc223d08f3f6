/** What the manual promises, judged by what happened at the target. */

import { epochMs } from "../../src/base/units.ts";
import type { BeginOutcome } from "../../src/domain/begin.ts";
import { isFinished, isHeld, type StoredRecord } from "../../src/domain/record.ts";
import { decideReset } from "../../src/domain/reset.ts";
import { NOT_COMMITTED } from "./scenarios.ts";
import { begin, complete, RETENTION, resolve } from "./store.ts";
import { type Call, NO_TOKEN, newCall, stateOf, type World } from "./world.ts";

function forbid(world: World, violation: string, isViolated: boolean): void {
  if (isViolated) world.broken = [...world.broken, violation];
}

/** For a request that reaches the target after the effect has happened. */
export function checkDuplicate(world: World, { program }: Call): void {
  const until = world.truths[program.key]!.targetRemembersUntil || Infinity;
  forbid(world, "the effect happened twice", !program.repeatable || world.now >= until);
}

export function checkFenced(world: World, call: Call): void {
  forbid(world, "a background cleanup fenced a result", call.lostToCleanup);
}

export function checkExpiry(world: World, key: number, record: StoredRecord): void {
  if (isFinished(record)) forbid(world, "a finished key expired early", world.now < world.truths[key]!.promisedUntil);
  else if (record.state !== "forgotten") {
    const since = record.state === "in_progress" ? record.leaseUntil : record.updatedAt;
    forbid(world, "an unfinished key expired early", world.now < since + RETENTION.unfinished);
  }
}

export function checkBegin(before: World, world: World, call: Call, outcome: BeginOutcome): void {
  const { key, request, mode } = call.program;
  const truth = world.truths[key]!;
  if (outcome.kind === "replay" && truth.happened) {
    forbid(world, "another request got the result", truth.request !== request);
    const hasMoved = world.stream?.last !== before.stream?.last;
    forbid(world, "a replay raised the version", mode === "exact" && hasMoved && call.sequence > truth.sequence);
  }
  if (outcome.kind !== "started" || outcome.resumed) return;
  forbid(world, "an attempt started beside a live one", stateOf(before, key) === "in_progress");
  if (mode !== undefined) checkOrder(before, world, call);
}

function checkOrder({ stream }: World, world: World, { program, sequence }: Call): void {
  const isExact = program.mode === "exact";
  const isBehind = stream !== undefined && (isExact ? sequence !== Number(stream.last) : sequence <= stream.last);
  forbid(world, "an event started behind its stream", isBehind);
  for (const other of world.scenario.programs) {
    if (other === program) continue;
    const truth = world.truths[other.key]!;
    forbid(world, "two events of a stream are live", stateOf(world, other.key) === "in_progress");
    const isPredecessor = program.mode === "strict_next" && other.sequence! < sequence;
    forbid(world, "an event started before its predecessor happened", isPredecessor && !truth.everHappened);
    const overtaking = isExact ? "two writers started from one version" : "an event started after a newer one happened";
    forbid(world, overtaking, truth.happened && truth.sequence >= sequence);
  }
}

/** After every step, the store must agree with its past and with the target. */
export function checkStep(before: World, world: World): void {
  forbid(world, "a stream moved back", (world.stream?.last ?? -1n) < (before.stream?.last ?? -1n));
  for (const [key, { happened, runs }] of world.truths.entries()) {
    const old = before.records[key];
    const record = world.records[key];
    if (old !== undefined && record !== undefined && record !== old) {
      forbid(world, "a finished record changed", isFinished(old) && record.state !== "forgotten");
      forbid(world, "a token fell", record.token < old.token);
    }
    forbid(world, "more runs than maxAttempts", runs > (world.scenario.programs[key]?.maxAttempts ?? Infinity));
    const state = stateOf(world, key);
    if (state === "succeeded" && stateOf(before, key) !== state) checkCommit(before, world, key);
    forbid(world, "SUCCEEDED, but nothing happened", !happened && state === "succeeded");
    if (!happened) continue;
    forbid(world, "FAILED, but it happened", state === "failed");
    forbid(world, "it happened, and has no record", state === "absent");
    forbid(world, "RETRYABLE without maybe_executed, but it happened", state === "retryable" && !record?.maybeExecuted);
  }
}

/** No older event can start after a stored success. The exception is one that already has the reservation. */
function checkCommit(before: World, world: World, key: number): void {
  const { mode, sequence = 0 } = world.scenario.programs[key] ?? {};
  if (mode !== "monotonic" || (before.stream?.reservation?.sequence ?? Infinity) < sequence) return;
  forbid(world, NOT_COMMITTED, (world.stream?.last ?? -1n) < sequence);
}

/** Once every call and lease has ended: a key blocks the next call only for a reason, and can be freed. */
export function checkProgress(world: World): void {
  if (world.calls.length > 0 || (world.stream?.reservation?.until ?? 0) > world.now) return;
  if (world.records.some((_, key) => stateOf(world, key) === "in_progress")) return;
  for (const program of world.scenario.programs) {
    const call = newCall(world, program);
    const after = { ...world };
    const outcome = begin(after, call);
    if (outcome.kind === "unresolved") checkUnresolved(world, after, { ...call, token: outcome.record.token });
    const isStranded = outcome.kind === "stale" && stateOf(after, program.key) !== "absent";
    forbid(world, "an overtaken event stays unfinished", isStranded);
    const isEmpty = world.records.every((record) => record === undefined);
    forbid(world, "a reservation outlasts its record", outcome.kind === "stream_busy" && isEmpty);
    if (outcome.kind !== "gap" && outcome.kind !== "stream_busy") continue;
    const reset = {
      expectedLast: world.stream?.last,
      to: BigInt(program.mode === "exact" ? call.sequence : call.sequence - 1),
      epoch: undefined,
      onlyKnown: false,
    };
    const { stream } = decideReset(world.stream, reset, world.now);
    forbid(world, "Reset does not free the stream", begin({ ...world, stream }, call).kind !== "started");
  }
}

/** @param after the world after the Begin that got `UNRESOLVED` */
function checkUnresolved(world: World, after: World, call: Call): void {
  const { key, repeatable, ask, maxAttempts, retryWindowMs } = call.program;
  const { runs, inDoubt } = world.truths[key]!;
  const isSpent = runs >= (maxAttempts ?? Infinity) || (retryWindowMs !== undefined && runs > 0);
  forbid(world, "a key without doubt needs an operator", !inDoubt && !isSpent);
  if (repeatable && !maxAttempts && !retryWindowMs) {
    forbid(world, "a repeatable call is blocked", !isHeld(world.records[key]!, world.now));
  }
  if (ask && !retryWindowMs) {
    const asked = { ...after };
    complete(asked, { ...call, beginsAgain: true }, "retryable");
    asked.now = epochMs(world.now + 2);
    forbid(world, "ask does not free the key", begin(asked, call).kind !== "started");
  }
  const freed = { ...after };
  resolve(freed, { key, resolution: "retry", token: NO_TOKEN });
  forbid(world, "Resolve does not free the key", begin(freed, call).kind === "unresolved");
}
