/** Maps a stored event to the records that decide its deliveries. */
import { KEY_BYTES_MAX, STREAM_BYTES_MAX, UPSTREAM } from "../../base/limits.ts";
import { truncateUtf8 } from "../../base/text.ts";
import { type RecordAddress, shortened, streamLocationOf } from "../address.ts";
import type { StoredRecord } from "../record.ts";
import type { InboxQueue, InboxSource } from "./entry.ts";
import type { EventDetails } from "./event.ts";
import { operationOf } from "./operations.ts";
import { withoutResponse } from "./response.ts";

/** Checkpoint names. They are stored in records, so they must never change. Their data is a connection error. */
export const SENDING = "sending";
export const NOT_SENT = "not sent";

/** Why a delivery last failed. A failure to connect is not an attempt, so it is not in `lastError`. */
export function lastErrorOf(record: StoredRecord): string {
  const connectionError = connectionErrorOf(record);
  const isLatest = record.state === "retryable" && record.endedBy === "released";
  return (isLatest && connectionError) || withoutResponse(record.lastError) || connectionError;
}

/** The last failure to connect to the target; empty if that is not stored. */
export function connectionErrorOf(record: StoredRecord): string {
  const checkpoint = "checkpoint" in record ? record.checkpoint : undefined;
  return checkpoint?.name === SENDING || checkpoint?.name === NOT_SENT ? Buffer.from(checkpoint.data).toString() : "";
}

/** The addresses at which the record of one delivery can be. */
export interface RecordAddresses {
  readonly address: RecordAddress;
  /** Where earlier builds stored the record, if that differs from `address`. */
  readonly oldAddress: RecordAddress | undefined;
  /** `key` replaces the address's key if another subscription received the event first. */
  readonly subscription: { readonly name: string; readonly key: string } | undefined;
}

/** The name of a source's stream in `upstream`'s records. It includes the source, because streams have no operation. */
export function streamName(source: string, value: string): string {
  return shortened(`${source} ${value}`, STREAM_BYTES_MAX);
}

/** The `streamId` in the positions of the events whose stream has this value. */
export function streamIdFor({ namespace, source }: InboxSource, value: string): string {
  return streamLocationOf({ namespace, stream: streamName(source, value) }).id;
}

/** The fields of {@link EventDetails} for a stream's value, which may have any length. */
export function streamDetails(source: string, value: string): Pick<EventDetails, "stream" | "streamDigest"> {
  const name = streamName(source, value);
  if (!name.startsWith("sha256:")) return { stream: value.toWellFormed() };
  return { stream: truncateUtf8(value.toWellFormed(), STREAM_BYTES_MAX), streamDigest: name };
}

/**
 * The address under the event's own key. For `upstream` without a run, its location is the event id.
 * @param run the name of a replay run, or empty
 */
export function ownAddress({ namespace, source, target }: InboxQueue, details: EventDetails, run = ""): RecordAddress {
  const operation = operationOf({ source, target }, run);
  const stream = details.stream === undefined ? "" : (details.streamDigest ?? `${source} ${details.stream}`);
  const key = shortened(details.key, KEY_BYTES_MAX);
  if (target === UPSTREAM && run === "") return { namespace, operation, stream, key };
  return {
    namespace,
    operation,
    stream: stream === "" ? "" : shortened(`#${target} ${stream}`, STREAM_BYTES_MAX),
    key,
  };
}

/**
 * `upstream` gives the plain event id to the first subscription, as the synchronous path does. Under `order: next` so
 * does every target: only the first subscription can use the sequence number, and the others must not be STALE.
 */
export function recordPlaces(queue: InboxQueue, details: EventDetails, run = ""): RecordAddresses {
  const own = ownAddress(queue, details, run);
  const { subscription: name, plainKey, oldAddress: old, order } = details;
  const isUpstream = queue.target === UPSTREAM && run === "";
  const sharesId = name !== undefined && plainKey !== undefined && (isUpstream || (order === "next" && run === ""));
  const address = sharesId ? { ...own, key: plainKey } : own;
  return {
    address,
    oldAddress: isUpstream && old !== undefined ? { ...address, ...old } : undefined,
    subscription: sharesId ? { name, key: own.key } : undefined,
  };
}
