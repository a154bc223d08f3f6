import type { Seen } from "../../src/reconcile/bulk.ts";
import { type ReconcileOptions, reconcile } from "../../src/reconcile/reconcile.ts";

const AT = "2026-11-30T14:00:00Z";
/** Covers the records of {@link unknown}. */
export const DAY = { from: Date.parse("2026-11-30T00:00:00Z"), to: Date.parse("2026-12-01T00:00:00Z") };

export const pairs = (...all: string[]) => all.map((pair) => pair.split("=") as [string, string]);
export const PAID = { where: [["status", "paid"]] } as const;
export const STATUS = { where: pairs("status=paid"), failedWhere: pairs("status=failed") };

export function unknown(key: string, stream = "", state = "UNKNOWN"): Seen {
  const address = { namespace: "pay", operation: "charge", stream, key };
  return { address, state, fencingToken: "1", createdAt: AT, startedAt: AT, updatedAt: AT, activeUntil: AT };
}

export function listOf<Item>(length: number, itemOf: (n: number) => Item): Item[] {
  return Array.from({ length }, (_, n) => itemOf(n));
}

export function fileOf(content: string | Buffer, name = "export.csv", size = 65_536) {
  async function* bytes() {
    const all = Buffer.from(content);
    for (let at = 0; at < all.length; at += size) yield all.subarray(at, at + size);
  }
  return { name, bytes };
}

/** Returns the report, and the keys in each of its groups. */
export async function compare(
  records: readonly (string | Seen)[],
  content: string | Buffer | readonly string[],
  options: Partial<ReconcileOptions> = {},
  size = 65_536,
) {
  const seen = records.map((record) => (typeof record === "string" ? unknown(record) : record));
  const files = [content].flat().map((one, n) => fileOf(one, `part-${n + 1}.csv`, size));
  const result = await reconcile(seen, files, { keyColumn: "key", ...options });
  const keysOf = (all: readonly { record: Seen }[]) => all.map(({ record }) => record.address.key);
  const { found, failed, missing, undecided } = result;
  return {
    result,
    found: keysOf(found),
    failed: keysOf(failed),
    missing: keysOf(missing),
    undecided: keysOf(undecided),
  };
}
