/**
 * All keys of the store, except those in `../inbox/keys.ts`. Keys of one record or stream have the hash tag of its
 * slot, `{ow0000}` to `{ow4095}`. In a lane of a Redis Cluster, every key starts with the lane's one tag instead, so
 * the store must take its keys from {@link ShardKeys}. `../copy/key-kinds.ts` must know every kind of key.
 *
 * | key | holds |
 * |---|---|
 * | `{owNNNN}r<id>` | a record, packed |
 * | `{owNNNN}b<id>` | the body of its result, if that is stored separately |
 * | `{owNNNN}t<slot><3 digits>` | a bucket: a hash of compact tombstones, see format/tombstone.ts |
 * | `{owNNNN}s<id>` | a stream, packed |
 * | `onceward:header` | 16 bytes of stamp, then the last token given out, 8 bytes, big-endian |
 * | `onceward:tokens` | the number of each sidecar's last write, 8 bytes, by sidecar index: see last-writes.ts |
 * | `onceward:unfinished:<namespace>` | keys of its unfinished records: a sorted set, by when they were created |
 * | `onceward:index:<name>` | an index for operators, such as `audit:<namespace>`: see `store/indexes/port.ts` |
 * | `onceward:generation` | the marker, which names the data: written when a shard is first stamped or has lost data |
 * | `onceward:losses` | what the shard has lost: a list in JSON, of which scripts read the instants |
 * | `onceward:run` | the run of the server that kept the data last, and how well: see server-info.ts |
 * | `onceward:here` | the sidecars that have looked at that run: see last-writes.ts |
 * | `onceward:sidecars` | `<sidecar index>:<highest format>` by when it last registered: a sorted set |
 * | `onceward:compact` | exists once the shard has had a compact tombstone |
 * | `onceward:leases` | the lease nodes that sidecars of this store have used, if any |
 * | `onceward:barrier` | nothing: ONCEWARD_DURABILITY writes it before each WAIT |
 * | `onceward:copying` | the mark of an unfinished `onceward copy`: see copy-mark.ts |
 * | `onceward:changed` | the keys that the copy has to read again, and new journal rows: a sorted set, by time |
 * | `onceward:trial:…` | nothing: they exist only while `upkeep/trial.lua` runs |
 * | `onceward:accept-loss` | set by an operator: a stopped shard may be served without what was lost |
 */
import { SLOT_COUNT, type Slot, slot } from "../../../base/units.ts";
import { ID_LENGTH, type Location } from "../../../domain/address.ts";

export const HEADER_KEY = "onceward:header";
export const TOKENS_KEY = "onceward:tokens";
export const GENERATION_KEY = "onceward:generation";
export const LOSSES_KEY = "onceward:losses";
export const RUN_KEY = "onceward:run";
const HERE_KEY = "onceward:here";
export const ACCEPT_LOSS_KEY = "onceward:accept-loss";

/**
 * Number of places where sidecars store the number of their last write. Each sidecar picks one at random; two that
 * start at the same instant get the same one with a chance of 1 in this number.
 */
export const SIDECAR_INDEX_COUNT = 4096;
/** Length of a token, and of the number of a write. */
export const TOKEN_BYTES = 8;

/** Channel for the ids of records whose attempt has ended while a call waited. `lib/wake.lua` names it too. */
export const ENDED_CHANNEL = "onceward:ended";

/** The number in the hash tag of a cluster's first lane. `cluster/lanes.ts` has the others. */
export const FIRST_LANE_TAG = slot(311);

const TAGS = new Array<string | undefined>(SLOT_COUNT);

/** Returns the first characters of all keys of a slot. */
function slotTag(slot: Slot): string {
  TAGS[slot] ??= `{ow${String(slot).padStart(4, "0")}}`;
  return TAGS[slot];
}

/** The letter between tag and id. `lib/batch.lua` makes the key of a body from that of its record. */
const MARK = { record: "r", body: "b", bucket: "t", stream: "s" } as const;

