/** What a call of `once` can do next. It follows run.ts, release.ts and ask.ts of the TypeScript client. */
import type { CompleteCommand } from "../../src/domain/complete.ts";
import { checkBegin, checkDuplicate, checkFenced } from "./promises.ts";
import { begin, complete, RETENTION, release, renew } from "./store.ts";
import { type Call, callsOf, endCall, NO_TOKEN, note, type Offer, stateOf, updateCall, type World } from "./world.ts";

export function callSteps(from: World, call: Call, offer: Offer): void {
  const { next } = call;
  if (next === "begin") beginSteps(from, call, offer);
  else if (next === "cleanup") offer("looks for its attempt in the background", (world) => cleanUp(world, call));
  else if (next === "run") effectSteps(from, call, offer);
  else if (next === "ask") offer("asks the target", (world) => ask(world, call));
  else endingSteps(from, call, next, offer);
  if (from.calls.includes(call)) offer("crashes", (world) => leaveUnreported(world, call));
}

function leaveUnreported(world: World, call: Call): void {
  note(world, call.program.key, { inDoubt: true });
  endCall(world, call);
}

function beginSteps(from: World, call: Call, offer: Offer): void {
  offer("Begin", (world) => {
    const outcome = begin(world, call);
    checkBegin(from, world, call, outcome);
    endCall(world, call);
    if (outcome.kind === "started") {
      updateCall(world, call, { next: "run", token: outcome.record.token, hasAsked: false });
    } else if (outcome.kind === "unresolved") {
      const { token } = outcome.record;
      const isOwn = world.product.isAttemptOf(outcome.record, call.attemptId);
      if (isOwn) updateCall(world, call, { next: "release", token, beginsAgain: true });
      else if (call.program.ask && !call.hasAsked) updateCall(world, call, { next: "ask", token, hasAsked: true });
    }
    return outcome.kind;
  });
  if (from.scenario.isStream) return;
  offer("Begin, response lost", (world) => {
    const outcome = begin(world, call);
    checkBegin(from, world, call, outcome);
    updateCall(world, call, {});
    return outcome.kind;
  });
  offer("gives up on Begin", (world) => updateCall(world, call, { next: "cleanup", hasAsked: false }));
}

function cleanUp(world: World, call: Call): void {
  const { key } = call.program;
  const tokenBefore = world.records[key]?.token;
  if (!world.product.hasResumeOnly) begin(world, call);
  const record = world.records[key];
  for (const other of callsOf(world, key)) {
    const isTakenOver = other.token === tokenBefore && record?.token !== tokenBefore;
    if (isTakenOver && other.next === "succeeded") updateCall(world, other, { lostToCleanup: true });
  }
  if (record === undefined || !world.product.isAttemptOf(record, call.attemptId)) endCall(world, call);
  else updateCall(world, call, { next: "release", token: record.token });
}

function effectSteps(from: World, call: Call, offer: Offer): void {
  const { key, repeatable, ask, maxAttempts = 0 } = call.program;
  const { happened, declined, runs } = from.truths[key]!;
  const end = (world: World, next: CompleteCommand["kind"] | "unknown"): void => {
    note(world, key, { runs: Math.min(runs, maxAttempts) + 1 });
    if (next === "unknown") {
      leaveUnreported(world, call);
      if (repeatable && !ask) renew(world, call, { endLease: true });
    } else updateCall(world, call, { next, isBarred: false });
  };
  if (!declined && !call.isBarred) {
    offer("effect happens", (world) => {
      reachTarget(world, call);
      end(world, "succeeded");
    });
    offer("effect happens, but times out", (world) => {
      reachTarget(world, call);
      end(world, "unknown");
    });
  }
  offer("times out before the effect", (world) => end(world, "unknown"));
  offer("throws Retryable", (world) => end(world, "retryable"));
  if (!call.isBarred && (!happened || from.scenario.mistake === "Fatal without a verdict")) {
    offer("throws Fatal", (world) => {
      note(world, key, { declined: true });
      end(world, "failed");
    });
  }
  offer("is cancelled before the effect", (world) => updateCall(world, call, { next: "release", isBarred: false }));
  if (stateOf(from, key) === "unknown") offer("Renew", (world) => renew(world, call));
}

function reachTarget(world: World, call: Call): void {
  const { key, request } = call.program;
  const { targetRemembersMs } = world.scenario;
  const targetRemembersUntil = targetRemembersMs === undefined ? 0 : world.now + targetRemembersMs;
  if (world.truths[key]!.happened) checkDuplicate(world, call);
  else note(world, key, { happened: true, everHappened: true, request, sequence: call.sequence, targetRemembersUntil });
}

function ask(world: World, call: Call): string {
  const { happened } = world.truths[call.program.key]!;
  // The manual allows "did not happen" only if the target then rejects the requests of earlier attempts.
  for (const other of callsOf(world, call.program.key)) {
    if (!happened && other.next === "run" && other.token <= call.token) updateCall(world, other, { isBarred: true });
  }
  updateCall(world, call, { next: happened ? "succeeded" : "retryable", beginsAgain: true });
  return happened ? "happened" : "did not happen";
}

function endingSteps(from: World, call: Call, ending: CompleteCommand["kind"] | "release", offer: Offer): void {
  const { key, tombstoneMs = RETENTION.tombstone } = call.program;
  const send = (world: World): string => {
    const outcome = ending === "release" ? release(world, call) : complete(world, call, ending);
    const isForAsk = ending !== "release" && call.beginsAgain;
    if (outcome === "stored" || outcome === "superseded") {
      if (ending !== "retryable") note(world, key, { promisedUntil: world.now + tombstoneMs });
      else if (isForAsk) note(world, key, { inDoubt: false });
    } else if (outcome === "fenced" && !isForAsk) {
      note(world, key, { inDoubt: true });
      checkFenced(world, call);
    }
    return outcome;
  };
  const label = ending === "release" ? "Release" : `Complete ${ending}`;
  offer(label, (world) => {
    const attemptId = `${call.attemptId}'`;
    if (call.beginsAgain) updateCall(world, call, { next: "begin", attemptId, token: NO_TOKEN, beginsAgain: false });
    else endCall(world, call);
    return send(world);
  });
  if (!from.scenario.isStream) offer(`${label}, response lost`, send);
}
