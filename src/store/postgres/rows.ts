/** The rows of `onceward.records`. */
import { randomInt } from "node:crypto";
import type { Slot } from "../../base/units.ts";
import { isFinished, type StoredRecord } from "../../domain/record.ts";
import { packBody } from "../format/body.ts";
import { packRecord } from "../format/record.ts";

/** A row as it was read or written. */
export interface Row {
  readonly rev: number;
  readonly data: Buffer;
  /** The separately stored body. It is empty if it is large and has to be read by itself. */
  readonly body?: Uint8Array | undefined;
}

/** The columns that the sweep and the list read. All are absent for a stream. */
export interface Indexed {
  readonly due?: number;
  readonly expires?: number;
  readonly created?: number;
  readonly namespace?: string;
}

export type NewRow = Omit<Row, "rev"> & Indexed;

const HOUR_MS = 3_600_000;

/** @param slot that of the record's stream, if it has one */
export function rowOf(record: StoredRecord, id: string, slot: Slot | undefined): NewRow {
  const { record: data, body } = packRecord(record, id, slot);
  return { data, body: body && packBody(body), ...indexedOf(record, body !== undefined) };
}

export function indexedOf(record: StoredRecord, hasBody: boolean): Indexed {
  const expires = record.expiresAt;
  if (isFinished(record))
    return { due: hasBody || record.compaction === "pending" ? record.resultUntil : expires, expires };
  if (record.state === "forgotten") return { due: expires, expires };
  // Due at a full hour, so that most renewals change no index.
  const due = Math.ceil(expires / HOUR_MS) * HOUR_MS;
  return { due, expires, created: record.createdAt, namespace: record.address.namespace };
}

export const idBytes = (id: string): Buffer => Buffer.from(id, "base64url");
export const idText = (id: Buffer): string => id.toString("base64url");

/** Any positive number that the row has not had before. */
export function newRevision(): number {
  return randomInt(1, 2 ** 48);
}
