/** Calls `onceward.swap`. */
import { monotonicMs } from "../../base/clock.ts";
import { type EpochUs, epochUs, type FencingToken } from "../../base/units.ts";
import { bytesArray, intArray, longArray, textArray } from "./arrays.ts";
import type { Connection } from "./connection.ts";
import type { Draft } from "./draft.ts";
import type { IndexRow } from "./index-rows.ts";
import { idBytes, idText, type NewRow, type Row } from "./rows.ts";
import type { Fence, Fenced, Session } from "./session.ts";

/** The rows that are written together or not at all. */
export interface GroupWrite {
  /** In the order in which they are locked. */
  readonly ids: readonly string[];
  readonly draft: Draft;
  readonly audits: readonly IndexRow[];
}

export interface SwapRequest {
  readonly reads: readonly string[];
  /** In the order in which they are locked. */
  readonly writes: readonly GroupWrite[];
  readonly decidedUs: EpochUs;
  readonly lastToken: FencingToken;
  readonly rev: number;
  /** Commits even if no group is written. */
  readonly isHeartbeat: boolean;
}

export interface SwapResponse {
  /** The rows in `reads`, and those of every group that was not written. */
  readonly rows: ReadonlyMap<string, Row | undefined>;
  readonly nowUs: EpochUs;
}

interface Returned {
  readonly row_id: Buffer | null;
  readonly row_rev: string | null;
  readonly row_data: Buffer | null;
  readonly row_body: Buffer | null;
  readonly time_us: string | null;
  readonly own_seq: string | null;
}

const SQL = `SELECT * FROM onceward.swap(${Array.from({ length: 21 }, (_, n) => `$${n + 1}`).join()})`;

export async function swap(
  { session, connection, fence }: { session: Session; connection: Connection; fence: Fence },
  { reads, writes, decidedUs, lastToken, rev, isHeartbeat }: SwapRequest,
): Promise<Fenced<SwapResponse>> {
  const { time, login } = session.deps;
  const ids: Buffer[] = [];
  const revs: Array<number | undefined> = [];
  const rows: Array<NewRow | undefined> = [];
  const audits: Array<IndexRow & { readonly id: Buffer }> = [];
  for (const group of writes) {
    for (const id of group.ids) {
      ids.push(idBytes(id));
      revs.push(group.draft.revs.get(id));
      rows.push(group.draft.written.get(id));
    }
    for (const audit of group.audits) audits.push({ ...audit, id: idBytes(group.ids[0] ?? "") });
  }
  const values = [
    ...fence.args,
    String(lastToken),
    login.timeoutMs,
    isHeartbeat,
    decidedUs,
    rev,
    bytesArray(reads.map(idBytes)),
    intArray(writes.map(({ ids }) => ids.length)),
    bytesArray(ids),
    longArray(revs),
    bytesArray(rows.map((row) => row?.data)),
    bytesArray(rows.map((row) => row?.body)),
    longArray(rows.map((row) => row?.due)),
    longArray(rows.map((row) => row?.expires)),
    longArray(rows.map((row) => row?.created)),
    textArray(rows.map((row) => row?.namespace)),
    bytesArray(audits.map(({ id }) => id)),
    textArray(audits.map(({ name }) => name)),
    bytesArray(audits.map(({ key }) => key)),
    bytesArray(audits.map(({ rest }) => rest)),
  ];
  const sentAt = monotonicMs();
  const returned = await connection.query<Returned>(SQL, values);
  const last = returned.pop();
  const nowUs = epochUs(Number(last?.time_us));
  time.sample(nowUs, sentAt);
  const found = new Map<string, Row | undefined>();
  for (const { row_id: id, row_rev, row_data: data, row_body: body } of returned) {
    if (id !== null)
      found.set(idText(id), data === null ? undefined : { rev: Number(row_rev), data, body: body ?? undefined });
  }
  return { result: { rows: found, nowUs }, seq: last?.own_seq ?? undefined };
}
