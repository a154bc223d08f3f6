/**
 * Decides which nodes vote. Redlock's own answer to a node that restarts without its data is to keep it out for the
 * longest lease (redis.io, "Distributed Locks with Redis"); that repairs locks, but not the fence, which has no time to
 * live. So a node comes back in three steps: it waits until no lease and no call can hang on what it forgot; it takes
 * over the counters of a majority, one of which has seen every token that was ever finished (the read of ABD); it is
 * marked.
 *
 * The invariant behind it: for every finished token, fewer than a majority of the voting nodes lie below it.
 */

import type { NodeMarkerKind } from "./marker.ts";
import type { NodeProbe } from "./probe.ts";
import { NEW_KEY } from "./scripts/keys.ts";

export interface NodeView {
  /** What the node's last probe found; undefined while it gives no answer. */
  readonly probe: NodeProbe | undefined;
  /** For how long run and marker have been unchanged, ms. */
  readonly seenForMs: number;
}

export interface QuorumState {
  /** More than half of all nodes. */
  readonly majority: number;
  /** Longest that a lease or a call can last, ms. */
  readonly waitMs: number;
  /** Generations of nodes that synced every write at first, and later did not, as far as any node knows. */
  readonly weakened: ReadonlySet<string>;
  /** True if the record store knows that no lease was ever given out. */
  readonly areFirst: boolean;
  /** True if this process has seen the nodes serve: nodes that are empty now have lost their data. */
  readonly hasServed: boolean;
  /** True if tokens are never below the nodes' time, so that they rise even after all data is lost. */
  readonly clockFloor: boolean;
}

export type VoterDecision =
  | { readonly kind: "vote" }
  /** The node must not vote, and there is nothing to do now. */
  | { readonly kind: "keep_out"; readonly reason: string }
  /**
   * The node's marker has to be replaced. `copy` says whose counters it takes over first: those of a majority of other
   * nodes that vote, or of every node that answers.
   */
  | {
      readonly kind: "mark";
      readonly as: NodeMarkerKind;
      readonly copy: "nothing" | "voting" | "seen";
      readonly reason: string;
    };

/** Advice to an operator if too much was lost to go on. */
const BEGIN_ANEW =
  "to reinitialize, stop every sidecar for the maximum lease duration, " +
  "delete onceward:lease:marker on every lease node, then restart";

/** Advice to an operator if there is nothing to wait for. */
const BEGIN_NOW = `if no lease can still be held, SET ${NEW_KEY} 1 on each node`;

type Standing = "unseen" | "replica" | "twin" | "unmarked" | "first" | Marked;
/** `weak`: it votes, but no longer syncs every write, although its marker says so. */
type Marked = "voting" | "weak" | "kept" | "lost" | "joining";

const MARKED: ReadonlySet<Standing> = new Set<Marked>(["voting", "weak", "kept", "lost", "joining"]);

/** Returns one decision for each node, in the same order. */
export function decideVoters(views: readonly NodeView[], state: QuorumState): VoterDecision[] {
  const standings = views.map((view, n) => (isTwin(views, n) ? "twin" : standingOf(view, state)));
  const beginsAnew = mayBeginAnew(views, standings, state);
  const recovers = mayRecover(views, standings, state);
  return views.map((view, n) => decideVoter(view, n, { standings, beginsAnew, recovers, ...state }));
}

/** True if an earlier node is the same server under another address. */
function isTwin(views: readonly NodeView[], n: number): boolean {
  const runId = views[n]?.probe?.runId;
  return runId !== undefined && views.findIndex(({ probe }) => probe?.runId === runId) < n;
}

