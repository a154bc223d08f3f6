/**
 * What `onceward copy` writes into a shard. It keeps sidecars out by replacing the stamp (the digest of the shard table
 * in the shard's header, which every script checks), and stores the reason in a copy mark. Such a shard is called
 * closed.
 */
import { movedReason } from "../../advice.ts";
import type { ShardIdentity } from "./marker.ts";
import type { Finding } from "./server-info.ts";

/** These have the length of a real stamp. */
export const IMPORTING_STAMP: Buffer = Buffer.from("copy: importing ");
export const MOVED_STAMP: Buffer = Buffer.from("copy: moved away");

/** Stored as JSON. The names of the stores have no credentials. */
export interface CopyMark {
  /** Identifies the copy. */
  readonly id?: string;
  /** In the copy's source, the store that it is copied to. */
  readonly to?: string;
  /** In the copy's target, the store that it is copied from. */
  readonly from?: string;
  readonly isAborted?: boolean;
}

/** Undefined if there is none, or it is not a JSON object. */
export function parseCopyMark(text: string): CopyMark | undefined {
  try {
    return text.startsWith("{") ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

interface CopyIdentity {
  readonly kind: "foreign";
  readonly copy: "importing" | "moved";
  readonly what: string;
}

/**
 * Undefined unless `onceward copy` has closed the shard. It then counts as `foreign`, so `fail_open` does not apply.
 */
export function copyIdentity(header: Buffer | undefined, markText: string): CopyIdentity | undefined {
  const stamp = header?.subarray(0, MOVED_STAMP.length);
  const { to, from = "another store", isAborted } = parseCopyMark(markText) ?? {};
  if (stamp?.equals(MOVED_STAMP)) return movedIdentity(to);
  if (!stamp?.equals(IMPORTING_STAMP)) return undefined;
  const what = isAborted
    ? `it holds an aborted copy of ${from}: run "onceward copy" again, or use the source`
    : `it is receiving a copy of ${from}: waiting for "onceward copy --finish"`;
  return { kind: "foreign", copy: "importing", what };
}

export function movedIdentity(to = "another store"): CopyIdentity {
  return { kind: "foreign", copy: "moved", what: movedReason(to) };
}

const EMPTIED = {
  importing:
    'it was emptied while it received a copy: run "onceward copy" again, or restart this sidecar to use an empty store',
  moved: "its data has been moved to another store, and was then deleted: set ONCEWARD_STORE to that store",
};

/**
 * Keeps a closed shard closed even if it has been emptied since. Its records are in the copy's other store, so serving
 * it as a new store would run finished effects again.
 */
export function keepClosed(before: ShardIdentity, found: ShardIdentity): ShardIdentity {
  const isEmptied = found.kind === "empty" || found.kind === "partial";
  if (!isEmptied || before.kind !== "foreign" || before.copy === undefined) return found;
  return { ...before, what: EMPTIED[before.copy] };
}

export function copyFindings(markText: string): Finding[] {
  const to = parseCopyMark(markText)?.to;
  if (to === undefined) return [];
  const fix = 'it records every changed key until "onceward copy" is run with --finish or --abort';
  return [{ code: "COPYING", message: `it is being copied to ${to}: ${fix}` }];
}
