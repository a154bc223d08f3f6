import { withLoss } from "../../../domain/loss.ts";
import type { StoreFormat } from "../../../domain/store-format.ts";
import { readInboxSource } from "../../copy/inbox.ts";
import { type Item, NO_BYTES, PAGE_BYTES, type RecordItem, type RowItem, sizeOf } from "../../copy/items.ts";
import { type Closing, CopyError, type CopySource, emptySurvey, type Page, type SourceMark } from "../../copy/port.ts";
import { noteUnplaced, readRecord, slotIn } from "../../copy/records.ts";
import type { IndexName } from "../../indexes/port.ts";
import { type CopyMark, copyMarkWrites, describeCopyMark, readCopyMark } from "../copy-mark.ts";
import { bodyLocationOf } from "../entry.ts";
import { PayloadFiles } from "../inbox/payload-files.ts";
import { bodyKey, COPY_KEY, keyAfter, LAYOUT_KEY, LAYOUTS, parseExpiryKey, UPGRADED_KEY } from "../keys.ts";
import { verifyTables } from "../leveldb/tables.ts";
import { lookUp } from "../lookup.ts";
import { sourceRecords, storedSource } from "./inbox-reader.ts";
import { checkKeyKinds } from "./key-kinds.ts";
import { type CopyDatabase, type EmbeddedPlace, hasDatabase, inboxDirectory, kindRange, openForCopy } from "./open.ts";

/** The first letters of keys. A pointer says under which second its record is stored. */
const STREAMS = "s";
const POINTERS = "r";
const RECORDS = "e";
const ID_BYTES = 24;

/** False for the sweep's entry about a body. */
function isRecordKey(key: Buffer): boolean {
  return key[0] !== RECORDS.charCodeAt(0) || parseExpiryKey(key).token === undefined;
}

/** No sidecar can use the store while it is open here. @throws {CopyError} */
export async function openEmbeddedSource(place: EmbeddedPlace): Promise<CopySource> {
  const { directory } = place;
  if (!hasDatabase(directory)) throw new CopyError(`there is no embedded store in ${directory}: check the path`);
  // Before LevelDB opens them: a compaction would give corrupt data a valid checksum.
  for (const database of [directory, inboxDirectory(place)]) verifyTables(database);
  const records = await openForCopy(place, "records");
  try {
    const mark = readCopyMark(records.database);
    if (mark?.role === "target") throw new CopyError(`${directory} ${describeCopyMark(mark)}`);
    const inbox = hasDatabase(inboxDirectory(place)) ? await openForCopy(place, "inbox") : undefined;
    return new EmbeddedSource(place, { records, inbox, mark });
  } catch (cause) {
    await records.close();
    throw cause;
  }
}

/** The keys of all indexes whose name starts with `journal:`. The next character is `;`. */
const JOURNAL = { gte: Buffer.from("ijournal:"), lt: Buffer.from("ijournal;") };

function rowIn(key: Buffer): RowItem {
  const end = key.indexOf(0);
  const index = key.toString("utf8", 1, end) as IndexName; // as `indexKey` wrote it
  return { kind: "row", index, row: key.toString("utf8", end + 1) };
}

interface Opened {
  readonly records: CopyDatabase;
  readonly inbox: CopyDatabase | undefined;
  readonly mark: Extract<CopyMark, { role: "source" }> | undefined;
}

export class EmbeddedSource implements CopySource {
  readonly name: string;
  readonly format: StoreFormat;
  readonly slotsKnownSince: number;
  readonly mark: SourceMark | undefined;
  readonly isLive = false;
  readonly hasAllChanges = true;
  readonly #place: EmbeddedPlace;
  readonly #records: CopyDatabase;
  readonly #inbox: CopyDatabase | undefined;
  /** The layout that an aborted move restores. */
  readonly #layout: string;
  /** Reading records in their own order is sequential. A damaged store is read by its pointers, which decide. */
  #order = RECORDS;

  constructor(place: EmbeddedPlace, { records, inbox, mark }: Opened) {
    this.#place = place;
    this.#records = records;
    this.#inbox = inbox;
    this.name = `embedded:${place.directory}`;
    this.format = inbox?.format === 3 ? 3 : records.format; // the records may have been lost
    this.#layout = this.format === 3 ? LAYOUTS[3] : (mark?.layout ?? String(records.database.read(LAYOUT_KEY)));
    this.slotsKnownSince = Number(records.database.read(UPGRADED_KEY) ?? Number.MAX_SAFE_INTEGER);
    this.mark = mark && { id: mark.id, to: mark.to, isMoved: true };
  }

