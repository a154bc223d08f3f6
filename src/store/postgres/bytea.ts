/** The id of `bytea` in `pg_type`. */
export const BYTEA = 17;
const BACKSLASH = 0x5c;
const ZERO = 0x30;

/** With `bytea_output = escape`, the parser of `pg` blocks the process for seconds on a large event. */
export function parseBytea(text: string): Buffer {
  if (text.startsWith("\\x")) return Buffer.from(text.slice(2), "hex");
  const bytes = Buffer.from(text, "latin1");
  const digit = (at: number) => text.charCodeAt(at) - ZERO;
  let length = 0;
  for (let at = 0; at < text.length; at++) {
    let byte = text.charCodeAt(at);
    if (byte === BACKSLASH && text.charCodeAt(++at) !== BACKSLASH) {
      byte = 64 * digit(at) + 8 * digit(at + 1) + digit(at + 2);
      at += 2;
    }
    bytes[length++] = byte;
  }
  return Buffer.from(bytes.subarray(0, length));
}
