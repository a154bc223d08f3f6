/** Adds to a store in use what it lacks. A merge keeps no state: each step can be repeated, and then adds nothing. */
import { uniqueId } from "../../../base/random.ts";
import type { EpochMs } from "../../../base/units.ts";
import { estimate, redisBytesOf, tooSmall } from "../check.ts";
import { type CopyOptions, inLargePages } from "../copy.ts";
import { type Counts, countItems, type Item, type KeyedItem, noCounts, type RowItem } from "../items.ts";
import { requireSlots, timeText } from "../plan.ts";
import { CopyError, CopyInterrupted, type CopySource, type MergeTarget, type Swap, type WholeEvent } from "../port.ts";
import { bytesToStore, type HoldPolicy, withHoldsKept } from "../records.ts";
import { decideMerge, mergeLosses, type TwoRuns } from "./decide.ts";
import { EventAssembler } from "./events.ts";
import { MergedJournal } from "./journal.ts";
import { type MergedQueue, MergedQueues, SourceStillDelivers } from "./queues.ts";

/** Most effects that are listed as run twice, which bounds the memory. All are counted. */
const LISTED_MAX = 100_000;
/** A key that sidecars change before each of this many writes is in constant use, and cannot be merged. */
const ROUNDS_MAX = 100;

export interface MergeOptions extends Omit<CopyOptions, "finish" | "onPause"> {
  /** Writes nothing, and reports what would be added. */
  readonly check: boolean;
  /** Stops a source store first, and marks it as moved. */
  readonly finish: boolean;
  /** Counts what is added. The caller keeps it when it retries. */
  readonly added: Counts;
}

/** One run of an effect. Times are in ms. */
interface Run {
  readonly state: string;
  readonly fencingToken: string;
  readonly updatedAt: number;
  readonly owner: string;
  readonly traceparent: string;
}

export interface RanAgain {
  /** The record's id in hexadecimal, which is the start of its downstream key. */
  readonly id: string;
  /** Only an unfinished record stores its address. */
  readonly address: TwoRuns["inTarget"]["address"] | undefined;
  readonly inSource: Run;
  readonly inTarget: Run;
}

export interface MergeReport {
  /** What the source has. */
  readonly read: Counts;
  readonly added: Counts;
  readonly ranAgain: RanAgain[];
  ranAgainCount: number;
  readonly queues: readonly MergedQueue[];
  /** The source's last write, ms. */
  readonly lastWriteAt: number;
}

