import { invariant } from "../../../base/assert.ts";
import { type Slot, slot } from "../../../base/units.ts";
import { ID_LENGTH } from "../../../domain/address.ts";
import { RespWriter } from "../../redis-client/resp-writer.ts";
import { recordKey } from "./keys.ts";

const DIGITS_AT = "{ow".length;
const ZERO = 0x30;

/** The key of some record as it is sent. */
const pattern = new RespWriter();
const keyAt = pattern.text(recordKey({ slot: slot(0), id: "#".repeat(ID_LENGTH) }));
const idAt = keyAt + recordKey({ slot: slot(0), id: "" }).length;
const PATTERN = pattern.finish();

/** Writes the key of a record: copies {@link PATTERN}, and fills in slot and id without making a string. */
export function writeRecordKey(out: RespWriter, at: Slot, digest: string): void {
  invariant(digest.length >= ID_LENGTH, "there is a whole id in a digest");
  const from = out.claim(PATTERN.length);
  const { room } = out;
  room.set(PATTERN, from);
  const digits = from + keyAt + DIGITS_AT;
  room[digits] = ZERO + Math.trunc(at / 1000);
  room[digits + 1] = ZERO + (Math.trunc(at / 100) % 10);
  room[digits + 2] = ZERO + (Math.trunc(at / 10) % 10);
  room[digits + 3] = ZERO + (at % 10);
  room.write(digest, from + idAt, ID_LENGTH, "latin1");
}
