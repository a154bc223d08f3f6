/**
 * Keeps a copy of the journal's settings on every other shard or lane, and publishes them again if the first one has
 * lost them. The rows on the other shards would otherwise never expire, because nothing else names their namespace.
 */
import { monotonicMs } from "../../base/clock.ts";
import { Marks, markRow, type Switch } from "../../domain/operator/journal-marks.ts";
import { FIRST_SLOT, JOURNAL_SETTINGS, REMOVED_ROWS_MAX } from "../../store/indexes/port.ts";
import { type JournalDeps, MARKS_MAX, NOTICE_MS, readMarks, writeMark } from "./marks.ts";

const COMPARE_EVERY_MS = 60_000;

export class SettingCopies {
  readonly #deps: JournalDeps;
  #compared = { at: -Infinity, state: "" };

  constructor(deps: JournalDeps) {
    this.#deps = deps;
  }

  /**
   * Compares the copies with the marks if that is due. It reads nothing in a store without a journal or a loss.
   * @param known the settings that this sidecar follows
   */
  async compare(known: readonly Switch[]): Promise<void> {
    const { store } = this.#deps;
    const { indexes } = store;
    if (indexes.parts === 1) return;
    const { gaps } = store.status();
    if (known.length + gaps.length === 0) return;
    const compared = { at: monotonicMs(), state: JSON.stringify([known, gaps]) };
    if (compared.state === this.#compared.state && compared.at - this.#compared.at < COMPARE_EVERY_MS) return;
    const first = indexes.partOf(FIRST_SLOT);
    const parts = Array.from({ length: indexes.parts }, (_, part) => part).filter((part) => part !== first);
    // A shard that is down must not hold up the others.
    const reads = await Promise.allSettled(
      parts.map(async (part) => ({ part, rows: await indexes.read(JOURNAL_SETTINGS, part, { limit: MARKS_MAX }) })),
    );
    const copies = reads.flatMap((read) => (read.status === "fulfilled" ? [read.value] : []));
    const marks = await this.#restore(Marks.fromRows([...new Set(copies.flatMap(({ rows }) => rows))]));
    const wanted = new Set(marks.settings().map((change) => markRow({ ...change, from: 0 }).row));
    const writes = await Promise.allSettled(copies.map(({ part, rows }) => this.#update(part, new Set(rows), wanted)));
    const failed = [...reads, ...writes].find((result) => result.status === "rejected");
    if (failed !== undefined) throw failed.reason;
    this.#compared = compared;
  }

  /** A switch keeps its time, so that every later one still wins. Returns the marks that the store then has. */
  async #restore(copies: Marks): Promise<Marks> {
    const { store, clock, logger } = this.#deps;
    const marks = await readMarks(store.indexes);
    const restored: Switch[] = [];
    // The latest comes first, so that a journal that is off is never on in between.
    for (const copy of copies.settings().toReversed()) {
      if (!marks.lacks(copy)) continue;
      const change = { ...copy, from: clock.now() + NOTICE_MS };
      await writeMark(store.indexes, change);
      restored.push(change);
      logger.info({ namespace: copy.namespace }, "the journal's setting was lost, and is restored from another shard");
    }
    return new Marks([...marks.all, ...restored]);
  }

  async #update(part: number, stored: ReadonlySet<string>, wanted: ReadonlySet<string>): Promise<void> {
    const { indexes } = this.#deps.store;
    for (const row of wanted.difference(stored)) {
      await indexes.add(JOURNAL_SETTINGS, part, {
        row,
        replaces: row,
        same: row,
        rowsMax: MARKS_MAX,
        evenIfFull: true,
      });
    }
    const outdated = [...stored.difference(wanted)].slice(0, REMOVED_ROWS_MAX);
    if (outdated.length > 0) await indexes.remove(JOURNAL_SETTINGS, part, outdated);
  }
}
