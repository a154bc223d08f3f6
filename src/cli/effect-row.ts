/** The row that a database keeps for an effect, in its own transaction: see docs/reference/effect-rows.md. */
import { createHash } from "node:crypto";
import { locationOf, type RecordAddress } from "../domain/address.ts";

/** The namespace of a request that names none. */
const DEFAULT_NAMESPACE = "default";

/** The row's id: the SHA-256, in hex, of the address's four parts, each after its length in bytes. */
export function effectIdOf(address: RecordAddress): string {
  const { digest } = locationOf({ ...address, namespace: address.namespace || DEFAULT_NAMESPACE });
  return Buffer.from(digest, "base64url").toString("hex");
}

/** Deletes the second row, which has a hash of the request. */
export function fingerprintDeletionOf(address: RecordAddress): string {
  const id = createHash("sha256")
    .update(`fingerprint:${effectIdOf(address)}`)
    .digest("hex");
  return `DELETE FROM onceward_effects WHERE id = '${id}';`;
}

/** What lets the effect run again there. */
export function deletionOf(address: RecordAddress): string {
  return `DELETE FROM onceward_effects WHERE id = '${effectIdOf(address)}';`;
}
