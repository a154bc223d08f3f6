import { createHmac, hash } from "node:crypto";
import { sha256 } from "../base/sha256.ts";

/** Identifies a payload without storing it. Two fingerprints are comparable only under the same algorithm. */
export interface Fingerprint {
  /** How the digest was made, and under which secret. Fingerprints with different algorithms are never equal. */
  readonly algorithm: string;
  readonly digest: Uint8Array;
}

/** A secret that turns digests into HMACs, so that a low-entropy payload cannot be guessed from its stored digest. */
export interface FingerprintSecret {
  readonly id: string;
  readonly secret: Uint8Array;
}

/** What a caller sends to be fingerprinted. `canonical` is already in canonical form, see `canonicalJson`. */
export type FingerprintInput =
  | { readonly kind: "digest"; readonly algorithm: string; readonly digest: Uint8Array }
  | { readonly kind: "payload"; readonly payload: Uint8Array }
  | { readonly kind: "json"; readonly canonical: string };

/** True if a record created with `kept` matches a Begin with any of `given`. If either side is absent, they match. */
export function sameFingerprint(kept: Fingerprint | undefined, given: readonly Fingerprint[]): boolean {
  if (kept === undefined || given.length === 0) return true;
  const comparable = kept.algorithm === HASHED_ALGORITHM ? given.map(hashedFingerprint) : given;
  return comparable.some((one) => one.algorithm === kept.algorithm && Buffer.compare(one.digest, kept.digest) === 0);
}

/** Marks the hash of a fingerprint, which is all that a compact tombstone keeps. Callers cannot use an empty name. */
export const HASHED_ALGORITHM = "";
const HASH_BYTES = 16;

/** Algorithms that nearly every fingerprint uses. They are stored as one byte: {@link FREQUENT} plus their position. */
export const FREQUENT_ALGORITHMS = ["sha256", "jcs-sha256"];
export const FREQUENT = 0x80;

/**
 * Hashes a fingerprint's stored bytes with SHA-1, the only hash function in Redis scripts. Truncating the digest
 * instead would be unsafe, because digests that callers supply may share a prefix.
 */
export function hashedFingerprint({ algorithm, digest }: Fingerprint): Fingerprint {
  const frequent = FREQUENT_ALGORITHMS.indexOf(algorithm);
  const name = Buffer.from(frequent < 0 ? algorithm : "");
  const stored = Buffer.concat([Buffer.of(frequent < 0 ? name.length : FREQUENT + frequent), name, digest]);
  return { algorithm: HASHED_ALGORITHM, digest: hash("sha1", stored, "buffer").subarray(0, HASH_BYTES) };
}

/**
 * All fingerprints that a payload may be stored under. The first one, made with the newest secret, is the one to store.
 * The older secrets follow, and last the plain digest, so that records from before the first secret still match.
 */
export function fingerprintsOf(input: FingerprintInput, secrets: readonly FingerprintSecret[]): Fingerprint[] {
  if (input.kind === "digest") return [{ algorithm: input.algorithm, digest: input.digest }];
  const plain = input.kind === "json" ? "jcs-sha256" : "sha256";
  const keyed = input.kind === "json" ? "jcs-hmac-sha256" : "hmac-sha256";
  const bytes = input.kind === "json" ? input.canonical : input.payload;
  return [
    ...secrets.map(({ id, secret }) => ({
      algorithm: `${keyed}:${id}`,
      digest: createHmac("sha256", secret).update(bytes).digest(),
    })),
    { algorithm: plain, digest: sha256(bytes) },
  ];
}

/** Marks a webhook's record with the subscription that received the event first. The result is stored. */
export function subscriptionFingerprint(name: string): Fingerprint & { readonly digest: Buffer } {
  return { algorithm: "subscription", digest: sha256(name) };
}
