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

/** True if the stored fingerprint `kept` equals any of a Begin's fingerprints, or if either side has none. */
export function sameFingerprint(kept: Fingerprint | undefined, given: readonly Fingerprint[]): boolean {
  if (kept === undefined || given.length === 0) return true;
  const comparable = kept.algorithm === HASHED_ALGORITHM ? given.map(hashedFingerprint) : given;
  return comparable.some((one) => one.algorithm === kept.algorithm && Buffer.compare(one.digest, kept.digest) === 0);
}

/**
 * The algorithm name of a fingerprint made by {@link hashedFingerprint}, which tombstones store to save space. It
 * cannot collide with a caller's algorithm, whose name must not be empty.
 */
export const HASHED_ALGORITHM = "";
const HASH_BYTES = 16;

/** Algorithms that nearly every fingerprint uses. Each is stored as one byte: {@link FREQUENT} plus its index here. */
export const FREQUENT_ALGORITHMS = ["sha256", "jcs-sha256"];
export const FREQUENT = 0x80;

/**
 * Shortens a fingerprint to 16 bytes by hashing its stored form with SHA-1, the only hash function in Redis scripts.
 * Truncating the digest instead would be unsafe, because digests that callers supply may share a prefix.
 */
export function hashedFingerprint({ algorithm, digest }: Fingerprint): Fingerprint {
  const frequent = FREQUENT_ALGORITHMS.indexOf(algorithm);
  const name = Buffer.from(frequent < 0 ? algorithm : "");
  const stored = Buffer.concat([Buffer.of(frequent < 0 ? name.length : FREQUENT + frequent), name, digest]);
  return { algorithm: HASHED_ALGORITHM, digest: hash("sha1", stored, "buffer").subarray(0, HASH_BYTES) };
}

const OF_PAYLOAD = { plain: "sha256", keyed: "hmac-sha256" };
const OF_JSON = { plain: "jcs-sha256", keyed: "jcs-hmac-sha256" };
const ALGORITHMS = { payload: [OF_PAYLOAD, OF_JSON], json: [OF_JSON, OF_PAYLOAD] };

/**
 * All fingerprints that a payload may be stored under. The first one, made with the newest secret, is the one to store.
 * Those made with older secrets follow, and then the plain digest, so that records that were written before any secret
 * was configured still match. The same digests follow under the other kind's algorithms, because a stub sends as `json`
 * what a client library sends as a canonical `payload`.
 */
export function fingerprintsOf(input: FingerprintInput, secrets: readonly FingerprintSecret[]): Fingerprint[] {
  if (input.kind === "digest") return [{ algorithm: input.algorithm, digest: input.digest }];
  const bytes = input.kind === "json" ? input.canonical : input.payload;
  const keyed = secrets.map(({ id, secret }) => ({ id, digest: createHmac("sha256", secret).update(bytes).digest() }));
  const plain = sha256(bytes);
  const all: Fingerprint[] = [];
  for (const names of ALGORITHMS[input.kind]) {
    for (const { id, digest } of keyed) all.push({ algorithm: `${names.keyed}:${id}`, digest });
    all.push({ algorithm: names.plain, digest: plain });
  }
  return all;
}

/**
 * A webhook sender may deliver one event to several subscriptions (endpoints or apps). This fingerprint records which
 * of them received it first. It is stored, so its format must not change.
 */
export function subscriptionFingerprint(name: string): Fingerprint & { readonly digest: Buffer } {
  return { algorithm: "subscription", digest: sha256(name) };
}
