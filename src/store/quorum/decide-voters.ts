/**
 * Decides which lease nodes may vote, from each node's marker (see marker.ts) and token counters.
 *
 * Redlock keeps a node that restarts without its data out for the longest lease (redis.io, "Distributed Locks with
 * Redis"). That protects locks, but not the token counters, which never expire. So such a node returns in three steps.
 * It waits until no lease or call can depend on what it lost. It copies the counters of a majority, of which one node
 * has seen every issued token (the read phase of the ABD algorithm). It then gets a new marker.
 *
 * The invariant: for every issued token, fewer than a majority of the voting nodes have a counter below it.
 *
 * A probe reads a node's settings and marker. A generation is a random id of a node's data. A server's run id changes
 * with each restart.
 */

import type { NodeMarkerKind } from "./marker.ts";
import type { NodeProbe } from "./probe.ts";
import { NEW_KEY } from "./scripts/keys.ts";

export interface NodeView {
  /** The result of the node's last probe; undefined while it does not respond. */
  readonly probe: NodeProbe | undefined;
  /** How long the server's run id and marker have been unchanged, ms. */
  readonly seenForMs: number;
}

export interface QuorumState {
  /** More than half of all nodes. */
  readonly majority: number;
  /** The longest that a lease or a call can last, ms. A node that lost data waits this long (its quarantine). */
  readonly waitMs: number;
  /**
   * The generations (see marker.ts) of nodes that once synced every write to disk and no longer do. Every node stores
   * this set.
   */
  readonly weakened: ReadonlySet<string>;
  /** True if the record store knows that no lease was ever granted. */
  readonly areFirst: boolean;
  /** True if this process has seen the nodes serve, so that nodes that are empty now have lost their data. */
  readonly hasServed: boolean;
  /** True if tokens are never below the nodes' time, so that they keep increasing even after all data is lost. */
  readonly clockFloor: boolean;
}

export type VoterDecision =
  | { readonly kind: "vote" }
  /** The node must not vote, and there is nothing to do now. */
  | { readonly kind: "keep_out"; readonly reason: string }
  /**
   * The node's marker must be replaced. `copy` selects whose counters it copies first: none, those of a majority of
   * other voting nodes, or those of every node that responds.
   */
  | {
      readonly kind: "mark";
      readonly as: NodeMarkerKind;
      readonly copy: "nothing" | "voting" | "seen";
      readonly reason: string;
    };

/** Advice for an operator if too much was lost to continue. */
const REINITIALIZE_ADVICE =
  "to reinitialize, stop every sidecar for the maximum lease duration, " +
  "delete onceward:lease:marker on every lease node, then restart";

/** Advice for an operator who knows that the wait is unnecessary. */
const SKIP_WAIT_ADVICE = `if no lease can still be held, SET ${NEW_KEY} 1 on each node`;

/**
 * `unseen`: it does not respond. `twin`: it is an earlier node under another address. `unmarked`: it has no marker, so
 * it is new or was emptied. `first`: it was initialized as part of a new set of nodes, and has not voted yet.
 */
type NodeCondition = "unseen" | "replica" | "twin" | "unmarked" | "first" | Marked;
/**
 * `weak`: its marker says that it syncs every write, but it no longer does. `kept`: it was restarted with all its data.
 * `lost`: it was restarted and may have lost data. `joining`: it is marked as such, and waits before it may vote.
 */
type Marked = "voting" | "weak" | "kept" | "lost" | "joining";

const MARKED: ReadonlySet<NodeCondition> = new Set<Marked>(["voting", "weak", "kept", "lost", "joining"]);

/** Returns one decision for each node, in the same order. */
export function decideVoters(views: readonly NodeView[], state: QuorumState): VoterDecision[] {
  const conditions = views.map((view, n) => (isTwin(views, n) ? "twin" : conditionOf(view, state)));
  const reinitializes = mayReinitialize(views, conditions, state);
  const recovers = mayRecover(views, conditions, state);
  return views.map((view, n) => decideVoter(view, n, { conditions, reinitializes, recovers, ...state }));
}

/** True if an earlier node is the same server under another address. */
function isTwin(views: readonly NodeView[], n: number): boolean {
  const runId = views[n]?.probe?.runId;
  return runId !== undefined && views.findIndex(({ probe }) => probe?.runId === runId) < n;
}

function conditionOf({ probe }: NodeView, { weakened }: QuorumState): NodeCondition {
  if (probe === undefined) return "unseen";
  if (!probe.isMaster) return "replica";
  const { marker, keepsAll, runId } = probe;
  if (marker === undefined) return "unmarked";
  // A node that once stopped syncing may have restarted from an older disk state, with an outdated marker.
  const kept = marker.keeps === "all" && !weakened.has(marker.generation);
  if (marker.runId === runId) {
    if (marker.kind !== "voting" || marker.keeps !== "all") return marker.kind;
    if (!kept) return "lost";
    return keepsAll ? "voting" : "weak";
  }
  if (marker.kind === "first") return "unmarked"; // it never voted
  return marker.kind === "voting" && kept && keepsAll ? "kept" : "lost";
}

