/**
 * Reads the index that every shard keeps of a namespace's unfinished records, a page at a time; records are never
 * scanned. Pages go from shard to shard, and within one from the oldest record to the youngest. A cursor names the last
 * entry that was read, and an entry stays where it is while its record is unfinished. So a record that is unfinished
 * all the time is met exactly once, whatever is added or removed meanwhile.
 */
import { invalidArgument } from "../../base/errors.ts";
import type { Shard } from "./shards/shard.ts";
import type { ShardSet } from "./shards/shard-set.ts";

const CURSOR = /^(\d{1,4}):(\d{1,15}):(\{ow\d{4}\}r[A-Za-z0-9_-]{32})?$/;

/** A position just behind an entry of the index. With an empty key it is before all entries of that score. */
interface IndexPosition {
  /** Index of the shard in the table. */
  readonly shard: number;
  /** When the record was created, ms. */
  readonly score: number;
  /** Key of the record. */
  readonly key: string;
}

export interface IndexPage {
  readonly shard: Shard;
  /** Keys of records, in the order of the index. */
  readonly keys: readonly string[];
  /** Undefined = this is the last page. */
  readonly next: IndexPosition | undefined;
}

/** Reads at most `limit` entries from a position on. A page ends where its shard does, so it may be short. */
export async function readIndexPage(
  shards: ShardSet,
  namespace: string,
  from: IndexPosition,
  limit: number,
): Promise<IndexPage> {
  const shard = shards.shardAt(from.shard);
  // Most of a cluster's 64 lanes have no unfinished record, and a caller would pause after each empty page.
  if (shard.keys.isLane && from.key === "" && (await isEmpty(shard, namespace))) {
    const isLast = from.shard + 1 === shards.all.length;
    return isLast
      ? { shard, keys: [], next: undefined }
      : readIndexPage(shards, namespace, startOf(from.shard + 1), limit);
  }
  const reply = await shard.run("page", [shard.keys.unfinished(namespace)], [from.score, from.key, limit]);
  const flat = (reply as readonly Buffer[]).map(String); // what page.lua says under Returns
  const keys = flat.filter((_, n) => n % 2 === 0);
  if (keys.length === limit) {
    return { shard, keys, next: { shard: from.shard, score: Number(flat.at(-1)), key: keys.at(-1) ?? "" } };
  }
  return { shard, keys, next: afterShard(shards, from.shard) };
}

/** The start of the next shard; undefined after the last. */
export function afterShard(shards: ShardSet, shard: number): IndexPosition | undefined {
  return shard + 1 < shards.all.length ? startOf(shard + 1) : undefined;
}

/**
 * Removes a record from the index, unless an attempt has started meanwhile, which the script checks. After a failure
 * the next page that meets the entry tries again.
 */
export function dropFromIndex(shard: Shard, key: string, namespace: string): void {
  shard.run("drop", [key, shard.keys.unfinished(namespace)], []).catch(() => {});
}

async function isEmpty(shard: Shard, namespace: string): Promise<boolean> {
  return ((await shard.send("zrange", shard.keys.unfinished(namespace), 0, 0)) as readonly Buffer[]).length === 0;
}

function startOf(shard: number): IndexPosition {
  return { shard, score: 0, key: "" };
}

/** Returns an empty text if there is no next page. */
export function formatCursor(position: IndexPosition | undefined): string {
  if (position === undefined) return "";
  return Buffer.from(`${position.shard}:${position.score}:${position.key}`).toString("base64url");
}

/** An empty cursor is the start. @throws INVALID_ARGUMENT unless {@link formatCursor} has made it for these shards. */
export function parseCursor(cursor: string, { all }: ShardSet): IndexPosition {
  if (cursor === "") return startOf(0);
  const [, shard, score, key = ""] = CURSOR.exec(Buffer.from(cursor, "base64url").toString()) ?? [];
  if (shard === undefined || score === undefined || Number(shard) >= all.length) {
    throw invalidArgument([{ field: "page_token", problem: "must be the token returned by the previous page" }]);
  }
  return { shard: Number(shard), score: Number(score), key };
}
