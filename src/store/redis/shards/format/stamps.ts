/**
 * The stamp in a shard's header, for each store format. Format 1 has the shard table's digest unchanged. Each later
 * format adds 1 to its last byte, so that `record/store-format.lua` can derive the format.
 */
import type { FoundFormat, StoreFormat } from "../../../../domain/store-format.ts";
import type { ShardTable } from "../shard-table.ts";

export function stampOfFormat({ stamp }: ShardTable, format: FoundFormat): Buffer {
  const last = stamp.readUInt8(stamp.length - 1);
  return Buffer.concat([stamp.subarray(0, -1), Buffer.of((last + format - 1) % 256)]);
}

/** Undefined if the stamp belongs to another table, or to a format that this version does not support. */
export function formatOfStamp(table: ShardTable, stamp: Buffer): FoundFormat | undefined {
  return ([1, 2, 3] as const).find((format) => stampOfFormat(table, format).equals(stamp));
}

/** The fields of a shard's marker that depend on the format. */
export function formatMembers(table: ShardTable, format: StoreFormat) {
  const stamp = stampOfFormat(table, format).toString("hex");
  // A sidecar that does not support the format logs `table`.
  return { stamp, table: [`format ${format} (update onceward)`], shards: table.names, format };
}
