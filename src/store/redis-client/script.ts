import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { invariant } from "../../base/assert.ts";
import { type FormatRange, PLAIN_FORMATS } from "../../domain/store-format.ts";
import { LUA_CONSTANTS } from "../format/lua-constants.ts";

export interface Script {
  readonly text: string;
  /** SHA-1 of the text, by which Redis knows a script. */
  readonly sha: string;
}

/** The piece that reads the time. Tests that move the clock replace it. */
const CLOCK = "lib/clock.lua";
const HEADER_COMMENT = /^--\[\[\n[\s\S]*?\n\]\]\n/;
/** Comments are a third of a script, and would take memory here and in Redis. */
const COMMENT_LINE = /^[ ]*-- (?!@).*\n/gm;
const INCLUDE = /^[ ]*-- @include (\S+)$/gm;
const CONSTANT = /\$([A-Z_]+)/g;

export function scriptOf(text: string): Script {
  return { text, sha: hash("sha1", text) };
}

/**
 * Reads the Lua files of one folder. A line `-- @include lib/x.lua` is replaced by that file: a piece of code whose
 * header lists the locals that it uses. Most pieces are not functions, because Redis runs a script from the
 * top at every call, and would create each function anew.
 */
export class ScriptLoader {
  readonly #folder: URL;
  /** File contents by path: most pieces are part of most scripts. */
  readonly #texts = new Map<string, string>();
  readonly #clock: string;
  readonly #constants: ReadonlyMap<string, number>;

  /** @param formats become `$FORMAT_MIN` and `$FORMAT_MAX`, so that no call has to send them */
  constructor(folder: URL, clockSnippet: string | undefined, formats: FormatRange = PLAIN_FORMATS) {
    this.#constants = new Map([...LUA_CONSTANTS, ["FORMAT_MIN", formats.min], ["FORMAT_MAX", formats.max]]);
    this.#folder = folder;
    this.#clock = clockSnippet ?? this.#read(CLOCK);
  }

  /** Returns a file with its constants filled in and without its comments. Latin-1 strings take half the memory. */
  #read(path: string): string {
    const text =
      this.#texts.get(path) ??
      readFileSync(new URL(path, this.#folder), "latin1")
        .replace(HEADER_COMMENT, "")
        .replace(COMMENT_LINE, "")
        .replace(CONSTANT, (_match, name: string) => constantValue(this.#constants, name));
    this.#texts.set(path, text);
    return text;
  }

  /** Returns a file with its pieces, which may include other pieces. */
  composed(path: string): string {
    return (path === CLOCK ? this.#clock : this.#read(path)).replace(INCLUDE, (_line, piece: string) =>
      this.composed(piece),
    );
  }
}

function constantValue(constants: ReadonlyMap<string, number>, name: string): string {
  const value = constants.get(name);
  invariant(value !== undefined, `the Lua constant ${name} is defined`);
  return String(value);
}
