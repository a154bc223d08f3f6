/**
 * Decides whether a shard may be served, from what was seen of it and of the others, and from what this process
 * remembers.
 *
 * The stamp follows from the shards' names, so a shard that is new under its name changes the table, and with it every
 * stamp. From that:
 * - Another stamp on any shard: some sidecars go by another table. Nobody with this one may serve, or one address would
 *   have two winners.
 * - Our stamp, whole, of a complete table, and the generation we knew: serve. A shard that is down does not matter to
 *   this one.
 * - Every shard of the table seen, each empty or stamped in a table that is not complete yet: nobody has used this
 *   table. Claim the first empty one, in the order of names: two tables meet on the first shard they share, and only
 *   one goes on from there.
 * - Our stamp, in a table that is not complete yet: once all shards carry it the table is complete, and each marker
 *   says so. Nothing is served before. Sidecars that lose the race leave their stamps where they are.
 * - Empty beside a shard of a complete table: it cannot be new, so it has lost its data, or what was seen of it is old.
 *   A second probe a moment later tells these apart.
 * - Empty, no stamped shard seen, and some shard not seen yet: the unseen one may carry another stamp (stamping
 *   here would claim somebody else's shard) or ours (then this one lost its data). Wait, and serve nothing from here.
 * - Not whole, not the data we knew, or without our last write: acknowledged writes are gone. That is a loss, and
 *   reported as one. Whatever became of the server, all that was acknowledged to us is there where our last write is.
 *
 * One loss cannot be noticed: a shard that was emptied while no sidecar was running looks like a new one. So a strict
 * sidecar takes no empty shard over without an operator's word, which a new store needs once.
 */

import { assertNever } from "../../../base/assert.ts";
import { utcText } from "../../../base/clock.ts";
import { type EpochMs, epochMs } from "../../../base/units.ts";
import { CONFIRM, EMPTY_STORE, MERGE_FIRST } from "../../advice.ts";
import { ACCEPT_LOSS_KEY } from "../scripts/keys.ts";
import type { DataLoss, ShardIdentity } from "./marker.ts";
import { isTableComplete, type ShardProbe } from "./probe.ts";
import { ADVISORY_FINDINGS, EVICTED } from "./server-info.ts";

export interface ShardEvidence {
  readonly probe: Pick<ShardProbe, "identity" | "facts" | "findings" | "acceptLoss" | "writes" | "lastRun">;
  /** Generation of the data that this process has served; undefined = it has served none. */
  readonly servedGeneration: string | undefined;
  /** From when on acknowledged writes are missing; undefined = this process's last write is there. */
  readonly missingSince: EpochMs | undefined;
  /** All sidecars that wrote to the server's last run have had the time to check whether this one has all. */
  readonly isSettled: boolean;
  readonly others: readonly ShardIdentity[];
  /** Those of the others that come before this shard in the table's order. */
  readonly before: readonly ShardIdentity[];
  /** The probe before this one found the shard empty too. */
  readonly isStillEmpty: boolean;
  readonly strict: boolean;
  /** True of a replica: it takes no writes, and what it answers may be old. */
  readonly isReplica: boolean;
  /** The server has evicted keys that the shard's losses do not cover yet. */
  readonly hasEvicted?: boolean;
  /** A merge filled the empty shard at this time, and its losses cover everything before. */
  readonly mergedAt?: EpochMs | undefined;
  readonly isLane?: boolean;
}

/** The other shards of the table. */
export interface ShardPeers {
  identitiesBeside(name: string): Pick<ShardEvidence, "others" | "before">;
  /** A change of one shard can settle what another one waits for. */
  shardChanged(): void;
}

export type ShardDecision =
  /** `complete_table`: record that all shards were seen stamped, then serve. `loss` undefined = nothing is gone. */
  | { readonly kind: "serve" | "complete_table"; readonly loss: DataLoss | undefined }
  /** Stamp anew after a loss; then serve, if the table is known to be complete. */
  | { readonly kind: "stamp"; readonly loss: DataLoss; readonly tableWon: boolean }
  /** Stamp for the first time, and probe again. */
  | { readonly kind: "claim" }
  /** Probe again: `soon` if a moment decides, else when another shard has been seen. */
  | { readonly kind: "wait"; readonly reason: string; readonly soon: boolean }
  /** Connect anew: another server may stand at the address by now. */
  | { readonly kind: "reconnect"; readonly reason: string }
  | { readonly kind: "refuse"; readonly reason: string }
  /** Refuse, and keep all other sidecars from serving too: nothing in the shard shows them the loss. */
  | { readonly kind: "block"; readonly reason: string; readonly loss: DataLoss };

