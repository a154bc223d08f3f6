/** Turns the outbox's state into the points of its metrics. */
import type { Point } from "./metric-snapshot.ts";
import type { OUTBOX_METRICS } from "./outbox-metrics.ts";

const SOURCE = "onceward.inbox.source";
const RESULT = "onceward.inbox.result";

export type RowCounts = Record<"relayed" | "duplicate" | "rejected" | "restored", number>;

export interface OutboxReading {
  readonly isUp: boolean;
  readonly unknownTopics: number;
  readonly topics: ReadonlyMap<string, Readonly<{ counts: RowCounts; lagMs: number; rejected: number }>>;
}

export function newRowCounts(): RowCounts {
  return { relayed: 0, duplicate: 0, rejected: 0, restored: 0 };
}

/** A sidecar without an outbox has no series. */
export function outboxPoints(reading: OutboxReading | undefined): Record<keyof typeof OUTBOX_METRICS, Point[]> {
  const topics = Array.from(reading?.topics ?? [], ([name, topic]) => ({ ...topic, attributes: { [SOURCE]: name } }));
  return {
    outboxRows: topics.flatMap(({ counts, attributes }) =>
      Object.entries(counts).map(([result, value]) => ({ attributes: { ...attributes, [RESULT]: result }, value })),
    ),
    outboxLag: topics.map(({ lagMs, attributes }) => ({ attributes, value: lagMs / 1000 })),
    outboxRejected: topics.map(({ rejected, attributes }) => ({ attributes, value: rejected })),
    outboxUnknownTopics: reading ? [{ attributes: {}, value: reading.unknownTopics }] : [],
    outboxUp: reading ? [{ attributes: {}, value: Number(reading.isUp) }] : [],
  };
}
