import { constants } from "node:fs";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { assertNever, invariant } from "../../../base/assert.ts";
import { sourceIdOf } from "../../../domain/inbox/entry.ts";
import { CHUNK_BYTES } from "../../../domain/inbox/event.ts";
import { headIn } from "../../copy/inbox.ts";
import { type ChunkItem, type InboxItem, type Item, NO_BYTES } from "../../copy/items.ts";
import type { Closing, CopyTarget, Origin, TargetMark, TargetState } from "../../copy/port.ts";
import { bytesToStore } from "../../copy/records.ts";
import { syncDirectory } from "../../disk.ts";
import type { SourceRecord } from "../../inbox/source.ts";
import { writeLosses } from "../../losses.ts";
import { copyMarkWrites, readCopyMark } from "../copy-mark.ts";
import { makeDirectory } from "../directory.ts";
import { FORMAT_3_WRITES, formatWrites } from "../formats.ts";
import * as inboxKeys from "../inbox/keys.ts";
import * as keys from "../keys.ts";
import type { Database, Write } from "../leveldb/database.ts";
import { lookUp } from "../lookup.ts";
import { type CopyDatabase, type EmbeddedPlace, hasDatabase, inboxDirectory, kindRange, openForCopy } from "./open.ts";
import { addRecord, removeRecord } from "./record-writes.ts";

/** LevelDB's lock keeps sidecars and other copies out while it is open here. */
export class EmbeddedTarget implements CopyTarget {
  readonly name: string;
  readonly needsSlots = false;
  readonly #place: EmbeddedPlace;
  #records: CopyDatabase | undefined;
  #inbox: CopyDatabase | undefined;
  #mark: TargetMark | undefined;

  constructor(place: EmbeddedPlace) {
    this.#place = place;
    this.name = `embedded:${place.directory}`;
  }

