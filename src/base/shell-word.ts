import { withoutUnprintable } from "./text.ts";

/**
 * Quotes a text from outside as one shell argument that is also safe to print. Control and invisible characters need
 * `$'…'`, which bash, zsh and POSIX 2024 shells read.
 * @returns undefined if the text contains NUL, which no argument can
 */
export function shellWord(text: string): string | undefined {
  if (text.includes("\0")) return undefined;
  if (/^[\w./:@-]+$/.test(text)) return text;
  const octal = (byte: number) => `\\${byte.toString(8).padStart(3, "0")}`;
  // A backslash stays outside the quotes, because fish reads it as an escape inside them.
  const quoted = text.replace(/['\\]/g, "'\\$&'");
  const escaped = (character: string) => `'$'${Array.from(new TextEncoder().encode(character), octal).join("")}''`;
  return `'${withoutUnprintable(quoted, escaped)}'`;
}

/** A command of ours that an operator can paste into a shell. */
export function commandLine(...words: readonly string[]): string {
  return ["onceward", ...words.map((word) => shellWord(word) ?? "''")].join(" ");
}
