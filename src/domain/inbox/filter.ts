/** A target's `events` filter. */
import { RawJson } from "../../base/raw-json.ts";
import type { StoredRecord } from "../record.ts";

/** Marks the result of a delivery that the filter finished without a request. It is stored, so it must never change. */
export const FILTERED_METADATA = "filtered";
/** Longer event types are stored truncated, bytes. */
export const TYPE_BYTES_MAX = 256;
/** A larger body is not parsed only to show its type to operators, bytes. */
export const SHOWN_TYPE_BODY_BYTES_MAX = 64 * 1024;

interface Filtering {
  /** Event types, or prefixes that end with `*`. Undefined for all. */
  readonly events: readonly string[] | undefined;
}

/** An event without a type is queued for every target, so that a wrong `type` setting loses nothing. */
export function wantsType(target: Filtering | undefined, type: string | undefined): boolean {
  if (target?.events === undefined || !type) return true;
  return target.events.some((wanted) =>
    wanted.endsWith("*") ? type.startsWith(wanted.slice(0, -1)) : wanted === type,
  );
}

/** Under `order: next`, an unwanted event is queued too, because it has to advance the target's stream. */
export function needsQueueing(
  target: Filtering | undefined,
  { type, order }: { readonly type?: string | undefined; readonly order?: string | undefined },
): boolean {
  return order === "next" || wantsType(target, type);
}

/** The `type` field of a JSON body, or an empty string. */
export function topicEventType(body: Buffer): string {
  // A byte order mark counts as whitespace here.
  const [lead = ""] = /^\s*/.exec(body.toString()) ?? [];
  const type = RawJson.of(body.subarray(Buffer.byteLength(lead)))
    ?.at(["type"])
    ?.scalar();
  return typeof type === "string" ? type : "";
}

/** Whether the filter finished this record. Once the record's result has expired, the current filter decides. */
export function wasFiltered(record: StoredRecord, target: Filtering | undefined, type: string | undefined): boolean {
  if (record.state !== "succeeded") return false;
  const metadata = record.result?.metadata ?? [];
  return metadata.length === 0 ? !wantsType(target, type) : metadata.some(([name]) => name === FILTERED_METADATA);
}
