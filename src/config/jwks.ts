/** The file `http.jwks`: public keys for verifying bearer tokens. */
import { createPublicKey, type JsonWebKeyInput, type KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";
import { credentialErrorReason, decodeText } from "../base/file-text.ts";
import { jsonMistake } from "../base/json-mistake.ts";

const RSA = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"];
/** By key type or curve. Symmetric algorithms are left out: a public key must never be used as a shared secret. */
const ALGORITHMS: Readonly<Record<string, readonly string[]>> = {
  rsa: RSA,
  prime256v1: ["ES256"],
  secp384r1: ["ES384"],
  secp521r1: ["ES512"],
  ed25519: ["EdDSA", "Ed25519"],
};
export const JWT_ALGORITHMS: readonly string[] = Object.values(ALGORITHMS).flat();

/** RFC 7518, section 3.3. */
const RSA_BITS_MIN = 2048;
const PEM_BLOCK = /-----BEGIN [A-Z ]+-----[^-]+-----END [A-Z ]+-----/g;
const FORMATS = "PEM, or valid JSON with a JWK set, a single JWK or a map of key ids to PEM certificates";

export interface VerificationKey {
  readonly id: unknown;
  readonly key: KeyObject;
  readonly algorithms: readonly string[];
}

interface KeyFile {
  /** Undefined if the file is unreadable or corrupt. A valid set without keys revokes all keys. */
  readonly keys: readonly VerificationKey[] | undefined;
  /** Why the file provides no key, or which key must be removed. */
  readonly error: string | undefined;
  readonly warnings: readonly string[];
  /** The file has a short RSA key for signing, so the sidecar does not start. `keys` leaves out every short key. */
  readonly hasShortKey?: true;
}

type KeyEntry = readonly [id: unknown, material: unknown];

/** Never throws. Messages do not quote the file, which may hold a private key by mistake. */
export function readKeyFile(path: string): KeyFile {
  const entries = readEntries(path);
  if (typeof entries === "string") return { keys: undefined, error: entries, warnings: [] };
  const imported = entries.map(importKey);
  const keys = imported.filter((key) => key !== undefined).filter((key) => !isShortRsa(key));
  const label = (index: number) => `key ${index + 1} in ${path}`;
  const warnings = imported.flatMap((key, index) =>
    key === undefined ? [`${label(index)} is skipped: it is not a valid RSA, P-256, P-384, P-521 or Ed25519 key`] : [],
  );
  const short = imported.flatMap((key, index) =>
    key && isShortRsa(key) && isForSigning(entries[index]) ? nameOf(key, index) : [],
  );
  if (short.length > 0) {
    const fix = `sign tokens with a key of at least ${RSA_BITS_MIN} bits, and remove key ${short.join(" and ")}`;
    const error = `${path} has an insecure RSA key, with which the sidecar does not start: ${fix}`;
    return { keys, error, warnings, hasShortKey: true };
  }
  const error = keys.length === 0 ? `${path} has no usable public key: it must be ${FORMATS}` : undefined;
  return { keys, error, warnings };
}

function isShortRsa({ key }: VerificationKey): boolean {
  return (key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN) < RSA_BITS_MIN;
}

/** A provider's key set can also have keys for encryption. */
function isForSigning([, material]: KeyEntry = [undefined, undefined]): boolean {
  const { use = "sig", alg = "RS256", key_ops: operations } = Object(material);
  return use === "sig" && RSA.includes(alg) && (!Array.isArray(operations) || operations.includes("verify"));
}

/** A key's position in the file, and its id, which is public. */
function nameOf({ id }: VerificationKey, index: number): string {
  return typeof id === "string" ? `${index + 1} (${JSON.stringify(id)})` : `${index + 1}`;
}

function readEntries(path: string): readonly KeyEntry[] | string {
  if (/^https?:\/\//i.test(path)) return "must be a file, not a URL: download the keys and set the file's path";
  let text: string;
  try {
    text = decodeText(readFileSync(path));
  } catch (error) {
    return `cannot read ${path}: ${credentialErrorReason(error)}`;
  }
  return parseEntries(text) ?? `${path} is not a key file: ${whyUnreadable(text)}`;
}

function whyUnreadable(text: string): string {
  if (text.trim() === "") return "it is empty";
  const mistake = /^\s*[{[/`]/.test(text) ? jsonMistake(text) : undefined;
  return mistake === undefined ? `it must be ${FORMATS}` : `invalid JSON at ${mistake}`;
}

function parseEntries(text: string): readonly KeyEntry[] | undefined {
  if (!/^\s*[{[]/.test(text)) return text.match(PEM_BLOCK)?.map((pem) => [undefined, pem.replace(/[\r\n]\s*/g, "\n")]);
  try {
    const json = JSON.parse(text);
    const jwks: unknown = Array.isArray(json) ? json : "kty" in json ? [json] : json.keys;
    if (Array.isArray(jwks)) return jwks.map((jwk) => [jwk?.kid, jwk]);
    const certificates = Object.entries(json).filter(([, value]) => String(value).includes("-----BEGIN "));
    return certificates.length > 0 ? certificates : undefined;
  } catch {
    return undefined;
  }
}

function importKey([id, material]: KeyEntry): VerificationKey | undefined {
  try {
    // createPublicKey validates the JWK.
    const jwk = material as JsonWebKeyInput["key"];
    const key = createPublicKey(typeof material === "string" ? material : { key: jwk, format: "jwk" });
    const { namedCurve } = key.asymmetricKeyDetails ?? {};
    const algorithms = ALGORITHMS[namedCurve ?? key.asymmetricKeyType ?? ""];
    return algorithms && { id, key, algorithms };
  } catch {
    return undefined;
  }
}
