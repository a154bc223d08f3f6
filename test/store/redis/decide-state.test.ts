import { assert, describe, expect, it } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { epochMs } from "../../../src/base/units.ts";
import { DEFAULT_DURABILITY, parseDurability } from "../../../src/config/redis/durability.ts";
import { CONFIRM } from "../../../src/store/advice.ts";
import {
  awaitsConfirmation,
  decideShardState,
  type ShardEvidence,
} from "../../../src/store/redis/shards/decide-state.ts";
import type { LastWrites } from "../../../src/store/redis/shards/last-writes.ts";
import type { ShardIdentity } from "../../../src/store/redis/shards/marker.ts";
import type { Finding, ServerFacts, ServerRun } from "../../../src/store/redis/shards/server-info.ts";
import { StateTracker } from "../../../src/store/redis/shards/state.ts";
import { Refusal } from "../../../src/store/redis-client/refusal.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";

// decideShardState decides whether a Redis shard may be served. The shard "table" is the list of shard names. Its
// digest, the "stamp", is stored in a header key on every shard. A sidecar "claims" an unused shard by writing the
// stamp, and "restamps" a shard after a data loss. A table is "complete" once all its shards were seen with the stamp.
// After a server restart, each "writer" (a sidecar that wrote recently) checks that its last write survived. Unless a
// test sets `strict`, it is false here, so that the decision shows which loss was detected instead of stopping for it.
// Inputs: `tableWon` says that the table is complete. `servedGeneration` identifies the data that this process last
// served. `missingSince` is the time from which this sidecar's writes are missing. `isSettled` says that the writers
// have had time to check. `others` are the other shards, and `before` are those whose names sort first.

const NOW = epochMs(1_800_000_000_000);
const OURS = { kind: "ours" as const, generation: "one", accepted: false, tableWon: true };
const CLAIMED: ShardIdentity = { ...OURS, tableWon: false };
const EMPTY: ShardIdentity = { kind: "empty" };
const UNSEEN: ShardIdentity = { kind: "unseen" };
/** A shard that has lost one of the keys that identify it. */
const PARTIAL: ShardIdentity = {
  ...{ kind: "partial", tableWon: true },
  lacks: { what: "its header is missing", from: epochMs(0) },
};
const FOREIGN: ShardIdentity = { kind: "foreign", what: "it is stamped for the table of x, y" };
const SINCE = epochMs(NOW - 90_000);
const UNKNOWN_START = epochMs(0);
const RUN = { id: "r1", history: "h1", persistence: "aof_always" } as const;
/** Every sidecar that wrote to the server's last run has checked the current run. */
const ALL_WRITERS_CHECKED = {
  sidecarIndex: 0,
  own: SINCE * 1000,
  latest: SINCE * 1000,
  before: SINCE * 1000,
  absent: 0,
};
/** A sidecar that wrote recently has not checked it. */
const ONE_WRITER_MISSING = { ...ALL_WRITERS_CHECKED, absent: SINCE * 1000 - 1_000_000 };
const RESTARTED = { runId: "r2", history: "h2" };
const FACTS: ServerFacts = {
  runId: "r1",
  version: "7.2.0",
  role: "master",
  replicas: 0,
  hasReplica: false,
  isUnlimited: false,
  lacksAof: false,
  requiresReplicas: false,
  maxmemoryPolicy: "noeviction",
  persistence: "aof_always",
  history: "h1",
  historyBefore: "",
  removed: { expired: 0, evicted: 0 },
};

const REPLICA: Finding = { code: "NOT_MASTER", message: "its role is slave" };

const lossOf = (what: RegExp, from = UNKNOWN_START) => ({ what: expect.stringMatching(what), from });

interface Parts extends Partial<Omit<ShardEvidence, "probe">> {
  readonly identity?: ShardIdentity;
  readonly facts?: Partial<ServerFacts>;
  readonly findings?: readonly Finding[];
  readonly acceptLoss?: boolean;
  readonly writes?: LastWrites;
  readonly lastRun?: ServerRun;
}

