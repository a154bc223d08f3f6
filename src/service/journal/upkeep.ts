/** The background work of a store that has a journal: it records losses as holes, and removes expired rows. */
import { monotonicMs } from "../../base/clock.ts";
import { runEvery } from "../../base/wait.ts";
import { journalOf, journalTime } from "../../domain/operator/journal.ts";
import { type Marks, markRow, type Switch } from "../../domain/operator/journal-marks.ts";
import { type IndexName, REMOVED_ROWS_MAX } from "../../store/indexes/port.ts";
import { type JournalDeps, lostMarks, readMarks, removeMarks, writeMark } from "./marks.ts";
import { OldSidecars } from "./old-sidecars.ts";
import { SettingCopies } from "./setting-copies.ts";

const CHECK_EVERY_MS = 3000;
const SWEEP_EVERY_MS = 60_000;

export class JournalUpkeep {
  readonly #deps: JournalDeps;
  readonly #oldSidecars: OldSidecars;
  readonly #copies: SettingCopies;
  /** The jobs that have not ended. One that is slow or fails does not hold up the others. */
  readonly #running = new Map<string, Promise<void>>();
  #swept = { at: -Infinity, settings: "" };
  #stop: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: JournalDeps) {
    this.#deps = deps;
    this.#oldSidecars = new OldSidecars(deps);
    this.#copies = new SettingCopies(deps);
  }

  /** Does nothing if it has been started before. */
  start(): void {
    if (this.#stop !== undefined || this.#isClosed) return;
    this.#stop = runEvery(CHECK_EVERY_MS, () => this.#check());
    this.#check();
  }

  /** Needs no {@link start}, because a store that has lost its setting seems to have no journal. */
  compareCopies(known: readonly Switch[]): void {
    if (!this.#isClosed) this.#run("copies", () => this.#copies.compare(known));
  }

  /** Resolves when the running check for a rollback has ended, if there is one. */
  async watched(): Promise<void> {
    await this.#running.get("watch");
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stop?.();
    await Promise.all(this.#running.values());
    if (this.#stop === undefined) return;
    this.#run("watch", () => this.#oldSidecars.endWatch());
    // The next sidecar may start only after the gap window.
    this.#run("marks", async () => this.#markLosses(await readMarks(this.#deps.store.indexes)));
    await Promise.all(this.#running.values());
  }

  #check(): void {
    this.#run("watch", () => this.#oldSidecars.watch());
    this.#run("marks", async () => {
      const marks = await readMarks(this.#deps.store.indexes);
      this.#run("sweep", () => this.#sweep(marks));
      await this.#markLosses(marks);
      await this.#oldSidecars.findRunning(marks);
    });
  }

  #run(job: string, work: () => Promise<void>): void {
    if (this.#running.has(job)) return;
    const ended = work()
      .catch((err: unknown) => this.#deps.logger.debug({ err, job }, "the journal's upkeep failed, and is repeated"))
      .finally(() => this.#running.delete(job));
    this.#running.set(job, ended);
  }

  async #markLosses(marks: Marks): Promise<void> {
    const { store } = this.#deps;
    const stored = new Set(marks.all.filter(({ kind }) => kind === "lost").map((mark) => markRow(mark).row));
    for (const mark of lostMarks(store)) if (!stored.has(markRow(mark).row)) await writeMark(store.indexes, mark);
  }

  /** A changed setting applies at once, because the store may be full. */
  async #sweep(marks: Marks): Promise<void> {
    const { store, clock } = this.#deps;
    const kept = marks.namespaces().map((namespace) => ({ namespace, keepMs: marks.keepMs(namespace) }));
    const settings = JSON.stringify(kept);
    if (monotonicMs() - this.#swept.at < SWEEP_EVERY_MS && settings === this.#swept.settings) return;
    this.#swept = { at: monotonicMs(), settings };
    await removeMarks(store.indexes, marks.redundant(clock.now()));
    for (const { namespace, keepMs } of kept) if (keepMs > 0) await this.#removeRows(namespace, clock.now() - keepMs);
  }

  async #removeRows(namespace: string, to: number): Promise<void> {
    const { indexes } = this.#deps.store;
    let marked: Promise<void> | undefined;
    const removeFrom = async (index: IndexName, part: number) => {
      for (let after: string | undefined; !this.#isClosed;) {
        const rows = await indexes.read(index, part, { after, before: journalTime(to), limit: REMOVED_ROWS_MAX });
        if (rows.length === 0) return;
        // The mark comes first, so that a longer setting cannot claim the removed period again.
        marked ??= writeMark(indexes, { kind: "hole", namespace, reason: "EXPIRED", from: 0, to });
        await marked;
        await indexes.remove(index, part, rows);
        after = rows.at(-1);
      }
    };
    const parts = Array.from({ length: indexes.parts }, (_, part) => part);
    for (const index of journalOf(namespace)) {
      // A shard that is down must not let the others fill up.
      await Promise.allSettled(parts.map((part) => removeFrom(index, part)));
    }
  }
}
