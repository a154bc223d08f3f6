/**
 * All keys of a lease node. The nodes are single servers, independent of each other, so no hash tags are needed.
 *
 * | key | holds |
 * |---|---|
 * | `onceward:lease:marker` | whether this run of the server has all its data, see marker.ts |
 * | `onceward:lease:new` | set by an operator: no lease of this node is held, so it need not wait before voting |
 * | `onceward:lease:weakened` | a set: generations of nodes, this one or others, that no longer sync every write |
 * | `onceward:lease:fence` | a hash: highest token accepted, by bucket |
 * | `onceward:lease:forgotten` | a hash: a copy of the fence from when the node last recovered from a loss of data |
 * | `onceward:lease:lock:<namespace>:<resource>` | a hash, deleted when the lease ends: who holds it, and its token |
 * | `onceward:lease:last:<namespace>:<resource>` | last token and its marker's generation, kept for 26 hours |
 * | `onceward:lease:index:<namespace>` | a sorted set: names of resources that are or were held |
 * | `onceward:lease:ends:<namespace>` | the same names by expiry time, for removing old names |
 */
import { hash } from "node:crypto";
import type { LeaseAddress } from "../../../domain/lease.ts";

/**
 * The number of token counters per node, together called the fence. Resources share them by hash, which bounds both the
 * memory and what a node must copy after losing its data.
 */
const BUCKET_COUNT = 1024;

export const MARKER_KEY = "onceward:lease:marker";
export const NEW_KEY = "onceward:lease:new";
export const WEAKENED_KEY = "onceward:lease:weakened";
export const FENCE_KEY = "onceward:lease:fence";
export const FORGOTTEN_KEY = "onceward:lease:forgotten";

/**
 * A resource's keys, which are the same on every node, and the number (`bucket`) of its token counter. The table above
 * describes the keys.
 */
export interface LeaseKeys {
  readonly namespace: string;
  readonly resource: string;
  readonly bucket: string;
  readonly lock: string;
  readonly last: string;
  readonly index: string;
  readonly ends: string;
}

export function leaseKeysOf({ namespace, resource }: LeaseAddress): LeaseKeys {
  const name = `${namespace}:${resource}`; // a namespace has no colon
  return {
    namespace,
    resource,
    bucket: String(Number.parseInt(hash("sha1", name).slice(0, 8), 16) % BUCKET_COUNT),
    lock: `onceward:lease:lock:${name}`,
    last: `onceward:lease:last:${name}`,
    index: `onceward:lease:index:${namespace}`,
    ends: `onceward:lease:ends:${namespace}`,
  };
}
