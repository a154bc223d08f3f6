import { OncewardError } from "../../base/errors.ts";
import { type Blockage, hasEnded, parseBlockedRow } from "../../domain/operator/blocked.ts";
import type { StreamStatus } from "../../domain/stream-status.ts";
import { readMerged } from "../../store/indexes/merge.ts";
import type { IdempotencyStore } from "../../store/port.ts";

/** Maximum number of rows that one page examines. */
const ROWS_MAX = 200;

export interface BlockedStream {
  readonly blockage: Blockage;
  /** Undefined if the stream is unknown or unreadable. The Reset RPC repairs the stream in either case. */
  readonly status: StreamStatus | undefined;
}

interface BlockedQuery {
  readonly namespace: string;
  readonly limit: number;
  readonly cursor: string;
}

/**
 * Reads a page of the index of blocked streams. If a stream has moved or was freed since its row was written, the row
 * is out of date, and is removed.
 */
export async function readBlocked(
  { indexes, sequences }: IdempotencyStore,
  { namespace, limit, cursor }: BlockedQuery,
): Promise<{ readonly streams: readonly BlockedStream[]; readonly next: string }> {
  const name = `blocked:${namespace}` as const;
  const { rows, next } = await readMerged(indexes, [name], { limit: Math.min(limit, ROWS_MAX), cursor });
  const checked = await Promise.all(
    rows.map(async ({ part, row }) => {
      const blockage = parseBlockedRow(row);
      const status = blockage && (await sequences.read({ namespace, stream: blockage.stream }).catch(unlessDamaged));
      return { part, row, blocked: blockage && !hasEnded(blockage, status) ? { blockage, status } : undefined };
    }),
  );
  const moved = checked.filter(({ blocked }) => blocked === undefined);
  await Promise.allSettled(
    [...Map.groupBy(moved, ({ part }) => part)].map(([part, own]) =>
      indexes.remove(
        name,
        part,
        own.map(({ row }) => row),
      ),
    ),
  );
  const streams = checked.flatMap(({ blocked }) => (blocked === undefined || isRunning(blocked) ? [] : [blocked]));
  return { streams, next };
}

function isRunning({ status }: BlockedStream): boolean {
  return (status?.reservation?.leaseLeftMs ?? 0) > 0;
}

function unlessDamaged(error: unknown): undefined {
  if (error instanceof OncewardError && error.code === "STORE_DAMAGED") return undefined;
  throw error;
}

/** Removes the index rows of all streams in a namespace that have moved since they were blocked. */
export async function pruneBlocked(store: IdempotencyStore, namespace: string): Promise<void> {
  let cursor = "";
  do cursor = (await readBlocked(store, { namespace, limit: ROWS_MAX, cursor })).next;
  while (cursor !== "");
}
