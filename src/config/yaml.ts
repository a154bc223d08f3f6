/**
 * Reads YAML, and explains mistakes in plain words. It is loaded only if there is a settings file.
 */
import {
  type Document,
  type ErrorCode,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
} from "yaml";
import { YAML_ALIASED_BYTES_MAX, YAML_DEPTH_MAX } from "../base/limits.ts";
import { showSize } from "./values.ts";

const DUPLICATE_KEY = "has a duplicate key: remove one of the two";
const BAD_ALIAS = "has a value that begins with *: put it in quotes";
const TOO_DEEP = `nests more than ${YAML_DEPTH_MAX} mappings and lists: check its brackets and indentation`;
/** Mistakes that are on the line where the library reports them. */
const LOCAL_MISTAKES: Partial<Readonly<Record<ErrorCode, string>>> = {
  TAB_AS_INDENT: "is indented with a tab: use spaces",
  MULTIPLE_DOCS: "begins a second document: remove the line ---",
  BAD_ALIAS,
  BAD_DQ_ESCAPE: "has an invalid \\ escape in double quotes: write \"…\" as '…'",
  BAD_SCALAR_START: "has a value that starts with a reserved YAML character: put it in quotes",
  RESOURCE_EXHAUSTION: TOO_DEEP,
};
const STRUCTURE_MISTAKES: Partial<Readonly<Record<ErrorCode, string>>> = {
  BLOCK_AS_IMPLICIT_KEY: "has a second colon followed by a space: put the value in quotes",
  MULTILINE_IMPLICIT_KEY: "lacks a colon followed by a space, as in lease: 30s",
};
const OTHER_MISTAKE = "has inconsistent indentation, or lacks a quote, a bracket or a colon";

/** The lines do not fit together. The cause may be on another line than the message names. */
export class YamlStructureError extends Error {}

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
  const lineCounter = new LineCounter();
  const document = readDocument(lines.join("\n"), lineCounter);
  const lineAt = (offset: number) => `line ${lineCounter.linePos(offset).line}`;
  const [error] = document.errors;
  if (error !== undefined) {
    const line = lineAt(error.pos[0]);
    if (error.code in LOCAL_MISTAKES) throw new Error(`${line} ${LOCAL_MISTAKES[error.code]}`);
    throw new YamlStructureError(`${line} ${STRUCTURE_MISTAKES[error.code] ?? OTHER_MISTAKE}`);
  }
  new Expansion(lineAt).expand(document.contents, 0);
  return document.toJS();
}

function readDocument(text: string, lineCounter: LineCounter): Document.Parsed {
  try {
    // The library's own checks of keys and aliases take quadratic time.
    return parseDocument(text, { lineCounter, prettyErrors: false, uniqueKeys: false, merge: true });
  } catch (cause) {
    // Its parser can overflow the stack, and has then counted the lines that it has read.
    throw cause instanceof RangeError
      ? new Error(`line ${lineCounter.lineStarts.length} ${TOO_DEEP}`, { cause })
      : cause;
  }
}

/** What an anchor stands for. Its size is unknown until the end of its value has been read. */
interface Anchored {
  readonly node: Node;
  size?: { readonly length: number; readonly levels: number };
}

/** One pass that replaces each alias with its anchor's node, and checks keys, depth and size. */
class Expansion {
  readonly #anchors = new Map<string, Anchored>();
  readonly #lineAt: (offset: number) => string;
  /** The length of the text that the aliases so far stand for. */
  #aliased = 0;

  constructor(lineAt: (offset: number) => string) {
    this.#lineAt = lineAt;
  }

  /** Returns the node to use in place of `node`, and how many levels of collections it has. */
  expand(node: unknown, depth: number): { readonly node: unknown; readonly levels: number } {
    if (!isNode(node)) return { node, levels: 0 };
    if (isAlias(node)) return this.#resolve(node, node.source, depth);
    const anchored: Anchored = { node };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, anchored);
    const aliasedBefore = this.#aliased;
    // Keeps numbers as they were written: 0o660 is the mode of a file, and must not become 432.
    if (isScalar(node) && typeof node.value === "number" && node.source !== undefined) node.value = node.source;
    const levels = isCollection(node) ? 1 + this.#expandItems(node, node.items, depth + 1) : 0;
    const [start = 0, end = 0] = node.range ?? [];
    anchored.size = { length: end - start + this.#aliased - aliasedBefore, levels };
    return { node, levels };
  }

  #expandItems(collection: Node, items: unknown[], depth: number): number {
    if (depth > YAML_DEPTH_MAX) throw this.#mistake(collection, TOO_DEEP);
    const names = new Set<unknown>();
    let deepest = 0;
    for (const [index, item] of items.entries()) {
      if (isPair(item)) {
        const { key } = item;
        if (!isScalar(key)) throw this.#mistake(isNode(key) ? key : collection, "has a name that is not a single word");
        this.expand(key, depth);
        if (names.has(key.value)) throw this.#mistake(key, DUPLICATE_KEY);
        names.add(key.value);
      }
      const { node, levels } = this.expand(isPair(item) ? item.value : item, depth);
      if (isPair(item)) item.value = this.#checkMerge(item.key, node);
      else items[index] = node;
      deepest = Math.max(deepest, levels);
    }
    return deepest;
  }

  /** The library reads the key `<<` as a symbol, and its own error has no line. */
  #checkMerge(key: unknown, value: unknown): unknown {
    if (!isScalar(key) || typeof key.value !== "symbol") return value;
    if ((isSeq(value) ? value.items : [value]).every(isMap)) return value;
    throw this.#mistake(key, "has << before something that is not a mapping: write <<: *name");
  }

  #resolve(alias: Node, name: string, depth: number): { readonly node: Node; readonly levels: number } {
    const { node, size } = this.#anchors.get(name) ?? {};
    if (node === undefined) throw this.#mistake(alias, `${BAD_ALIAS}, or define its anchor`);
    if (size === undefined) throw this.#mistake(alias, "has an alias inside the value that it refers to: remove it");
    if (depth + size.levels > YAML_DEPTH_MAX) throw this.#mistake(alias, TOO_DEEP);
    this.#aliased += size.length;
    if (this.#aliased <= YAML_ALIASED_BYTES_MAX) return { node, levels: size.levels };
    throw this.#mistake(alias, `makes the aliases stand for more than ${showSize(YAML_ALIASED_BYTES_MAX)}: use fewer`);
  }

  #mistake({ range }: Node, mistake: string): Error {
    return new Error(`${this.#lineAt(range?.[0] ?? 0)} ${mistake}`);
  }
}
