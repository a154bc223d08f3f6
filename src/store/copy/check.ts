/** Estimates a copy, and checks that its target can take it, without changing anything. */
import { monotonicMs } from "../../base/clock.ts";
import { EVENT_OVERHEAD_BYTES } from "../../domain/inbox/event.ts";
import { isCompact } from "../../domain/tombstone.ts";
import type { KeyedItem, RowItem } from "./items.ts";
import type { Plan } from "./plan.ts";
import { CopyError, type CopySource, type CopyTarget, type Survey, type WholeEvent } from "./port.ts";
import { readRecord } from "./records.ts";

const SAMPLE_RECORDS = 10_000;
/** The key, its expiry and its share of Redis' tables. */
const REDIS_BYTES_PER_KEY = 130;
/** With a short operation and key. */
const JOURNAL_ROW_BYTES = 70;
/** A copy takes about this many times as long as reading alone. */
const COPY_TO_READ = 2.5;

export interface Estimate extends Survey {
  /** The size of the data, which is about that of a backup. */
  readonly bytes: number;
  readonly redisBytes: number;
  readonly durationMs: number;
}

/** Reads a sample of the records. The duration excludes the survey. @throws {CopyError} */
export async function estimate(source: CopySource, survey: Survey): Promise<Estimate> {
  const sample = { records: 0, keys: 0, bytes: 0, ms: 0 };
  let pageStart = monotonicMs();
  for await (const { items } of source.readRecords("")) {
    const records = items.filter((item) => item.kind === "record");
    for (const { id, bytes, body } of records) {
      sample.keys += body.length > 0 ? 2 : 1;
      sample.bytes += id.length + bytes.length + body.length;
    }
    sample.records += records.length;
    if (records.length > 0) sample.ms += monotonicMs() - pageStart;
    if (sample.records >= SAMPLE_RECORDS) break;
    pageStart = monotonicMs();
  }
  // Streams count like records, and an event like two: its head and its first chunk.
  const scale = (survey.records + survey.streams) / Math.max(1, sample.records);
  const bytes = Math.round(sample.bytes * scale) + survey.inboxBytes + survey.journalRows * JOURNAL_ROW_BYTES;
  const keys = Math.round(sample.keys * scale + 2 * survey.events) + survey.journalRows;
  const redisBytes = bytes + keys * REDIS_BYTES_PER_KEY;
  const readMs = (sample.ms * bytes) / Math.max(1, sample.bytes);
  return { ...survey, bytes, redisBytes, durationMs: Math.round(readMs * COPY_TO_READ) };
}

/** About the memory that Redis needs for it. */
export function redisBytesOf(item: KeyedItem | RowItem | WholeEvent): number {
  if ("head" in item) {
    return item.chunks.reduce((sum, { length }) => sum + length + REDIS_BYTES_PER_KEY, EVENT_OVERHEAD_BYTES);
  }
  if (item.kind === "row") return item.row.length + REDIS_BYTES_PER_KEY;
  const bytes = item.id.length + item.bytes.length;
  if (item.kind === "stream") return bytes + REDIS_BYTES_PER_KEY;
  if (item.body.length > 0) return bytes + item.body.length + 2 * REDIS_BYTES_PER_KEY;
  const record = readRecord(item)?.record;
  return record !== undefined && isCompact(record) ? bytes / 2 : bytes + REDIS_BYTES_PER_KEY;
}

interface TargetCheck {
  readonly survey: Survey;
  /** Only a copy that starts needs room for its records. Any other has them, or deletes an earlier copy first. */
  readonly plan: Plan["kind"];
  readonly onNotice: (text: string) => void;
}

/** Rejects a target that is certain to fail, and warns about one that may. @throws {CopyError} */
export async function checkTarget(source: CopySource, target: CopyTarget, { survey, plan, onNotice }: TargetCheck) {
  const { freeBytes = Infinity, warnings = [] } = (await target.verify?.()) ?? {};
  for (const warning of warnings) onNotice(warning);
  if (freeBytes === Infinity || plan !== "start") return;
  const { bytes, redisBytes } = await estimate(source, survey);
  // Compact tombstones take about half their size as items, and an old backup may have only expired records.
  const recordBytes = source.backupId === undefined ? (bytes - survey.inboxBytes) / 2 : 0;
  const problem = tooSmall(target, { freeBytes, bytes: redisBytes });
  if (recordBytes + payloadBytes(survey) > freeBytes) throw new CopyError(problem);
  if (redisBytes > freeBytes) onNotice(problem);
}

/** Checks again, right before the pause, with the records in place. @throws {CopyError} */
export async function checkBeforePause(target: CopyTarget, survey: Survey): Promise<void> {
  const { freeBytes = Infinity } = (await target.verify?.()) ?? {};
  if (payloadBytes(survey) > freeBytes) throw new CopyError(tooSmall(target, { freeBytes, bytes: survey.inboxBytes }));
}

function payloadBytes({ inboxBytes, events }: Survey): number {
  return inboxBytes - events * EVENT_OVERHEAD_BYTES;
}

export function tooSmall({ name }: { name: string }, { freeBytes, bytes }: { freeBytes: number; bytes: number }) {
  const [free, needed] = [freeBytes, bytes].map((size) => `${(size / 1e6).toFixed(1)} MB`);
  return `${name} has ${free} of free memory, and the copy needs about ${needed}: raise its maxmemory`;
}
