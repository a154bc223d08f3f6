/** Finds one field in the bytes of a urlencoded form, in one pass and without building the other fields. */
import { isAscii } from "node:buffer";
import type { IncomingHttpHeaders } from "node:http";

const SPACE = 0x20;
const PERCENT = 0x25;
const AMPERSAND = 0x26;
const PLUS = 0x2b;
const EQUALS = 0x3d;
const QUESTION_MARK = 0x3f;
/** -1 for a byte that is not a hexadecimal digit. */
const HEX_DIGITS = Int8Array.from({ length: 256 }, (_, byte) =>
  "0123456789abcdef".indexOf(String.fromCharCode(byte).toLowerCase()),
);
/** `URLSearchParams` takes many times a value's size in memory, so it gets no longer value, bytes. */
const LIBRARY_BYTES_MAX = 1024 * 1024;

interface FormField {
  /** The first value, decoded. */
  readonly value: Buffer;
  /** True if the form repeats the field with another value. */
  readonly isAmbiguous: boolean;
}

export function isUrlencoded(headers: IncomingHttpHeaders): boolean {
  return /^application\/x-www-form-urlencoded\s*(;|$)/i.test(headers["content-type"] ?? "");
}

/** Undefined if the form has no field of that name. */
export function formField(form: Buffer, name: string): FormField | undefined {
  const wanted = Buffer.from(name);
  let first: { readonly encoded: Buffer; readonly decoded: Buffer } | undefined;
  let isAmbiguous = false;
  for (let start = form[0] === QUESTION_MARK ? 1 : 0, end = start; start < form.length; start = ++end) {
    while (end < form.length && form[end] !== EQUALS && form[end] !== AMPERSAND) end++;
    const nameEnd = end;
    while (end < form.length && form[end] !== AMPERSAND) end++;
    if (end === start || !decodesTo(form, start, nameEnd, wanted)) continue;
    const valueStart = Math.min(nameEnd + 1, end);
    if (first === undefined) {
      const encoded = form.subarray(valueStart, end);
      first = { encoded, decoded: decode(encoded) };
    } else isAmbiguous ||= !decodesTo(form, valueStart, end, first.decoded);
  }
  if (first === undefined) return undefined;
  const { encoded, decoded } = first;
  if (encoded.length > LIBRARY_BYTES_MAX || isAscii(encoded)) return { value: decoded, isAmbiguous };
  // Beside a malformed escape, Node decodes unescaped characters in a way of its own, and stored keys depend on that.
  return { value: Buffer.from(new URLSearchParams(`v=${encoded}`).get("v") ?? ""), isAmbiguous };
}

function decode(encoded: Buffer): Buffer {
  let length = 0;
  for (let at = 0; at < encoded.length; at += widthAt(encoded, at)) length++;
  const decoded = Buffer.allocUnsafe(length);
  for (let at = 0, n = 0; n < length; at += widthAt(encoded, at)) decoded[n++] = byteAt(encoded, at);
  return decoded;
}

function decodesTo(form: Buffer, start: number, end: number, wanted: Buffer): boolean {
  let n = 0;
  for (let at = start; at < end; at += widthAt(form, at)) {
    if (n === wanted.length || byteAt(form, at) !== wanted[n++]) return false;
  }
  return n === wanted.length;
}

function widthAt(form: Buffer, at: number): number {
  return escapeAt(form, at) < 0 ? 1 : 3;
}

function byteAt(form: Buffer, at: number): number {
  const escaped = escapeAt(form, at);
  if (escaped >= 0) return escaped;
  return form[at] === PLUS ? SPACE : (form[at] ?? 0);
}

/** The byte that an escape such as `%2F` encodes. Negative if no valid escape starts at that offset. */
function escapeAt(form: Buffer, at: number): number {
  if (form[at] !== PERCENT) return -1;
  return ((HEX_DIGITS[form[at + 1] ?? 0] ?? -1) << 4) | (HEX_DIGITS[form[at + 2] ?? 0] ?? -1);
}
