/**
 * Finds where a text stops being JSON, and why. JSON.parse does not always say it, and its message quotes text that may
 * be secret.
 */
import { printParseErrorCode, visit } from "jsonc-parser";
import { syntaxErrorOffset } from "./raw-json.ts";

type ErrorName = ReturnType<typeof printParseErrorCode>;

/** The library that explains a mistake takes up to 50 times a text's size in memory, so it gets no longer text. */
const EXPLAINED_BYTES_MAX = 256 * 1024;
const UNQUOTED = 'strings and field names need double quotes (")';
const BAD_ESCAPE = "escape \\ in a string as \\\\";
const REASONS: Partial<Readonly<Record<ErrorName, string>>> = {
  ValueExpected: "a value is missing",
  ColonExpected: "a colon is missing",
  CommaExpected: "a comma is missing",
  EndOfFileExpected: "unexpected data after the value",
  InvalidCommentToken: "JSON has no comments",
  InvalidNumberFormat: "invalid number",
  UnexpectedEndOfNumber: "invalid number",
  UnexpectedEndOfString: 'the string that starts here has no closing " on its line',
  InvalidUnicode: BAD_ESCAPE,
  InvalidEscapeCharacter: BAD_ESCAPE,
  InvalidCharacter: "escape a tab or control character in a string, as in \\t",
};
/** What the parser reports for a closing bracket that follows a comma. */
const AFTER_COMMA: Readonly<Record<string, ErrorName>> = { "}": "PropertyNameExpected", "]": "ValueExpected" };

class Mistake extends Error {}

/** Says where and why a text is not JSON, such as `line 1, column 16: a comma is missing`; undefined if it is JSON. */
export function jsonMistake(text: string): string | undefined {
  const bytes = Buffer.from(text);
  const offset = syntaxErrorOffset(bytes);
  if (offset === undefined) return undefined;
  const explained = bytes.length > EXPLAINED_BYTES_MAX ? undefined : firstMistake(text);
  if (explained !== undefined) return explained;
  const reason = offset === bytes.length ? "unexpected end of input" : "what starts here is invalid";
  return `${positionAfter(bytes.toString("utf8", 0, offset))}: ${reason}`;
}

function positionAfter(text: string): string {
  let line = 1;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) line++;
  return `line ${line}, column ${text.length - text.lastIndexOf("\n")}`;
}

/** Undefined if the text is nested too deeply. */
function firstMistake(text: string): string | undefined {
  try {
    visit(
      text,
      {
        // Stops at the first mistake. The parser would go on, and report one for every further token.
        onError(code, offset, _length, line, column) {
          const reason = explain(printParseErrorCode(code), text.charAt(offset));
          throw new Mistake(`line ${line + 1}, column ${column + 1}: ${reason}`);
        },
      },
      { disallowComments: true },
    );
  } catch (error) {
    if (error instanceof Mistake) return error.message;
    // The parser is recursive, and overflows the stack on thousands of nested brackets.
    if (!(error instanceof RangeError)) throw error;
  }
  return undefined;
}

function explain(error: ErrorName, character: string): string {
  if (character === "") return "unexpected end of input";
  if (character === "`") return "unexpected `: remove the Markdown formatting";
  if (character === "#") return "JSON has no comments";
  if (/[\s\p{DI}]/u.test(character)) return `\\u{${character.charCodeAt(0).toString(16)}} is not valid whitespace`;
  if (error === AFTER_COMMA[character]) return `trailing comma before ${character}`;
  return REASONS[error] ?? UNQUOTED;
}