function decide(parts: Parts) {
  const { identity = OURS, facts, findings = [], acceptLoss = false, ...others } = parts;
  const { writes = ALL_WRITERS_CHECKED, lastRun, ...rest } = others;
  return decideShardState({
    probe: { identity, facts: { ...FACTS, ...facts }, findings, acceptLoss, writes, lastRun },
    servedGeneration: undefined,
    missingSince: undefined,
    isSettled: true,
    others: [],
    before: [],
    isStillEmpty: false,
    strict: false,
    durability: DEFAULT_DURABILITY,
    isReplica: false,
    ...rest,
  });
}

describe("a replica", () => {
  it.each([OURS, EMPTY, PARTIAL])("causes a reconnect, whatever data it has: %j", (identity) => {
    const reconnect = { kind: "reconnect", reason: expect.stringContaining("replica") };
    expect(decide({ identity, isReplica: true, servedGeneration: "one" })).toEqual(reconnect);
    expect(decide({ identity, isReplica: true, strict: true, findings: [REPLICA] })).toEqual(reconnect);
  });
});

describe("an intact shard with our stamp", () => {
  it.each([
    ["alone", []],
    ["beside shards that have not been reached yet", [UNSEEN, UNSEEN]],
    ["beside an empty one", [EMPTY]],
  ])("is served %s", (_where, others) => {
    expect(decide({ others })).toEqual({ kind: "serve", loss: undefined });
    expect(decide({ others, servedGeneration: "one" })).toEqual({ kind: "serve", loss: undefined });
  });

  it("is served, and a loss is reported, if another sidecar has reinitialized it", () => {
    const identity: ShardIdentity = { ...OURS, generation: "two" };
    expect(decide({ identity, servedGeneration: "one" })).toMatchObject({
      kind: "serve",
      loss: lossOf(/another sidecar/),
    });
  });

  it("is restamped if it lacks acknowledged writes, with a loss from its last surviving write", () => {
    const loss = lossOf(/has lost the writes acknowledged since 2027-01-15T07:58:30Z/, SINCE);
    for (const facts of [{}, RESTARTED]) {
      expect(decide({ servedGeneration: "one", missingSince: SINCE, facts })).toMatchObject({ kind: "stamp", loss });
    }
  });

  it.each(["aof_always", "aof_everysec", "snapshots", "none", "unknown"] as const)(
    "is served without a loss after a restart (persistence: %s) if all writers have checked it",
    (persistence) => {
      const lastRun = { ...RUN, persistence };
      for (const writes of [ALL_WRITERS_CHECKED, { ...ALL_WRITERS_CHECKED, absent: (SINCE - 7_200_000) * 1000 }]) {
        for (const strict of [false, true]) {
          expect(decide({ facts: RESTARTED, lastRun, writes, strict })).toEqual({ kind: "serve", loss: undefined });
        }
      }
    },
  );

  it.each(["aof_paused", "aof_everysec", "aof_no", "aof_unknown", "snapshots", "none", "unknown"] as const)(
    "is served with a possible loss after a restart (persistence: %s) if a writer never checks it",
    (persistence) => {
      const restarted = { facts: RESTARTED, lastRun: { ...RUN, persistence }, writes: ONE_WRITER_MISSING };
      const loss = lossOf(/a sidecar that wrote to it is gone/, SINCE);
      for (const servedGeneration of ["one", undefined]) {
        expect(decide({ ...restarted, servedGeneration })).toEqual({ kind: "serve", loss });
        expect(decide({ ...restarted, servedGeneration, isSettled: false })).toEqual({
          kind: "serve",
          loss: undefined,
        });
        expect(decide({ ...restarted, servedGeneration, strict: true }).kind).toBe("refuse");
        expect(decide({ ...restarted, servedGeneration, strict: true, acceptLoss: true })).toMatchObject({
          kind: "stamp",
          loss,
        });
      }
    },
  );

  it("needs no check by its writers after a restart with appendfsync always, but does after a failover", () => {
    const gone = { lastRun: RUN, writes: ONE_WRITER_MISSING };
    expect(decide({ ...gone, facts: RESTARTED })).toEqual({ kind: "serve", loss: undefined });
    const facts = { runId: "r2", history: "h2", historyBefore: "h1" };
    expect(decide({ ...gone, facts })).toMatchObject({ kind: "serve", loss: lossOf(/replaced/, SINCE) });
    expect(decide({ lastRun: RUN, facts })).toEqual({ kind: "serve", loss: undefined });
  });

  it("records that the table is complete only once all other shards have the stamp too", () => {
    expect(decide({ identity: CLAIMED })).toEqual({ kind: "complete_table", loss: undefined });
    expect(decide({ identity: CLAIMED, others: [CLAIMED, CLAIMED] }).kind).toBe("complete_table");
    expect(decide({ identity: CLAIMED, others: [OURS, UNSEEN] }).kind).toBe("complete_table");
    for (const other of [EMPTY, UNSEEN, FOREIGN]) {
      expect(decide({ identity: CLAIMED, others: [CLAIMED, other] }).kind).toBe("wait");
    }
  });
});

