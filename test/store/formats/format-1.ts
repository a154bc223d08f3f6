/** Gives a store that no sidecar has open the marks of format 1, which the current code never writes. */
import type { Redis } from "ioredis";
import { FIRST_LAYOUT, LAYOUT_KEY, UPGRADED_KEY } from "../../../src/store/embedded/keys.ts";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { GENERATION_KEY, HEADER_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { shardTable } from "../../../src/store/redis/shards/shard-table.ts";

export async function lowerEmbedded(directory: string): Promise<void> {
  const database = await openDatabase(directory, { create: false });
  await database.write([
    { key: LAYOUT_KEY, value: Buffer.from(FIRST_LAYOUT) },
    { key: UPGRADED_KEY, value: undefined },
  ]);
  await database.close();
}

export async function lowerShard(redis: Redis): Promise<void> {
  const { shards, format: _, ...marker } = JSON.parse((await redis.get(GENERATION_KEY)) ?? "");
  const { stamp } = shardTable(shards);
  const lowered = JSON.stringify({ ...marker, table: shards, stamp: stamp.toString("hex") });
  await redis.multi().setrange(HEADER_KEY, 0, stamp).set(GENERATION_KEY, lowered).exec();
}

/** The format in a shard's marker. */
export async function formatOfShard(redis: Redis): Promise<number> {
  return JSON.parse((await redis.get(GENERATION_KEY)) ?? "").format ?? 1;
}
