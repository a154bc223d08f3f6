/**
 * Every kind of key in a shard. A copy stops at any other key of ours, so a new kind must be added here, and copied
 * unless it can be computed again.
 */
export type KeyKind =
  | "record"
  | "stream"
  /** A hash of compact tombstones. */
  | "bucket"
  /** The list of a namespace's inbox queues, which leads to all its inbox data. */
  | "queues"
  | "index"
  | "journal"
  | "event"
  | "counts"
  /** An empty store may have it too. */
  | "transient"
  /** It is read together with another key, or the target does not need it. */
  | "covered";

/** The keys without their hash tag. The first group is the id or name. */
const KINDS: readonly (readonly [pattern: RegExp, kind: KeyKind])[] = [
  [/^r([\w-]{32})$/, "record"],
  [/^b[\w-]{32}$/, "covered"],
  [/^s([\w-]{32})$/, "stream"],
  [/^q([a-z0-9][a-z0-9._-]*)$/, "queues"],
  [/^t\d{7}$/, "bucket"],
  [/^t[^:]+:.+$/, "covered"],
  [/^i[\w-]{32}:n$/, "counts"],
  [/^i[\w-]{32}:e[\w-]{32}$/, "event"],
  [/^i[\w-]{32}:(p[\w-]{22}\d+|events|kept|.+:(line|dead|due|parked))$/, "covered"],
  [/^onceward:index:((?:audit|blocked|operations|namespaces):.*)$/, "index"],
  [/^onceward:index:(journal:.*)$/, "journal"],
  [/^onceward:unfinished:/, "covered"],
  [/^onceward:(header|tokens|generation|losses|run|here|leases|copying|changed|sidecars|compact)$/, "covered"],
  [/^onceward:(accept-loss|barrier|unused)$/, "transient"],
];

const TAG_LENGTH = "{ow0000}".length;

/** False for the keys of other programs, and of lease nodes that share the database. */
export function isStoreKey(key: string): boolean {
  return /^(\{ow\d{4}\}|onceward:(?!lease:))/.test(key);
}

/** The number in the key's hash tag; undefined if it has none. */
export function tagOf(key: string): number | undefined {
  return key.startsWith("{") ? Number(key.slice("{ow".length, TAG_LENGTH - 1)) : undefined;
}

/** Undefined if the kind is unknown. @param isLane true in a cluster, where the `onceward:` keys have a tag too */
export function kindOf(key: string, isLane: boolean): { readonly kind: KeyKind; readonly name: string } | undefined {
  const hasTag = key.startsWith("{");
  const rest = hasTag ? key.slice(TAG_LENGTH) : key;
  if (hasTag !== (isLane || !rest.startsWith("onceward:"))) return undefined;
  for (const [pattern, kind] of KINDS) {
    const match = pattern.exec(rest);
    if (match !== null) return { kind, name: match[1] ?? "" };
  }
  return undefined;
}