describe("an empty shard", () => {
  it("waits while another shard has not been reached, because that shard may have another stamp", () => {
    expect(decide({ identity: EMPTY, others: [EMPTY, UNSEEN] })).toMatchObject({ kind: "wait", soon: false });
  });

  it("is claimed, in the order of shard names, once all shards are known to be unused", () => {
    expect(decide({ identity: EMPTY })).toEqual({ kind: "claim" });
    expect(decide({ identity: EMPTY, others: [CLAIMED, EMPTY], before: [CLAIMED] }).kind).toBe("claim");
    expect(decide({ identity: EMPTY, others: [EMPTY, CLAIMED], before: [EMPTY] }).kind).toBe("wait");
    expect(decide({ identity: EMPTY, others: [CLAIMED, UNSEEN], before: [CLAIMED] }).kind).toBe("wait");
  });

  it.each([OURS, PARTIAL])("beside a stamped shard is checked twice, then stamped with a loss", (other) => {
    expect(decide({ identity: EMPTY, others: [other] })).toMatchObject({ kind: "wait", soon: true });
    const second = decide({ identity: EMPTY, others: [other], isStillEmpty: true });
    expect(second).toMatchObject({ kind: "stamp", loss: lossOf(/empty while/) });
  });

  it("that this process has served before is restamped with a loss, whatever the other shards hold", () => {
    for (const others of [[], [UNSEEN], [EMPTY], [OURS]]) {
      expect(decide({ identity: EMPTY, servedGeneration: "one", others })).toMatchObject({
        kind: "stamp",
        loss: lossOf(/all its data/),
      });
    }
  });
});

describe("a shard without its header", () => {
  it("is restamped with a loss", () => {
    expect(decide({ identity: PARTIAL })).toMatchObject({
      kind: "stamp",
      loss: lossOf(/its header is missing/),
      tableWon: true,
    });
  });
});

describe("a shard with the stamp of another table", () => {
  it("is rejected, and the reason names the shards of that table", () => {
    const reason = "it is stamped for the table of x, y";
    expect(decide({ identity: FOREIGN })).toEqual({ kind: "refuse", cause: "foreign", reason });
  });

  it.each([EMPTY, PARTIAL])("keeps the other shards from being stamped", (identity) => {
    expect(decide({ identity, others: [FOREIGN], servedGeneration: "one" }).kind).toBe("wait");
  });
});

