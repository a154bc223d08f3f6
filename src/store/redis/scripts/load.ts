/** Puts the Lua scripts together as Redis gets them. */
import type { FormatRange } from "../../../domain/store-format.ts";
import { type Script, ScriptLoader, scriptOf } from "../../redis-client/script.ts";

/** The transitions, each the twin of a file in `src/domain`, and the writes of the indexes for operators. */
const TRANSITIONS = [
  "begin",
  "complete",
  "renew",
  "checkpoint",
  "release",
  "resolve",
  "forget",
  "erase",
  "keep",
  "keep-result",
  "get",
  "advance",
  "reset",
  "stream-status",
  "indexes/write",
] as const;
/** Scripts that look after a shard and its index. */
const UPKEEP = [
  "stamp",
  "block",
  "change-marker",
  "upgrade",
  "mark-present",
  "record-lease-nodes",
  "time",
  "barrier",
  "page",
  "census",
  "drop",
] as const;

/** The transitions that `upkeep/trial.lua` runs, in order. */
const TRIED = ["begin", "renew", "complete"] as const;

export type TransitionName = (typeof TRANSITIONS)[number];
export type StoreScriptName = TransitionName | (typeof UPKEEP)[number] | "trial";

/** All scripts by name. Transitions run within `lib/batch.lua`. */
export type StoreScripts = Readonly<Record<StoreScriptName, Script>>;

const OF_RUNNING_ATTEMPT: ReadonlySet<StoreScriptName> = new Set(["complete", "renew", "checkpoint", "release"]);
/**
 * Transitions that a full Redis has to run all the same: the outcome of an effect that has run must be recorded, and a
 * hold and the finished parts of its work must not expire.
 */
const WHEN_FULL: ReadonlySet<StoreScriptName> = new Set([...OF_RUNNING_ATTEMPT, "keep", "keep-result"]);
const variants = new WeakMap<Script, Script>();

export function isAboutRunningAttempt(name: TransitionName): boolean {
  return OF_RUNNING_ATTEMPT.has(name);
}

/**
 * The variant of a transition that a full Redis runs too, from version 7 on; undefined = there is none. It is sent only
 * to a full one: older versions cannot read its first line, and in other trouble a server refuses it sooner.
 */
export function allowedWhenFull(name: TransitionName, script: Script): Script | undefined {
  if (!WHEN_FULL.has(name)) return undefined;
  const variant = variants.get(script) ?? scriptOf(`#!lua flags=allow-oom\n${script.text}`);
  variants.set(script, variant);
  return variant;
}

const FOLDER = new URL("./", import.meta.url);

/** `clockSnippet` replaces `lib/clock.lua`, for tests that move the clock; it sets the same locals. */
export function readStoreScripts(clockSnippet?: string, formats?: FormatRange): StoreScripts {
  const lua = new ScriptLoader(FOLDER, clockSnippet, formats);
  const transitions = TRANSITIONS.map((name) => [name, scriptOf(batched(lua, `${name}.lua`))] as const);
  const upkeep = UPKEEP.map((name) => [name, scriptOf(lua.composed(`upkeep/${name}.lua`))] as const);
  // The trial has a header of its own, in format 2.
  const trialLua = formats?.min === 3 ? new ScriptLoader(FOLDER, clockSnippet) : lua;
  const tried = TRIED.map((name) => `function(KEYS, ARGV)\n${batched(trialLua, `${name}.lua`)}end,`).join("\n");
  const trial = scriptOf(lua.composed("upkeep/trial.lua").replace("-- @transitions", () => withoutStreams(lua, tried)));
  return Object.fromEntries([...transitions, ...upkeep, ["trial", trial]]) as Record<StoreScriptName, Script>; // all
}

/**
 * Puts a transition into `lib/batch.lua`. Its ARGV[1] is its own first argument, which follows those of other calls.
 */
function batched(lua: ScriptLoader, path: string): string {
  const transition = lua
    .composed(path)
    .replace(/#ARGV\b/g, "arg_count")
    .replace(/\bARGV\[(\w+)\]/g, "ARGV[arg_offset + $1]");
  const script = lua.composed("lib/batch.lua").replace("-- @transition", () => transition);
  return transition.includes("require_streams") ? script : withoutStreams(lua, script);
}

/** Each new connection sends all scripts, so those that never see an ordered call leave out the rules for streams. */
function withoutStreams(lua: ScriptLoader, script: string): string {
  return script.replaceAll(lua.composed("lib/stream.lua"), "");
}
