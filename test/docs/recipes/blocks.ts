/** Finds the code blocks of the manual, and evaluates a recipe from its page's text. */
import { compileFunction } from "node:vm";
import { Fatal, Retryable } from "../../../clients/typescript/src/index.ts";
import { DAY, HOUR } from "../../support/commands.ts";
import { sources } from "../../support/tree.ts";

interface Block {
  readonly page: string;
  /** The anchor of the heading above the block. */
  readonly anchor: string;
  readonly language: string;
  readonly code: string;
  /** The name in the block's `recipe` comment. */
  readonly recipe: string | undefined;
}

const HEADING_OR_BLOCK = /^#+ (.*)$|^((?: *<!-- .* -->\n)*) *```(\w*)\n([\s\S]*?)^ *```$/gm;

function blocksOf(page: string, text: string): Block[] {
  let anchor = "";
  return [...text.matchAll(HEADING_OR_BLOCK)].flatMap(([, heading, comments = "", language = "", code = ""]) => {
    if (heading === undefined) return [{ page, anchor, language, code, recipe: /recipe: (\S+)/.exec(comments)?.[1] }];
    anchor = heading
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-");
    return [];
  });
}

const BLOCKS = sources("README.md", "{docs,examples,clients,charts}/**/*.md")
  .filter(({ path }) => !/^docs\/adr\/|^clients\/conformance\//.test(path))
  .flatMap(({ path, text }) => blocksOf(path, text));

function blockOf(name: string): Block {
  const block = BLOCKS.find(({ recipe }) => recipe === name);
  if (block === undefined) throw new Error(`no page has a block with <!-- recipe: ${name} -->`);
  return block;
}

export const recipeOf = (name: string): string => blockOf(name).code;

/** Runs JavaScript with the variables that its page takes for granted, and returns the value of `exported`. */
export function evaluate(code: string, exported: string, scope: object) {
  const variables = { Fatal, Retryable, HOUR, DAY, ...scope };
  return compileFunction(`${code}\nreturn ${exported};`, Object.keys(variables))(...Object.values(variables));
}
