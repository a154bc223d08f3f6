/**
 * Keeps a Redis as it was for as long as it is called. While its tables double, a key costs it twice what it costs
 * otherwise: which burst came when they did so was luck, and it was most of a ratio's spread. And what is begun and
 * nothing else makes the indexes of unfinished records grow.
 */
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

/** Removes records, indexes and the keys of the bare scripts; the header and all else stay. */
const REMOVE = `local cursor = '0'
repeat
  local page, begun = redis.call('SCAN', cursor, 'MATCH', '[{bo]*', 'COUNT', 2000), {}
  cursor = page[1]
  for _, key in ipairs(page[2]) do
    local ours = string.find(key, '^{ow%d%d%d%d}r') or string.find(key, '^onceward:unfinished:')
    if ours or string.find(key, '^bare:') then begun[#begun + 1] = key end
  end
  if #begun > 0 then redis.call('UNLINK', unpack(begun)) end
until cursor == '0'`;

/** How much may be begun before it is removed, which takes half a second. */
const BEGUN_MAX = 20_000;

/** A Redis whose tables have room for whatever comes, and in which never much is begun. */
export class SteadyRedis {
  readonly #socket: string;
  readonly #database: number;
  #begun = 0;

  private constructor(socket: string, database: number) {
    this.#socket = socket;
    this.#database = database;
  }

  /** `socket`: where Redis listens; `share`: of the room that a run needs, a power of two. */
  static async start(socket: string, share = 1, database = 0): Promise<SteadyRedis> {
    const steady = new SteadyRedis(socket, database);
    await steady.#evaluate(FILL, FILLER_PREFIX, ROOMY_FILLERS * share, FILLER_MS);
    await steady.#evaluate(DROP, FILLER_PREFIX, FILLERS * share, ROOMY_FILLERS * share);
    return steady;
  }

  /** Removes what was begun, now and then: so many have been since the last time. */
  async cleanUp(begun: number): Promise<void> {
    this.#begun += begun;
    if (this.#begun < BEGUN_MAX) return;
    this.#begun = 0;
    await this.#evaluate(REMOVE);
  }

  async #evaluate(script: string, ...args: ReadonlyArray<string | number>): Promise<void> {
    const redis = new Redis({ path: this.#socket, db: this.#database });
    try {
      await redis.eval(script, 0, ...args);
    } finally {
      redis.disconnect();
    }
  }
}
