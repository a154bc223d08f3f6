/** Keeps callers' text from controlling a terminal. A pipe or a file gets the exact bytes. */
import { onOneLine } from "../base/text.ts";

interface Output {
  readonly isTTY?: boolean;
}

const ESCAPE = "\u001b";
const LAYOUT = /(\r?\n|\t)/;
const LAYOUT_OR_COLOR = new RegExp(`(\\r?\\n|\\t|${ESCAPE}\\[[\\d;]*m)`);

/** A stored body for `output`. On a terminal, only line breaks and tabs keep their effect. */
export function bodyFor(output: Output, body: Uint8Array): Uint8Array {
  return output.isTTY ? Buffer.from(spellOut(Buffer.from(body).toString(), LAYOUT)) : body;
}

/** A command's stored output for `output`. On a terminal, its colors keep their effect too, and end with it. */
export function commandOutputFor(output: Output, bytes: Uint8Array): Uint8Array {
  if (!output.isTTY) return bytes;
  const text = spellOut(Buffer.from(bytes).toString(), LAYOUT_OR_COLOR);
  return Buffer.from(text.includes(ESCAPE) ? `${text}${ESCAPE}[0m` : text);
}

/** Our own text for `output`. It is the safety net for a value that was not made `printable`. */
export function textFor(output: Output, text: string): string {
  return output.isTTY ? spellOut(text, LAYOUT_OR_COLOR) : text;
}

/** `kept` has one capturing group, so its matches are the odd parts. */
function spellOut(text: string, kept: RegExp): string {
  return text
    .split(kept)
    .map((part, index) => (index % 2 === 1 ? part : onOneLine(part)))
    .join("");
}