/** A sidecar that wrote no longer than this before the last write that is there may have written after it too, ms. */
const ACTIVE_MS = { log: 60_000, snapshots: 3_600_000 };

/** True if a shard that is refused for this reason only waits for an operator's confirmation. */
export function awaitsConfirmation(reason: string): boolean {
  return reason.includes(CONFIRM);
}

function howToConfirm({ isLane }: ShardEvidence): string {
  return isLane ? CONFIRM : `${CONFIRM}, or SET ${ACCEPT_LOSS_KEY} yes on it`;
}

const SETTLING =
  "its server was restarted or replaced: waiting for the sidecars that wrote to it to check for lost writes";

/** Start of a gap when nobody knows when it began. */
const UNKNOWN = epochMs(0);

export function decideShardState(evidence: ShardEvidence): ShardDecision {
  const { probe, others, strict } = evidence;
  const { identity } = probe;
  if (identity.kind === "foreign" && identity.copy === "importing") {
    // Until the first shard opens, the others need not be checked often.
    const soon = evidence.before.length === 0 || others.some(({ kind }) => kind === "ours");
    return { kind: "wait", reason: identity.what, soon };
  }
  if (identity.kind === "foreign") return { kind: "refuse", reason: identity.what };
  if (evidence.isReplica) return { kind: "reconnect", reason: "it is a read-only replica" };
  const blocking = probe.findings.filter(({ code }) => !ADVISORY_FINDINGS.includes(code));
  if (strict && blocking.length > 0) {
    return { kind: "refuse", reason: `strict: ${blocking.map(({ message }) => message).join("; ")}` };
  }
  if ((identity.kind !== "ours" || !identity.tableWon) && others.some(({ kind }) => kind === "foreign")) {
    const copied = others.find((other) => other.kind === "foreign" && other.copy !== undefined);
    const why = copied?.kind === "foreign" ? `is closed (${copied.what})` : "is stamped for a different shard table";
    return { kind: "wait", reason: `another shard ${why}, so this shard is neither stamped nor served`, soon: false };
  }
  const loss = withEvictions(lossOf(evidence), evidence);
  if (strict && loss?.proven !== true && identity.kind === "ours" && !evidence.isSettled)
    return { kind: "wait", reason: SETTLING, soon: true };
  if (loss === undefined) return decideWithoutLoss(evidence);
  const accepted = probe.acceptLoss || (identity.kind === "ours" && identity.accepted && loss.stampedAnew);
  if (strict && !accepted) {
    const reason = `strict: ${loss.what}; ${MERGE_FIRST}; to accept the loss, ${howToConfirm(evidence)}`;
    return loss.onlyWeKnow ? { kind: "block", reason, loss: dataLossOf(loss) } : { kind: "refuse", reason };
  }
  const dataLoss = dataLossOf(loss);
  const tableWon = evidence.servedGeneration !== undefined || [identity, ...others].some(isTableComplete);
  // Stamping removes the operator's word too, so that it counts for this loss only.
  if (!loss.stampedAnew && (loss.proven || strict)) return { kind: "stamp", loss: dataLoss, tableWon };
  return { kind: isTableComplete(identity) ? "serve" : "complete_table", loss: dataLoss };
}

function decideWithoutLoss(evidence: ShardEvidence): ShardDecision {
  const { probe, servedGeneration, others, before, strict } = evidence;
  const isOurs = ({ kind }: ShardIdentity) => kind === "ours";
  switch (probe.identity.kind) {
    case "ours":
      if (probe.identity.tableWon) return { kind: "serve", loss: undefined };
      if (servedGeneration !== undefined || others.some(isTableComplete) || others.every(isOurs)) {
        return { kind: "complete_table", loss: undefined };
      }
      return { kind: "wait", reason: "waiting until every shard in the table is stamped", soon: false };
    case "empty":
      if (others.some(isUsed)) {
        return { kind: "wait", reason: "it is empty while other shards have data; checking again", soon: true };
      }
      if (strict && !probe.acceptLoss) {
        return { kind: "refuse", reason: `strict: ${EMPTY_STORE}, ${howToConfirm(evidence)}` };
      }
      if (others.every((other) => other.kind === "empty" || isOurs(other))) {
        if (before.every(isOurs)) return { kind: "claim" };
        return { kind: "wait", reason: "waiting for the earlier shards in the table to be stamped", soon: false };
      }
      return {
        kind: "wait",
        reason: "it is empty, and not every shard in the table has been reached yet",
        soon: false,
      };
    default:
      return { kind: "wait", reason: "it has not been checked", soon: true };
  }
}

