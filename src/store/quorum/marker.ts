import { uniqueId } from "../../base/random.ts";

/**
 * A value in each lease node that states whether the current run of its server has all its data. Votes and tokens
 * depend on nodes that keep their data, and a server that restarted empty responds like any other. Every lease script
 * rejects a missing or changed marker. A restart can keep the marker, but it closes the connection, and after
 * reconnecting the node votes only once a probe has compared `runId` with the server's.
 *
 * `voting`: it has all its data. `joining`: it may have lost some, and votes again once nothing depends on that.
 * `first`: it was initialized when no node had a marker, and does not vote yet.
 */
export interface NodeMarker {
  readonly kind: NodeMarkerKind;
  /**
   * `all`: the server syncs every write to disk before it responds. `some`: it never did in this generation. `less`: it
   * did at first and later stopped, so its disk may hold the state of any time since.
   */
  readonly keeps: "all" | "some" | "less";
  /** The `run_id` of the verified Redis process, which is new after each restart. */
  readonly runId: string;
  /** A random id, which is replaced when the node is initialized or may have lost data. */
  readonly generation: string;
}

export type NodeMarkerKind = "voting" | "joining" | "first";

const MARKER = /^(voting|joining|first):(all|some|less):([0-9a-f]+):([\w-]+):[\w-]+$/;

/** Returns the string to store, which is unique each time. */
export function markerText({ kind, keeps, runId, generation }: NodeMarker): string {
  return `${kind}:${keeps}:${runId}:${generation}:${uniqueId()}`;
}

/** Returns undefined for any other string, which counts as no marker. */
export function parseMarker(text: string): NodeMarker | undefined {
  const [, kind, keeps, runId = "", generation = ""] = MARKER.exec(text) ?? [];
  if (kind === undefined) return undefined;
  // The pattern matches only valid values.
  return { kind: kind as NodeMarkerKind, keeps: keeps as NodeMarker["keeps"], runId, generation };
}

/** Returns the next marker of a node. `before` is its last one, if it has lost nothing since. */
export function markerAfter(
  before: NodeMarker | undefined,
  { keepsAll, ...now }: Pick<NodeMarker, "kind" | "runId"> & { readonly keepsAll: boolean },
): string {
  const generation = before?.generation ?? uniqueId();
  const kept = before !== undefined && before.keeps !== "some";
  return markerText({ ...now, generation, keeps: keepsAll ? "all" : kept ? "less" : "some" });
}
