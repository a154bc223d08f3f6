/** Adds events and entries to the embedded inbox. */
import { invariant } from "../../../base/assert.ts";
import type { Clock } from "../../../base/clock.ts";
import { entryOf } from "../../../domain/inbox/entry.ts";
import { type EventHead, isErased, type NewEvent } from "../../../domain/inbox/event.ts";
import { UPLOAD_ID_LENGTH, unpackHead } from "../../format/event-head.ts";
import { encodePayload, newHead } from "../../inbox/payload.ts";
import type { Addition, Source } from "../../inbox/source.ts";
import type { AddOptions, AddOutcome, ReplayOutcome } from "../../inbox-port.ts";
import { type InboxDisk, Writes } from "./disk.ts";
import type { FreeSpace } from "./free-space.ts";
import { chunkKey, headKey } from "./keys.ts";
import type { PayloadFiles } from "./payload-files.ts";

export interface AddContext {
  readonly disk: InboxDisk;
  readonly source: Source;
  readonly files: PayloadFiles;
  readonly space: FreeSpace;
  readonly clock: Clock;
  /** Throws if the database was reopened meanwhile, which deletes unfinished uploads. */
  readonly assertCurrent: () => void;
}

export async function addEvent(context: AddContext, event: NewEvent, options: AddOptions): Promise<AddOutcome> {
  const { disk, source, files, space } = context;
  const { chunks, ...payload } = encodePayload(event);
  // Ascending ids put new chunks at the end of their range, so LevelDB rarely rewrites them.
  const uploadId = disk.nextToken().toString(16).padStart(UPLOAD_ID_LENGTH, "0");
  const template = newHead(event, { ...payload, uploadId });
  const writes = new Writes();
  let decision = decide(context, writes, { template, options });
  const isUploaded = decision.kind === "new" && chunks.length > 1;
  if (isUploaded) {
    await upload(context, uploadId, chunks);
    decision = decide(context, writes, { template, options });
  }
  if (decision.kind === "new") {
    writes.set(chunkKey(uploadId), chunks[0]);
    source.addEvent(writes, decision.head, decision.addition);
    space.use(payload.payloadBytes);
  }
  source.save(writes);
  await disk.commit(writes);
  if (decision.kind === "new") return { kind: "accepted" };
  if (isUploaded) await files.delete(uploadId);
  return decision;
}

export async function replayEvent(
  context: AddContext,
  eventId: string,
  options: AddOptions & { readonly run: string },
): Promise<ReplayOutcome> {
  const { disk, source } = context;
  const head = unpackHead(disk.readHead(headKey(source.id, eventId)));
  const writes = new Writes();
  const outcome: ReplayOutcome =
    head === undefined ? { kind: "missing" } : addEntries(context, writes, { head, options });
  source.save(writes);
  await disk.commit(writes);
  return outcome;
}

async function upload({ disk, files, assertCurrent }: AddContext, uploadId: string, chunks: readonly Buffer[]) {
  try {
    await files.write(uploadId, chunks.slice(1));
    assertCurrent();
  } catch (cause) {
    await files.delete(uploadId);
    throw disk.toError(cause);
  }
}

/** Handles a duplicate completely. For a new event it changes nothing. */
function decide(
  context: AddContext,
  writes: Writes,
  { template, options }: { readonly template: EventHead; readonly options: AddOptions },
): AddOutcome | { readonly kind: "new"; readonly head: EventHead; readonly addition: Addition } {
  const { disk, source, space, clock } = context;
  const stored = unpackHead(disk.readHead(headKey(source.id, template.position.eventId)));
  if (stored !== undefined) {
    if (stored.digest !== "" && template.digest !== "" && stored.digest !== template.digest)
      return { kind: "mismatch" };
    if (!options.withoutEntries) addEntries(context, writes, { head: stored, options: { ...options, run: "" } });
    return { kind: "duplicate" };
  }
  const position = { ...template.position, arrival: source.record.arrival + 1 };
  const head = { ...template, position, acceptedAt: clock.now() };
  const shortage = space.shortage(head.payloadBytes);
  if (options.withoutEntries) {
    const { limits } = options;
    const addition = { kind: "room", entry: entryOf(position), targets: [], limits, nowUs: clock.nowUs() } as const;
    return shortage === undefined ? { kind: "new", head, addition } : { kind: "full", limit: shortage };
  }
  const plan = source.plan(head, { ...options, run: "", shortage, nowUs: clock.nowUs() });
  invariant(plan.kind !== "present", "a new event has a target");
  return plan.kind === "room" ? { kind: "new", head, addition: plan } : plan;
}

function addEntries(
  { source, space, clock }: AddContext,
  writes: Writes,
  { head, options }: { readonly head: EventHead; readonly options: AddOptions & { readonly run: string } },
): ReplayOutcome {
  if (isErased(head)) return { kind: "missing" };
  const plan = source.plan(head, { ...options, shortage: space.shortage(), nowUs: clock.nowUs() });
  if (plan.kind !== "room") return plan;
  source.reopenEvent(writes, head, plan);
  return { kind: "added" };
}
