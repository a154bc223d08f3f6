/** Renews and releases leases on the nodes. */
import { monotonicMs } from "../../base/clock.ts";
import { durationMs } from "../../base/units.ts";
import type { LeaseHandle, LeaseReleaseOutcome } from "../../domain/lease.ts";
import {
  LAST_TOKEN_RETENTION_MS,
  type LeaseRenewCommand,
  type LeaseRenewOutcome,
  validityOf,
} from "../../domain/lease.ts";
import type { LeaseNode } from "./node.ts";
import type { Quorum } from "./quorum.ts";
import { FENCE_KEY, type LeaseKeys } from "./scripts/keys.ts";
import { leftOf, leftOnMajority, nodeReplyTag, textOf } from "./scripts/replies.ts";

type Reply =
  | { readonly kind: "extended"; readonly left: number; readonly owner: string; readonly acquiredAt: string }
  /** `unset`: the lock has this id, but not the token. `missing`: it is free. `other`: another lease has it. */
  | { readonly kind: "unset" | "missing" | "other" };

export interface RenewResult {
  readonly outcome: LeaseRenewOutcome;
  /** Stores the lease on the nodes that lack it, and never rejects. Absent if the lease is lost. */
  readonly repair?: () => Promise<void>;
}

/**
 * Extends a lease on a majority. The outcome is `lost` only if a majority reports that it does not have the lease.
 * Nodes that do not respond do not count toward that.
 */
export async function renew(quorum: Quorum, keys: LeaseKeys, command: LeaseRenewCommand): Promise<RenewResult> {
  const sentAt = monotonicMs();
  const isFor = ({ kind }: Reply) => kind === "extended";
  const count = await quorum.count({ request: (node) => extendOn(node, keys, command), isFor });
  if (!count.won) {
    await count.all;
    quorum.assertMajority(count.replies);
    const without = [...count.replies.values()].filter(({ kind }) => kind === "missing" || kind === "other").length;
    if (without >= quorum.majority) return { outcome: { kind: "lost" } };
    throw quorum.unavailable("too few nodes could extend the lease");
  }
  const extended = [...count.replies.values()].filter((reply) => reply.kind === "extended");
  const left = leftOnMajority(
    extended.map((reply) => reply.left),
    quorum.majority,
  );
  const validity = validityOf(left, monotonicMs() - sentAt);
  if (validity <= 0) throw quorum.unavailable(`extending the lease took longer than its ${command.ttlMs} ms`);
  const [sample] = extended;
  const repair = async () => {
    await count.all;
    const repaired = [...count.replies].map(async ([node, { kind }]) => {
      const leftNow = validityOf(left, monotonicMs() - sentAt);
      if (sample === undefined || leftNow <= 0 || (kind !== "missing" && kind !== "unset")) return;
      await node.request(
        "repair",
        [keys.lock, FENCE_KEY, keys.index, keys.ends, keys.last],
        repairArguments(leftNow, sample),
      );
    });
    await Promise.allSettled(repaired);
  };
  const repairArguments = (leftNow: number, { owner, acquiredAt }: Extract<Reply, { kind: "extended" }>) => {
    const { bucket, namespace, resource } = keys;
    const { leaseId, token } = command;
    return [leaseId, String(token), leftNow, bucket, owner, namespace, resource, acquiredAt, LAST_TOKEN_RETENTION_MS];
  };
  return { outcome: { kind: "renewed", validityMs: durationMs(validity) }, repair };
}

async function extendOn(
  node: LeaseNode,
  keys: LeaseKeys,
  { leaseId, token, ttlMs }: LeaseRenewCommand,
): Promise<Reply> {
  const reply = await node.request(
    "extend",
    [keys.lock, keys.last],
    [leaseId, String(token), ttlMs, LAST_TOKEN_RETENTION_MS],
  );
  const tag = nodeReplyTag(reply);
  switch (tag) {
    case "extended":
      return { kind: tag, left: leftOf(reply[1]), owner: textOf(reply[2]), acquiredAt: textOf(reply[3]) };
    case "unset":
    case "missing":
      return { kind: tag };
    default:
      return { kind: "other" };
  }
}

/**
 * Releases a lease. The outcome is `released` if any node had it, or if the lock is free on a majority, so that a retry
 * succeeds. It is `lost` if another lease has the lock.
 */
export async function release(quorum: Quorum, keys: LeaseKeys, handle: LeaseHandle): Promise<LeaseReleaseOutcome> {
  const { replies, won, all } = await quorum.count({
    request: (node) => releaseOn(node, keys, handle),
    isFor: () => true,
  });
  if (!won) {
    await all;
    quorum.assertMajority(replies);
  }
  const has = (tag: string) => [...replies.values()].includes(tag);
  return { kind: has("released") || !has("other") ? "released" : "lost" };
}

async function releaseOn(node: LeaseNode, keys: LeaseKeys, { leaseId, token }: LeaseHandle): Promise<string> {
  const { lock, index, ends, resource } = keys;
  return nodeReplyTag(await node.request("release", [lock, index, ends], [leaseId, String(token), resource]));
}
