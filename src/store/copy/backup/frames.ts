/**
 * The frames of a backup file. It starts with {@link SIGNATURE} and one byte for its version. Each frame then has the
 * length of its payload (4 bytes, big-endian), a CRC-32 (4), its type (1) and its payload. The CRC covers type and
 * payload and continues that of the frame before, so a missing, repeated or moved frame is noticed too.
 */
import type { FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";

/** As in PNG, the first byte and the line ends show whether the file was transferred as text. */
export const SIGNATURE: Buffer = Buffer.from("\x89onceward backup\r\n\x1a\n", "latin1");
export const BACKUP_VERSION = 1;
export const FRAME = { start: 1, items: 2, end: 3 } as const;
/** A frame has about 1 MiB of items, and at most one record with its body beyond that. */
export const PAYLOAD_BYTES_MAX = 8 * 1024 * 1024;
const HEADER_BYTES = 9;
const TYPE_AT = 8;

/** The place between two frames. */
export interface FramePosition {
  readonly offset: number;
  readonly checksum: number;
}

export const FIRST_FRAME: FramePosition = { offset: SIGNATURE.length + 1, checksum: 0 };

export interface Frame {
  readonly type: number;
  readonly payload: Buffer;
  readonly next: FramePosition;
}

/** The message completes the sentence "The backup ...". */
export class BadBackup extends Error {}

export function frameHeader(type: number, payload: Buffer, before: number): { header: Buffer; checksum: number } {
  const header = Buffer.alloc(HEADER_BYTES);
  header[TYPE_AT] = type;
  const checksum = crc32(payload, crc32(header.subarray(TYPE_AT), before));
  header.writeUInt32BE(payload.length, 0);
  header.writeUInt32BE(checksum, 4);
  return { header, checksum };
}

/** @param size of the file @throws {BadBackup} */
export async function readFrame(file: FileHandle, size: number, { offset, checksum }: FramePosition): Promise<Frame> {
  const truncated = () => new BadBackup(`is truncated: it ends after ${size} bytes, before its final count`);
  if (offset + HEADER_BYTES > size) throw truncated();
  const header = await readBytes(file, offset, HEADER_BYTES);
  if (header.length < HEADER_BYTES) throw truncated();
  const length = header.readUInt32BE(0);
  const type = header.readUInt8(TYPE_AT);
  if (length > PAYLOAD_BYTES_MAX) throw new BadBackup(`is corrupt: the frame at byte ${offset} has an invalid length`);
  const end = offset + HEADER_BYTES + length;
  if (end > size) throw truncated();
  const payload = await readBytes(file, offset + HEADER_BYTES, length);
  const expected = frameHeader(type, payload, checksum);
  if (!expected.header.equals(header))
    throw new BadBackup(`is corrupt: the frame at byte ${offset} fails its checksum`);
  return { type, payload, next: { offset: end, checksum: expected.checksum } };
}

/** What people mistake for a backup, by its first bytes in Latin-1. */
const OTHER_FILES: readonly (readonly [start: string, problem: string])[] = [
  ["\x1f\x8b", "is compressed with gzip: decompress it first"],
  ["\x28\xb5\x2f\xfd", "is compressed with zstd: decompress it first"],
  ["\xfd7zXZ", "is compressed with xz: decompress it first"],
  ["BZh", "is compressed with bzip2: decompress it first"],
  ["PK\x03\x04", "is a ZIP archive: extract it first"],
  ["REDIS", "is a Redis snapshot: load it into a Redis, and copy from there"],
];

/** @throws {BadBackup} unless the file starts like a backup of this version. */
export async function checkSignature(file: FileHandle): Promise<void> {
  const start = await readBytes(file, 0, 64);
  const text = start.toString("latin1");
  if (start.length === 0) throw new BadBackup("is empty");
  if (start.length <= SIGNATURE.length && SIGNATURE.subarray(0, start.length).equals(start)) {
    throw new BadBackup(`is truncated: it ends after ${start.length} bytes`);
  }
  if (start.subarray(0, SIGNATURE.length).equals(SIGNATURE)) {
    const version = start.readUInt8(SIGNATURE.length);
    if (version === BACKUP_VERSION) return;
    throw new BadBackup(`has version ${version}, and this onceward reads version ${BACKUP_VERSION}: update onceward`);
  }
  const other = OTHER_FILES.find(([first]) => text.startsWith(first));
  if (other !== undefined) throw new BadBackup(other[1]);
  if (text.replaceAll("\0", "").includes("onceward backup")) {
    throw new BadBackup("was converted as text, which corrupts it: transfer the original again in binary mode");
  }
  throw new BadBackup('was not written by "onceward copy"');
}

/** Returns fewer bytes if the file ends earlier. */
async function readBytes(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(bytes, filled, length - filled, offset + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}
