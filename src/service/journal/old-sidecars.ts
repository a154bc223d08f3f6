/**
 * Finds the periods in which a sidecar of 0.11.0, which writes no rows, has served a namespace with a journal.
 *
 * While it runs, its notes show it (`deployment/board.ts`). After a rollback, no other sidecar was there to see them.
 * So each sidecar keeps a *watch*: a row that says in which period it runs. A fencing token or an audit entry has a
 * time, and one that follows a watch but lies in none comes from a sidecar without a journal.
 */
import { uniqueId } from "../../base/random.ts";
import { STORE_TRAITS } from "../../config/store-setting.ts";
import { timeOfRow } from "../../domain/operator/audit.ts";
import { isOn, type Mark, type Marks } from "../../domain/operator/journal-marks.ts";
import { readMerged } from "../../store/indexes/merge.ts";
import { FIRST_SLOT, JOURNAL_WATCHES, REMOVED_ROWS_MAX } from "../../store/indexes/port.ts";
import { NOTE_LIFE_MS, RENEW_MS } from "../deployment/board.ts";
import { isFromLastRelease } from "../deployment/claims.ts";
import { readNamespaceNotes } from "../deployment/peers.ts";
import { type JournalDeps, readMarks, removeMarks, writeMark } from "./marks.ts";

const WATCH_RENEW_MS = 5000;
/** A rollback that ends within this time of a crash is not seen, ms. */
export const WATCH_LIFE_MS = 15_000;
/** A sidecar may only be late with its watch, as after an outage. For this long, its renewal withdraws the hole, ms. */
const RENEWAL_WAIT_MS = 60_000;
const WATCHES_MAX = 20_000;
/** Each namespace costs one read, so a store with more of them is checked in several rounds. */
const NAMESPACES_PER_ROUND = 20;

/** Stored as JSON, with `id` first. Times are in ms. */
interface Watch {
  readonly id: string;
  readonly since: number;
  /** When it was last renewed. */
  readonly at: number;
  readonly until: number;
}

/** The times of the last token, and of each journaled namespace's last audit entry: Resolve issues no token. */
interface LastTimes {
  readonly tokenAt: number;
  readonly auditedAt: ReadonlyMap<string, number>;
}

export class OldSidecars {
  readonly #deps: JournalDeps;
  readonly #id = uniqueId();
  readonly #startedAt: number;
  /** When a sidecar last looked before this one started; undefined until that is known. */
  #lookedAt: number | undefined;
  /** The holes that this sidecar recorded at start, each with the unwatched time that showed it. */
  readonly #recorded = new Map<Mark, number>();
  #renewedAt = -Infinity;
  #hasTidied = false;
  #unchecked: string[] = [];

  constructor(deps: JournalDeps) {
    this.#deps = deps;
    this.#startedAt = deps.clock.now();
  }

