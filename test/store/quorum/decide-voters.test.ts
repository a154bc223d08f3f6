import { describe, expect, it } from "vitest";
import { decideVoters, type NodeView, type VoterDecision } from "../../../src/store/quorum/decide-voters.ts";
import { markerText, type NodeMarker, parseMarker } from "../../../src/store/quorum/marker.ts";
import type { NodeProbe } from "../../../src/store/quorum/probe.ts";

// Leases are granted by a majority vote of independent Redis servers, the "nodes". Each node stores token counters and
// a "marker": a value that says whether the node still has all its data. A marker's kind is `first` (just initialized),
// `joining` (may have lost data) or `voting`, and its generation is an id that changes when the node loses data. A node
// that may have lost data "waits" for WAIT_MS, the longest that a lease can last. With `clockFloor`, tokens are never
// below the nodes' time, so they keep increasing even if the counters are lost. A decision is `vote`, `keep_out` (no
// vote), or "kind of the new marker, nodes to copy the counters from". Those nodes are `nothing`, `voting` or `seen`
// (all that respond).

const WAIT_MS = 1000;
const RULES = {
  ...{ majority: 2, waitMs: WAIT_MS, hasServed: false, clockFloor: false, areFirst: false },
  // The generations of the nodes that are known to have stopped syncing every write.
  weakened: new Set<string>(),
};

let runs = 0;

interface NodeSetup {
  readonly kind?: NodeMarker["kind"];
  /** The marker is of an earlier run of the server. */
  readonly restarted?: boolean;
  /** The node syncs every write to disk now. */
  readonly keepsAll?: boolean;
  /** What the marker says about syncing: every write (`all`), not every write (`some`), or no longer (`less`). */
  readonly keeps?: NodeMarker["keeps"];
  readonly generation?: string;
  readonly isMaster?: boolean;
  /** How long the sidecar has seen the node in this state. */
  readonly seenForMs?: number;
  /** The server's uptime. */
  readonly ranForMs?: number;
  /** An operator has confirmed that no lease of this node can still be held. */
  readonly isNew?: boolean;
}

function node(seen: NodeSetup = {}): NodeView {
  const { kind, restarted = false, keepsAll = false, keeps = keepsAll ? "all" : "some", generation = "g" } = seen;
  const { isMaster = true, seenForMs = 0, ranForMs = WAIT_MS, isNew = false } = seen;
  const runId = `a${++runs}`;
  const marker = kind === undefined ? undefined : { kind, keeps, runId: restarted ? "0" : runId, generation };
  const text = marker === undefined ? "" : markerText(marker);
  const about = { runId, isMaster, keepsAll, ranForMs, isNew, weakened: [], findings: [] };
  const probe: NodeProbe = { ...about, text, marker: parseMarker(text) };
  return { probe, seenForMs };
}

const UNREACHABLE: NodeView = { probe: undefined, seenForMs: 0 };
const VOTING = { kind: "voting" } as const;
const HAS_WAITED = { kind: "joining", seenForMs: WAIT_MS } as const;

/** Each node's decision as a short string. */
function decisions(views: readonly NodeView[], parts: Partial<typeof RULES> = {}): string[] {
  const word = (decision: VoterDecision) =>
    decision.kind === "mark" ? `${decision.as}, ${decision.copy}` : decision.kind;
  return decideVoters(views, { ...RULES, ...parts }).map(word);
}

