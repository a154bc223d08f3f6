/** Estimates a copy without changing anything. */
import { monotonicMs } from "../../base/clock.ts";
import type { CopySource, Survey } from "./port.ts";

const SAMPLE_RECORDS = 10_000;
/** The key, its expiry and its share of Redis' tables. */
const REDIS_BYTES_PER_KEY = 130;
/** A copy takes about this many times as long as reading alone. */
const COPY_TO_READ = 2.5;

export interface Estimate extends Survey {
  /** The size of the data, which is about that of a backup. */
  readonly bytes: number;
  readonly redisBytes: number;
  readonly durationMs: number;
}

/** Checks every key, or the whole file, and reads a sample of the records. @throws {CopyError} */
export async function estimate(source: CopySource, onProgress: (seen: number) => void): Promise<Estimate> {
  const startedAt = monotonicMs();
  const survey = await source.survey(onProgress);
  const surveyMs = monotonicMs() - startedAt;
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
  const bytes = Math.round(sample.bytes * scale) + survey.inboxBytes;
  const redisBytes = bytes + Math.round(sample.keys * scale + 2 * survey.events) * REDIS_BYTES_PER_KEY;
  const readMs = (sample.ms * bytes) / Math.max(1, sample.bytes);
  return { ...survey, bytes, redisBytes, durationMs: Math.round(surveyMs + readMs * COPY_TO_READ) };
}
