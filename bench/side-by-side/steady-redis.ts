/** Grows a Redis's tables before a run. While they double, a key costs twice as much, which would distort one burst. */
import { Redis } from "ioredis";

/** Keys that are always there. With them tables of room for four million are more than a tenth full, and so remain. */
const FILLERS = 600_000;
/** With these the tables have room for four million. */
const ROOMY_FILLERS = 2_200_000;
const FILLER_PREFIX = "filler:";
/** They expire, as all keys of a sidecar do: the table of what expires is as large. Longer than any run, ms. */
const FILLER_MS = 7 * 24 * 3_600_000;

const FILL = `for i = 1, ARGV[2] do redis.call('SET', ARGV[1] .. i, '', 'PX', ARGV[3]) end`;
const DROP = `for i = ARGV[2] + 1, ARGV[3] do redis.call('DEL', ARGV[1] .. i) end`;

/** @param share of the room that a full run needs, a power of two */
export async function growTables(socket: string, share: number, database = 0): Promise<void> {
  const redis = new Redis({ path: socket, db: database });
  try {
    await redis.eval(FILL, 0, FILLER_PREFIX, ROOMY_FILLERS * share, FILLER_MS);
    await redis.eval(DROP, 0, FILLER_PREFIX, FILLERS * share, ROOMY_FILLERS * share);
  } finally {
    redis.disconnect();
  }
}
