import { uniqueId } from "../../../base/random.ts";
import type { EpochMs } from "../../../base/units.ts";
import type { StoreFormat } from "../../../domain/store-format.ts";
import { LAYOUT_VERSION } from "../../format/record.ts";
import { formatMembers } from "./format/stamps.ts";
import type { ServerFacts } from "./server-info.ts";
import type { ShardTable } from "./shard-table.ts";

/**
 * Names the data of a shard, from its first stamping or its last loss on. Stored as JSON, which people can read too, so
 * the names of these members are for good.
 */
export interface ShardMarker {
  readonly layout: number;
  /** Unique to one set of data: after a loss the shard gets another one. */
  readonly generation: string;
  readonly shard: string;
  /** The shards' names in format 1. Later formats have a hint for older versions here, and the names in `shards`. */
  readonly table: readonly string[];
  readonly shards?: readonly string[] | undefined;
  /** The store format; absent means 1. The header's stamp decides. */
  readonly format?: number | undefined;
  /** The stamp of the shard table in this format, hexadecimal. */
  readonly stamp: string;
  /** The run id of the server that was stamped. */
  readonly runId: string;
  /** An operator had accepted the loss of what was here before. */
  readonly accepted: boolean;
  /**
   * The shard's list of losses has what was lost before this marker. Absent = no loss, or an older version wrote it.
   */
  readonly lossTold?: boolean;
  /** This data was begun by a version that records here when leases are given out: `upkeep/record-lease-nodes.lua`. */
  readonly tellsLeases?: boolean;
  /** The id of the `onceward copy` that brought the data here. */
  readonly copyId?: string;
  /** What a strict sidecar missed, and nobody has accepted. It removed the header, so that nobody serves the shard. */
  readonly lacks?: DataLoss;
  /** Some sidecar has seen every shard of the table stamped: each may be served whatever becomes of the others. */
  readonly tableWon: boolean;
}

/** Acknowledged writes that are gone, or may be. */
export interface DataLoss {
  readonly what: string;
  /** Everything acknowledged from here on may be gone; 0 = since ever. */
  readonly from: EpochMs;
  /** True if the shard's list of losses has it already. */
  readonly known?: boolean;
}

/** Undefined for anything that is not a marker of ours. */
export function parseShardMarker(text: string): ShardMarker | undefined {
  try {
    const marker: Partial<ShardMarker> | null = JSON.parse(text);
    const whole =
      typeof marker?.generation === "string" &&
      typeof marker.shard === "string" &&
      typeof marker.stamp === "string" &&
      Array.isArray(marker.table);
    return whole ? (marker as ShardMarker) : undefined;
  } catch {
    return undefined;
  }
}

/** The text of a marker of the same data, with some members replaced. */
export function changeMarker(text: string, changes: Partial<Omit<ShardMarker, "generation" | "shard">>): string {
  return JSON.stringify({ ...parseShardMarker(text), ...changes });
}

export interface NewMarkerOptions {
  readonly tableWon: boolean;
  /** True if the shard was empty and is new; false after a loss. */
  readonly isFirst: boolean;
  readonly format: StoreFormat;
}

export function newShardMarker(
  { table, name: shard }: { readonly table: ShardTable; readonly name: string },
  { facts, acceptLoss: accepted }: { readonly facts: ServerFacts | undefined; readonly acceptLoss: boolean },
  { tableWon, isFirst, format }: NewMarkerOptions,
): ShardMarker {
  const data = { layout: LAYOUT_VERSION, generation: uniqueId(), ...formatMembers(table, format) };
  return { ...data, shard, runId: facts?.runId ?? "", accepted, tableWon, lossTold: !isFirst, tellsLeases: isFirst };
}

/** Whose data a shard holds, as far as this process has seen. */
export type ShardIdentity =
  /** The shard was never reached since this process started. */
  | { readonly kind: "unseen" }
  /** It has neither header nor marker. */
  | { readonly kind: "empty" }
  /** It is of this table, but header or marker is missing. */
  | {
      readonly kind: "partial";
      readonly lacks: DataLoss;
      readonly tableWon: boolean;
      readonly format?: StoreFormat | undefined;
    }
  | ({ readonly kind: "ours"; readonly format?: StoreFormat | undefined } & Pick<
      ShardMarker,
      "generation" | "accepted" | "lossTold" | "tableWon"
    >)
  /** It belongs to another table, or is another shard of this one. `what` says whose it is. */
  | { readonly kind: "foreign"; readonly what: string; readonly copy?: "importing" | "moved" };
