/**
 * Reads YAML, and explains mistakes in plain words. It is loaded only if there is a settings file.
 */
import { type ErrorCode, isScalar, parseDocument, visit } from "yaml";

const MISTAKES: Partial<Readonly<Record<ErrorCode, string>>> = {
  TAB_AS_INDENT: "is indented with a tab: use spaces",
  DUPLICATE_KEY: "has a duplicate key: remove one of the two",
  MULTIPLE_DOCS: "begins a second document: remove the line ---",
  BAD_ALIAS: "has a value that begins with *: put it in quotes",
  BAD_DQ_ESCAPE: "has an invalid \\ escape in double quotes: write \"…\" as '…'",
  BAD_SCALAR_START: "has a value that starts with a reserved YAML character: put it in quotes",
  BLOCK_AS_IMPLICIT_KEY: "has a second colon followed by a space: put the value in quotes",
  MULTILINE_IMPLICIT_KEY: "lacks a colon followed by a space, as in lease: 30s",
};
const OTHER_MISTAKE = "has inconsistent indentation, or lacks a quote, a bracket or a colon";

/**
 * A line with a Markdown fence, or with a no-break or similar space before its name or value. Chats and web pages leave
 * these, and YAML would read such a space as part of the name or value.
 */
const PASTED = /^```|^[ \t]*(?:- +)?(?:[\w-]+[ \t]*:[ \t]*|[\w-]+(?=\s+:))?[^\S \t]/;

/**
 * Reads the content of a settings file; undefined or null if it is empty.
 * @throws {Error} that names the wrong line but quotes nothing, because it may contain a password.
 */
export function parseYaml(text: string): unknown {
  // The library does not take a lone CR for a line end, so a first comment would hide the whole file.
  const lines = text.split(/\r\n?|\n/);
  const pasted = lines.findIndex((line) => PASTED.test(line));
  if (pasted >= 0) {
    const mistake = lines[pasted]?.startsWith("`")
      ? "is a Markdown fence: remove the lines with ```"
      : "has a no-break space or an invisible character: delete it, or replace it with a plain space";
    throw new Error(`line ${pasted + 1} ${mistake}`);
  }
  const document = parseDocument(lines.join("\n"));
  const [error] = document.errors;
  if (error !== undefined)
    throw new Error(`line ${error.linePos?.[0].line ?? 1} ${MISTAKES[error.code] ?? OTHER_MISTAKE}`);
  visit(document, {
    Scalar(_, node) {
      // Keeps numbers as they were written: 0o660 is the mode of a file, and must not become 432.
      if (typeof node.value === "number" && node.source !== undefined) node.value = node.source;
    },
    Alias(_, node) {
      if (node.resolve(document) === undefined) throw new Error("a value that begins with * must be quoted");
    },
    Pair(_, { key }) {
      if (!isScalar(key)) throw new Error("a setting name must be a single word");
    },
  });
  return document.toJS();
}
