/** Applies the product's decisions to a world, as a store does. */
import { durationMs, epochUs } from "../../src/base/units.ts";
import type { RecordAddress } from "../../src/domain/address.ts";
import type { BeginOutcome } from "../../src/domain/begin.ts";
import type { CompleteCommand } from "../../src/domain/complete.ts";
import type { Decision } from "../../src/domain/record.ts";
import type { Ordering } from "../../src/domain/stream.ts";
import type { TransitionContext } from "../../src/domain/transition-context.ts";
import { beginCommand, completeCommand, DAY, fingerprint, renewCommand, SECOND } from "../support/commands.ts";
import type { Call, Plan, World } from "./world.ts";

/** The error of every `Retryable`. It precedes the effect. */
export const REFUSED = "connection refused";
export const RETENTION = {
  result: durationMs(DAY),
  tombstone: durationMs(7 * DAY),
  unfinished: durationMs(30 * DAY),
  unresolved: durationMs(30 * DAY),
};
/** The default of `onceward resolve`. */
export const RESOLVED_TOMBSTONE_MS = 30 * DAY;

const BEGIN = beginCommand({ retention: RETENTION });
const COMPLETE = completeCommand(0n);
const RENEW = renewCommand(0n, { leaseTotalMs: DAY, retention: RETENTION });
const FINGERPRINTS = [[fingerprint("0")], [fingerprint("1")]];

function addressOf({ scenario }: World, key: number): RecordAddress {
  return { namespace: "shop", operation: "charge", stream: scenario.isStream ? "orders" : "", key: String(key) };
}

function contextOf({ scenario, now, lastToken, stream }: World, key: number): TransitionContext {
  const context = { nowUs: epochUs(now * 1000), lastToken, losses: [] };
  return scenario.isStream ? { ...context, streamContext: { recordId: String(key), stream } } : context;
}

function apply<Outcome>(world: World, key: number, { outcome, write, stream, lastToken }: Decision<Outcome>): Outcome {
  if (write !== undefined) world.records = world.records.with(key, write);
  world.stream = stream ?? world.stream;
  world.lastToken = lastToken ?? world.lastToken;
  return outcome;
}

function orderingOf({ program: { mode }, sequence }: Call): Ordering | undefined {
  if (mode === undefined) return undefined;
  return {
    mode,
    sequence: BigInt(sequence),
    epoch: 0n,
    tiebreak: 0n,
    initial: 1n,
    onUnknownStream: "require_initial",
    onTerminalFailure: mode === "strict_next" ? "block" : "skip",
  };
}

export function begin(world: World, call: Call): BeginOutcome {
  const { key, request, repeatable, maxAttempts = 0, retryWindowMs = 0 } = call.program;
  const command = {
    ...BEGIN,
    fingerprints: FINGERPRINTS[request]!,
    attemptId: call.attemptId,
    lapsePolicy: repeatable ? "take_over" : "hold",
    maxAttempts,
    retryWindowMs: durationMs(retryWindowMs),
    ordering: orderingOf(call),
  } as const;
  const decision = world.product.decideBegin(world.records[key], addressOf(world, key), command, contextOf(world, key));
  return apply(world, key, decision);
}

export function complete(world: World, { program, token, beginsAgain }: Call, kind: CompleteCommand["kind"]): string {
  const { key, tombstoneMs = RETENTION.tombstone } = program;
  const error = beginsAgain ? "ask reported that the effect did not happen" : REFUSED;
  const command = {
    ...COMPLETE,
    token,
    kind,
    error: kind === "retryable" ? error : "",
    retryAfterMs: durationMs(beginsAgain ? 1 : SECOND),
    retention: { ...RETENTION, tombstone: durationMs(tombstoneMs) },
  };
  const context = contextOf(world, key);
  return apply(world, key, world.product.decideComplete(world.records[key], addressOf(world, key), command, context))
    .kind;
}

export function renew(world: World, { program: { key }, token }: Call, { endLease = false } = {}): string {
  const command = { ...RENEW, token, endLease };
  return apply(world, key, world.product.decideRenew(world.records[key], command, contextOf(world, key))).kind;
}

export function release(world: World, { program: { key }, token }: Call): string {
  const command = { token, retention: RETENTION };
  return apply(world, key, world.product.decideRelease(world.records[key], command, contextOf(world, key))).kind;
}

export function resolve(world: World, { key, resolution, token }: Plan, tombstoneMs = RESOLVED_TOMBSTONE_MS): string {
  const retention = { ...RETENTION, tombstone: durationMs(tombstoneMs) };
  const command = { resolution, token, retention, result: COMPLETE.result };
  return apply(world, key, world.product.decideResolve(world.records[key], command, contextOf(world, key))).kind;
}

export function forget(world: World, key: number): string {
  const command = { fenceMs: durationMs(DAY) };
  return apply(world, key, world.product.decideForget(world.records[key], command, contextOf(world, key))).kind;
}
