import { type Entry, eventIdIn, sourceIdOf } from "../../../domain/inbox/entry.ts";
import type { StoredSource } from "../../copy/inbox.ts";
import type { SourceRecord } from "../../inbox/source.ts";
import * as keys from "../inbox/keys.ts";
import type { PayloadFiles } from "../inbox/payload-files.ts";
import type { Database } from "../leveldb/database.ts";

export async function* sourceRecords(database: Database): AsyncGenerator<SourceRecord> {
  for await (const page of database.keyPages(keys.rangeOf(keys.KIND.source))) {
    for (const key of page) yield JSON.parse(String(database.read(key)));
  }
}

export async function storedSource(
  record: SourceRecord,
  { database, files }: { readonly database: Database; readonly files: PayloadFiles },
): Promise<StoredSource> {
  const { namespace, source, arrival, retention, paused = [] } = record;
  const sourceId = sourceIdOf(record);
  const read = (key: string) => database.read(keys.toKey(key));
  const eventPrefix = keys.eventKey(sourceId, "");
  return {
    namespace,
    source,
    arrival,
    paused,
    ...retention,
    targets: [...new Set([...(await targetsOf(database, sourceId)), ...paused])],
    async positions(from, limit) {
      const found = await database.keys(keys.rangeOf(eventPrefix, eventPrefix + from), limit);
      return found.map((key) => key.toString("latin1", eventPrefix.length));
    },
    async entries(target, set, { from, before }) {
      const keyOf = (entry: Entry) => keys.toKey(keys.entryKey(set, { sourceId, target, entry }));
      const pages = await Array.fromAsync(database.keyPages({ gte: keyOf(from), lt: keyOf(before) }));
      return pages.flat().map((key) => keys.parseEntryKey(key).entry);
    },
    heads: async (positions) => positions.map((position) => read(keys.headKey(sourceId, eventIdIn(position)))),
    chunk: async ({ uploadId }, index) => (index === 0 ? read(keys.chunkKey(uploadId)) : files.read(uploadId, index)),
  };
}

/** The targets that have entries. */
async function targetsOf(database: Database, sourceId: string): Promise<string[]> {
  const targets = new Set<string>();
  for (const prefix of [keys.KIND.line + sourceId, keys.KIND.dead + sourceId]) {
    for (let from = prefix; ;) {
      const [key] = await database.keys(keys.rangeOf(prefix, from), 1);
      if (key === undefined) break;
      const { target } = keys.parseEntryKey(key);
      targets.add(target);
      from = `${prefix}${target}!`; // sorts after the space that ends the target
    }
  }
  return [...targets];
}
