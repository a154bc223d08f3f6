import { type FileHandle, open, stat } from "node:fs/promises";
import * as z from "zod";
import { invariant } from "../../../base/assert.ts";
import type { Clock } from "../../../base/clock.ts";
import { readErrorReason } from "../../../base/file-text.ts";
import { epochUs } from "../../../base/units.ts";
import { isJournalIndex } from "../../../domain/operator/journal.ts";
import { highestFormat, type StoreFormat } from "../../../domain/store-format.ts";
import { countItems } from "../items.ts";
import { type Closing, CopyError, type CopySource, emptySurvey, type Page, type Survey } from "../port.ts";
import { noteUnplaced } from "../records.ts";
import { readItems } from "./codec.ts";
import { BadBackup, checkSignature, FIRST_FRAME, FRAME, type Frame, type FramePosition, readFrame } from "./frames.ts";

const COUNT = z.int().nonnegative();

/** The JSON of the first frame. */
const START = z.object({
  id: z.string().min(1).max(64),
  /** The source's last write before it was read, ms. Version 0.1.0 wrote the time of the command. */
  startedAt: COUNT.max(2 ** 43),
  format: z.literal([1, 2, 3]).transform((format) => highestFormat(format)),
  slotsKnownSince: COUNT,
});

/** The JSON of the last frame. */
const END = z.object({
  items: COUNT,
  token: COUNT,
  losses: z.array(z.object({ from: COUNT, to: COUNT, what: z.string() })),
});

interface OpenFile {
  readonly path: string;
  readonly file: FileHandle;
  readonly size: number;
}

/** @throws {CopyError} */
export async function openBackup(path: string, clock: Clock): Promise<CopySource> {
  let file: FileHandle | undefined;
  try {
    const stats = await stat(path);
    if (stats.isDirectory()) throw new BadBackup(`is a directory: if it is an embedded store, write embedded:${path}`);
    if (!stats.isFile()) throw new BadBackup("must be a regular file, because it is read twice");
    file = await open(path);
    await checkSignature(file);
    const frame = await readFrame(file, stats.size, FIRST_FRAME);
    const start = parse(frame, FRAME.start, (payload) => START.parse(JSON.parse(payload.toString())));
    return new BackupSource({ path, file, size: stats.size }, { start, first: frame.next, clock });
  } catch (cause) {
    await file?.close();
    throw explain(path, cause);
  }
}

function explain(path: string, cause: unknown): CopyError {
  const problem = cause instanceof BadBackup ? cause.message : `cannot be read: ${readErrorReason(cause)}`;
  return new CopyError(`the backup ${path} ${problem}`, { cause });
}

function parse<Value>({ type, payload, next }: Frame, expected: number, read: (payload: Buffer) => Value): Value {
  try {
    if (type !== expected) throw new RangeError(`the unexpected type ${type}`);
    return read(payload);
  } catch (cause) {
    const what = cause instanceof RangeError ? cause.message : "invalid data";
    throw new BadBackup(`is invalid: the frame before byte ${next.offset} has ${what}`, { cause });
  }
}

interface Beginning {
  readonly start: z.infer<typeof START>;
  /** The frame after the start. */
  readonly first: FramePosition;
  readonly clock: Clock;
}

class BackupSource implements CopySource {
  readonly name: string;
  readonly backupId: string;
  readonly format: StoreFormat;
  readonly slotsKnownSince: number;
  readonly isLive = false;
  readonly mark = undefined;
  readonly hasAllChanges = true;
  readonly #opened: OpenFile;
  readonly #beginning: Beginning;
  #end: z.infer<typeof END> | undefined;

  constructor(opened: OpenFile, beginning: Beginning) {
    this.#opened = opened;
    this.#beginning = beginning;
    this.name = `file:${opened.path}`;
    ({ id: this.backupId, format: this.format, slotsKnownSince: this.slotsKnownSince } = beginning.start);
  }

  async lastWriteAt(): Promise<number> {
    return this.#beginning.start.startedAt;
  }

  async survey(onProgress: (seen: number) => void): Promise<Survey> {
    const survey = emptySurvey();
    const context = { slotsKnownSince: this.slotsKnownSince, now: this.#beginning.clock.now() };
    let seen = 0;
    for await (const { items } of this.readRecords("")) {
      countItems(survey, items);
      for (const item of items) {
        if (item.kind === "record") noteUnplaced(survey, item, context);
        else if (item.kind === "source") survey.inboxBytes += item.backlogBytes + item.keptBytes;
        else if (item.kind === "row" && isJournalIndex(item.index)) survey.journalRows += 1;
      }
      seen += items.length;
      onProgress(seen);
    }
    if (seen === this.#end?.items) return survey;
    throw explain(this.#opened.path, new BadBackup(`is corrupt: it has ${seen} of ${this.#end?.items} items`));
  }

  /** Yields the whole file, the inbox and the journal too. */
  async *readRecords(position: string): AsyncGenerator<Page> {
    const { path, file, size } = this.#opened;
    let at: FramePosition = position === "" ? this.#beginning.first : JSON.parse(position);
    try {
      for (;;) {
        const frame = await readFrame(file, size, at);
        at = frame.next;
        if (frame.type === FRAME.end) {
          this.#end = parse(frame, FRAME.end, (payload) => END.parse(JSON.parse(payload.toString())));
          break;
        }
        yield { items: parse(frame, FRAME.items, readItems), position: JSON.stringify(at) };
      }
      if (at.offset < size) throw new BadBackup(`is corrupt: it has ${size - at.offset} bytes after its final count`);
    } catch (cause) {
      throw explain(path, cause);
    }
  }

  /** The token is above all that the store can have given out since the backup. */
  async closing(): Promise<Closing> {
    invariant(this.#end !== undefined, "a backup is surveyed first");
    const { start, clock } = this.#beginning;
    const token = Math.max(this.#end.token, clock.nowUs(), start.startedAt * 1000);
    const losses = this.#end.losses.map((loss) => ({ ...loss, from: epochUs(loss.from), to: epochUs(loss.to) }));
    return { token, losses, mayHaveLeases: true };
  }

  async start(): Promise<void> {}
  async *readJournal(): AsyncGenerator<Page> {}
  async *readChanges(): AsyncGenerator<Page> {}
  async freeze(): Promise<void> {}
  async *readRest(): AsyncGenerator<Page> {}
  async release(): Promise<void> {}

  close(): Promise<void> {
    return this.#opened.file.close();
  }
}
