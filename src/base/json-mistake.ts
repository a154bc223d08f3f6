/**
 * Finds where a text stops being JSON, and why. JSON.parse does not always say it, and its message quotes text that may
 * be secret.
 */

/** What may come next: a value, the name of a member, its colon, or what follows a value. */
type Expected = "value" | "name" | "colon" | "after";

const SPACE = /[ \t\n\r]*/y;
const PLAIN_VALUE = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;
/** Matches everything but quotes, backslashes and characters that have to be escaped. */
const TEXT_PART = /[ -!#-[\]-\u{10ffff}]*/uy;

/** Says where and why a text is not JSON, such as `line 1, column 16: a comma is missing`; undefined if it is JSON. */
export function jsonMistake(text: string): string | undefined {
  const found = firstMistake(text);
  if (found === undefined) return undefined;
  const before = text.slice(0, found.at).split(/\r\n|\n|\r/);
  return `line ${before.length}, column ${(before.at(-1)?.length ?? 0) + 1}: ${found.reason}`;
}

interface JsonMistake {
  readonly at: number;
  readonly reason: string;
}

function firstMistake(text: string): JsonMistake | undefined {
  /** The closing bracket of each open object and list, innermost last. */
  const open: ("}" | "]")[] = [];
  let expected: Expected = "value";
  let mayClose = false;
  let at = endOf(SPACE, text, 0);
  while (at < text.length || open.length > 0 || expected !== "after") {
    const character = text[at] ?? "";
    const closing = open.at(-1);
    const mistake = { at, reason: explainCharacter(character, expected, closing) };
    let end = at + 1;
    if (character === closing && (expected === "after" || mayClose)) {
      open.pop();
      expected = "after";
    } else if (expected === "after") {
      if (character !== "," || closing === undefined) return mistake;
      expected = closing === "}" ? "name" : "value";
    } else if (expected === "colon") {
      if (character !== ":") return mistake;
      expected = "value";
    } else if (character === '"') {
      const found = endOfString(text, at);
      if (typeof found !== "number") return found;
      end = found;
      expected = expected === "name" ? "colon" : "after";
    } else if (expected === "value" && (character === "{" || character === "[")) {
      open.push(character === "{" ? "}" : "]");
      expected = character === "{" ? "name" : "value";
    } else {
      end = expected === "value" ? endOf(PLAIN_VALUE, text, at) : at;
      if (end === at) return mistake;
      expected = "after";
    }
    mayClose = character === "{" || character === "[";
    at = endOf(SPACE, text, end);
  }
  return undefined;
}

/** Finds the end of the string that begins at `start`, or the mistake in it. */
function endOfString(text: string, start: number): number | JsonMistake {
  let at = endOf(TEXT_PART, text, start + 1);
  while (text[at] === "\\") {
    const end = endOf(ESCAPE, text, at);
    if (end === at) return { at, reason: "escape \\ in a string as \\\\" };
    at = endOf(TEXT_PART, text, end);
  }
  if (text[at] === '"') return at + 1;
  if (at === text.length) return { at: start, reason: 'the string that starts here has no closing "' };
  return { at, reason: "escape a line break or tab in a string as \\n or \\t" };
}

function endOf(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

function explainCharacter(character: string, expected: Expected, closing: "}" | "]" | undefined): string {
  if (character === "") return "unexpected end of input";
  if (/['‘’“”„]/.test(character)) return 'strings need double quotes (")';
  if (character === "`") return "unexpected `: remove the Markdown formatting";
  if (character === "/" || character === "#") return "JSON has no comments";
  if (/[^\S \t\n\r]|\p{DI}/u.test(character))
    return `\\u{${character.charCodeAt(0).toString(16)}} is not valid whitespace`;
  if (expected === "colon") return "a colon is missing";
  if (expected === "after")
    return closing === undefined ? "unexpected data after the value" : `a comma or ${closing} is missing`;
  if (character === closing) return `trailing comma before ${closing}`;
  if (expected === "name") return 'field names need double quotes (")';
  return 'invalid value; strings need double quotes (")';
}
