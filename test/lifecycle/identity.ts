/**
 * Reduces a world to what decides its future, so that the search ends. A token is current or not, counts past every
 * limit are alike, and times are rounded. If a decision starts to depend on another field, add it here.
 */
import { isFinished } from "../../src/domain/record.ts";
import { HOUR, SECOND } from "../support/commands.ts";
import { deadlinesOf, PAUSE_MS_MAX } from "./time.ts";
import type { Call, World } from "./world.ts";

export function identityOf(world: World): string {
  const { plan, records, calls, scenario } = world;
  let identity = plan === undefined ? "" : `${plan.key}${plan.resolution}${isCurrent(world, plan.key, plan.token)}`;
  if (scenario.isStream) identity += streamPart(world);
  for (const key of records.keys()) identity += keyPart(world, key);
  return (
    identity +
    calls
      .map((call) => callPart(world, call))
      .sort()
      .join("")
  );
}

function isCurrent({ records }: World, key: number, token: bigint): number {
  return Number(token === records[key]?.token);
}

function timeLeft({ now }: World, deadline: number): string {
  const ms = deadline - now;
  if (ms > PAUSE_MS_MAX) return `,${Math.round(ms / HOUR)}h`;
  if (ms <= 0) return ",";
  return ms > SECOND ? ",lease" : ",soon";
}

function streamPart(world: World): string {
  const { stream, hasOperatorActed, truths } = world;
  const part = `|${+hasOperatorActed}${truths.map(({ everHappened }) => +everHappened)},${stream?.last}`;
  if (stream?.reservation === undefined) return part;
  const { recordId, token, sequence, until } = stream.reservation;
  return `${part},${recordId}${isCurrent(world, Number(recordId), token)}${sequence}${timeLeft(world, until)}`;
}

function keyPart(world: World, key: number): string {
  const record = world.records[key];
  const truth = world.truths[key]!;
  let part = `|${+truth.happened}${truth.request}${+truth.declined}${truth.sequence}`;
  part += timeLeft(world, truth.targetRemembersUntil) + timeLeft(world, truth.promisedUntil);
  for (const deadline of deadlinesOf(world, record)) part += timeLeft(world, deadline);
  part += `${record?.state}${record?.fingerprint?.digest[0]}`;
  if (record !== undefined && isFinished(record)) return part;
  part += `,${+truth.inDoubt}${truth.runs}`;
  if (record === undefined || record.state === "forgotten") return part;
  const attempts = Math.min(record.attempts, (world.scenario.programs[key]?.maxAttempts ?? 0) + 2);
  const ending = record.state === "in_progress" ? record.lapsePolicy : record.endedBy;
  part += `${attempts}${+record.maybeExecuted}${ending}${record.lastError.length}`;
  return `${part},${record.ordering?.sequence ?? ""}`;
}

function callPart(world: World, call: Call): string {
  const { program, next, sequence, token } = call;
  const record = world.records[program.key];
  const isOwn = record?.state === "in_progress" && record.attemptId === call.attemptId;
  const flags = `${+isOwn}${+call.beginsAgain}${+call.hasAsked}${+call.isBarred}${+call.lostToCleanup}`;
  const index = world.scenario.programs.indexOf(program);
  return `|${index}${next}${sequence}${isCurrent(world, program.key, token)}${flags}`;
}