  /** Renews this sidecar's watch if that is due. The first call also checks the time before it. */
  async watch(): Promise<void> {
    const now = this.#deps.clock.now();
    if (Math.abs(now - this.#renewedAt) >= WATCH_RENEW_MS) {
      await this.#writeWatch(now + WATCH_LIFE_MS);
      this.#renewedAt = now;
    }
    this.#lookedAt ??= await this.#findRollback();
    if (this.#recorded.size > 0 && now - this.#startedAt < RENEWAL_WAIT_MS) await this.#withdrawWatched();
  }

  async endWatch(): Promise<void> {
    if (this.#lookedAt === undefined) return;
    // The store's clock may be ahead of this one.
    const { tokenAt, auditedAt } = await this.#lastTimes();
    await this.#writeWatch(Math.max(tokenAt, ...auditedAt.values()));
  }

  async findRunning(marks: Marks): Promise<void> {
    const { store, clock, settings } = this.#deps;
    if (!STORE_TRAITS[settings.store.kind].isShared) return;
    if (this.#unchecked.length === 0) this.#unchecked = namespacesOn(marks);
    for (const namespace of this.#unchecked.splice(0, NAMESPACES_PER_ROUND)) {
      const notes = (await readNamespaceNotes(store.indexes, clock, namespace)).filter(isFromLastRelease);
      if (notes.length === 0) continue;
      const at = Math.max(...notes.map((note) => note.at));
      // A sidecar that was here before this one may have served since the last watch.
      const isEarlier = at - NOTE_LIFE_MS < this.#startedAt;
      const since = Math.min(at - RENEW_MS, (isEarlier && this.#lookedAt) || Infinity);
      const touched = marks.recorded(namespace, "NOT_WRITTEN").filter(({ to }) => to >= since);
      const hole = { from: Math.min(since, ...touched.map(({ from }) => from)), to: at + NOTE_LIFE_MS };
      if (touched.some(({ from, to }) => from <= hole.from && to >= hole.to)) continue;
      await writeMark(store.indexes, { kind: "hole", namespace, reason: "NOT_WRITTEN", ...hole });
    }
  }

  /** Returns when an earlier sidecar last looked; 0 if none has. */
  async #findRollback(): Promise<number> {
    const { store } = this.#deps;
    const { tokenAt, auditedAt } = await this.#lastTimes();
    const watches = await this.#readWatches();
    const renewalBefore = (time: number) => lastRenewal(watches.filter(({ since }) => since <= time));
    // A restore sets the token to the end of its gap window.
    const isLost = (time: number) => store.status().gaps.some(({ to }) => to >= time);
    for (const [namespace, at] of auditedAt) {
      for (const time of [tokenAt, at]) {
        const from = renewalBefore(time);
        if (from === 0 || isLost(time) || isWatched(watches, time)) continue;
        const hole = { kind: "hole", namespace, reason: "NOT_WRITTEN", from, to: this.#startedAt } as const;
        await writeMark(store.indexes, hole);
        this.#recorded.set(hole, time);
        break;
      }
    }
    return lastRenewal(watches.filter(({ since }) => since < this.#startedAt));
  }

  async #withdrawWatched(): Promise<void> {
    const watches = await this.#readWatches();
    const holes = [...this.#recorded].filter(([, time]) => isWatched(watches, time)).slice(0, REMOVED_ROWS_MAX);
    await removeMarks(
      this.#deps.store.indexes,
      holes.map(([hole]) => hole),
    );
    for (const [hole] of holes) this.#recorded.delete(hole);
  }

  async #lastTimes(): Promise<LastTimes> {
    const { store } = this.#deps;
    const marks = await readMarks(store.indexes);
    const tokenAt = await store.lastTokenAt();
    const auditedAt = new Map<string, number>();
    for (const namespace of namespacesOn(marks)) {
      const { rows } = await readMerged(store.indexes, [`audit:${namespace}`], { cursor: "", reverse: true, limit: 1 });
      auditedAt.set(namespace, rows[0] === undefined ? 0 : timeOfRow(rows[0].row));
    }
    return { tokenAt, auditedAt };
  }

  async #readWatches(): Promise<Watch[]> {
    const { indexes } = this.#deps.store;
    const rows = await indexes.read(JOURNAL_WATCHES, indexes.partOf(FIRST_SLOT), { limit: WATCHES_MAX });
    return rows.map((row) => JSON.parse(row));
  }

  /** Earlier watches stay until the second write, because a sidecar that starts at the same time needs them too. */
  async #writeWatch(until: number): Promise<void> {
    const { store, clock } = this.#deps;
    const part = store.indexes.partOf(FIRST_SLOT);
    const at = clock.now();
    const row = JSON.stringify({
      id: this.#id,
      since: this.#startedAt,
      at,
      until: Math.max(at, until),
    } satisfies Watch);
    const added = { row, replaces: `{"id":"${this.#id}",`, same: row, rowsMax: WATCHES_MAX, evenIfFull: true };
    await store.indexes.add(JOURNAL_WATCHES, part, added);
    if (this.#lookedAt === undefined || this.#hasTidied) return;
    const ended = (await this.#readWatches()).filter((watch) => watch.until < this.#startedAt);
    const rows = ended.slice(0, REMOVED_ROWS_MAX).map((watch) => JSON.stringify(watch));
    if (rows.length > 0) await store.indexes.remove(JOURNAL_WATCHES, part, rows);
    this.#hasTidied = true;
  }
}

function isWatched(watches: readonly Watch[], time: number): boolean {
  return watches.some(({ since, until }) => since <= time && time <= until);
}

function lastRenewal(watches: readonly Watch[]): number {
  return watches.reduce((last, { at }) => Math.max(last, at), 0);
}

function namespacesOn(marks: Marks): string[] {
  return marks.namespaces().filter((namespace) => isOn(marks.lastSwitch(namespace)));
}
