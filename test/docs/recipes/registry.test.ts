/** Keeps a recipe from entering the manual without trials. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../followed.ts";
import { RECIPES } from "./all.ts";
import { BLOCKS, type Block, blocksOf } from "./blocks.ts";
import { ELSEWHERE, NO_EFFECT } from "./elsewhere.ts";

/** Settings, output and diagrams. */
const NOT_CODE = new Set(["json", "text", "mermaid", "ini", "xml", "properties"]);
/** A call that runs or guards an effect, in any client's spelling, or a statement that writes. */
const CODE_WRITES = [
  /\b((try_?)?once|once_?in|(run_?|consume_)?in_?tx|first_?time|handle|step|consume|enqueue) *[(<[]/i,
  /\b(advance|acquire|lease|run|resolve|begin) *[(<[]/i,
  /@(\w+\.)?(once|idempotent)|idempotency_?key|middleware|interceptor/i,
  /\b(insert|update|delete|merge|replace) /i,
];
/** The shell commands that run an effect, or let many run again. */
const SHELL_WRITES = /onceward (lease )?run |onceward (resolve|forget) .*--all|\b(INSERT|UPDATE|DELETE) /;
/** `onceward run` as the command of a container. */
const POD_RUNS = /\bonceward\W+(lease\W+)?run\b/;

function writes({ language, code }: Block): boolean {
  if (language === "yaml") return POD_RUNS.test(code);
  const patterns = language === "sh" ? [SHELL_WRITES] : CODE_WRITES;
  return !NOT_CODE.has(language) && patterns.some((pattern) => pattern.test(code));
}

/** For each heading, the number of blocks that write and are not marked as a recipe. */
function unmarked(blocks: readonly Block[]): Record<string, number> {
  const found = blocks.filter((block) => block.recipe === undefined && writes(block));
  const headings = Map.groupBy(found, ({ page, anchor }) => `${page}#${anchor}`);
  return Object.fromEntries([...headings].map(([heading, { length }]) => [heading, length]));
}

it("runs the trials on every marked recipe", () => {
  const marked = BLOCKS.flatMap(({ recipe }) => recipe ?? []);
  const names = RECIPES.map(({ name }) => name).filter((name) => !name.startsWith("examples/"));
  expect(names.toSorted()).toEqual(marked.toSorted());
});

it("marks every block that writes as a recipe, or names its test in elsewhere.ts", () => {
  const listed = Object.entries(ELSEWHERE).map(([heading, [, blocks]]) => [heading, blocks]);
  expect(unmarked(BLOCKS)).toEqual(Object.fromEntries(listed));
});

it("names only tests that exist", () => {
  const tests = Object.values(ELSEWHERE).map(([test]) => test);
  expect(tests.filter((test) => test !== NO_EFFECT && !existsSync(join(ROOT, test)))).toEqual([]);
});

it.each([
  ["js", 'await onceward.once("charge", order.id, charge);'],
  ["ts", 'await tryOnce(onceward, "charge", order.id, charge);'],
  ["python", '@client.once("charge", key=lambda order: order)'],
  ["go", "onceward.Once[Receipt](ctx, client, operation, key, charge)"],
  ["ruby", 'db.exec("update accounts set cents = 0")'],
  ["sql", "UPDATE orders SET place = :place WHERE place < :place;"],
  ["sh", "onceward run report -- ./report.sh"],
  ["yaml", "command: [onceward, run, report, --, /report]"],
])("notices a new recipe in %s", (language, code) => {
  const text = `## New recipe\n\n<!-- tried -->\n\`\`\`${language}\n${code}\n\`\`\`\n`;
  expect(unmarked(blocksOf("docs/new.md", text))).toEqual({ "docs/new.md#new-recipe": 1 });
});
