/** Decides the rows of one batch, while their transaction is open. */
import { monotonicMs } from "../../base/clock.ts";
import { within } from "../../base/wait.ts";
import type { OutboxRow, Verdict } from "../../store/outbox-port.ts";

/** A batch starts no row after this time, ms. */
const START_MS_MAX = 500;
/** A batch commits what it has after this time, because the database would soon end its transaction, ms. */
export const BATCH_MS_MAX = 5000;

export interface BatchOutcome {
  readonly verdicts: ReadonlyMap<string, Verdict>;
  /** Why a row has to be tried again, such as a full inbox or an unavailable store. Empty if none failed. */
  readonly obstacle: string;
}

/** Keeps each stream in order: its rows share one line. Each row without a stream has its own, and waits for none. */
export function linesByStream(rows: readonly OutboxRow[]): Iterable<readonly OutboxRow[]> {
  return Map.groupBy(rows, (row) => (row.stream === "" ? row : row.stream)).values();
}

/**
 * Lines run concurrently, and the rows of each in turn. A line stops at its first failure, because a full inbox may
 * reject a large row and accept the next.
 */
export async function decideBatch(
  lines: Iterable<readonly OutboxRow[]>,
  decide: (row: OutboxRow) => Promise<Verdict>,
): Promise<BatchOutcome> {
  const verdicts = new Map<string, Verdict>();
  const endsAt = monotonicMs() + START_MS_MAX;
  let obstacle = "";
  const running = Array.from(lines, async (line) => {
    try {
      for (const row of line) {
        verdicts.set(row.id, await decide(row));
        if (monotonicMs() > endsAt) return;
      }
    } catch (error) {
      obstacle ||= error instanceof Error ? error.message : String(error);
    }
  });
  if (!(await within(Promise.all(running), BATCH_MS_MAX))) obstacle ||= "the store is slow: see onceward info";
  return { verdicts: new Map(verdicts), obstacle };
}