describe("a sidecar without ONCEWARD_STRICT", () => {
  const served = { servedGeneration: "one" };
  const lagging = { ...served, missingSince: SINCE };
  const gone = {
    facts: RESTARTED,
    lastRun: { ...RUN, persistence: "aof_everysec" },
    writes: ONE_WRITER_MISSING,
  } as const;
  const promoted = { ...gone, facts: { ...RESTARTED, historyBefore: "an id that no sidecar has recorded" } };
  const anew = { ...OURS, generation: "two" };
  const late = (isNew: boolean) => ({
    ...{ ...served, identity: { ...anew, lossTold: true, accepted: true } },
    unrecorded: { from: SINCE, isNew },
  });

  it.each<[string, Parts, unset: string, none: string, replicas: string]>([
    ["a new shard", { identity: EMPTY }, "claim", "claim", "claim"],
    ["an emptied shard", { ...served, identity: EMPTY }, "block", "block", "block"],
    ["an emptied shard after a merge", { ...served, identity: EMPTY, mergedAt: SINCE }, "block", "block", "block"],
    ["an emptied shard, accepted", { ...served, identity: EMPTY, acceptLoss: true }, "stamp", "stamp", "stamp"],
    ["a shard that another sidecar has stopped", { identity: PARTIAL }, "refuse", "refuse", "refuse"],
    ["a shard that another took for new", { ...served, identity: anew }, "block", "block", "block"],
    ["a recorded loss", { ...served, identity: { ...anew, lossTold: true } }, "serve", "serve", "serve"],
    ["a confirmed new shard", { ...served, identity: { ...anew, accepted: true } }, "serve", "serve", "serve"],
    ["lost latest writes", lagging, "block", "stamp", "block"],
    ["lost writes after the recorded loss", late(true), "block", "serve", "block"],
    ["lost writes before the recorded loss", late(false), "serve", "serve", "serve"],
    ["evictions", { hasEvicted: true }, "refuse", "refuse", "refuse"],
    ["evictions and lost latest writes", { ...lagging, hasEvicted: true }, "block", "block", "block"],
    ["a writer that is gone after a restart", gone, "serve", "serve", "serve"],
    ["the same without AOF", { ...gone, lastRun: { ...RUN, persistence: "snapshots" } }, "refuse", "serve", "serve"],
    ["a writer that is gone after a failover", promoted, "refuse", "serve", "serve"],
    ["the same before the writers have checked", { ...promoted, isSettled: false }, "wait", "serve", "serve"],
    ["a failover that lost nothing", { ...promoted, writes: ALL_WRITERS_CHECKED }, "serve", "serve", "serve"],
    ["a replica", { facts: { hasReplica: true } }, "refuse", "serve", "serve"],
    ["no AOF", { facts: { lacksAof: true } }, "refuse", "serve", "serve"],
    ["a replica after a passed check", { facts: { hasReplica: true }, isChecked: true }, "serve", "serve", "serve"],
    ["a replica while it serves", { ...served, facts: { hasReplica: true } }, "serve", "serve", "serve"],
  ])("decides by its durability on %s", (_what, parts, ...kinds) => {
    const durabilities = [DEFAULT_DURABILITY, parseDurability("none"), parseDurability("replicas:1")];
    expect(durabilities.map((durability) => decide({ ...parts, strict: undefined, durability }).kind)).toEqual(kinds);
  });

  it("names a missing durability while it waits for a move to finish", () => {
    const identity: ShardIdentity = { kind: "foreign", copy: "importing", what: "it is receiving a copy" };
    expect(decide({ identity, facts: { hasReplica: true }, strict: undefined })).toMatchObject({
      kind: "wait",
      reason: expect.stringMatching(/receiving a copy; .*ONCEWARD_DURABILITY/),
    });
  });
});

