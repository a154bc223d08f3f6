import { existsSync, statSync } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { invariant } from "../../../base/assert.ts";
import { uniqueId } from "../../../base/random.ts";
import { syncDirectory, withRemedy } from "../../disk.ts";
import { ByteWriter } from "../../format/byte-writer.ts";
import { type Counts, countItems, type Item, noCounts, PAGE_BYTES } from "../items.ts";
import { CopyError, type CopySource } from "../port.ts";
import { readItems, writeItem } from "./codec.ts";
import { BACKUP_VERSION, FRAME, frameHeader, PAYLOAD_BYTES_MAX, SIGNATURE } from "./frames.ts";

/** @throws {CopyError} if a backup must not be written to the path. */
export function checkBackupPath(path: string): void {
  if (existsSync(path)) throw new CopyError(`${path} already exists: choose a new file name`);
  if (!existsSync(dirname(path))) throw new CopyError(`the directory ${dirname(path)} does not exist: create it`);
}

type BackupSource = Pick<
  CopySource,
  "format" | "slotsKnownSince" | "readRest" | "readRecords" | "readJournal" | "closing"
>;

/**
 * Writes a backup of a source that has been surveyed.
 * @param startedAt the source's `lastWriteAt` before the survey
 */
export async function writeBackup(
  source: BackupSource,
  { path, ...options }: { path: string; startedAt: number; onProgress: (counts: Counts) => void },
): Promise<Counts> {
  const counts = noCounts();
  await writeBackupFile(path, backupBytes(source, { ...options, counts }));
  return counts;
}

/**
 * The bytes of a backup file, in parts that are valid until the next one is requested.
 *
 * A live source changes meanwhile, so the inbox comes first, then streams, then records, then the journal. A record is
 * then never older than the stream or delivery that depends on it, and its outcome has its row.
 * @param counts is increased by what is read
 */
export async function* backupBytes(
  source: BackupSource,
  { startedAt, counts, onProgress }: { startedAt: number; counts: Counts; onProgress?: (counts: Counts) => void },
): AsyncGenerator<Buffer, undefined> {
  const frames = new FrameWriter();
  const { format, slotsKnownSince } = source;
  yield* frames.start({ id: uniqueId(), startedAt, format, slotsKnownSince });
  for (const pages of [source.readRest(), source.readRecords(""), source.readJournal()]) {
    for await (const { items } of pages) {
      yield* frames.add(items);
      countItems(counts, items);
      onProgress?.(counts);
    }
  }
  const { token, losses } = await source.closing();
  yield* frames.end({ token, losses });
}

/** The file gets its name only when it is complete. */
export async function writeBackupFile(path: string, parts: AsyncIterable<Uint8Array>): Promise<void> {
  const partial = `${path}.partial`;
  await onDisk(path, () => rm(partial, { force: true }));
  await using file = await onDisk(path, () => open(partial, "wx", 0o600));
  const { ino } = await file.stat();
  const isOurs = () => statSync(partial, { throwIfNoEntry: false })?.ino === ino;
  try {
    for await (const part of parts) await onDisk(path, () => file.writeFile(part));
    await onDisk(path, () => file.sync());
    if (!isOurs()) throw new CopyError(`another backup is being written to ${path}`);
    checkBackupPath(path);
    await onDisk(path, () => rename(partial, path).then(() => syncDirectory(dirname(path))));
  } finally {
    if (isOurs()) await rm(partial, { force: true });
  }
}

async function onDisk<Result>(path: string, act: () => Promise<Result>): Promise<Result> {
  try {
    return await act();
  } catch (cause) {
    throw new CopyError(`cannot write ${path}: ${withRemedy(cause, "or choose another path")}`, { cause });
  }
}

class FrameWriter {
  readonly #pending = new ByteWriter();
  #checksum = 0;
  #items = 0;

  *start(start: object): Generator<Buffer> {
    yield Buffer.from([...SIGNATURE, BACKUP_VERSION]);
    yield* this.#frame(FRAME.start, Buffer.from(JSON.stringify(start)));
  }

  *add(items: readonly Item[]): Generator<Buffer> {
    for (const item of items) {
      writeItem(this.#pending, item);
      if (this.#pending.end >= PAGE_BYTES) yield* this.#flush();
    }
    this.#items += items.length;
  }

  *end(end: object): Generator<Buffer> {
    yield* this.#flush();
    yield* this.#frame(FRAME.end, Buffer.from(JSON.stringify({ ...end, items: this.#items })));
  }

  *#flush(): Generator<Buffer> {
    const payload = this.#pending.buffer.subarray(0, this.#pending.end);
    // Data that a restore would reject must fail now, while the source still exists.
    readItems(payload);
    if (payload.length > 0) yield* this.#frame(FRAME.items, payload);
    this.#pending.restart();
  }

  /** A part must fit in a gRPC message. */
  *#frame(type: number, payload: Buffer): Generator<Buffer> {
    invariant(payload.length <= PAYLOAD_BYTES_MAX, "a frame can be read again");
    const { header, checksum } = frameHeader(type, payload, this.#checksum);
    this.#checksum = checksum;
    yield header;
    for (let at = 0; at < payload.length; at += 2 * PAGE_BYTES) yield payload.subarray(at, at + 2 * PAGE_BYTES);
  }
}
