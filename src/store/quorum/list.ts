import type { HeldLease } from "../../domain/lease.ts";
import type { LeaseQuery } from "../port.ts";
import type { LeaseNode } from "./node.ts";
import type { Quorum } from "./quorum.ts";
import { findLease } from "./read.ts";
import { type LeaseKeys, leaseKeysOf } from "./scripts/keys.ts";
import { leftOf, textOf, tokenOf } from "./scripts/replies.ts";

/** Number of fields for each lock in a reply. */
const FIELDS_PER_LOCK = 6;

interface Locks {
  readonly locks: readonly (Parameters<typeof findLease>[0][number] & { readonly resource: string })[];
  /** The last resource name that the node has read; undefined if it has no more. */
  readonly lastRead: string | undefined;
}

/** Lists leases by name of resource. Each node reads `limit` names, held or not, so a page may be short. */
export async function listLeases(
  quorum: Quorum,
  { namespace, limit, cursor }: LeaseQuery,
): Promise<{ readonly leases: readonly HeldLease[]; readonly next: string }> {
  const keys = leaseKeysOf({ namespace, resource: "" });
  const after = Buffer.from(cursor, "base64url").toString();
  const { replies } = await quorum.countAll({
    request: (node) => listOn(node, keys, { after, limit }),
    isFor: () => true,
  });
  quorum.assertMajority(replies);
  const pages = [...replies.values()];
  // The page ends at the last name that every responding node has reached.
  const [pageEnd] = pages.flatMap(({ lastRead }) => (lastRead === undefined ? [] : [lastRead])).sort(byBytes);
  const within = pages
    .flatMap(({ locks }) => locks)
    .filter(({ resource }) => pageEnd === undefined || byBytes(resource, pageEnd) <= 0);
  const byName = [...Map.groupBy(within, ({ resource }) => resource)].sort(([a], [b]) => byBytes(a, b));
  const leases = byName.flatMap(([resource, locks]) => {
    const lease = findLease(locks, { namespace, resource }, quorum.majority);
    return lease === undefined ? [] : [lease];
  });
  return { leases, next: pageEnd === undefined ? "" : Buffer.from(pageEnd).toString("base64url") };
}

async function listOn(
  node: LeaseNode,
  { lock, index, ends }: LeaseKeys,
  { after, limit }: { readonly after: string; readonly limit: number },
): Promise<Locks> {
  const [, last, hasMore, ...fields] = await node.request("list", [lock, index, ends], [after, limit]);
  const locks = Array.from({ length: Math.floor(fields.length / FIELDS_PER_LOCK) }, (_, n) => {
    const [resource, id, owner, token, acquiredAt, left] = fields.slice(n * FIELDS_PER_LOCK);
    return {
      resource: textOf(resource),
      id: textOf(id),
      owner: textOf(owner),
      token: tokenOf(token),
      acquiredAt: textOf(acquiredAt),
      leftMs: leftOf(left),
    };
  });
  return { locks, lastRead: hasMore === 1 ? textOf(last) : undefined };
}

/** Compares names as Redis sorts them. */
function byBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
