/**
 * Which shard holds which slot. The table follows from the shards' names alone, by rendezvous hashing: each name has a
 * weight for each slot, and the highest weight wins. The order and addresses of the shards therefore do not matter, and
 * adding or removing a name moves only that name's share. A slot that moves loses its records, so every shard's header
 * has a digest of the table, its stamp, which every script compares.
 */
import { hash } from "node:crypto";
import { invariant } from "../../../base/assert.ts";
import { SLOT_COUNT, type Slot, slot } from "../../../base/units.ts";
import { LAYOUT_VERSION } from "../../format/record.ts";

/** Increase it when slots are assigned differently, so that the stamp changes. */
const TABLE_VERSION = 1;

/** Increase it when keys.ts names or fills keys differently, because two such versions must not share a shard. */
const KEYS_VERSION = 2;

/** Length of a stamp, bytes: enough that no two tables share one. */
const STAMP_BYTES = 16;

/** The number of 32-bit weights in one SHA-256 digest. */
const WEIGHTS_PER_DIGEST = 8;

export interface ShardTable {
  /** Names of the shards, in the order of their bytes. */
  readonly names: readonly string[];
  /** First bytes of every shard's header: a digest of the layout versions, this table's version and all its names. */
  readonly stamp: Buffer;
  /** Returns the index in `names` of the shard that holds a slot. */
  readonly ownerOf: (slot: Slot) => number;
  /** Returns the slots of one shard, ascending. */
  readonly slotsOf: (name: string) => readonly Slot[];
}

export function shardTable(given: readonly string[]): ShardTable {
  const names = [...given].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  invariant(names.length > 0 && new Set(names).size === names.length, "shards have names, each its own");
  const owners = names.length === 1 ? new Uint16Array(SLOT_COUNT) : assignSlots(names);
  const slots = new Map<string, Slot[]>(names.map((name) => [name, []]));
  for (let n = 0; n < SLOT_COUNT; n++) slots.get(names[owners[n] ?? 0] ?? "")?.push(slot(n));
  return {
    names,
    stamp: stampOf(names),
    ownerOf: (position) => owners[position] ?? 0,
    slotsOf: (name) => slots.get(name) ?? [],
  };
}

/** Returns the owner of every slot. If two weights are equal, which is very rare, the first name wins. */
function assignSlots(names: readonly string[]): Uint16Array {
  const weights = names.map(weightsOf);
  return Uint16Array.from({ length: SLOT_COUNT }, (_, position) => {
    let best = 0;
    for (let n = 1; n < names.length; n++) {
      if ((weights[n]?.[position] ?? 0) > (weights[best]?.[position] ?? 0)) best = n;
    }
    return best;
  });
}

function weightsOf(name: string): Uint32Array {
  const weights = new Uint32Array(SLOT_COUNT);
  for (let position = 0; position < SLOT_COUNT; position += WEIGHTS_PER_DIGEST) {
    const digest = hash("sha256", `onceward slot weight ${TABLE_VERSION} ${position} ${name}`, "buffer");
    for (let n = 0; n < WEIGHTS_PER_DIGEST; n++) weights[position + n] = digest.readUInt32BE(n * 4);
  }
  return weights;
}

function stampOf(names: readonly string[]): Buffer {
  const parts = ["onceward table", String(LAYOUT_VERSION), String(TABLE_VERSION), String(KEYS_VERSION), ...names];
  return hash("sha256", parts.map((part) => `${Buffer.byteLength(part)}:${part}`).join(""), "buffer").subarray(
    0,
    STAMP_BYTES,
  );
}
