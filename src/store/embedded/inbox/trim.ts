/** Reads and deletes a source's delivered events, the oldest first. */

import { chunkCount } from "../../../domain/inbox/event.ts";
import { isTrimmable, type TrimRule } from "../../inbox/retention.ts";
import type { Source } from "../../inbox/source.ts";
import { TRIM_EVENTS_MAX, type TrimOutcome } from "../../inbox-port.ts";
import { type InboxDisk, Writes } from "./disk.ts";
import { keptKey, keptPrefix, parseKeptKey, rangeOf } from "./keys.ts";
import type { PayloadFiles } from "./payload-files.ts";

export async function oldestKept(disk: InboxDisk, source: Source, limit: number) {
  if (source.record.keptEvents === 0) return [];
  const keys = await disk.keys(rangeOf(keptPrefix(source.id), keptKey(source.id, source.keptFrom, "")), limit);
  return keys.map(parseKeptKey);
}

/**
 * Only one trim of a source may run at a time.
 * @param assertCurrent throws if the database was reopened meanwhile
 */
export async function trimSource(
  disk: InboxDisk,
  source: Source,
  { rule, files, assertCurrent }: { rule: TrimRule; files: PayloadFiles; assertCurrent: () => void },
): Promise<TrimOutcome> {
  const { record } = source;
  const isDue = (acceptedAt: number) => isTrimmable(rule, { acceptedAt, keptBytes: record.keptBytes });
  if (record.keptEvents === 0 || !isDue(source.keptFrom)) return { deleted: 0, more: false };
  source.newlyKeptFrom = Infinity;
  const oldest = await oldestKept(disk, source, TRIM_EVENTS_MAX);
  const due = oldest.filter(({ acceptedAt }) => isDue(acceptedAt)).map(({ position }) => position);
  await disk.preloadHeads(source.id, due);
  assertCurrent();
  // After lost writes, the counts can include events that are not stored.
  if (oldest.length === 0 && source.newlyKeptFrom === Infinity) [record.keptEvents, record.keptBytes] = [0, 0];
  const heads = oldest.map((kept) => (isDue(kept.acceptedAt) ? disk.headOf(source.id, kept.position) : undefined));
  const writes = new Writes(source.id);
  const uploadIds: string[] = [];
  let deleted = 0;
  let stoppedEarly = false;
  let keptFrom = source.keptFrom;
  for (const [n, kept] of oldest.entries()) {
    keptFrom = kept.acceptedAt;
    stoppedEarly = !isDue(kept.acceptedAt);
    if (stoppedEarly) break;
    const head = heads[n];
    if (head?.openEntries) continue; // a duplicate or replay has just added an entry
    source.deleteEvent(writes, kept, head);
    if (head !== undefined && chunkCount(head.bodyBytes) > 1) uploadIds.push(head.uploadId);
    deleted += 1;
  }
  source.keptFrom = Math.min(keptFrom, source.newlyKeptFrom);
  source.save(writes);
  await disk.commit(writes);
  for (const uploadId of uploadIds) await files.delete(uploadId);
  return { deleted, more: !stoppedEarly && oldest.length === TRIM_EVENTS_MAX };
}