interface Loss extends DataLoss {
  /** Acknowledged writes are certainly gone. */
  readonly proven: boolean;
  /** Another sidecar has noticed it, and has stamped the shard since. */
  readonly stampedAnew: boolean;
  /** Nothing in the shard shows it to other sidecars. */
  readonly onlyWeKnow?: boolean;
}

function dataLossOf({ what, from, known }: Loss): DataLoss {
  return { what, from, ...(known && { known }) };
}

/** Redis does not report which keys it has evicted, so they may be records of any age, or another program's keys. */
function withEvictions(loss: Loss | undefined, { hasEvicted, probe }: ShardEvidence): Loss | undefined {
  if (!hasEvicted || probe.identity.kind !== "ours") return loss;
  return { what: EVICTED, proven: false, stampedAnew: false, ...loss, from: UNKNOWN, known: false };
}

function lossOf(evidence: ShardEvidence): Loss | undefined {
  const { probe, servedGeneration, missingSince, others, isStillEmpty, mergedAt } = evidence;
  const { identity } = probe;
  const lost = (what: string, from = UNKNOWN): Loss => ({ what, from, proven: true, stampedAnew: false });
  switch (identity.kind) {
    case "partial":
      return lost(identity.lacks.what, identity.lacks.from);
    case "empty":
      if (servedGeneration === undefined && !(isStillEmpty && others.some(isUsed))) return undefined;
      if (mergedAt !== undefined) return lost("it lacks the writes after a merged backup or store", mergedAt);
      return lost(servedGeneration === undefined ? "it is empty while other shards have data" : "all its data is gone");
    case "ours":
      if (servedGeneration !== undefined && identity.generation !== servedGeneration) {
        const anew = lost("its data was lost, and another sidecar has reinitialized it");
        return { ...anew, stampedAnew: true, known: identity.lossTold === true };
      }
      if (servedGeneration !== undefined && missingSince !== undefined) {
        const what = `it has lost the writes acknowledged since ${instantText(missingSince)}`;
        return { ...lost(what, missingSince), onlyWeKnow: true };
      }
      return lossByRestart(evidence);
    case "unseen":
    case "foreign":
      return undefined;
    default:
      return assertNever(identity);
  }
}

/**
 * A loss that a restart of the server, or its replacement by a replica, may have brought. Each running sidecar checks
 * its own last write; in doubt are sidecars that wrote lately and have not been back since.
 */
function lossByRestart({ probe, isSettled }: ShardEvidence): Loss | undefined {
  const { facts, writes, lastRun } = probe;
  if (!isSettled || facts === undefined || lastRun === undefined) return undefined;
  if (facts.runId === lastRun.id || facts.runId === "") return undefined; // some servers do not say
  const goesOn = lastRun.history !== "" && [facts.history, facts.historyBefore].includes(lastRun.history);
  if (!goesOn && lastRun.persistence === "aof_always") return undefined;
  const activeMs = lastRun.persistence.startsWith("aof") ? ACTIVE_MS.log : ACTIVE_MS.snapshots;
  if (writes.absent === 0 || writes.absent < writes.before - activeMs * 1000) return undefined;
  const what =
    "its server was restarted or replaced, and a sidecar that wrote to it is gone: recent writes may be lost";
  return { what, from: epochMs(Math.floor(writes.before / 1000)), proven: false, stampedAnew: false };
}

function instantText(at: EpochMs): string {
  return at === 0 ? "an unknown time" : `${utcText(Math.floor(at / 1000))}Z`;
}

/** True of a shard of a complete table: no shard beside it can be new. */
function isUsed(identity: ShardIdentity): boolean {
  return identity.kind === "partial" || isTableComplete(identity);
}
