/**
 * The stamp of each store format. That of format 1 is the table's own, which the first releases compare. Each later
 * format adds 1 to its last byte, so a script tells the format from the table's stamp: `record/store-format.lua`.
 */
import { LATEST_FORMAT, type StoreFormat } from "../../../../domain/store-format.ts";
import type { ShardTable } from "../shard-table.ts";

export function stampOfFormat({ stamp }: ShardTable, format: StoreFormat): Buffer {
  const last = stamp.readUInt8(stamp.length - 1);
  return Buffer.concat([stamp.subarray(0, -1), Buffer.of((last + format - 1) % 256)]);
}

/** Undefined if the stamp is that of another table, or of a format that this version does not support. */
export function formatOfStamp(table: ShardTable, stamp: Buffer): StoreFormat | undefined {
  return ([1, LATEST_FORMAT] as const).find((format) => stampOfFormat(table, format).equals(stamp));
}

/** The members of a marker that depend on the format. */
export function formatMembers(table: ShardTable, format: StoreFormat) {
  const stamp = stampOfFormat(table, format).toString("hex");
  if (format === 1) return { stamp, table: table.names };
  // The first releases advise flushing a database that has their shard names and another stamp. With other names in
  // `table` they log those names instead.
  return { stamp, table: [`format ${format} (update onceward)`], shards: table.names, format };
}