  /** Tokens are times in µs. The inbox takes one for each write. */
  async lastWriteAt(): Promise<number> {
    return Math.min(Math.floor((await this.closing()).token / 1000), this.#place.clock.now());
  }

  async survey(onProgress: (seen: number) => void) {
    const { database } = this.#records;
    const survey = emptySurvey();
    const context = { slotsKnownSince: this.slotsKnownSince, now: this.#place.clock.now() };
    await checkKeyKinds(database, "records", this.name);
    for await (const keys of database.keyPages(kindRange(STREAMS))) survey.streams += keys.length;
    for await (const keys of database.keyPages(JOURNAL)) {
      survey.journalRows += keys.length;
      onProgress(survey.journalRows);
    }
    // The sum over the ids is 0 if every pointer has its record.
    let balance = 0;
    let compared = 0;
    for await (const keys of database.keyPages(kindRange(POINTERS))) {
      for (const key of keys) balance = (balance + key.readInt32BE(1)) | 0;
      survey.records += keys.length;
      onProgress(survey.records);
    }
    for await (const keys of database.keyPages(kindRange(RECORDS))) {
      for (const key of keys.filter(isRecordKey)) {
        balance = (balance - key.readInt32BE(key.length - ID_BYTES)) | 0;
        if (this.slotsKnownSince > 0) noteUnplaced(survey, this.#bytesOf(key), context);
      }
      compared += keys.length;
      onProgress(survey.records + compared);
    }
    if (balance !== 0) this.#order = POINTERS;
    const inbox = this.#inbox?.database;
    if (inbox === undefined) return survey;
    await checkKeyKinds(inbox, "inbox", `the inbox of ${this.name}`);
    for await (const keys of inbox.keyPages(kindRange("i"))) survey.events += keys.length;
    for await (const { backlogBytes, keptBytes } of sourceRecords(inbox)) survey.inboxBytes += backlogBytes + keptBytes;
    return survey;
  }

  start({ id, to }: Omit<SourceMark, "isMoved">): Promise<void> {
    return this.#records.database.write(copyMarkWrites({ role: "source", layout: this.#layout, id, to }));
  }

  /** A position is the last key that was read, in hexadecimal. */
  async *readRecords(position: string): AsyncGenerator<Page> {
    const { database } = this.#records;
    const last = Buffer.from(position, "hex");
    const lastKind = last.toString("latin1", 0, 1);
    for (const kind of lastKind === this.#order ? [lastKind] : [STREAMS, this.#order]) {
      const range = { ...kindRange(kind), ...(kind === lastKind && { gte: keyAfter(last) }) };
      for await (const page of database.keyPages(range)) {
        const keys = page.filter(isRecordKey);
        let items: Item[] = [];
        let bytes: number = 0;
        for (const key of keys) {
          const item = kind === STREAMS ? this.#stream(key) : this.#record(key);
          items.push(item);
          bytes += sizeOf(item);
          if (bytes < PAGE_BYTES && key !== keys.at(-1)) continue;
          yield { items, position: key.toString("hex") };
          items = [];
          bytes = 0;
        }
      }
    }
  }

  readJournal(): AsyncIterable<Page> {
    return this.#rows(JOURNAL);
  }

  async *#rows(range: { gte: Buffer; lt: Buffer }): AsyncGenerator<Page> {
    for await (const keys of this.#records.database.keyPages(range)) yield { items: keys.map(rowIn) };
  }

  async *readChanges(): AsyncGenerator<Page> {}
  async freeze(): Promise<void> {}

  async *readRest(): AsyncGenerator<Page> {
    const all = kindRange("i");
    yield* this.#rows({ ...all, lt: JOURNAL.gte });
    yield* this.#rows({ ...all, gte: JOURNAL.lt });
    const database = this.#inbox?.database;
    if (database === undefined) return;
    const files = new PayloadFiles(inboxDirectory(this.#place));
    for await (const record of sourceRecords(database)) {
      yield* readInboxSource(await storedSource(record, { database, files }));
    }
  }

  async closing(): Promise<Closing> {
    const inboxLosses = this.#inbox?.losses.all.filter(({ what }) => what !== "") ?? [];
    const token = Math.max(Number(this.#records.lastToken), Number(this.#inbox?.lastToken ?? 0));
    return { token, losses: inboxLosses.reduce(withLoss, this.#records.losses.all), mayHaveLeases: true };
  }

  release(): Promise<void> {
    const layout = { key: LAYOUT_KEY, value: Buffer.from(this.#layout) };
    return this.#records.database.write([layout, { key: COPY_KEY, value: undefined }]);
  }

  async close(): Promise<void> {
    await this.#inbox?.close();
    await this.#records.close();
  }

  #bytesOf(key: Buffer): Pick<RecordItem, "id" | "bytes"> {
    const id = key.toString("base64url", key.length - ID_BYTES);
    const { database } = this.#records;
    return { id, bytes: (this.#order === RECORDS ? database.read(key) : lookUp(database, id)?.bytes) ?? NO_BYTES };
  }

  #record(key: Buffer): RecordItem {
    const found = this.#bytesOf(key);
    const unpacked = readRecord(found);
    const bodyAt = unpacked?.bodyIsSeparate ? bodyKey(...bodyLocationOf(unpacked.record, found.id)) : undefined;
    const body = (bodyAt && this.#records.database.read(bodyAt)) ?? NO_BYTES;
    return { kind: "record", ...found, slot: slotIn(found, unpacked), body };
  }

  #stream(key: Buffer) {
    const bytes = this.#records.database.read(key) ?? NO_BYTES;
    return { kind: "stream", id: key.toString("base64url", 1), bytes } as const;
  }
}