describe("decideVoters", () => {
  it("marks all empty nodes as first, and then as voting with the counters of all responding nodes", () => {
    expect(decisions([node(), node(), node()])).toEqual(["first, nothing", "first, nothing", "first, nothing"]);
    const first = { kind: "first" } as const;
    expect(decisions([node(first), node(), node(first)])).toEqual(["keep_out", "first, nothing", "keep_out"]);
    expect(decisions([node(first), node(first), node(first)])).toEqual([
      "voting, seen",
      "voting, seen",
      "voting, seen",
    ]);
    expect(decisions([node(VOTING), node(first), UNREACHABLE])).toEqual(["vote", "voting, seen", "keep_out"]);
  });

  it("does not initialize empty nodes while one does not respond, or if they have served before", () => {
    expect(decisions([node(), node(), UNREACHABLE])).toEqual(["keep_out", "keep_out", "keep_out"]);
    expect(decisions([node(), node(), node()], { hasServed: true })).toEqual(["keep_out", "keep_out", "keep_out"]);
  });

  it("excludes a node that may have lost data until it has waited and can copy a majority's counters", () => {
    expect(decisions([node(VOTING), node(VOTING), node()])[2]).toBe("joining, nothing");
    expect(decisions([node(VOTING), node(VOTING), node({ ...VOTING, restarted: true })])[2]).toBe("joining, nothing");
    expect(decisions([node(VOTING), node(VOTING), node({ kind: "joining", seenForMs: WAIT_MS - 1 })])[2]).toBe(
      "keep_out",
    );
    expect(decisions([node(VOTING), node(VOTING), node(HAS_WAITED)])[2]).toBe("voting, voting");
    expect(decisions([node(VOTING), UNREACHABLE, node(HAS_WAITED)])[2]).toBe("keep_out");
    expect(decisions([node(VOTING), node(HAS_WAITED), node(HAS_WAITED)])).toEqual(["vote", "keep_out", "keep_out"]);
  });

  it("readmits a restarted node immediately if it synced every write both before and after the restart", () => {
    const kept = { ...VOTING, keepsAll: true, restarted: true };
    expect(decisions([node(kept), node(kept), node(kept)])).toEqual(Array(3).fill("voting, nothing"));
    const [view] = [node(kept)];
    const syncsNoLonger: NodeView = { ...view, seenForMs: 0, probe: { ...view!.probe!, keepsAll: false } };
    expect(decisions([syncsNoLonger, node(VOTING), node(VOTING)])[0]).toBe("joining, nothing");
  });

  it("records that a node stopped syncing every write, and makes that node wait after a restart", () => {
    const weak = { ...VOTING, keeps: "all", keepsAll: false } as const;
    expect(decisions([node(weak), node(VOTING), node(VOTING)])[0]).toBe("voting, nothing");
    expect(decisions([node({ ...weak, keeps: "less" }), node(VOTING), node(VOTING)])[0]).toBe("vote");
    const restarted = { ...VOTING, keepsAll: true, restarted: true, generation: "g1" };
    const others = [node(VOTING), node(VOTING)] as const;
    expect(decisions([node({ ...restarted, keeps: "less" }), ...others])[0]).toBe("joining, nothing");
    // The node may have lost its own marker update, so the other nodes record it too.
    const weakened = new Set(["g1"]);
    expect(decisions([node(restarted), ...others], { weakened })[0]).toBe("joining, nothing");
    expect(decisions([node({ ...restarted, restarted: false }), ...others], { weakened })[0]).toBe("joining, nothing");
    expect(decisions([node({ ...restarted, generation: "g2" }), ...others], { weakened })[0]).toBe("voting, nothing");
  });

  it("waits before initializing empty nodes, unless they have run for the wait or are declared new", () => {
    const young = { ranForMs: WAIT_MS - 1 };
    expect(decisions([node(), node(), node(young)])).toEqual(Array(3).fill("keep_out"));
    expect(decisions([node(), node(), node({ ...young, seenForMs: WAIT_MS })])).toEqual(
      Array(3).fill("first, nothing"),
    );
    expect(decisions([node(), node(), node({ ...young, isNew: true })])).toEqual(Array(3).fill("first, nothing"));
    const first = { ...young, kind: "first" } as const;
    expect(decisions([node(first), node(young), node(first)])[1]).toBe("keep_out");
    expect(decisions([node(first), node(first), node(first)])).toEqual(Array(3).fill("voting, seen"));
  });

  it("with clockFloor readmits a majority that lost its data, once each of those nodes has waited", () => {
    const withClockFloor = { clockFloor: true, hasServed: true };
    expect(decisions([node(VOTING), node(HAS_WAITED), node(HAS_WAITED)], withClockFloor)).toEqual([
      "vote",
      "voting, seen",
      "voting, seen",
    ]);
    const early = node({ kind: "joining", seenForMs: WAIT_MS - 1 });
    expect(decisions([node(VOTING), node(HAS_WAITED), early], withClockFloor)).toEqual([
      "vote",
      "keep_out",
      "keep_out",
    ]);
    expect(decisions([node(VOTING), node(HAS_WAITED), UNREACHABLE], withClockFloor)).toEqual([
      "vote",
      "keep_out",
      "keep_out",
    ]);
    expect(decisions([node(VOTING), node(HAS_WAITED), node(HAS_WAITED)])).toEqual(["vote", "keep_out", "keep_out"]);
  });

  it("with clockFloor initializes the nodes again if all lost their data, once every node has waited", () => {
    const withClockFloor = { clockFloor: true, hasServed: true };
    const waited = { seenForMs: WAIT_MS };
    expect(decisions([node(waited), node(HAS_WAITED), node(waited)], withClockFloor)).toEqual(
      Array(3).fill("first, nothing"),
    );
    expect(decisions([node(waited), node(HAS_WAITED), node()], withClockFloor)).not.toContain("first, nothing");
    expect(decisions([node(waited), node(HAS_WAITED), UNREACHABLE], withClockFloor)).not.toContain("first, nothing");
  });

  it("gives no vote to a replica, and only one vote to a server that is listed twice", () => {
    expect(decisions([node(VOTING), node({ ...VOTING, isMaster: false }), node(VOTING)])[1]).toBe("keep_out");
    const one = node(VOTING);
    expect(decisions([one, { ...one }, node(VOTING)])).toEqual(["vote", "keep_out", "vote"]);
  });

  it("reads markers with parseMarker, which ignores malformed text and parses what markerText writes", () => {
    expect(parseMarker("voting:all:zz:x:y")).toBeUndefined();
    expect(parseMarker("voting:all:0af:x")).toBeUndefined();
    expect(parseMarker("")).toBeUndefined();
    const marker: NodeMarker = { kind: "joining", keeps: "less", runId: "0af", generation: "x-_1" };
    expect(parseMarker(markerText(marker))).toEqual(marker);
    expect(markerText(marker)).not.toBe(markerText(marker));
  });
});
