/** Reads the inbox's sources and entries into memory. */

import { Source } from "../../inbox/source.ts";
import type { Database } from "../leveldb/database.ts";
import { KIND, parseEntryKey, rangeOf } from "./keys.ts";

/** Keys read at once. Other calls are served between two reads. */
const PAGE_KEYS = 1000;

/**
 * Returns the sources by id. Due times are not stored, so the first entry of each stream is due at once, and its record
 * says how long it has to wait.
 */
export async function loadSources(database: Database): Promise<Map<string, Source>> {
  const sources = new Map<string, Source>();
  await forEachKey(database, KIND.source, (key) => {
    const source = new Source(JSON.parse(String(database.read(key))));
    source.record.backlogEntries = 0;
    sources.set(source.id, source);
  });
  for (const set of ["line", "dead"] as const) {
    await forEachKey(database, KIND[set], (key) => {
      const { sourceId, target, entry } = parseEntryKey(key);
      const source = sources.get(sourceId);
      if (source === undefined) throw new Error("it has an entry without a source");
      source.record.backlogEntries += 1;
      if (set === "line") source.queue(target).add(entry);
      else source.queue(target).restore(entry, "dead");
    });
  }
  // After lost writes, the count can include events that are not stored.
  for (const { record } of sources.values()) if (record.backlogEntries === 0) record.backlogBytes = 0;
  return sources;
}

async function forEachKey(database: Database, prefix: string, visit: (key: Buffer) => void): Promise<void> {
  for (let from = prefix; ;) {
    const keys = await database.keys(rangeOf(prefix, from), PAGE_KEYS);
    for (const key of keys) visit(key);
    if (keys.length < PAGE_KEYS) return;
    from = `${keys.at(-1)?.toString("latin1")}\0`;
  }
}
