/**
 * The stored form of an inbox event's head, the same in both stores. Numbers are big-endian.
 * The Lua scripts get these offsets through lua-constants.ts.
 *
 * | offset | bytes | field |
 * |---|---|---|
 * | 0 | 1 | version |
 * | 1 | 4 | open entries |
 * | 5 | 4 | payload bytes |
 * | 9 | 6 | accept time, ms |
 * | 15 | 92 | position |
 * | 107 | 22 | upload id |
 * | 129 | 4 | body bytes |
 * | 133 | 4 | CRC-32 of the payload |
 * | 137 | 4 | CRC-32 of all following bytes |
 * | 141 | 1 | length of the digest |
 * | 142 | | the digest, then the details as JSON |
 */
import { crc32 } from "node:zlib";
import { epochMs } from "../../base/units.ts";
import { type Entry, entryOf, POSITION_LENGTH, positionOf } from "../../domain/inbox/entry.ts";
import type { EventHead } from "../../domain/inbox/event.ts";

const VERSION = 1;
export const HEAD_OFFSETS = {
  openEntries: 1,
  payloadBytes: 5,
  acceptedAt: 9,
  position: 15,
  uploadId: 107,
  bodyBytes: 129,
  checksum: 133,
  tailChecksum: 137,
  digestLength: 141,
  digest: 142,
} as const;
const AT = HEAD_OFFSETS;
const TIME_BYTES = 6;
const POSITION = /^[\w-]{32}[0-9a-f]{28}[\w-]{32}$/;

export const UPLOAD_ID_LENGTH = AT.bodyBytes - AT.uploadId;

export function packHead(head: EventHead): Buffer {
  const tail = head.digest + JSON.stringify(head.details);
  const bytes = Buffer.allocUnsafe(AT.digest + Buffer.byteLength(tail));
  bytes[0] = VERSION;
  bytes.writeUInt32BE(head.openEntries, AT.openEntries);
  bytes.writeUInt32BE(head.payloadBytes, AT.payloadBytes);
  bytes.writeUIntBE(head.acceptedAt, AT.acceptedAt, TIME_BYTES);
  bytes.write(entryOf(head.position) + head.uploadId, AT.position, "latin1");
  bytes.writeUInt32BE(head.bodyBytes, AT.bodyBytes);
  bytes.writeUInt32BE(head.checksum, AT.checksum);
  bytes.writeUInt8(head.digest.length, AT.digestLength);
  bytes.write(tail, AT.digest);
  bytes.writeUInt32BE(crc32(bytes.subarray(AT.digestLength)), AT.tailChecksum);
  return bytes;
}

/**
 * Undefined if the head is missing or corrupt.
 * @param entry if given, the head must have this entry's position. It has another one if it was lost and the event was
 * accepted again.
 */
export function unpackHead(bytes: Buffer | null | undefined, entry?: Entry): EventHead | undefined {
  if (!bytes || bytes.length <= AT.digest || bytes[0] !== VERSION) return undefined;
  if (crc32(bytes.subarray(AT.digestLength)) !== bytes.readUInt32BE(AT.tailChecksum)) return undefined;
  const position = bytes.toString("latin1", AT.position, AT.position + POSITION_LENGTH);
  if (entry === undefined ? !POSITION.test(position) : !entry.startsWith(position)) return undefined;
  const digestEnd = AT.digest + bytes.readUInt8(AT.digestLength);
  return {
    position: positionOf(position),
    acceptedAt: epochMs(bytes.readUIntBE(AT.acceptedAt, TIME_BYTES)),
    details: JSON.parse(bytes.toString("utf8", digestEnd)),
    digest: bytes.toString("latin1", AT.digest, digestEnd),
    openEntries: bytes.readUInt32BE(AT.openEntries),
    bodyBytes: bytes.readUInt32BE(AT.bodyBytes),
    payloadBytes: bytes.readUInt32BE(AT.payloadBytes),
    checksum: bytes.readUInt32BE(AT.checksum),
    uploadId: bytes.toString("latin1", AT.uploadId, AT.bodyBytes),
  };
}
