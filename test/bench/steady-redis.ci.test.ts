import { Redis } from "ioredis";
import { expect, it } from "vitest";
import { SteadyRedis } from "../../bench/side-by-side/steady-redis.ts";
import { startRedis } from "../../bench/support/servers.ts";
import { Workspace } from "../../bench/support/workspace.ts";
import { live, redisLab } from "../support/redis-lab.ts";
import { subjectOf } from "../support/subject.ts";

/** Share of a run's room: all of it takes a slow machine longer than a test may. */
const SHARE = 1 / 16;
const FILLERS = 600_000 * SHARE;
const lab = redisLab();

it("keeps a Redis as it was: what was begun goes, and its tables neither grow nor shrink", async () => {
  await using workspace = new Workspace(undefined);
  const { address } = await startRedis(workspace, "steady", { more: ["--enable-debug-command", "local"] });
  const steady = await SteadyRedis.start(address, SHARE);
  const redis = new Redis({ path: address });
  try {
    const tableSizes = async () => String(await redis.call("DEBUG", "HTSTATS", "0")).match(/table size: \d+/g);
    const store = await lab.open([{ name: "main", url: `redis+unix://${address}` }]);
    await subjectOf(live(store)).start(); // the first leaves more than a record
    await steady.cleanUp(20_000);
    const before = await redis.dbsize();
    expect(before).toBeGreaterThan(FILLERS);
    const sizes = await tableSizes();

    for (let n = 0; n < 50; n++) await subjectOf(live(store)).start();
    await redis.mset(...Array.from({ length: 50 }, (_, n) => [`bare:${n}`, ""]).flat());
    await steady.cleanUp(100);
    expect(await redis.dbsize()).toBeGreaterThan(before + 100);
    await steady.cleanUp(20_000);
    expect(await redis.dbsize()).toBe(before);
    expect(await tableSizes()).toEqual(sizes);
    expect(await subjectOf(live(store)).begin()).toMatchObject({ kind: "started" });
  } finally {
    redis.disconnect();
  }
});