/** @throws {CopyError} */
export async function mergeStore(source: CopySource, target: MergeTarget, options: MergeOptions): Promise<MergeReport> {
  const { check, added, onProgress, onNotice } = options;
  if (source.format === 3 && target.format === 2) {
    throw new CopyError(
      `${target.name} has format 2, and ${source.name} has format 3: run "onceward upgrade --format 3" first`,
    );
  }
  const isServed = options.finish || source.mark?.isMoved || !source.isServed ? false : await source.isServed();
  const lastWriteAt = await source.lastWriteAt();
  const survey = await source.survey((seen) => onProgress({ step: "survey", seen }));
  if (!options.acceptLostStreams) requireSlots(survey, target);
  const { freeBytes = Infinity, warnings = [] } = (await target.room?.()) ?? {};
  for (const warning of warnings) onNotice(warning);
  const pass = async (isCheck: boolean, counts: Counts) => {
    const report = { read: noCounts(), added: counts, ranAgain: [], ranAgainCount: 0, lastWriteAt };
    const queues = new MergedQueues(target, options.pause === true);
    const requireOneSender = () => {
      const sending = queues.all.filter(({ pausedBy }) => pausedBy === undefined);
      if (isServed && sending.length > 0) throw new SourceStillDelivers(source.name, sending);
    };
    // A check collects all queues first. A merge must not add an event that has arrived since its check.
    const journal = new MergedJournal();
    const merge = new Merge(target, { report, check: isCheck, queues, journal, beforeAddingEvents: requireOneSender });
    const orphans = await addAll(source, merge, options, () => {
      onProgress(
        isCheck ? { step: "survey", seen: report.read.records } : { step: "records", counts: report.read, survey },
      );
    });
    requireOneSender();
    if (merge.missingBytes > freeBytes) throw new CopyError(tooSmall(target, { freeBytes, bytes: merge.missingBytes }));
    return { report: { ...report, queues: queues.all }, orphans, journal };
  };
  const warnOfSecondSender = ({ queues }: MergeReport) => {
    if (isServed === false || queues.every(({ pausedBy }) => pausedBy === "source")) return;
    onNotice(
      `sidecars ${isServed ? "still serve" : "may still serve"} ${source.name}. An event that both stores send is ` +
        "delivered twice: keep the target's queues paused (--pause) until --merge --finish has stopped the source",
    );
  };
  if (check) Object.assign(added, noCounts());
  else {
    // Only what the target lacks needs room. That takes a pass to find out, which a target with room for all is spared.
    const mayNotFit = freeBytes < Infinity && (await estimate(source, survey)).redisBytes > freeBytes;
    if (mayNotFit || (isServed !== false && survey.events > 0))
      warnOfSecondSender((await pass(true, noCounts())).report);
    if (source.format === 3) await target.requireFormat3?.();
    if (options.finish) await stopSource(source, target, onNotice);
    await target.raiseToken((await source.closing()).token);
  }
  const { report, orphans, journal } = await pass(check, added);
  if (orphans > 0) onNotice(`skipped ${orphans} deliveries whose events the source has lost`);
  if (check) {
    warnOfSecondSender(report);
    return report;
  }

  const { token, losses } = await source.closing();
  await target.raiseToken(token);
  const what = `it lacks the writes after a merged backup or store, which ends at ${timeText(lastWriteAt)}`;
  await addRows(target, journal.holes(lastWriteAt));
  await target.finish((stored) => {
    journal.noteTargetLosses(stored);
    return mergeLosses(stored, { lastWriteAt, losses, what });
  });
  await addRows(target, journal.coverage(lastWriteAt));
  return report;
}

async function addRows(target: MergeTarget, rows: readonly RowItem[]): Promise<void> {
  if (rows.length > 0) await target.addRows(rows);
}

/** Reads the whole source. Returns the number of deliveries whose events it has lost. */
async function addAll(source: CopySource, merge: Merge, policy: HoldPolicy, showProgress: () => void): Promise<number> {
  // Events come last, so that the records of their finished deliveries prevent a second delivery.
  const assembler = new EventAssembler();
  let sourcesAmongRecords = 0;
  let sourcesRead = 0;
  for await (const { items } of inLargePages(source.readRecords(""))) {
    await merge.addItems(withHoldsKept(items, policy));
    assembler.noteSources(items);
    sourcesAmongRecords += countSources(items);
    showProgress();
  }
  for await (const { items } of inLargePages(source.readJournal())) {
    await merge.addItems(items);
    showProgress();
  }
  for await (const { items } of source.readRest()) {
    await merge.addItems(items);
    assembler.noteSources(items);
  }
  // A backup has its inbox among the records, at the start of the file.
  for await (const { items } of sourcesAmongRecords > 0 ? source.readRecords("") : source.readRest()) {
    await merge.addEvents(assembler.eventsIn(items));
    showProgress();
    sourcesRead += countSources(items);
    if (sourcesAmongRecords > 0 && sourcesRead === sourcesAmongRecords) break;
  }
  return assembler.orphans;
}

function countSources(items: readonly Item[]): number {
  return items.filter(({ kind }) => kind === "source").length;
}

async function stopSource(source: CopySource, target: MergeTarget, onNotice: MergeOptions["onNotice"]) {
  const { name, mark } = source;
  if (mark !== undefined && mark.to !== target.name) {
    throw new CopyError(`${name} belongs to a copy to ${mark.to}: use that store, or cancel that copy with --abort`);
  }
  const moving = { id: mark?.id ?? uniqueId(), to: target.name };
  const isServing = source.isLive && !mark?.isMoved;
  if (isServing) {
    await source.start({ ...moving, isMoved: false });
    await requireOtherStore(source, target);
  }
  await source.start({ ...moving, isMoved: true });
  await source.freeze();
  if (isServing) await requireOtherStore(source, target);
  if (source.backupId !== undefined) return;
  onNotice(`${name} no longer serves: if this command fails, run it again, or the target lacks part of the data`);
}

