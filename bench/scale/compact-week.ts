/** Redis memory with compact tombstones, whose size depends on how full their buckets are. */
import { Redis } from "ioredis";
import { systemClock } from "../../src/base/clock.ts";
import { systemRandom } from "../../src/base/random.ts";
import { durationMs } from "../../src/base/units.ts";
import { parseDurability } from "../../src/config/redis/durability.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { openRedisStore } from "../../src/store/redis/open.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { repeat } from "../load/loops.ts";
import { DEADLINE_MS, RETENTION_MS } from "../load/payloads.ts";

/**
 * All effects have one stream and therefore one slot, which has 512 of the 2²¹ buckets. This many fill them as much as
 * 60 million fill all buckets.
 */
const STEPS_PER_WEEK = 28;
const EFFECTS_PER_STEP = Math.round(60e6 / 4096 / STEPS_PER_WEEK);
export const COMPACT_EFFECTS = STEPS_PER_WEEK * EFFECTS_PER_STEP;
const STEP_MS = (7 * RETENTION_MS) / STEPS_PER_WEEK;
/** After the first week tombstones expire, and the rest of the run lets their pruning reach its steady state. */
const STEPS = 2 * STEPS_PER_WEEK;
const LOOPS = 256;

const CLOCK_KEY = "bench:clock";
const CLOCK_SNIPPET = `local now_us, sweep_after = call('GET', '${CLOCK_KEY}') * 1000, 0\n`;
/** Redis expires keys by its own clock. This deletes the records and bodies that the simulated one has expired. */
const EXPIRE = `
for _, key in ipairs(redis.call('KEYS', '{ow*}[rb]*')) do
  if redis.call('PTTL', key) < tonumber(ARGV[1]) then redis.call('DEL', key) end
end`;

/** Runs the real scripts for two simulated weeks, which leaves {@link COMPACT_EFFECTS} unexpired effects. */
export async function fillCompactWeek(
  socket: string,
  finishEffect: (store: IdempotencyStore, stream: string) => Promise<void>,
): Promise<void> {
  const redis = new Redis({ path: socket });
  const [start, timeout] = [Date.now(), durationMs(DEADLINE_MS)];
  await redis.set(CLOCK_KEY, start);
  const store = await openRedisStore({
    ...{ commandTimeout: timeout, connectTimeout: timeout, firstVerifyTimeout: timeout, retentionMax: timeout },
    ...{ logger: silentLogger, clock: systemClock, random: systemRandom, clockSnippet: CLOCK_SNIPPET },
    ...{ strict: undefined, durability: parseDurability("none") },
    shards: [{ name: "main", url: `redis+unix://${socket}` }],
  });
  try {
    for (let step = 1; step <= STEPS; step++) {
      const now = start + step * STEP_MS;
      await redis.set(CLOCK_KEY, now);
      await redis.eval(EXPIRE, 0, now + STEP_MS / 2 - Date.now());
      await repeat(EFFECTS_PER_STEP, LOOPS, () => finishEffect(store, "one slot"));
    }
  } finally {
    await store.close();
    redis.disconnect();
  }
}
