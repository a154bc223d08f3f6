/** Fills a new store with a journal of past days, as `onceward copy` would. */
import { openTarget } from "../../src/app/copy-sides.ts";
import { systemClock } from "../../src/base/clock.ts";
import { durationMs } from "../../src/base/units.ts";
import { parseStore } from "../../src/config/store-setting.ts";
import { journalRow } from "../../src/domain/operator/journal.ts";
import { markRow } from "../../src/domain/operator/journal-marks.ts";
import type { FinishedRecord } from "../../src/domain/record.ts";
import { DEFAULT_FORMAT } from "../../src/domain/store-format.ts";
import { noCounts, type RowItem } from "../../src/store/copy/items.ts";
import { JOURNAL_MARKS } from "../../src/store/indexes/port.ts";

export const DAY_MS = 86_400_000;
export const DAY_ROWS = 10_000;
export const SCOPE = { namespace: "default", operation: "payout", stream: "" };
/** One record in so many is resolved an hour after it began. */
const RESOLVED_EVERY = 100;
const BATCH = 2000;
const TIMEOUT = durationMs(60_000);
const DEPS = {
  ...{ commandTimeout: TIMEOUT, connectTimeout: TIMEOUT, random: Math.random, clock: systemClock },
  ...{ addressMap: [], sentinelUsername: "", strict: undefined },
  postgres: { postgres_password_file: "", postgres_timeout: TIMEOUT },
};

export const keyOf = (n: number) => `payout-${String(n).padStart(7, "0")}`;

/** @param start midnight of the first day. Every record begins and finishes on the same day. */
export async function seed(url: string, rows: number, start: number, signal: AbortSignal): Promise<void> {
  const target = await openTarget(parseStore(url), DEPS);
  try {
    await target.inspect();
    const mark = { id: "bench", from: "bench", position: "", counts: noCounts(), isAborted: false };
    await target.claim({ ...mark, format: DEFAULT_FORMAT });
    const { row } = markRow({
      kind: "switch",
      namespace: SCOPE.namespace,
      at: start,
      from: start,
      keepMs: 365 * DAY_MS,
    });
    await target.write([{ kind: "row", index: JOURNAL_MARKS, row }]);
    for (let from = 0; from < rows; from += BATCH) {
      signal.throwIfAborted();
      await target.write(Array.from({ length: Math.min(BATCH, rows - from) }, (_, n) => rowOf(from + n, start)));
    }
    await target.open({ token: systemClock.nowUs(), losses: [], mayHaveLeases: false, slotsKnownSince: 0 });
  } finally {
    await target.close();
  }
}

function rowOf(n: number, start: number): RowItem {
  const createdAt = start + Math.floor(n / DAY_ROWS) * DAY_MS + 600_000 + (n % DAY_ROWS) * 8000;
  const isResolved = n % RESOLVED_EVERY === 0;
  const finishedAt = createdAt + (isResolved ? 3_600_000 : 300);
  // A row has no other field of its record.
  const record = { state: "succeeded", attempts: 1, createdAt, finishedAt } as FinishedRecord;
  return { kind: "row", ...journalRow({ ...SCOPE, key: keyOf(n) }, record, isResolved ? "o" : "c") };
}
