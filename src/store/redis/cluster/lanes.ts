/**
 * A lane is a shard whose keys all have one hash tag, so that one script can use them together. There are always 64,
 * whatever the number of masters.
 */
import { SLOT_COUNT, slot } from "../../../base/units.ts";
import { FIRST_LANE_TAG, ShardKeys } from "../scripts/keys.ts";
import { type ShardTable, shardTable } from "../shards/shard-table.ts";

/**
 * The number in each lane's hash tag. Stored keys depend on these. Lane n lies in the middle of the nth of 64 equal
 * ranges of cluster slots, so masters with equal ranges get equally many lanes.
 */
const TAGS: readonly number[] = [
  FIRST_LANE_TAG,
  1215,
  2119,
  3130,
  201,
  1305,
  2009,
  3020,
  131,
  1035,
  2339,
  3310,
  21,
  1125,
  2229,
  3200,
  2107,
  3003,
  222,
  1326,
  2017,
  3113,
  332,
  1236,
  2327,
  3223,
  2,
  1106,
  2237,
  3333,
  112,
  1016,
  67,
  1163,
  2482,
  3586,
  177,
  1073,
  2592,
  3496,
  247,
  1343,
  2162,
  3066,
  357,
  984,
  2072,
  3176,
  2271,
  3598,
  694,
  1790,
  1920,
  3488,
  784,
  1680,
  2051,
  3078,
  374,
  1270,
  2141,
  3168,
  264,
  1360,
];

const CLUSTER_SLOT_COUNT = 16_384;

export interface LanePlace {
  readonly index: number;
  /** The lane's name as a shard. */
  readonly name: string;
  readonly keys: ShardKeys;
  readonly clusterSlot: number;
}

export const LANES: readonly LanePlace[] = TAGS.map((tag, index) => {
  const keys = new ShardKeys(slot(tag));
  const clusterSlot = clusterSlotOf(keys.tag(slot(0)).slice(1, -1));
  return { index, name: `lane-${String(index).padStart(2, "0")}`, keys, clusterSlot };
});

/** The table that a lane's marker names. The names of all lanes would make it five times as long. */
export const MARKER_TABLE: ShardTable = {
  ...shardTable([`${LANES.length} lanes`]),
  slotsOf: (name) => {
    const first = LANES.findIndex((lane) => lane.name === name);
    return Array.from({ length: SLOT_COUNT / LANES.length }, (_, n) => slot(first + n * LANES.length));
  },
};

export const LANE_TABLE: ShardTable = {
  ...MARKER_TABLE,
  names: LANES.map(({ name }) => name),
  ownerOf: (at) => at % LANES.length,
};

/** The lane that is closest to a key without a hash tag, and so nearly always on the same master. */
export function laneBeside(key: string): number {
  return Math.floor((clusterSlotOf(key) * LANES.length) / CLUSTER_SLOT_COUNT);
}

/** CRC-16/XMODEM of ASCII text, as the cluster specification defines. */
function clusterSlotOf(text: string): number {
  let crc = 0;
  for (const byte of Buffer.from(text)) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % CLUSTER_SLOT_COUNT;
}

/** Formats ascending lane numbers, such as `0-20,43`. */
export function formatLanes(indexes: readonly number[]): string {
  const ranges: [first: number, last: number][] = [];
  for (const index of indexes) {
    const range = ranges.at(-1);
    if (range?.[1] === index - 1) range[1] = index;
    else ranges.push([index, index]);
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join();
}
