/** Removes the results and event bodies that ANALYZE has copied into pg_stats from a schema of 0.2.0. */
import { CODE, codeOf, isAborted, SHARD } from "./errors.ts";
import { DROP_SAMPLES, IS_SAMPLED, TABLES } from "./schema.ts";
import type { Session } from "./session.ts";

/** Calls wait while a statement waits for its lock, ms. */
const LOCK_MS = 50;

/** Returns true if it has to be tried again. A role that may not alter the tables logs the statements instead. */
export async function dropSamples({ upkeep, deps }: Session): Promise<boolean> {
  if ((await upkeep.query(`SELECT WHERE ${IS_SAMPLED}`)).length === 0) return false;
  try {
    // One transaction each, so that none blocks a table while it waits for another.
    // The first lock fails during a vacuum, without delaying any call.
    for (const statement of DROP_SAMPLES) {
      await upkeep.query(`LOCK ${TABLES} IN SHARE UPDATE EXCLUSIVE MODE NOWAIT;
        SET LOCAL lock_timeout = ${LOCK_MS}; ${statement}`);
    }
  } catch (error) {
    if (codeOf(error) === CODE.lockTimeout) return true;
    if (!isAborted(error)) throw error;
    const fix = `as the owner of the tables, run ${DROP_SAMPLES.join("; ")}`;
    deps.logger.warn({ shard: SHARD, reason: String(error) }, `erased data can stay readable in pg_stats: ${fix}`);
  }
  return false;
}
