import { CONTENT_TYPE_BYTES_MAX, METADATA_BYTES_MAX, REFERENCE_BYTES_MAX } from "../base/limits.ts";
import { sha256 } from "../base/sha256.ts";
import { isLonger } from "../base/text.ts";

/** The fields of a result, besides its body, that are left out if they are too long. */
export const OMITTABLE = ["metadata", "reference", "content_type"] as const;
export type Omittable = (typeof OMITTABLE)[number];

/** The result of a finished record, as it is stored. */
export interface StoredResult {
  /** Undefined if the body is not stored: too long, not sent by the caller, or past its retention. */
  readonly body: Uint8Array | undefined;
  readonly contentType: string;
  /** Sorted by name, so that equal results have equal bytes. */
  readonly metadata: ReadonlyArray<readonly [name: string, value: string]>;
  /** Where the caller keeps a large body. */
  readonly reference: string;
  /** Size of the body in bytes, whether it is stored or not. */
  readonly bodySize: number;
  /** SHA-256 of the body; undefined if the body is empty or stored inside its record, as it can then be computed. */
  readonly bodySha256: Uint8Array | undefined;
  /** Fields that were too long and are therefore empty, in the order of {@link OMITTABLE}. */
  readonly omitted: readonly Omittable[];
}

/** Longest body that may be stored inside its record, in bytes. `store-finished.lua` has the same limit. */
export const SMALL_BODY_BYTES_MAX = 1024;

export interface ResultInput {
  readonly body: Uint8Array;
  readonly contentType: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly reference: string;
  /** Size and digest of a body that the caller did not send; `body` is then empty. */
  readonly unsent?: UnsentBody | undefined;
}

interface UnsentBody {
  readonly size: number;
  readonly sha256: Uint8Array;
}

/** Upper limit for the recorded size of a body that the caller did not send, bytes. */
const BODY_SIZE_MAX = 2 ** 32 - 1;
/** Stored as the digest of a body that the caller neither sent nor hashed. */
const UNKNOWN_DIGEST = new Uint8Array(32);

/** Describes a body that the caller did not send. A digest of the wrong length is replaced by `UNKNOWN_DIGEST`. */
export function unsentBody(size: number, digest: Uint8Array): UnsentBody {
  const isDigest = digest.length === UNKNOWN_DIGEST.length;
  return { size: Math.min(size, BODY_SIZE_MAX), sha256: isDigest ? digest : UNKNOWN_DIGEST };
}

/**
 * Prepares a result for storing. The effect has run, so nothing is rejected: a field that is too long is left out and
 * listed in `omitted`. If the body was not sent, or has more than `inlineMax` bytes, only its size and digest are
 * stored. The digest outlives the body, so that a retried Complete can still be compared with it.
 */
export function toStoredResult(input: ResultInput, inlineMax: number): StoredResult {
  const { body, unsent } = input;
  const kept = unsent === undefined && body.length <= inlineMax;
  const digested = !kept || body.length > 0;
  const metadata = Object.entries(input.metadata);
  const omitted = oversizedFields(input, metadata);
  return {
    body: kept ? body : undefined,
    contentType: omitted.includes("content_type") ? "" : input.contentType,
    metadata: omitted.includes("metadata") ? [] : metadata.length > 1 ? metadata.sort(byName) : metadata,
    reference: omitted.includes("reference") ? "" : input.reference,
    bodySize: unsent?.size ?? body.length,
    bodySha256: digested ? (unsent?.sha256 ?? sha256(body)) : undefined,
    omitted,
  };
}

/**
 * Marks a small body to be stored inside its record instead of separately, by removing its digest. Use it only if the
 * record is deleted, or compacted to a tombstone, at the time when the body expires.
 */
export function withSmallBodyInline(result: StoredResult): StoredResult {
  const isSmall = result.body !== undefined && result.bodySize <= SMALL_BODY_BYTES_MAX;
  return isSmall ? { ...result, bodySha256: undefined } : result;
}

type Metadata = StoredResult["metadata"];

function byName([a]: Metadata[number], [b]: Metadata[number]): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

const NOTHING_OMITTED: readonly Omittable[] = [];

function oversizedFields({ contentType, reference }: ResultInput, metadata: Metadata): readonly Omittable[] {
  const over = {
    metadata: metadataBytes(metadata) > METADATA_BYTES_MAX,
    reference: isLonger(reference, REFERENCE_BYTES_MAX),
    content_type: isLonger(contentType, CONTENT_TYPE_BYTES_MAX),
  };
  return over.metadata || over.reference || over.content_type
    ? OMITTABLE.filter((field) => over[field])
    : NOTHING_OMITTED;
}

/** Length of all names and values together, in bytes. */
export function metadataBytes(metadata: Metadata): number {
  let bytes = 0;
  for (const [name, value] of metadata) bytes += Buffer.byteLength(name) + Buffer.byteLength(value);
  return bytes;
}

/** The digest of the body as callers see it; empty if the body is empty or its digest is unknown. */
export function reportedDigest(result: StoredResult): Uint8Array {
  const digest = result.bodySize === 0 ? UNKNOWN_DIGEST : resultDigest(result);
  return Buffer.compare(digest, UNKNOWN_DIGEST) === 0 ? new Uint8Array() : digest;
}

/** SHA-256 of the body, stored or computed. */
export function resultDigest(result: StoredResult): Uint8Array {
  return result.bodySha256 ?? sha256(result.body ?? new Uint8Array());
}

/** True if a body that was stored separately is the one that belongs to this result. */
export function matchesBody({ bodySize, bodySha256 }: StoredResult, body: Uint8Array): boolean {
  return body.length === bodySize && bodySha256 !== undefined && Buffer.compare(sha256(body), bodySha256) === 0;
}

/** The same result without its body, which can then no longer be replayed. */
export function withoutBody(result: StoredResult): StoredResult {
  return result.body === undefined ? result : { ...result, body: undefined, bodySha256: resultDigest(result) };
}

export function sameResult(a: StoredResult | undefined, b: StoredResult | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.contentType === b.contentType &&
    a.reference === b.reference &&
    a.bodySize === b.bodySize &&
    a.metadata.length === b.metadata.length &&
    a.omitted.length === b.omitted.length &&
    a.omitted.every((field, i) => b.omitted[i] === field) &&
    a.metadata.every(([name, value], i) => b.metadata[i]?.[0] === name && b.metadata[i]?.[1] === value) &&
    Buffer.compare(resultDigest(a), resultDigest(b)) === 0
  );
}
