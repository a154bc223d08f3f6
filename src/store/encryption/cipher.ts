/** Encrypts and decrypts single values, in the form of `format/encrypted.ts`. */
import { createCipheriv, createDecipheriv, createHmac, randomFillSync } from "node:crypto";
import { invariant } from "../../base/assert.ts";
import { OncewardError } from "../../base/errors.ts";
import type { EncryptionKeys } from "../../config/encryption/key-file.ts";
import { ByteWriter } from "../format/byte-writer.ts";
import { VALUE_OFFSETS as AT, MARK } from "../format/encrypted.ts";

const ALGORITHM = "aes-256-gcm";
/** A key arrives only with a restart, so quick retries are of no use, ms. */
const KEY_MISSING_RETRY_MS = 5000;

/**
 * The kind of a value and the address that it belongs to. A value can be decrypted only with the context that encrypted
 * it. The context has no slot, token or target, because copies and retries change them.
 */
export type Context = readonly [
  kind: "result" | "checkpoint" | "event request" | "event body" | "event digest",
  ...address: string[],
];

/** An encrypted value in two parts, for a field that must keep its length. */
export interface SplitValue {
  readonly header: Buffer;
  readonly ciphertext: Buffer;
}

export function encryptSplit({ byId, currentId }: EncryptionKeys, context: Context, plain: Uint8Array): SplitValue {
  const key = byId.get(currentId);
  invariant(key !== undefined, "only a sidecar with a key id encrypts");
  const header = Buffer.allocUnsafe(AT.ciphertext);
  header.set(MARK);
  header.write(currentId, AT.keyId, "hex");
  const cipher = createCipheriv(ALGORITHM, deriveKey(key, context), randomFillSync(header.subarray(AT.nonce, AT.tag)));
  const ciphertext = cipher.update(plain);
  cipher.final();
  header.set(cipher.getAuthTag(), AT.tag);
  return { header, ciphertext };
}

/** @throws {OncewardError} KEY_MISSING, or STORE_DAMAGED if the value was changed or has another context. */
export function decryptSplit(keys: EncryptionKeys, context: Context, { header, ciphertext }: SplitValue): Buffer {
  if (header.length !== AT.ciphertext) throw damaged(context);
  const key = keys.byId.get(keyIdIn(header));
  if (key === undefined) throw keyMissing(keys, header);
  const decipher = createDecipheriv(ALGORITHM, deriveKey(key, context), header.subarray(AT.nonce, AT.tag));
  const plain = decipher.setAuthTag(header.subarray(AT.tag)).update(ciphertext);
  try {
    decipher.final();
  } catch {
    throw damaged(context);
  }
  return plain;
}

export function encrypt(keys: EncryptionKeys, context: Context, plain: Uint8Array): Buffer {
  const { header, ciphertext } = encryptSplit(keys, context, plain);
  return Buffer.concat([header, ciphertext]);
}

/** @param value the bytes, or their base64 */
export function decrypt(keys: EncryptionKeys, context: Context, value: Uint8Array | string): Buffer {
  const bytes = bytesOf(value);
  const parts = { header: bytes.subarray(0, AT.ciphertext), ciphertext: bytes.subarray(AT.ciphertext) };
  return decryptSplit(keys, context, parts);
}

/** Whether the key file says that this value's key is gone for good. */
export function isKeyLost({ lost }: EncryptionKeys, value: Uint8Array | string): boolean {
  return lost.size > 0 && lost.has(keyIdIn(bytesOf(value)));
}

function bytesOf(value: Uint8Array | string): Buffer {
  if (typeof value === "string") return Buffer.from(value, "base64");
  return Buffer.from(value.buffer, value.byteOffset, value.length);
}

function keyIdIn(value: Buffer): string {
  return value.toString("hex", AT.keyId, AT.nonce);
}

const info = new ByteWriter();
/** A result's two values share a context, and deriving its key takes a quarter of the time of each. */
let last: { readonly key: Buffer; readonly context: Context; readonly derived: Buffer } | undefined;

/** One block of HKDF-Expand (RFC 5869). With a key for each address, none nears GCM's limit of 2^32 values. */
function deriveKey(key: Buffer, context: Context): Buffer {
  if (last?.context === context && last.key === key) return last.derived;
  info.restart();
  for (const part of context) info.textWithLength(part, 2);
  info.byte(1);
  last = { key, context, derived: createHmac("sha256", key).update(info.buffer.subarray(0, info.end)).digest() };
  return last.derived;
}

function keyMissing(keys: EncryptionKeys, header: Buffer): OncewardError {
  const fix = isKeyLost(keys, header)
    ? "which is marked as lost: resolve the record, or discard the event and send it with a new id, " +
      "which also reaches the targets that already have it"
    : "which this sidecar lacks: add it to ONCEWARD_ENCRYPTION_KEYS and restart";
  const message = `the stored data is encrypted with key ${keyIdIn(header)}, ${fix}`;
  keys.onMissing?.(keyIdIn(header), message);
  return new OncewardError("KEY_MISSING", message, { retryAfterMs: KEY_MISSING_RETRY_MS });
}

function damaged([kind]: Context): OncewardError {
  return new OncewardError("STORE_DAMAGED", `the encrypted ${kind} is corrupt, or belongs to another address`);
}
