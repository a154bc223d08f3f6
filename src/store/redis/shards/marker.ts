/**
 * The stamp is a digest of the list of shard names (the shard table), stored in each shard's header key. The marker is
 * stored beside it.
 */
import { uniqueId } from "../../../base/random.ts";
import type { EpochMs } from "../../../base/units.ts";
import type { StoreFormat } from "../../../domain/store-format.ts";
import { LAYOUT_VERSION } from "../../format/record.ts";
import { formatMembers } from "./format/stamps.ts";
import type { ServerFacts } from "./server-info.ts";
import type { ShardTable } from "./shard-table.ts";

/**
 * Identifies a shard's data since it was first used or last lost. It is stored as JSON, which people can read too, so
 * these field names must never change.
 */
export interface ShardMarker {
  readonly layout: number;
  /** A unique id of the data. After a loss, the shard gets a new one. */
  readonly generation: string;
  readonly shard: string;
  /** The shards' names in format 1. Later formats have a hint for older versions here, and the names in `shards`. */
  readonly table: readonly string[];
  readonly shards?: readonly string[] | undefined;
  /** The store format; absent means 1. The header's stamp decides. */
  readonly format?: number | undefined;
  /** The digest of the shard table for this format, in hex. The shard's header starts with the same bytes. */
  readonly stamp: string;
  /** The run id of the server when the marker was written. */
  readonly runId: string;
  /** True if an operator had accepted the loss of the shard's previous data. */
  readonly accepted: boolean;
  /**
   * True if the shard's list of losses has the loss before this marker. Absent without a loss, and in older versions.
   */
  readonly lossTold?: boolean;
  /** True if the data was created by a version that records the use of leases: `upkeep/record-lease-nodes.lua`. */
  readonly tellsLeases?: boolean;
  /** The id of the `onceward copy` that brought the data here. */
  readonly copyId?: string;
  /**
   * A loss that a strict sidecar found and no operator has accepted. That sidecar removed the header, to stop all
   * others.
   */
  readonly lacks?: DataLoss;
  /** True once a sidecar has seen every shard of the table stamped. Each may then be served while others are down. */
  readonly tableWon: boolean;
}

/** Acknowledged writes that are gone, or may be. */
export interface DataLoss {
  readonly what: string;
  /** Everything acknowledged from this time on may be gone; 0 for all earlier writes. */
  readonly from: EpochMs;
  /** True if the shard's list of losses has it already. */
  readonly known?: boolean;
}

/** Returns undefined for anything that is not a valid marker. */
export function parseShardMarker(text: string): ShardMarker | undefined {
  try {
    const marker: Partial<ShardMarker> | null = JSON.parse(text);
    const isValid =
      typeof marker?.generation === "string" &&
      typeof marker.shard === "string" &&
      typeof marker.stamp === "string" &&
      Array.isArray(marker.table);
    return isValid ? (marker as ShardMarker) : undefined;
  } catch {
    return undefined;
  }
}

/** The JSON of a marker for the same data, with some fields replaced. */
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

/** Which data a shard holds, according to this process's last probe. */
export type ShardIdentity =
  /** The shard was never reached since this process started. */
  | { readonly kind: "unseen" }
  /** It has neither header nor marker. */
  | { readonly kind: "empty" }
  /** It belongs to this table, but its header or marker is missing. */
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
  /** It belongs to another table, is another shard of this one, or is closed by a copy. `what` explains which. */
  | { readonly kind: "foreign"; readonly what: string; readonly copy?: "importing" | "moved" };