/**
 * Reopens the source if the target rejects a write, as it does if it is the source under another address. Redis
 * rejects it as soon as the source is marked, and any store does once the source is stopped.
 */
async function requireOtherStore(source: CopySource, target: MergeTarget): Promise<void> {
  try {
    await target.raiseToken(0);
  } catch (cause) {
    await source.release();
    if (!(cause instanceof CopyError) || cause instanceof CopyInterrupted) throw cause;
    const state = "The source serves again. Check that <to> is not the source under another address";
    throw new CopyError(`${cause.message}. ${state}`, { cause });
  }
}

interface MergeState {
  readonly report: Omit<MergeReport, "queues">;
  readonly check: boolean;
  readonly queues: MergedQueues;
  readonly journal: MergedJournal;
  readonly beforeAddingEvents: () => void;
}

class Merge {
  /** The memory in Redis for what a check would add. */
  missingBytes = 0;
  readonly #target: MergeTarget;
  readonly #state: MergeState;
  /** A scan of Redis can return a record twice. */
  readonly #listed = new Set<string>();

  constructor(target: MergeTarget, state: MergeState) {
    this.#target = target;
    this.#state = state;
  }

  async addItems(items: readonly Item[]): Promise<void> {
    const { report, check, journal } = this.#state;
    let keyed = items.flatMap((item): KeyedItem[] => {
      if (item.kind === "record") return [{ ...item, bytes: bytesToStore(item) }];
      return item.kind === "stream" ? [item] : [];
    });
    countItems(report.read, keyed);
    for (let round = 0; keyed.length > 0; round++) {
      if (round === ROUNDS_MAX) throw new CopyError("a record or stream changes constantly: run this command again");
      keyed = await this.#tryToAdd(keyed, await this.#target.now());
    }
    const rows = journal.read(items);
    if (!check) await addRows(this.#target, rows);
  }

  async addEvents(events: readonly WholeEvent[]): Promise<void> {
    const { report, check, queues, beforeAddingEvents } = this.#state;
    if (events.length === 0) return;
    const isStored = await this.#target.hasEvents(events);
    const missing = await queues.prepare(events.filter((_, n) => !isStored[n]));
    if (check) for (const event of missing) this.missingBytes += redisBytesOf(event);
    else beforeAddingEvents();
    const isAdded = check ? undefined : await this.#target.addEvents(missing);
    report.read.events += events.length;
    report.added.events += missing.filter((_, n) => isAdded?.[n] !== false).length;
  }

  /** Returns the items whose stored value has changed since it was read. */
  async #tryToAdd(items: readonly KeyedItem[], now: EpochMs): Promise<KeyedItem[]> {
    const { report, check } = this.#state;
    const stored = await this.#target.read(items);
    const swaps: (Swap & { readonly original: KeyedItem })[] = [];
    for (const [n, original] of items.entries()) {
      const { write, twoRuns } = decideMerge(original, stored[n], now);
      if (write !== undefined) swaps.push({ item: write, before: stored[n], original });
      if (twoRuns !== undefined) this.#list(twoRuns);
    }
    if (check) for (const { item } of swaps) this.missingBytes += redisBytesOf(item);
    const isWritten = check || swaps.length === 0 ? undefined : await this.#target.swap(swaps);
    const { done = [], changed = [] } = Object.groupBy(swaps, (_, n) =>
      isWritten?.[n] === false ? "changed" : "done",
    );
    countItems(
      report.added,
      done.map(({ item }) => item),
    );
    return changed.map(({ original }) => original);
  }

  #list({ id, inSource, inTarget }: TwoRuns): void {
    const { report } = this.#state;
    if (this.#listed.has(id)) return;
    report.ranAgainCount += 1;
    if (report.ranAgain.length >= LISTED_MAX) return;
    this.#listed.add(id);
    const address = [inTarget, inSource].find((record) => record.address.key !== "")?.address;
    const hex = Buffer.from(id, "base64url").toString("hex");
    report.ranAgain.push({ id: hex, address, inSource: runIn(inSource), inTarget: runIn(inTarget) });
  }
}

function runIn({ state, token, updatedAt, owner, traceparent }: TwoRuns["inTarget"]): Run {
  return { state, fencingToken: String(token), updatedAt, owner, traceparent };
}
