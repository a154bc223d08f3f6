/** Time jumps to the next deadline. Hours pass only while no call and no Resolve is under way. */
import { epochMs } from "../../src/base/units.ts";
import { isFinished, type StoredRecord } from "../../src/domain/record.ts";
import { HOUR, MINUTE, SECOND } from "../support/commands.ts";
import { checkExpiry } from "./promises.ts";
import { note, type Offer, UNTOUCHED, type World } from "./world.ts";

/** The longest pause of a caller or an operator, ms. */
export const PAUSE_MS_MAX = 10 * MINUTE;

/** When the record expires, its lease or backoff ends, and its retry window closes. */
export function deadlinesOf({ scenario }: World, record: StoredRecord | undefined): number[] {
  if (record === undefined) return [];
  const deadlines: number[] = [record.expiresAt];
  if (record.state === "in_progress") deadlines.push(record.leaseUntil);
  if (record.state === "retryable") deadlines.push(record.retryAt);
  const windowMs = scenario.programs[0]?.retryWindowMs;
  if (windowMs && !isFinished(record) && record.state !== "forgotten") deadlines.push(record.createdAt + windowMs + 1);
  return deadlines;
}

export function timeStep(from: World, offer: Offer): void {
  const deadlines = [
    from.stream?.reservation?.until ?? 0,
    ...from.truths.map(({ targetRemembersUntil }) => targetRemembersUntil),
    ...from.records.flatMap((record) => deadlinesOf(from, record)),
  ];
  const waitMs = Math.min(...deadlines.filter((deadline) => deadline > from.now)) - from.now;
  const isLong = waitMs > PAUSE_MS_MAX;
  if (waitMs === Infinity || (isLong && (from.calls.length > 0 || from.plan !== undefined))) return;
  offer(isLong ? `+${Math.round(waitMs / HOUR)} h` : `+${waitMs / SECOND} s`, (world) => {
    world.now = epochMs(from.now + waitMs);
    for (const [key, record] of from.records.entries()) {
      if (record === undefined || world.now < record.expiresAt) continue;
      checkExpiry(world, key, record);
      world.records = world.records.with(key, undefined);
      note(world, key, UNTOUCHED);
    }
  });
}
