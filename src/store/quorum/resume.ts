import { monotonicMs } from "../../base/clock.ts";
import { durationMs } from "../../base/units.ts";
import { type Acquired, validityOf } from "../../domain/lease.ts";
import type { Quorum } from "./quorum.ts";
import { readAll } from "./read.ts";
import type { LeaseKeys } from "./scripts/keys.ts";
import { leftOnMajority } from "./scripts/replies.ts";

/**
 * Returns the lease with this id if a majority has it with one token. It only reads, so a free lock stays free.
 * @throws STORE_UNAVAILABLE if the lease would have a majority together with the silent nodes.
 */
export async function resume(quorum: Quorum, keys: LeaseKeys, leaseId: string): Promise<Acquired | undefined> {
  const askedAt = monotonicMs();
  const known = await readAll(quorum, keys);
  const own = known.filter(({ id, token }) => id === leaseId && token > 0n);
  const [same = []] = [...Map.groupBy(own, ({ token }) => token).values()].sort((a, b) => b.length - a.length);
  const [one] = same;
  if (one === undefined) return undefined;
  if (same.length < quorum.majority) {
    const silent = quorum.nodes.length - known.length;
    if (same.length + silent < quorum.majority) return undefined;
    throw quorum.unavailable("too few nodes responded to determine whether the caller holds the lease");
  }
  const left = leftOnMajority(
    same.map((lock) => lock.leftMs),
    quorum.majority,
  );
  const validity = validityOf(left, monotonicMs() - askedAt);
  return validity > 0 ? { kind: "acquired", token: one.token, validityMs: durationMs(validity) } : undefined;
}
