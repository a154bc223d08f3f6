/** Reads and adds the slot of a packed record without decoding the rest, for moving records between stores. */
import type { Slot } from "../../base/units.ts";
import { ByteWriter } from "./byte-writer.ts";
import { NO_BLOCK, readExtensions, writeExtensions } from "./extensions.ts";
import { EXTENDED_VERSION, HEADER_BYTES } from "./record.ts";
import { ByteReader } from "./sections.ts";

/** Undefined if the record has no stream, or was last written in format 1. @throws if its extensions are unreadable. */
export function storedSlot(record: Buffer): Slot | undefined {
  return split(record).block.slot;
}

/** The same record with the slot of its stream. */
export function withSlot(record: Buffer, slot: Slot): Buffer {
  const { block, sections } = split(record);
  out.restart();
  out.byte(EXTENDED_VERSION);
  out.bytes(record.subarray(1, HEADER_BYTES));
  writeExtensions(out, { ...block, slot });
  out.bytes(sections);
  return out.finish();
}

const out = new ByteWriter();

function split(record: Buffer) {
  const parts = new ByteReader(record, HEADER_BYTES);
  const block = record[0] === EXTENDED_VERSION ? readExtensions(parts) : NO_BLOCK;
  return { block, sections: parts.rest() };
}
