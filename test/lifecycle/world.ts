/** One state of the search: the store, the calls under way, and what really happened at the target. */
import { type EpochMs, epochMs, type FencingToken, fencingToken } from "../../src/base/units.ts";
import type { CompleteCommand } from "../../src/domain/complete.ts";
import { isPresent, type RecordState, recordState, type StoredRecord } from "../../src/domain/record.ts";
import type { ResolveCommand } from "../../src/domain/resolve.ts";
import type { Stream } from "../../src/domain/stream.ts";
import type { Product } from "./product.ts";
import type { Program, Scenario } from "./scenarios.ts";

/** The facts about a key, which the product cannot see. */
export interface Truth {
  readonly happened: boolean;
  /** Unlike `happened`, it survives Forget and expiry. */
  readonly everHappened: boolean;
  /** The request and the sequence number with which it happened. */
  readonly request: number;
  readonly sequence: number;
  /** The target has rejected the effect permanently. */
  readonly declined: boolean;
  /** An attempt ended without a report, and the target has not been checked since. */
  readonly inDoubt: boolean;
  readonly runs: number;
  readonly targetRemembersUntil: number;
  /** Until when the finished record must be kept. */
  readonly promisedUntil: number;
}

export const UNTOUCHED = {
  happened: false,
  request: 0,
  sequence: 0,
  declined: false,
  inDoubt: false,
  runs: 0,
  targetRemembersUntil: 0,
  promisedUntil: 0,
} as const;

/** One call of `once`. */
export interface Call {
  readonly name: string;
  readonly program: Program;
  readonly sequence: number;
  readonly attemptId: string;
  /** What it does next. The kinds of Complete stand for sending them. */
  readonly next: "begin" | "cleanup" | "run" | "ask" | "release" | CompleteCommand["kind"];
  readonly token: FencingToken;
  /** Its Release or Complete only clears an earlier attempt, and a new Begin follows. */
  readonly beginsAgain: boolean;
  readonly hasAsked: boolean;
  /** The target rejects this attempt's request, because it has told an `ask` that nothing happened. */
  readonly isBarred: boolean;
  /** Another call's background cleanup has taken this attempt over. */
  readonly lostToCleanup: boolean;
}

/** A Resolve that the operator has decided on, and not sent yet. */
export interface Plan extends Pick<ResolveCommand, "resolution" | "token"> {
  readonly key: number;
}

/** A step changes a shallow copy, so it must replace the values of these fields and never modify them. */
export interface World {
  readonly scenario: Scenario;
  readonly product: Product;
  now: EpochMs;
  lastToken: FencingToken;
  /** By key. */
  records: readonly (StoredRecord | undefined)[];
  truths: readonly Truth[];
  stream: Stream | undefined;
  calls: readonly Call[];
  callsMade: number;
  plan: Plan | undefined;
  hasOperatorActed: boolean;
  /** The promises that the last step broke. */
  broken: readonly string[];
}

/** Offers one thing that can happen next. If `act` returns a string, the trace shows it as the outcome. */
export type Offer = (label: string, act: (world: World) => unknown) => void;

export const NO_TOKEN = fencingToken(0n);

export function emptyWorld(scenario: Scenario, product: Product): World {
  const keys = [...new Set(scenario.programs.map(({ key }) => key))];
  return {
    scenario,
    product,
    now: epochMs(1e12),
    lastToken: NO_TOKEN,
    records: keys.map(() => undefined),
    truths: keys.map(() => ({ ...UNTOUCHED, everHappened: false })),
    stream: undefined,
    calls: [],
    callsMade: 0,
    plan: undefined,
    hasOperatorActed: false,
    broken: [],
  };
}

export function newCall(world: World, program: Program): Call {
  const name = String.fromCharCode(65 + world.callsMade);
  const sequence = program.mode === "exact" ? Number(world.stream?.last ?? 0) : (program.sequence ?? 0);
  return {
    name,
    program,
    sequence,
    attemptId: name,
    next: "begin",
    token: NO_TOKEN,
    beginsAgain: false,
    hasAsked: false,
    isBarred: false,
    lostToCleanup: false,
  };
}

export function stateOf({ records, now }: World, key: number): RecordState | "absent" {
  const record = records[key];
  return (isPresent(record, now) && recordState(record, now)) || "absent";
}

export function callsOf(world: World, key: number): Call[] {
  return world.calls.filter(({ program }) => program.key === key);
}

export function note(world: World, key: number, change: Partial<Truth>): void {
  world.truths = world.truths.with(key, { ...world.truths[key]!, ...change });
}

export function endCall(world: World, call: Call): void {
  world.calls = world.calls.filter(({ name }) => name !== call.name);
}

export function updateCall(world: World, call: Call, change: Partial<Call>): void {
  endCall(world, call);
  world.calls = [...world.calls, { ...call, ...change }];
}
