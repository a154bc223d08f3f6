/** Decides from the marks of both sides whether a copy may start or continue. */
import { utcText } from "../../base/clock.ts";
import { CopyError, type CopySource, type CopyTarget, type Survey, type TargetMark, type TargetState } from "./port.ts";

export type Plan =
  | { readonly kind: "finished" }
  | { readonly kind: "start" }
  /** The target has data of an earlier copy, which must be deleted. */
  | { readonly kind: "restart"; readonly reason: string }
  | { readonly kind: "resume"; readonly mark: TargetMark }
  /** All data is copied, and some shards of the target are open. */
  | { readonly kind: "open"; readonly mark: TargetMark }
  /** Some shards of the target are open, and the others may have lost data. Only those are copied again. */
  | { readonly kind: "refill"; readonly mark: TargetMark };

type Source = Pick<CopySource, "name" | "isLive" | "backupId" | "mark" | "hasAllChanges">;

/** @throws {CopyError} */
export function planCopy(source: Source, target: Pick<CopyTarget, "name">, state: TargetState): Plan {
  const { mark } = source;
  const id = source.backupId ?? mark?.id;
  const isOtherCopyOpen = state.kind === "importing" && state.isOpening && state.mark.id !== id;
  if (state.kind === "in_use" || (isOtherCopyOpen && state.mark.from === "")) {
    // A restore that is repeated much later must not look as if it had replaced the data.
    if (mark !== undefined && state.kind === "in_use" && state.copyId === id) return { kind: "finished" };
    const orNew = "or use a new database or directory";
    if (state.kind === "in_use" && state.movedTo !== undefined) {
      throw new CopyError(`${target.name} has been moved to ${state.movedTo}: merge into that store, ${orNew}`);
    }
    if (state.kind === "in_use" && state.isForeign) {
      throw new CopyError(
        `${target.name} is not empty, and belongs to a store with other shards: give every shard a new database`,
      );
    }
    const flags = source.isLive ? "--merge (with --finish, which stops the source, to move it)" : "--merge";
    throw new CopyError(`${target.name} is not empty: pass ${flags} to add what it lacks, ${orNew}`);
  }
  if (state.kind === "importing" && state.mark.id === id) return planUnfinished(source, state);
  if (mark !== undefined && (mark.isMoved || mark.to !== target.name)) {
    const what = mark.isMoved ? "has been moved" : "is being copied";
    throw new CopyError(`${source.name} ${what} to ${mark.to}: use that store, or cancel that copy with --abort`);
  }
  if (state.kind === "empty") return { kind: "start" };
  if (state.mark.isAborted && !state.isOpening) return { kind: "restart", reason: "the earlier copy was aborted" };
  if (state.mark.from === source.name && !state.isOpening) {
    return { kind: "restart", reason: "the source has changed since the earlier copy" };
  }
  throw new CopyError(`${target.name} holds an unfinished copy of ${state.mark.from}: finish it, or use --abort`);
}

function planUnfinished(
  source: Source,
  { mark, isIntact, isOpening }: Extract<TargetState, { kind: "importing" }>,
): Plan {
  if (isOpening) return { kind: isIntact && !mark.isAborted ? "open" : "refill", mark };
  if (mark.isAborted) return { kind: "restart", reason: "the earlier copy was aborted" };
  // The records that such a copy has written do not say whether they had a stream.
  if (mark.format < 2) return { kind: "restart", reason: "the earlier copy wrote format 1" };
  if (!isIntact) return { kind: "restart", reason: "a server of the target was restarted, replaced or emptied" };
  if (!source.hasAllChanges) return { kind: "restart", reason: "the source stopped recording its changes" };
  return { kind: "resume", mark };
}

/** @throws {CopyError} if a backup would silently lack the effects that have finished on another store. */
export function requireCurrent({ name, mark }: Pick<Source, "name" | "mark">): void {
  if (!mark?.isMoved) return;
  throw new CopyError(
    `${name} has been moved to ${mark.to}, so its data may be out of date: back up that store instead, ` +
      "after finishing the copy if it was interrupted",
  );
}

/** @throws {CopyError} if the target could not find some records again. */
export function requireSlots({ unplaced }: Survey, target: Pick<CopyTarget, "needsSlots">): void {
  if (unplaced.count === 0 || !target.needsSlots) return;
  throw new CopyError(
    `${unplaced.count} finished records were written in format 1, which does not say whether a record had a stream. ` +
      "On Redis, those with a stream would not be found, and their effects could run again. " +
      `The last one expires at ${timeText(unplaced.lastExpiry + 999)}. ` +
      "Wait until then, or pass --accept-lost-streams",
  );
}

export function timeText(ms: number): string {
  return `${utcText(Math.floor(ms / 1000))}Z`;
}
