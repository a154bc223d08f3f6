/** An event as the inbox stores it: a small head, and a payload in chunks. */
import type { OncewardError } from "../../base/errors.ts";
import type { EpochMs } from "../../base/units.ts";
import type { Position } from "./entry.ts";

/**
 * Body bytes per chunk. Larger writes would delay other calls to the store, and Redis would allocate 320 KiB for a
 * chunk of exactly 256 KiB.
 */
export const CHUNK_BYTES = 255 * 1024;
/** Added to each event's size in the byte limits, for its head and index entries. */
export const EVENT_OVERHEAD_BYTES = 1024;

/** Describes an event to the dispatcher and operators. It is stored as JSON, so optional fields can be added. */
export interface EventDetails {
  /** The event's key: `<id> <subscription>` if it has a subscription. */
  readonly key: string;
  readonly subscription?: string | undefined;
  /** Undefined if the event has none, or if it was not read when the event was accepted. */
  readonly type?: string | undefined;
  /** The stream's value as the sender gave it, without the source. */
  readonly stream?: string | undefined;
  /** Set if the stream's name is too long for an address. It is then this digest, and `stream` may be truncated. */
  readonly streamDigest?: string | undefined;
  /** The source's order when the event was accepted; undefined if it is unordered or ordered by arrival. */
  readonly order?: "next" | "newer" | undefined;
  /** The sender's id alone, if the event has a subscription. */
  readonly plainKey?: string | undefined;
  /** What differs in the address at which earlier builds recorded this event. */
  readonly oldAddress?: { readonly namespace: string; readonly stream: string } | undefined;
  /** Identifies the shared secret that verified the event. 0.1.0 stored it only for timestamped signatures. */
  readonly secretId?: string | undefined;
  /** The accept span, which delivery spans link to. */
  readonly traceparent?: string | undefined;
  /** Set if the event is encrypted. The head's own digest is then empty, unless it is that of a type. */
  readonly encryptedDigest?: string | undefined;
}

/** The HTTP request that carried an event, without its body. */
export interface EventRequest {
  readonly method: string;
  /** With its leading `?`; empty if there is none. */
  readonly query: string;
  /** Names and values in turn, like `rawHeaders`. */
  readonly headers: readonly string[];
}

/** An event to store. */
export interface NewEvent extends Omit<Position, "arrival"> {
  readonly details: EventDetails;
  /** A digest of the body or of the event type, up to 255 ASCII characters; empty if any reused id is a duplicate. */
  readonly digest: string;
  readonly request: EventRequest;
  readonly body: Buffer;
}

/** Everything about a stored event except its payload. */
export interface EventHead {
  readonly position: Position;
  /** By the store's clock. */
  readonly acceptedAt: EpochMs;
  readonly details: EventDetails;
  readonly digest: string;
  /** The number of entries in all queues, dead ones included. 0 means that the event is only kept for replay. */
  readonly openEntries: number;
  readonly bodyBytes: number;
  /** The size of all chunks: the encoded request and the body. */
  readonly payloadBytes: number;
  /** The CRC-32 of all chunks. */
  readonly checksum: number;
  /** Identifies the chunks. */
  readonly uploadId: string;
  /** Why this sidecar cannot decrypt the event. It is never stored. */
  readonly unreadable?: OncewardError | undefined;
}

/** An erased event keeps its head, so that a redelivery is a duplicate and its body is not stored again. */
export function erasedHead(head: EventHead): EventHead {
  return { ...head, bodyBytes: 0, payloadBytes: 0, checksum: 0 };
}

/** Every other payload contains at least the request. Builds that do not know this report a missing chunk. */
export function isErased({ payloadBytes }: EventHead): boolean {
  return payloadBytes === 0;
}

/** The first chunk starts with the request, so even an empty body has one. */
export function chunkCount(bodyBytes: number): number {
  return Math.max(1, Math.ceil(bodyBytes / CHUNK_BYTES));
}

/** What an event counts towards the byte limits. */
export function countedBytes({ payloadBytes }: Pick<EventHead, "payloadBytes">): number {
  return payloadBytes + EVENT_OVERHEAD_BYTES;
}
