/** Finds the code blocks of the manual, and evaluates a recipe from its page's text. */
import { stripTypeScriptTypes } from "node:module";
import { compileFunction } from "node:vm";
import { Fatal, Retryable } from "../../../clients/typescript/src/index.ts";
import { DAY, HOUR } from "../../support/commands.ts";
import { sources } from "../../support/tree.ts";
import { page as textOf } from "../followed.ts";

export interface Block {
  readonly page: string;
  /** The anchor of the heading above the block. */
  readonly anchor: string;
  readonly language: string;
  readonly code: string;
  /** The name in the block's `recipe` comment. */
  readonly recipe: string | undefined;
}

const HEADING_OR_BLOCK = /^#+ (.*)$|^((?: *<!-- .* -->\n)*) *```(\w*)\n([\s\S]*?)^ *```$/gm;

export function blocksOf(page: string, text: string): Block[] {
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

export const BLOCKS = sources("README.md", "{docs,examples,clients,charts}/**/*.md")
  .filter(({ path }) => !/^docs\/adr\/|^clients\/conformance\//.test(path))
  .flatMap(({ path }) => blocksOf(path, textOf(path)));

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

/** Like `evaluate`, for a module. `scope` replaces its imports, and its server gets a free port on loopback. */
export function evaluateModule(code: string, exported: string, scope: object) {
  const body = stripTypeScriptTypes(code)
    .replace(/^import .*|^export /gm, "")
    .replace(/listen\(80[08]0[^)]*\)/, 'listen(0, "127.0.0.1")')
    .replace("port: 8080", 'port: 0, host: "127.0.0.1"');
  return evaluate("", `(async () => {\n${body}\nreturn ${exported};})()`, scope);
}

/** A class whose every `new` returns this instance. */
export const constructing = (instance: object) => new Proxy(Object, { construct: () => instance });