export function recordKey(location: Location): string {
  return `${slotTag(location.slot)}${MARK.record}${location.id}`;
}

/** `location` is the stream's own. */
export function streamKey(location: Location): string {
  return `${slotTag(location.slot)}${MARK.stream}${location.id}`;
}

export function unfinishedKey(namespace: string): string {
  return `onceward:unfinished:${namespace}`;
}

/** 2²¹ buckets in all. They stay within the 128 entries of a listpack up to about 200 million tombstones. */
const BUCKETS_PER_SLOT = 512;
const BASE64URL = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** The keys of one shard or lane. */
export class ShardKeys {
  readonly header: string;
  readonly tokens: string;
  readonly generation: string;
  readonly losses: string;
  readonly run: string;
  readonly here: string;
  readonly compact: string;
  readonly sidecars: string;
  readonly leases: string;
  readonly acceptLoss: string;
  readonly copying: string;
  readonly changed: string;
  /** Keys that never exist. */
  readonly unused: string;
  readonly unusedRecord: string;
  readonly #lane: Slot | undefined;

  /** @param lane the slot whose hash tag a lane uses; absent for a standalone Redis */
  constructor(lane?: Slot) {
    this.#lane = lane;
    this.header = this.fixed(HEADER_KEY);
    this.tokens = this.fixed(TOKENS_KEY);
    this.generation = this.fixed(GENERATION_KEY);
    this.losses = this.fixed(LOSSES_KEY);
    this.run = this.fixed(RUN_KEY);
    this.here = this.fixed(HERE_KEY);
    this.compact = this.fixed("onceward:compact");
    this.sidecars = this.fixed("onceward:sidecars");
    this.leases = this.fixed("onceward:leases");
    this.acceptLoss = this.fixed(ACCEPT_LOSS_KEY);
    this.copying = this.fixed("onceward:copying");
    this.changed = this.fixed("onceward:changed");
    this.unused = this.fixed("onceward:unused");
    this.unusedRecord = this.record({ slot: slot(0), id: "" });
  }

  get isLane(): boolean {
    return this.#lane !== undefined;
  }

  get isFirstLane(): boolean {
    return this.#lane === FIRST_LANE_TAG;
  }

  /** Returns this shard's name for a key that starts with `onceward:`. */
  fixed(key: string): string {
    return this.#lane === undefined ? key : `${slotTag(this.#lane)}${key}`;
  }

  /** Returns the slot whose hash tag the keys of slot `at` have. */
  tagSlot(at: Slot): Slot {
    return this.#lane ?? at;
  }

  /** Returns the first characters of all keys of a slot. */
  tag(at: Slot): string {
    return slotTag(this.tagSlot(at));
  }

  record({ slot: at, id }: Location): string {
    return recordKey({ slot: this.tagSlot(at), id });
  }

  body({ slot: at, id }: Location): string {
    return `${this.tag(at)}${MARK.body}${id}`;
  }

  /** The hash with a record's compact tombstone: one of 512 for its slot, by the last 9 bits of its id. */
  bucket({ slot: at, id }: Location): string {
    // Every call declares its bucket, so this avoids a Buffer.
    const bits = BASE64URL.indexOf(id.charAt(id.length - 2)) * 64 + BASE64URL.indexOf(id.charAt(id.length - 1));
    return `${this.tag(at)}${MARK.bucket}${String(at * 1000 + (bits % BUCKETS_PER_SLOT)).padStart(7, "0")}`;
  }

  stream({ slot: at, id }: Location): string {
    return streamKey({ slot: this.tagSlot(at), id });
  }

  index(name: string): string {
    return this.fixed(`onceward:index:${name}`);
  }

  unfinished(namespace: string): string {
    return this.fixed(unfinishedKey(namespace));
  }
}

/** Returns the slot of the tombstones in a bucket, given its key. */
export function slotOfBucket(key: string): Slot {
  return slot(Number(key.slice(-7, -3)));
}

/** Returns the id of a record, given its key. */
export function idIn(key: string): string {
  return key.slice(-ID_LENGTH);
}
