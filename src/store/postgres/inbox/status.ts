/** Reads the state of a namespace's sources without locking them. */
import { epochMs, epochUs, toEpochMs } from "../../../base/units.ts";
import { ARRIVAL_OFFSET, eventIdIn, NO_STREAM } from "../../../domain/inbox/entry.ts";
import { unpackHead } from "../../format/event-head.ts";
import type { Source } from "../../inbox/source.ts";
import { sourceStatus } from "../../inbox/status.ts";
import { LAG_SCAN_MAX, type SourceStatus, UNTRIED_SCORE_MAX } from "../../inbox-port.ts";
import { textArray } from "../arrays.ts";
import type { Session } from "../session.ts";
import { poll } from "./poll.ts";
import { type EntryRow, queuesOf, readHeads, restoreEntries, sourceIn } from "./rows.ts";

const SOURCES = `
  SELECT record, onceward.now_us() AS now, (SELECT min(kept) FROM onceward.events e WHERE e.source = s.source) AS kept
  FROM onceward.sources s WHERE namespace = $1`;

const FROM = "SELECT target, entry, dead, score FROM onceward.entries WHERE source = $1 AND target = q.target";
/** The candidates for `Queue.oldest`, and the first dead entry. */
const SAMPLES = `
  SELECT e.* FROM unnest($2::text[]) q (target), LATERAL (
    (${FROM} AND score > 0 ORDER BY score, entry LIMIT 1)
    UNION ALL (${FROM} AND NOT dead AND entry >= '${NO_STREAM}' ORDER BY entry LIMIT 1)
    UNION ALL (${FROM} AND dead ORDER BY entry LIMIT 1)
    UNION ALL (SELECT * FROM (${FROM} AND score >= ${UNTRIED_SCORE_MAX}
      ORDER BY score DESC, entry DESC LIMIT ${LAG_SCAN_MAX}) r
      ORDER BY substr(entry, ${ARRIVAL_OFFSET + 1}) LIMIT 1)) e`;

export interface SourceSummary {
  readonly source: Source;
  /** The accept time of its oldest delivered event. */
  readonly oldestKeptAt: SourceStatus["oldestKeptAt"];
  readonly now: number;
}

/** Sorted by name. */
export async function readSources(session: Session, namespace: string): Promise<SourceSummary[]> {
  const rows = await poll<{ record: string; now: string; kept: string | null }>(session, {
    text: SOURCES,
    values: [namespace],
  });
  const all = rows.map(({ record, now, kept }) => ({
    source: sourceIn(record, { namespace, source: "" }),
    oldestKeptAt: kept === null ? undefined : epochMs(Number(kept)),
    now: toEpochMs(epochUs(Number(now))),
  }));
  return all.sort((a, b) => (a.source.record.source < b.source.record.source ? -1 : 1));
}

export async function readStatus(
  session: Session,
  { source, oldestKeptAt, now }: SourceSummary,
): Promise<SourceStatus> {
  const queues = queuesOf(source).filter(({ waiting, parked, dead }) => waiting + parked + dead > 0);
  const targets = textArray(queues.map(({ target }) => target));
  const samples = { text: SAMPLES, values: [source.id, targets], sourceId: source.id };
  const rows = queues.length === 0 ? [] : await poll<EntryRow>(session, samples);
  restoreEntries(source, rows);
  const heads = await readHeads(
    session.read,
    source.id,
    rows.map(({ entry }) => eventIdIn(entry)),
  );
  return sourceStatus(source, {
    now,
    oldestKeptAt,
    shortage: undefined,
    headOf: (entry) => unpackHead(heads.get(eventIdIn(entry)), entry),
    countsOf(target) {
      const { waiting = 0, parked = 0, dead = 0 } = queues.find((queue) => queue.target === target) ?? {};
      return { waiting, parked, dead };
    },
  });
}
