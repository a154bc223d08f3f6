/** Makes the body of a result or an event readable. */
import { hexByte } from "../../src/cli/console/proto-json.ts";

const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
/** Deeper levels are not indented further, so that the output stays proportional to the input. */
const DEPTH_MAX = 20;

/** Indents JSON without parsing its values, so that 64-bit numbers stay exact. Other text is returned unchanged. */
export function indentJson(text: string): string {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  const tokens = Array.from(text.matchAll(JSON_TOKEN), ([token]) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (token === "{" || token === "[" || token === ",") return token + newLine();
    if (token === "}" || token === "]") return newLine() + token;
    return token === ":" ? ": " : token;
  });
  return tokens.join("");
}

/** Offset, 16 bytes in hex, and the same bytes as ASCII. */
export function hexDump(bytes: Uint8Array): string {
  const lines = Array.from({ length: Math.ceil(bytes.length / 16) }, (_, line) => {
    const row = [...bytes.subarray(line * 16, line * 16 + 16)];
    const ascii = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    return `${(line * 16).toString(16).padStart(6, "0")}  ${row.map(hexByte).join(" ").padEnd(47)}  ${ascii}`;
  });
  return lines.join("\n");
}
