/**
 * Encrypts a record's result and checkpoint data into fields that every store and copy already handles.
 *
 * A result's body is compressed and encrypted, and the stored size and digest describe that ciphertext. Everything else
 * is one encrypted text in `contentType`: the flags of the omitted fields, then the packed result without its body.
 */
import { OncewardError } from "../../base/errors.ts";
import { sha256 } from "../../base/sha256.ts";
import type { EncryptionKeys } from "../../config/encryption/key-file.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { isFinished, type StoredRecord } from "../../domain/record.ts";
import { resultDigest, type StoredResult } from "../../domain/result.ts";
import { reducedResult, withoutContent } from "../../domain/tombstone.ts";
import { packBody } from "../format/body.ts";
import { isEncrypted, isEncryptedText } from "../format/encrypted.ts";
import { omittedFlags, omittedIn } from "../format/omitted-fields.ts";
import { EMPTY_SECTION, packResult, unpackResult } from "../format/sections.ts";
import { type Context, decrypt, encrypt, isKeyLost } from "./cipher.ts";

function contextOf(kind: Context[0], { namespace, operation, stream, key }: RecordAddress): Context {
  return [kind, namespace, operation, stream, key];
}

export function encryptResult(keys: EncryptionKeys, at: RecordAddress, result: StoredResult): StoredResult {
  const { bodySize, contentType, metadata, reference, omitted } = result;
  if (bodySize === 0 && contentType === "" && metadata.length === 0 && reference === "") return result;
  const packed = packResult(bodySize === 0 ? result : { ...result, bodySha256: resultDigest(result) });
  const context = contextOf("result", at);
  const description = encrypt(keys, context, Buffer.concat([Buffer.of(omittedFlags(result)), packed]));
  const stored = storedBody(keys, context, result);
  return {
    body: stored.body,
    bodySize: stored.bodySize,
    bodySha256: stored.bodySha256,
    contentType: description.toString("base64"),
    // Placeholders, so that an erased or compacted record still names the fields that it had.
    metadata: metadata.length > 0 ? [["", ""]] : [],
    reference: reference && "-",
    omitted: omitted.filter((field) => field !== "content_type"),
  };
}

type Body = Pick<StoredResult, "body" | "bodySize" | "bodySha256">;

function storedBody(keys: EncryptionKeys, context: Context, result: StoredResult): Body {
  if (result.bodySize === 0) return { body: EMPTY_SECTION, bodySize: 0, bodySha256: undefined };
  if (result.body === undefined) return reducedResult(true, []);
  const body = encrypt(keys, context, packBody(result.body));
  return { body, bodySize: body.length, bodySha256: sha256(body) };
}

export function encryptCheckpointData(keys: EncryptionKeys, at: RecordAddress, data: Uint8Array): Uint8Array {
  return data.length === 0 ? data : encrypt(keys, contextOf("checkpoint", at), data);
}

/**
 * Never returns ciphertext. Content that cannot be decrypted is removed, and `unreadable` then has the error. A result
 * whose key is lost for good only looks erased.
 */
export function decryptRecord<R extends StoredRecord>(keys: EncryptionKeys, record: R): R {
  const { address } = record;
  const result = isFinished(record) ? record.result : undefined;
  const checkpoint = "checkpoint" in record ? record.checkpoint : undefined;
  try {
    if (result !== undefined && isEncryptedText(result.contentType)) {
      const isLost = isKeyLost(keys, result.contentType);
      return { ...record, result: isLost ? withoutContent(result) : decryptResult(keys, address, result) };
    }
    if (checkpoint === undefined || !isEncrypted(checkpoint.data)) return record;
    const data = decrypt(keys, contextOf("checkpoint", address), checkpoint.data);
    return { ...record, checkpoint: { ...checkpoint, data } };
  } catch (unreadable) {
    if (!(unreadable instanceof OncewardError)) throw unreadable;
    if (result !== undefined) return { ...record, unreadable, result: withoutContent(result) };
    return { ...record, unreadable, checkpoint: { ...checkpoint, data: EMPTY_SECTION } };
  }
}

function decryptResult(keys: EncryptionKeys, at: RecordAddress, stored: StoredResult): StoredResult | undefined {
  const context = contextOf("result", at);
  const description = decrypt(keys, context, stored.contentType);
  const body = stored.body?.length ? decrypt(keys, context, stored.body) : undefined;
  const omitted = omittedIn(description.readUInt8(0));
  return unpackResult(description.subarray(1), { bodyIsSeparate: true, body, omitted });
}
