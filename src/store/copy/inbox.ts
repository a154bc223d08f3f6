/**
 * Turns one inbox source into items. Counts, open entries and the schedule are computed from the events that were
 * read, so the items are consistent even if the source changes meanwhile.
 */
import { type Entry, entryOf, type InboxSource, positionIn, streamIdOf } from "../../domain/inbox/entry.ts";
import { chunkCount, countedBytes, type EventHead } from "../../domain/inbox/event.ts";
import { packHead, unpackHead } from "../format/event-head.ts";
import { type EventItem, type Item, PAGE_BYTES, type SourceItem } from "./items.ts";
import { CopyError, type Page } from "./port.ts";

const EVENTS_PER_PAGE = 250;
/** Sorts after every character of an entry. */
const LAST = "~";

/** The entries from `from` up to, but not including, `before`. */
interface EntryRange {
  readonly from: string;
  readonly before: string;
}

export interface StoredSource extends InboxSource, Pick<SourceItem, "targets" | "arrival" | "keepMs" | "keepBytes"> {
  /** The targets whose queues are paused. */
  readonly paused: readonly string[];
  /** The positions of the first events from `from` on. */
  positions(from: string, limit: number): Promise<readonly Entry[]>;
  entries(target: string, set: "line" | "dead", range: EntryRange): Promise<readonly Entry[]>;
  heads(positions: readonly Entry[]): Promise<ReadonlyArray<Buffer | null | undefined>>;
  chunk(head: EventHead, index: number): Promise<Buffer | null | undefined>;
}

interface FoundEntry {
  readonly target: string;
  readonly set: "line" | "dead";
  readonly entry: Entry;
}

interface FoundEvent {
  readonly position: Entry;
  /** Undefined if it is lost. Its entries are still copied, so that the loss is reported. */
  readonly head: EventHead | undefined;
  readonly entries: readonly FoundEntry[];
}

export async function* readInboxSource(stored: StoredSource): AsyncGenerator<Page> {
  const builder = new ItemBuilder(stored);
  for (let from = ""; from !== LAST;) {
    const positions = await stored.positions(from, EVENTS_PER_PAGE);
    const before = positions.length < EVENTS_PER_PAGE ? LAST : `${positions.at(-1)}${LAST}`;
    for (const group of inPages(await readEvents(stored, positions, { from, before }))) {
      const loaded = await Promise.all(group.map((event) => withChunks(stored, event)));
      yield { items: loaded.flatMap((one) => (one === undefined ? [] : builder.itemsOf(one))) };
    }
    from = before;
  }
  const { counts } = builder;
  const { paused } = stored;
  yield { items: paused.length === 0 ? [counts] : [counts, { ...counts, kind: "pause", paused }] };
}

/** @throws {CopyError} if the head is corrupt, which only a file from elsewhere can cause. */
export function headIn({ head }: EventItem): EventHead & { readonly entry: Entry } {
  const unpacked = unpackHead(head);
  if (unpacked === undefined) throw new CopyError("the source has an inbox event that cannot be read");
  return { ...unpacked, entry: entryOf(unpacked.position) };
}

async function readEvents(stored: StoredSource, listed: readonly Entry[], range: EntryRange): Promise<FoundEvent[]> {
  const reads = stored.targets.flatMap((target) =>
    (["line", "dead"] as const).map(async (set) => {
      return (await stored.entries(target, set, range)).map((entry): FoundEntry => ({ target, set, entry }));
    }),
  );
  // An entry that moves between the two sets meanwhile can be in both. The one in line is kept.
  const found = (await Promise.all(reads)).flat().reverse();
  const unique = [...new Map(found.map((one) => [`${one.target} ${one.entry}`, one])).values()];
  unique.sort((a, b) => (a.entry < b.entry ? -1 : Number(a.entry > b.entry)));
  const byPosition = Map.groupBy(unique, ({ entry }) => positionIn(entry));
  const positions = [...new Set([...listed, ...byPosition.keys()])].sort();
  const heads = positions.length === 0 ? [] : await stored.heads(positions);
  return positions.map((position, n) => {
    return { position, head: unpackHead(heads[n], position), entries: byPosition.get(position) ?? [] };
  });
}

function* inPages(events: readonly FoundEvent[]): Generator<FoundEvent[]> {
  let page: FoundEvent[] = [];
  let bytes: number = 0;
  for (const event of events) {
    page.push(event);
    bytes += event.head?.payloadBytes ?? 0;
    if (bytes < PAGE_BYTES) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}

type LoadedEvent = FoundEvent & { readonly chunks: ReadonlyArray<Buffer | null | undefined> };

/** Undefined if the event has been delivered and deleted since it was listed. */
async function withChunks(stored: StoredSource, event: FoundEvent): Promise<LoadedEvent | undefined> {
  const { position, head } = event;
  const length = head === undefined ? 0 : chunkCount(head.bodyBytes);
  const chunks = await Promise.all(Array.from({ length }, (_, index) => head && stored.chunk(head, index)));
  if (head !== undefined && chunks.every(Boolean)) return { ...event, chunks };
  const again = await readEvents(stored, [position], { from: position, before: `${position}${LAST}` });
  const isStored = again.some((one) => one.head !== undefined || one.entries.length > 0);
  return isStored ? { ...event, chunks } : undefined;
}

class ItemBuilder {
  readonly counts: { -readonly [Field in keyof SourceItem]: SourceItem[Field] };
  /** By target, the stream of its last entry in line. */
  readonly #lastStreams = new Map<string, string>();

  constructor({ namespace, source, targets, arrival, keepMs, keepBytes }: StoredSource) {
    const counts = { backlogBytes: 0, backlogEntries: 0, keptBytes: 0, keptEvents: 0 };
    this.counts = { kind: "source", namespace, source, targets, arrival, keepMs, keepBytes, ...counts };
  }

  /** Events must come in the order of their positions. */
  itemsOf({ head, entries, chunks }: LoadedEvent): Item[] {
    const { counts } = this;
    const at = { namespace: counts.namespace, source: counts.source };
    const items = entries.map((one): Item => {
      return { kind: "entry", ...at, target: one.target, entry: one.entry, state: this.#stateOf(one) };
    });
    counts.backlogEntries += entries.length;
    if (head === undefined) return items;
    for (const [index, bytes] of chunks.entries()) {
      if (bytes) items.push({ kind: "chunk", ...at, uploadId: head.uploadId, index, bytes });
    }
    items.push({ kind: "event", ...at, head: packHead({ ...head, openEntries: entries.length }) });
    counts.arrival = Math.max(counts.arrival, head.position.arrival);
    counts[entries.length > 0 ? "backlogBytes" : "keptBytes"] += countedBytes(head);
    if (entries.length === 0) counts.keptEvents += 1;
    return items;
  }

  #stateOf({ target, set, entry }: FoundEntry): "due" | "behind" | "dead" {
    if (set === "dead") return "dead";
    const streamId = streamIdOf(entry);
    const isBehind = streamId !== "" && this.#lastStreams.get(target) === streamId;
    this.#lastStreams.set(target, streamId);
    return isBehind ? "behind" : "due";
  }
}
