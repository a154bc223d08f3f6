/**
 * Compares this sidecar with the others on a shared store. Each sidecar publishes its settings in the store as *notes*
 * (`board.ts`), one for each *subject*, such as a namespace. See docs/adr/0045-compare-sidecars.md.
 */
import type { Clock } from "../../base/clock.ts";
import type { IndexStore } from "../../store/indexes/port.ts";
import { type Author, Board, NOTE_LIFE_MS, type Note, RENEW_MS } from "./board.ts";
import {
  type Claim,
  contentOf,
  journalSubject,
  namespaceSubject,
  setsUnfinishedRetention,
  WHOLE_STORE,
} from "./claims.ts";
import { differences } from "./differences.ts";
import type { Finding } from "./finding.ts";
import { missingPaths } from "./replicas.ts";

/** The subject of the notes that list the running sidecars. They are read only when an operator requests the list. */
const SIDECARS = "sidecars";

export interface SeenSidecar {
  readonly name: string;
  readonly version: string;
  readonly deployment: string;
  readonly at: number;
}

interface PeersDeps {
  readonly indexes: IndexStore;
  readonly clock: Clock;
  readonly self: Author & Omit<SeenSidecar, "at">;
  readonly claims: () => readonly Claim[];
}

/** The notes of the running sidecars that use the namespace. */
export function readNamespaceNotes(indexes: IndexStore, clock: Clock, namespace: string): Promise<Note[]> {
  return new Board(indexes, clock, { id: "", name: "" }).read(namespaceSubject(namespace));
}

/** True if a running sidecar has this journal for all namespaces. */
export async function peersKeepJournal(indexes: IndexStore, clock: Clock, keepMs: number): Promise<boolean> {
  return (await new Board(indexes, clock, { id: "", name: "" }).read(journalSubject(keepMs))).length > 0;
}

/** True if a running sidecar that uses the namespace sets its `unfinished_retention`. */
export async function peersExpireHolds(indexes: IndexStore, clock: Clock, namespace: string): Promise<boolean> {
  return (await readNamespaceNotes(indexes, clock, namespace)).some(setsUnfinishedRetention);
}

export class Peers {
  readonly #deps: PeersDeps;
  readonly #board: Board;
  #compared: { readonly findings: readonly Finding[]; readonly at: number } = { findings: [], at: 0 };
  #sweptAt = -Infinity;
  /** Resolves when the latest comparison has ended, even if it failed. The next comparison waits for this promise. */
  #last: Promise<unknown> = Promise.resolve();
  /** A comparison that has not started yet. Concurrent callers share it. */
  #next: Promise<void> | undefined;
  #isClosed = false;

  constructor(deps: PeersDeps) {
    this.#deps = deps;
    this.#board = new Board(deps.indexes, deps.clock, { id: deps.self.id, name: deps.self.name });
  }

  /** The result of the last comparison, until the notes that it read would have expired. */
  get findings(): readonly Finding[] {
    return this.#deps.clock.now() - this.#compared.at < NOTE_LIFE_MS ? this.#compared.findings : [];
  }

  /**
   * Publishes this sidecar's notes, and compares them with the notes of the other sidecars. Rejects if the store cannot
   * be read, or if a write in `#tidy` fails, in which case the findings are still updated. A failure to publish a note
   * with settings is ignored.
   */
  compare(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#last.then(() => {
      this.#next = undefined;
      return this.#compare();
    });
    this.#next = next;
    this.#last = next.catch(() => {});
    return next;
  }

  async others(): Promise<SeenSidecar[]> {
    const notes = (await this.#board.read(SIDECARS)).filter(({ id }) => id !== this.#deps.self.id);
    return notes.map(({ name, at, values: { version = "", deployment = "" } }) => ({ name, version, deployment, at }));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#last;
    await this.#board.withdraw(() => true);
  }

  async #compare(): Promise<void> {
    const { clock, self } = this.#deps;
    const claims = this.#deps.claims();
    const found = new Map<string, Finding>();
    let sweeps = false;
    for (const claim of claims) {
      if (this.#isClosed) throw new Error("the sidecar is stopping");
      const notes = await this.#board.exchange(claim.subject, contentOf(claim));
      const others = notes.filter(({ id }) => id !== self.id);
      // Decide whether this sidecar deletes expired rows. To limit the load, only the few sidecars that wrote a
      // `WHOLE_STORE` note delete them. If there is no such note, the index is too full to accept a note, so every
      // sidecar deletes expired rows.
      if (claim.subject === WHOLE_STORE) sweeps = others.length < notes.length || notes.length === 0;
      for (const finding of others.flatMap((note) => [...differences(claim, note), ...missingPaths(claim, note)])) {
        if (!found.get(finding.id)?.isCertain) found.set(finding.id, finding);
      }
    }
    this.#compared = { findings: [...found.values()], at: clock.now() };
    await this.#tidy(claims, sweeps);
  }

  /** Withdraws outdated notes, and renews this sidecar's entry in the list of running sidecars. */
  async #tidy(claims: readonly Claim[], sweeps: boolean): Promise<void> {
    const { id, version, deployment } = this.#deps.self;
    const now = this.#deps.clock.now();
    await this.#board.withdraw((subject) => subject !== SIDECARS && !claims.some((one) => one.subject === subject));
    await this.#board.write(SIDECARS, { values: { id, version, deployment }, unused: [] });
    if (!sweeps || Math.abs(now - this.#sweptAt) < RENEW_MS / 2) return;
    this.#sweptAt = now;
    await this.#board.sweep();
  }
}
