/** Puts the items of an inbox together into whole events, which a merge adds one at a time. */
import { type InboxSource, positionIn, runOf, sourceIdOf } from "../../../domain/inbox/entry.ts";
import { headIn } from "../inbox.ts";
import type { ChunkItem, EntryItem, Item, SourceItem } from "../items.ts";
import { CopyError, type WholeEvent } from "../port.ts";

type SourceSettings = Pick<SourceItem, "keepMs" | "keepBytes"> & { readonly paused?: readonly string[] };

export class EventAssembler {
  /** Deliveries whose event the source has lost. They cannot be added. */
  orphans = 0;
  readonly #sources = new Map<string, SourceSettings>();
  #entries: EntryItem[] = [];
  #chunks: ChunkItem[] = [];

  /** A source's settings follow its events, so a first pass over all items collects them. */
  noteSources(items: readonly Item[]): void {
    for (const item of items) {
      if (item.kind === "source" || item.kind === "pause") this.#sources.set(sourceIdOf(item), item);
    }
  }

  /** The events that these items complete. An event's entries and chunks come right before its head. */
  eventsIn(items: readonly Item[]): WholeEvent[] {
    const events: WholeEvent[] = [];
    for (const item of items) {
      if (item.kind === "entry") this.#entries.push(item);
      else if (item.kind === "chunk") this.#chunks.push(item);
      else if (item.kind === "event") events.push(this.#assemble(item, headIn(item)));
      else if (item.kind === "source") this.orphans += this.#entries.splice(0).length;
    }
    return events;
  }

  #assemble({ namespace, source }: InboxSource, { entry: position, ...head }: ReturnType<typeof headIn>): WholeEvent {
    const settings = this.#sources.get(sourceIdOf({ namespace, source }));
    if (settings === undefined) throw new CopyError("the source has a new inbox source: run this command again");
    const own = this.#entries.filter(({ entry }) => positionIn(entry) === position);
    const entries = own.map(({ target, entry, state }) => {
      const isDead = state === "dead";
      return { target, run: runOf(entry), isDead, isPaused: settings.paused?.includes(target) ?? false };
    });
    // Later chunks are of no use without a lost one. The delivery reports that the payload is incomplete.
    const chunks = this.#chunks.filter(({ index }, n) => index === n).map(({ bytes }) => bytes);
    this.orphans += this.#entries.length - own.length;
    this.#entries = [];
    this.#chunks = [];
    const retention = { keepMs: settings.keepMs, keepBytes: settings.keepBytes };
    return { namespace, source, head: { ...head, openEntries: entries.length }, chunks, entries, retention };
  }
}
