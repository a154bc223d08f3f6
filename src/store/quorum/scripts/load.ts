/** Assembles the Lua scripts of a lease node. */
import { type Script, ScriptLoader, scriptOf } from "../../redis-client/script.ts";

const NAMES = [
  "vote",
  "propose",
  "undo",
  "extend",
  "repair",
  "release",
  "read",
  "force-release",
  "end-lease",
  "list",
  "counters",
  "mark",
] as const;

export type NodeScriptName = (typeof NAMES)[number];
export type NodeScripts = Readonly<Record<NodeScriptName, Script>>;

const FOLDER = new URL("./", import.meta.url);

/** `clockSnippet` replaces `lib/clock.lua`, for tests that move the clock; it sets the same locals. */
export function readNodeScripts(clockSnippet?: string): NodeScripts {
  const lua = new ScriptLoader(FOLDER, clockSnippet);
  const composed = NAMES.map((name) => [name, scriptOf(lua.composed(`${name}.lua`))] as const);
  return Object.fromEntries(composed) as Record<NodeScriptName, Script>; // one entry for each name of the list
}