function standingOf({ probe }: NodeView, { weakened }: QuorumState): Standing {
  if (probe === undefined) return "unseen";
  if (!probe.isMaster) return "replica";
  const { marker, keepsAll, runId } = probe;
  if (marker === undefined) return "unmarked";
  // If its disk was behind, so may be its marker.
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
 * True if no node knows any token, so that all may begin anew: either there never was one, or the clock keeps tokens
 * rising. A node that was emptied looks like a new one, so a new one waits too, until every lease of it must be over.
 */
function mayBeginAnew(views: readonly NodeView[], standings: readonly Standing[], of: QuorumState): boolean {
  const isNew = (standing: Standing) => standing === "unmarked" || standing === "first";
  const waited = (n: number) => standings[n] === "first" || (views[n]?.seenForMs ?? 0) >= of.waitMs;
  const cannotHold = (n: number) => waited(n) || mayBeNew(views[n]?.probe, of);
  if (!of.hasServed && standings.every((standing, n) => isNew(standing) && cannotHold(n))) return true;
  return of.clockFloor && standings.every((standing, n) => (isNew(standing) || standing === "joining") && waited(n));
}

/** True if an operator or the record store says so, or if the node has run for longer than any lease lasts. */
function mayBeNew(probe: NodeProbe | undefined, { waitMs, areFirst }: QuorumState): boolean {
  return probe !== undefined && (areFirst || probe.isNew || probe.ranForMs >= waitMs);
}

/** True if too few nodes vote to learn from, all others have waited, and the clock keeps forgotten tokens rising. */
function mayRecover(views: readonly NodeView[], standings: readonly Standing[], of: QuorumState): boolean {
  const hasWaited = (n: number) => standings[n] === "joining" && (views[n]?.seenForMs ?? 0) >= of.waitMs;
  return of.clockFloor && standings.every((standing, n) => standing === "voting" || hasWaited(n));
}

interface VoterContext extends QuorumState {
  readonly standings: readonly Standing[];
  readonly beginsAnew: boolean;
  readonly recovers: boolean;
}

function decideVoter({ probe, seenForMs }: NodeView, n: number, context: VoterContext): VoterDecision {
  const { standings, beginsAnew, recovers, majority, waitMs, hasServed } = context;
  const standing = standings[n] ?? "unseen";
  const has = (what: Standing) => standings.filter((one) => one === what).length;
  const keepOut = (reason: string): VoterDecision => ({ kind: "keep_out", reason });
  const mark = (as: NodeMarkerKind, copy: "nothing" | "voting" | "seen", reason: string): VoterDecision => {
    return { kind: "mark", as, copy, reason };
  };
  if (standing === "unseen") return keepOut("it is not responding");
  if (standing === "replica") return keepOut("it is not a master");
  if (standing === "twin") return keepOut("it is the same server as another lease node");
  if (standing === "voting") return { kind: "vote" };
  if (standing === "weak") return mark("voting", "nothing", "it no longer syncs every write to disk");
  if (standing === "kept") return mark("voting", "nothing", "it was restarted with all its data");
  if (standing === "first" && (has("first") === standings.length || has("voting") > 0)) {
    return mark("voting", "seen", "every node is new");
  }
  if (beginsAnew)
    return standing === "first"
      ? keepOut("the other nodes are being initialized")
      : mark("first", "nothing", "it is new");
  if (standing === "lost") return mark("joining", "nothing", "it was restarted, and may have lost data");
  if (standing === "unmarked" || standing === "first") {
    if (standings.some((one) => MARKED.has(one))) {
      return mark("joining", "nothing", "it is empty while other nodes have data");
    }
    if (hasServed) return keepOut(`all nodes have lost their data; ${BEGIN_ANEW}`);
    if (has("unmarked") + has("first") < standings.length) return keepOut("it is new, and not all nodes respond");
    const left = secondsOf(waitMs - Math.max(seenForMs, probe?.ranForMs ?? 0));
    if (left === 0) return keepOut("the other nodes are still in quarantine");
    return keepOut(`it may have been emptied, and starts voting in ${left} s; ${BEGIN_NOW}`);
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
  const hint = has("joining") + has("lost") + has("unmarked") >= majority ? `; ${BEGIN_ANEW}` : "";
  return keepOut(`it may have lost data, and there are fewer than ${majority} voting nodes to recover from${hint}`);
}

function secondsOf(ms: number): number {
  return Math.max(0, Math.ceil(ms / 1000));
}