  async inspect(): Promise<TargetState> {
    const hasInbox = hasDatabase(inboxDirectory(this.#place));
    if (!hasDatabase(this.#place.directory))
      return hasInbox ? { kind: "in_use", copyId: undefined } : { kind: "empty" };
    this.#records ??= await openForCopy(this.#place, "records");
    const { database, losses } = this.#records;
    const mark = readCopyMark(database);
    if (mark?.role === "target") {
      const isIntact = losses.all.every(({ what }) => what === "");
      return { kind: "importing", mark: mark as unknown as TargetMark, isIntact, isOpening: false }; // see saveMark
    }
    const { gte, lt } = kindRange("m");
    const data = [
      ...(await database.keys({ ...keys.EVERY_KEY, lt: gte }, 1)),
      ...(await database.keys({ ...keys.EVERY_KEY, gte: lt }, 1)),
    ];
    const isUsed = data.length > 0 || mark !== undefined || database.read(keys.TOKEN_KEY) !== undefined;
    if (!isUsed && !hasInbox) return { kind: "empty" };
    return { kind: "in_use", copyId: database.read(keys.COPIED_KEY)?.toString(), movedTo: mark?.to };
  }

  async claim(mark: TargetMark): Promise<void> {
    this.#records ??= await openForCopy(this.#place, "records");
    await this.saveMark(mark);
  }

  async clear(): Promise<void> {
    const { database } = this.#claimed();
    await rm(inboxDirectory(this.#place), { recursive: true, force: true });
    for await (const page of database.keyPages(keys.EVERY_KEY)) {
      const data = page.filter((key) => !key.equals(keys.COPY_KEY) && !key.equals(keys.LAYOUT_KEY));
      await database.write(data.map((key) => ({ key, value: undefined })));
    }
  }

  async write(items: readonly Item[]): Promise<void> {
    const writes: Write[] = [];
    const inboxWrites: Write[] = [];
    const { database } = this.#claimed();
    const now = this.#place.clock.now();
    for (const item of items) {
      if (item.kind === "record" || item.kind === "removal") removeRecord(item.id, lookUp(database, item.id), writes);
      if (item.kind === "record") addRecord({ ...item, bytes: bytesToStore(item) }, now, writes);
      else if (item.kind === "stream") writes.push({ key: keys.streamKey(item.id), value: item.bytes });
      else if (item.kind === "row") writes.push({ key: keys.indexKey(item.index, item.row), value: NO_BYTES });
      else if (item.kind === "chunk" && item.index > 0) await this.#writeChunk(item);
      else if (item.kind !== "removal") inboxWrites.push(...inboxWritesOf(item));
    }
    if (inboxWrites.length > 0) await (await this.#openInbox()).write(inboxWrites);
    if (writes.length > 0) await database.write(writes);
  }

  saveMark(mark: TargetMark): Promise<void> {
    this.#mark = mark;
    return this.#claimed().database.write(
      copyMarkWrites({ ...mark, role: "target", layout: keys.LAYOUTS[mark.format] }),
    );
  }

  async open({ token, losses, slotsKnownSince }: Closing & Pick<Origin, "slotsKnownSince">): Promise<void> {
    const { database, mark } = this.#claimed();
    const tokenWrite = { key: keys.TOKEN_KEY, value: Buffer.alloc(8) };
    tokenWrite.value.writeBigUInt64BE(BigInt(token));
    const inboxWrites = mark.format === 3 ? [tokenWrite, ...FORMAT_3_WRITES] : [tokenWrite];
    if (hasDatabase(inboxDirectory(this.#place))) await (await this.#openInbox()).write(inboxWrites);
    await database.write([
      ...formatWrites(mark.format, Math.min(slotsKnownSince, this.#place.clock.now())),
      tokenWrite,
      { key: keys.LOSSES_KEY, value: Buffer.from(writeLosses(losses)) },
      { key: keys.COPIED_KEY, value: Buffer.from(mark.id) },
      { key: keys.COPY_KEY, value: undefined },
    ]);
    await database.flush();
  }

  async close(): Promise<void> {
    await this.#inbox?.close();
    await this.#records?.close();
  }

  #claimed(): { readonly database: Database; readonly mark: TargetMark } {
    invariant(this.#records !== undefined && this.#mark !== undefined, "the target is claimed first");
    return { database: this.#records.database, mark: this.#mark };
  }

  async #openInbox(): Promise<Database> {
    this.#inbox ??= await openForCopy(this.#place, "inbox");
    return this.#inbox.database;
  }

  /** Writes into the file that `PayloadFiles` reads. A resumed copy may find a part of it there. */
  async #writeChunk({ uploadId, index, bytes }: ChunkItem): Promise<void> {
    await this.#openInbox();
    const directory = join(inboxDirectory(this.#place), "payloads");
    makeDirectory(directory);
    await using file = await open(join(directory, uploadId), constants.O_WRONLY | constants.O_CREAT, 0o600);
    for (let done = 0; done < bytes.length;) {
      done += (await file.write(bytes, done, bytes.length - done, (index - 1) * CHUNK_BYTES + done)).bytesWritten;
    }
    await file.datasync();
    if (index === 1) syncDirectory(directory);
  }
}

function inboxWritesOf(item: InboxItem): Write[] {
  const sourceId = sourceIdOf(item);
  const put = (key: string, value: Buffer = NO_BYTES): Write => ({ key: inboxKeys.toKey(key), value });
  switch (item.kind) {
    case "source":
    case "pause": {
      const { kind: _kind, targets: _targets, keepMs, keepBytes, ...counts } = item;
      const record: SourceRecord = { ...counts, retention: { keepMs, keepBytes } };
      return [put(inboxKeys.sourceKey(sourceId), Buffer.from(JSON.stringify(record)))];
    }
    case "event": {
      const { position, entry, openEntries, acceptedAt } = headIn(item);
      const kept = openEntries === 0 ? [put(inboxKeys.keptKey(sourceId, acceptedAt, entry))] : [];
      const head = put(inboxKeys.headKey(sourceId, position.eventId), item.head);
      return [head, put(inboxKeys.eventKey(sourceId, entry)), ...kept];
    }
    case "chunk":
      return [put(inboxKeys.chunkKey(item.uploadId), item.bytes)];
    case "entry":
      return [put(inboxKeys.entryKey(item.state === "dead" ? "dead" : "line", { ...item, sourceId }))];
    default:
      return assertNever(item);
  }
}
