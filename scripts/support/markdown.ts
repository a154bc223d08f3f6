/** Tables for the generated pages. */

export type Row = readonly string[];

/** A GitHub-flavored table. A cell may have any inline Markdown except HTML. */
export function table(header: Row, rows: readonly Row[]): string {
  return [line(header), `|${"---|".repeat(header.length)}`, ...rows.map(line)].join("\n");
}

export function code(text: string): string {
  return `\`${text}\``;
}

function line(row: Row): string {
  return `| ${row.map(cell).join(" | ")} |`;
}

/** A line break would end the row, and a bar the cell, even in code. Outside code, `<word>` would be hidden as HTML. */
function cell(text: string): string {
  return text
    .replace(/\s*\n\s*/g, " ")
    .replace(/`[^`]*`|<(?=\S)/g, (found) => (found === "<" ? "\\<" : found))
    .replaceAll("|", "\\|");
}
