/** Finds Markdown that GitHub renders without some of its text. */
import { describe, expect, it } from "vitest";
import { table } from "../../scripts/support/markdown.ts";
import { placesOf, sources } from "../support/tree.ts";

const PAGES = sources("**/*.md");

const FENCED_CODE = /^[ >]*(`{3,}).*\n[\s\S]*?^[ >]*\1$/gm;
const COMMENT = /<!--[\s\S]*?-->/g;
/** It can span lines, but not paragraphs. */
const INLINE_CODE = /(?<!`)(`+)(?!`)(?:.|\n(?!\n))+?(?<!`)\1(?!`)/g;
/** Any tag but those that the pages use on purpose. */
const TAG = /(?<!\\)<(?!a (?:id|name)=|\/a>|br>|\/?(?:details|summary)\b)\/?[a-z][\w-]*(?:[ ,][^<>]*)?>/i;
const DELIMITER_ROW = /^ *\|?(?: *:?-+:? *\|)+(?: *:?-+:? *)?$/;

/** Keeps the line numbers. */
function without(pattern: RegExp, text: string): string {
  return text.replace(pattern, (found) => found.replace(/.+/g, ""));
}

function cellCount(row: string): number {
  const inner = row.trim().replace(/^\||(?<!\\)\|$/g, "");
  return inner.split(/(?<!\\)\|/).length;
}

/** A table ends only at a blank line or another block, so a sentence right below it is a row too. */
function unevenRows(path: string, text: string): string[] {
  const lines = without(COMMENT, without(FENCED_CODE, text)).split("\n");
  let columns: number | undefined;
  return lines.flatMap((line, index) => {
    if (/^\s*$|^#+ /.test(line)) columns = undefined;
    else if (DELIMITER_ROW.test(line)) columns ??= cellCount(lines[index - 1] ?? "");
    return columns === undefined || cellCount(line) === columns ? [] : [`${path}:${index + 1}`];
  });
}

function hiddenWords(path: string, text: string): string[] {
  return placesOf(TAG, path, without(COMMENT, without(INLINE_CODE, without(FENCED_CODE, text))));
}

describe("every Markdown page", () => {
  it("has as many cells in each table row as in its header: write \\| for a bar, even in code", () => {
    expect(PAGES.length).toBeGreaterThan(100);
    expect(PAGES.flatMap(({ path, text }) => unevenRows(path, text))).toEqual([]);
  });

  it("has no <word> outside code, which would be hidden as an HTML tag", () => {
    expect(PAGES.flatMap(({ path, text }) => hiddenWords(path, text))).toEqual([]);
  });
});

describe("a generated table", () => {
  const cells = ["<pod> or `<pod>`", "`a|b` |\nc"];

  it("escapes bars, tags and line breaks", () => {
    const text = table(["x", "y"], [cells]);
    expect(text).toBe("| x | y |\n|---|---|\n| \\<pod> or `<pod>` | `a\\|b` \\| c |");
    expect([...unevenRows("page", text), ...hiddenWords("page", text)]).toEqual([]);
  });

  it("would fail both checks without that", () => {
    const text = `| x | y |\n|---|---|\n| ${cells.join(" | ")} |`;
    expect(unevenRows("page", text)).toEqual(["page:3", "page:4"]);
    expect(hiddenWords("page", text)).toEqual(["page:3"]);
  });
});
