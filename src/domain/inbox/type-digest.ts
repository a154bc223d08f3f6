/**
 * Detects an id that identifies an object instead of an event, because it comes again with another event type. The
 * stored event keeps the type's digest, and the record keeps it as its fingerprint, which outlives the result.
 */
import { sha256 } from "../../base/sha256.ts";

const PREFIX = "type:";

/** The result is stored, so it must never change. */
export function typeDigest(type: string): string {
  return PREFIX + sha256(type).toString("base64url", 0, 9);
}

/** The digest of an event without a type, as before the path's `type` was set. */
export const MISSING_TYPE = typeDigest("");

/** Undefined unless `digest` is a {@link typeDigest}. */
export function typeFingerprint(digest: string): { readonly algorithm: string; readonly digest: Buffer } | undefined {
  if (!digest.startsWith(PREFIX)) return undefined;
  return { algorithm: "type", digest: Buffer.from(digest.slice(PREFIX.length), "base64url") };
}