/**
 * True if no node has any token, and all may be initialized: either no token was ever issued, or the clock keeps tokens
 * increasing. An emptied node looks like a new one, so a new one also waits until any lease must have expired.
 */
function mayReinitialize(views: readonly NodeView[], conditions: readonly NodeCondition[], of: QuorumState): boolean {
  const isNew = (condition: NodeCondition) => condition === "unmarked" || condition === "first";
  const waited = (n: number) => conditions[n] === "first" || (views[n]?.seenForMs ?? 0) >= of.waitMs;
  const cannotHold = (n: number) => waited(n) || mayBeNew(views[n]?.probe, of);
  if (!of.hasServed && conditions.every((condition, n) => isNew(condition) && cannotHold(n))) return true;
  return (
    of.clockFloor && conditions.every((condition, n) => (isNew(condition) || condition === "joining") && waited(n))
  );
}

/** True if an operator or the record store confirms that the node is new, or it has run longer than any lease lasts. */
function mayBeNew(probe: NodeProbe | undefined, { waitMs, areFirst }: QuorumState): boolean {
  return probe !== undefined && (areFirst || probe.isNew || probe.ranForMs >= waitMs);
}

/** True if every node that does not vote has finished its wait, and the clock keeps tokens above the lost ones. */
function mayRecover(views: readonly NodeView[], conditions: readonly NodeCondition[], of: QuorumState): boolean {
  const hasWaited = (n: number) => conditions[n] === "joining" && (views[n]?.seenForMs ?? 0) >= of.waitMs;
  return of.clockFloor && conditions.every((condition, n) => condition === "voting" || hasWaited(n));
}

interface VoterContext extends QuorumState {
  readonly conditions: readonly NodeCondition[];
  /** The results of {@link mayReinitialize} and {@link mayRecover}. */
  readonly reinitializes: boolean;
  readonly recovers: boolean;
}

function decideVoter({ probe, seenForMs }: NodeView, n: number, context: VoterContext): VoterDecision {
  const { conditions, reinitializes, recovers, majority, waitMs, hasServed } = context;
  const condition = conditions[n] ?? "unseen";
  const has = (what: NodeCondition) => conditions.filter((one) => one === what).length;
  const keepOut = (reason: string): VoterDecision => ({ kind: "keep_out", reason });
  const mark = (as: NodeMarkerKind, copy: "nothing" | "voting" | "seen", reason: string): VoterDecision => {
    return { kind: "mark", as, copy, reason };
  };
  if (condition === "unseen") return keepOut("it is not responding");
  if (condition === "replica") return keepOut("it is not a master");
  if (condition === "twin") return keepOut("it is the same server as another lease node");
  if (condition === "voting") return { kind: "vote" };
  if (condition === "weak") return mark("voting", "nothing", "it no longer syncs every write to disk");
  if (condition === "kept") return mark("voting", "nothing", "it was restarted with all its data");
  if (condition === "first" && (has("first") === conditions.length || has("voting") > 0)) {
    return mark("voting", "seen", "every node is new");
  }
  if (reinitializes)
    return condition === "first"
      ? keepOut("the other nodes are being initialized")
      : mark("first", "nothing", "it is new");
  if (condition === "lost") return mark("joining", "nothing", "it was restarted, and may have lost data");
  if (condition === "unmarked" || condition === "first") {
    if (conditions.some((one) => MARKED.has(one))) {
      return mark("joining", "nothing", "it is empty while other nodes have data");
    }
    if (hasServed) return keepOut(`all nodes have lost their data; ${REINITIALIZE_ADVICE}`);
    if (has("unmarked") + has("first") < conditions.length) return keepOut("it is new, and not all nodes respond");
    const left = secondsOf(waitMs - Math.max(seenForMs, probe?.ranForMs ?? 0));
    if (left === 0) return keepOut("the other nodes are still in quarantine");
    return keepOut(`it may have been emptied, and starts voting in ${left} s; ${SKIP_WAIT_ADVICE}`);
  }
  if (seenForMs < waitMs) {
    return keepOut(`it may have lost data, and joins in ${secondsOf(waitMs - seenForMs)} s`);
  }
  if (has("voting") >= majority)
    return mark("voting", "voting", "its quarantine has ended, and it copies the counters");
  if (recovers)
    return mark(
      "voting",
      "seen",
      "too few nodes kept their data and all quarantines have ended, so tokens resume from the clock",
    );
  const hint = has("joining") + has("lost") + has("unmarked") >= majority ? `; ${REINITIALIZE_ADVICE}` : "";
  return keepOut(`it may have lost data, and there are fewer than ${majority} voting nodes to recover from${hint}`);
}

function secondsOf(ms: number): number {
  return Math.max(0, Math.ceil(ms / 1000));
}