describe("a strict sidecar", () => {
  const loss = { identity: EMPTY, servedGeneration: "one", strict: true };

  it("stops serving after a loss, and explains how to accept it", () => {
    expect(decide(loss)).toMatchObject({
      kind: "refuse",
      reason: expect.stringMatching(/SET onceward:accept-loss yes/),
    });
    expect(decide({ servedGeneration: "one", missingSince: SINCE, strict: true })).toMatchObject({
      ...{
        kind: "block",
        reason: expect.stringMatching(/has lost .+; to accept the loss, run .+ SET onceward:accept-loss yes/),
      },
      loss: lossOf(/has lost/, SINCE),
    });
    expect(decide({ identity: { ...OURS, generation: "two" }, servedGeneration: "one", strict: true }).kind).toBe(
      "refuse",
    );
  });

  it("resumes once an operator has accepted the loss, through this sidecar or another one", () => {
    expect(decide({ ...loss, acceptLoss: true })).toMatchObject({ kind: "stamp", loss: lossOf(/all its data/) });
    const identity: ShardIdentity = { kind: "ours", generation: "two", accepted: true, tableWon: true };
    expect(decide({ identity, servedGeneration: "one", strict: true })).toMatchObject({
      kind: "serve",
      loss: lossOf(/another sidecar/),
    });
  });

  it("does not apply the acceptance of an earlier loss to a new loss", () => {
    const identity: ShardIdentity = { ...OURS, accepted: true };
    expect(decide({ identity, servedGeneration: "one", missingSince: SINCE, strict: true }).kind).toBe("block");
  });

  it("waits briefly after a server restart, so that the writers can check for a loss", () => {
    const another = { facts: RESTARTED, lastRun: RUN, strict: true };
    expect(decide({ ...another, isSettled: false })).toMatchObject({ kind: "wait", soon: true });
    expect(decide(another).kind).toBe("serve");
  });

  it("rejects a server with a configuration warning, unless the warning is about clock skew", () => {
    const finding: Finding = { code: "NO_PERSISTENCE", message: "no AOF" };
    expect(decide({ strict: true, findings: [finding] })).toMatchObject({
      kind: "refuse",
      reason: expect.stringMatching(/no AOF/),
    });
    expect(decide({ strict: true, findings: [{ ...finding, code: "CLOCK_SKEW" }] }).kind).toBe("serve");
    expect(decide({ findings: [finding] }).kind).toBe("serve");
  });

  it("claims an empty shard only after confirmation, because a shard that lost its data looks the same", () => {
    const reason = expect.stringContaining("SET onceward:accept-loss yes on it");
    const refused = { kind: "refuse", cause: "empty", reason };
    for (const others of [[], [EMPTY], [CLAIMED], [UNSEEN]]) {
      expect(decide({ identity: EMPTY, strict: true, others })).toEqual(refused);
    }
    expect(decide({ identity: EMPTY, strict: true, acceptLoss: true })).toEqual({ kind: "claim" });
    expect(decide({ identity: EMPTY, strict: true, others: [OURS] })).toMatchObject({ kind: "wait", soon: true });
  });
});

describe("an operator's confirmation", () => {
  it.each<[string, boolean, Parts]>([
    ["is empty", true, { identity: EMPTY }],
    ["is an empty lane", true, { identity: EMPTY, isLane: true }],
    ["has lost its header", true, { identity: PARTIAL }],
    ["has lost writes of this sidecar", true, { servedGeneration: "one", missingSince: SINCE }],
    ["has evicted keys", true, { hasEvicted: true }],
    ["belongs to another table", false, { identity: FOREIGN }],
    ["is empty on an unsafe server", false, { identity: EMPTY, findings: [{ code: "NO_PERSISTENCE", message: "" }] }],
  ])("is awaited exactly if the reason asks for it, when a strict shard %s (%s)", (_what, isAwaited, parts) => {
    const decision = decide({ ...parts, strict: true });
    assert(decision.kind === "refuse" || decision.kind === "block");
    expect(awaitsConfirmation(decision.cause)).toBe(isAwaited);
    expect(decision.reason.includes(CONFIRM)).toBe(isAwaited);
  });

  it("is still awaited after a disconnection, until the connection fails for a reason of its own", () => {
    const tracker = new StateTracker({
      name: "main",
      address: () => "",
      logger: silentLogger,
      clock: systemClock,
      strict: undefined,
    });
    tracker.set({ kind: "refused", cause: "loss", reason: "it has lost writes" });
    tracker.setDown(new Refusal("", "the connection closed"));
    expect(awaitsConfirmation(tracker.state.cause)).toBe(true);
    tracker.setDown(new Refusal("ECONNREFUSED", "it cannot be reached"));
    expect(awaitsConfirmation(tracker.state.cause)).toBe(false);
  });
});

it("a shard that another sidecar took for new has lost everything, whatever its stored gap windows say", () => {
  const parts = { servedGeneration: "earlier", unrecorded: { from: SINCE, isNew: true } };
  expect(decide(parts)).toEqual({ kind: "serve", loss: lossOf(/reinitialized/) });
  const afterLoss = decide({ ...parts, identity: { ...OURS, lossTold: true } });
  expect(afterLoss).toEqual({ kind: "serve", loss: lossOf(/has lost the writes/, SINCE) });
});
