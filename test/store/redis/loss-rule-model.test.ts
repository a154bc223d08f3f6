/** Compares the loss rule with a model of it on random inputs. */
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { epochMs, epochUs } from "../../../src/base/units.ts";
import {
  type CoverageContext,
  decideCoverage,
  decideMissingWrites,
} from "../../../src/store/redis/shards/loss-rule.ts";
import { RECENT_WRITES_MAX, WriteHistory } from "../../../src/store/redis/shards/write-history.ts";
import "../../support/seeded.ts";

const INPUTS = 3000;

interface Input extends CoverageContext {
  readonly own: number;
  readonly before: number;
  readonly latest: number;
  readonly lastWrite: number;
  readonly history: WriteHistory;
}

const timeOf = (number: number) => Math.floor(number / 1000);

/** The model states the rule as formulas, without cases. */
function missingSince({ own, before, latest, lastWrite, history }: Input) {
  if (own >= lastWrite) return undefined;
  const kept = [before, latest].find((number) => number > 0 && number <= lastWrite) ?? own;
  return timeOf(Math.max(own, Math.min(kept, history.after(own))));
}

function unrecorded({ losses, own, now, lastWrite, lastGapEnd, history }: Input) {
  const stored = losses.filter(({ what }) => what !== "");
  const last = stored.at(-1);
  if (last === undefined || timeOf(last.to) < lastGapEnd) return { from: epochMs(0), isNew: true };
  if (own >= lastWrite) return undefined;
  const firstLost = own === 0 ? last.from : history.after(own);
  if (stored.some(({ from, to }) => from <= firstLost && lastWrite <= to)) return undefined;
  const isNew = lastWrite > last.to && timeOf(lastWrite) <= now + 5000;
  return { from: timeOf(Math.min(firstLost, last.from)), isNew };
}

/** Few numbers, each within 1 µs of a whole ms, so that ties are frequent. `now` + 5 s falls among them. */
const FIRST_MS = 10_000;
const NUMBERS = Array.from({ length: 90 }, (_, index) => (FIRST_MS + Math.floor(index / 3)) * 1000 + (index % 3) - 1);
const number = fc.oneof({ arbitrary: fc.constantFrom(...NUMBERS), weight: 9 }, fc.constant(0));
const ms = fc.integer({ min: FIRST_MS - 2, max: FIRST_MS + 31 });
const loss = fc.tuple(number, number, fc.constantFrom("lost", "lost", "")).map(([a, b, what]) => {
  return { from: epochUs(Math.min(a, b)), to: epochUs(Math.max(a, b)), what };
});
const input = fc.record({
  own: number,
  before: number,
  latest: number,
  written: fc.oneof(fc.subarray(NUMBERS, { maxLength: 4 }), fc.subarray(NUMBERS)),
  /** The last write before the probe, if more were acknowledged during it. */
  earlierWrite: fc.option(number, { freq: 2 }),
  losses: fc.array(loss, { maxLength: 3 }),
  lastGapEnd: fc.oneof(fc.constant(0), ms),
  now: fc
    .oneof(
      ms,
      ms.map((time) => time - 5000),
    )
    .map(epochMs),
});

it("the loss rule agrees with its model, in each of its cases", async () => {
  const reached = new Set<string>();
  const agrees = fc.property(input, ({ written, earlierWrite, ...shard }) => {
    const history = new WriteHistory();
    for (const one of written) history.add(one);
    const lastWrite = earlierWrite ?? history.last;
    const writes = { own: shard.own, next: history.after(shard.own), lastWrite };
    const missing = decideMissingWrites(writes, shard);
    const coverage = decideCoverage(writes, shard);
    reached.add(`missing ${missing.kind}`).add(`coverage ${coverage.kind}`);
    reached.add(written.length > RECENT_WRITES_MAX ? "history truncated" : "history complete");
    const all = { ...shard, lastWrite, history };
    return missing.since === missingSince(all) && isDeepStrictEqual(coverage.unrecorded, unrecorded(all));
  });
  await fc.assert(agrees, { numRuns: INPUTS });
  expect([...reached].sort()).toEqual([
    "coverage after_window",
    "coverage ahead_of_clock",
    "coverage before_window",
    "coverage covered",
    "coverage intact",
    "coverage window_lost",
    "history complete",
    "history truncated",
    "missing intact",
    "missing since_first_lost",
    "missing since_other_write",
    "missing since_own_write",
  ]);
});
