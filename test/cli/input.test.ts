import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { readJson } from "../../src/cli/input.ts";
import { canonicalJson } from "../../src/domain/canonical-json.ts";
import { freshFolder } from "../support/sidecar.ts";

const { path: folder, remove } = freshFolder();
afterAll(remove);

async function read(content: string | Uint8Array): Promise<string> {
  const path = join(folder, "order.json");
  writeFileSync(path, content);
  return canonicalJson(await readJson(path));
}

const ORDER = `{
  "order": "o-17",
  "amount": 1250,
  "currency": "EUR",
  "items": [{ "name": "Käse", "count": 2 }]
}
`;

const EQUIVALENT_FILES: Readonly<Record<string, string | Uint8Array>> = {
  "with a byte order mark": `\ufeff${ORDER}`,
  "as UTF-16LE with a byte order mark": Buffer.from(`\ufeff${ORDER}`, "utf16le"),
  "as UTF-16BE with a byte order mark": Buffer.from(`\ufeff${ORDER}`, "utf16le").swap16(),
  "with CRLF line endings": ORDER.replaceAll("\n", "\r\n"),
  "with CR line endings": ORDER.replaceAll("\n", "\r"),
  "with surrounding blank lines": `\n\n${ORDER}\n \n`,
  "without any white space": JSON.stringify(JSON.parse(ORDER)),
  "indented with tabs": JSON.stringify(JSON.parse(ORDER), undefined, "\t"),
  "with escapes": ORDER.replace("ä", "\\u00e4"),
  "with a number in exponent notation": ORDER.replace("1250", "1.25e3"),
  "with its fields in another order": ORDER.replace('  "order": "o-17",\n', "").replace("]\n", '],\n"order": "o-17"'),
};

const REFUSED: readonly (readonly [what: string, content: string | Uint8Array, told: string])[] = [
  [
    "a Markdown code fence",
    `\`\`\`json\n${ORDER}\`\`\``,
    "is not valid JSON: line 1, column 1: unexpected `: remove the Markdown formatting",
  ],
  ["a trailing comma", ORDER.replace("]\n", "],\n"), "is not valid JSON: line 6, column 1: trailing comma before }"],
  ["a comment", `# ours\n${ORDER}`, "is not valid JSON: line 1, column 1: JSON has no comments"],
  [
    "curly quotes",
    ORDER.replace('"EUR"', "“EUR”"),
    'is not valid JSON: line 4, column 15: strings and field names need double quotes (")',
  ],
  [
    "NaN as a number",
    ORDER.replace("1250", "NaN"),
    'is not valid JSON: line 3, column 13: strings and field names need double quotes (")',
  ],
  [
    "a no-break space",
    ORDER.replace(": 1250", ":\u00a01250"),
    "is not valid JSON: line 3, column 12: \\u{a0} is not valid whitespace",
  ],
  ["no content", "", "is empty: JSON was expected"],
];

describe("a JSON file", () => {
  it.each(Object.keys(EQUIVALENT_FILES))("has the same canonical form %s", async (way) => {
    expect(await read(EQUIVALENT_FILES[way] ?? "")).toBe(await read(ORDER));
  });

  it.each(REFUSED)("is rejected with a specific message if it has %s", async (_what, content, told) => {
    await expect(read(content)).rejects.toThrow(`order.json ${told}`);
  });

  it.each([
    ["Latin-1", Buffer.from(ORDER, "latin1"), "it is not UTF-8 text: save it as UTF-8"],
    ["UTF-16 without a byte order mark", Buffer.from("[1]", "utf16le"), "without a byte order mark: save it as UTF-8"],
  ])("is rejected in %s", async (_what, content, message) => {
    await expect(read(content)).rejects.toThrow(message);
  });
});
