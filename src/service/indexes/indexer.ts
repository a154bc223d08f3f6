/**
 * Writes the indexes of namespaces, operations and blocked streams. A call only adds a pending write (a "note") in
 * memory. The notes are written to the store a second later, so an index write neither delays nor fails a call.
 */
import type { Clock } from "../../base/clock.ts";
import type { DurationMs } from "../../base/units.ts";
import { runAfter, runEvery, within } from "../../base/wait.ts";
import { type RecordAddress, streamLocationOf } from "../../domain/address.ts";
import { auditTime, readRowsOf, runRowsOf, WHOLE_STORE } from "../../domain/operator/audit.ts";
import { type Blockage, blockedRow, hasEnded } from "../../domain/operator/blocked.ts";
import { FIRST_SLOT, type IndexName, NAMESPACE_INDEX, shareOf } from "../../store/indexes/port.ts";
import type { IdempotencyStore } from "../../store/port.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { pruneBlocked } from "./blocked.ts";
import { pruneLeases } from "./expired-leases.ts";

const NAMESPACES_MAX = 1000;
export const OPERATIONS_MAX = 256;
/** Maximum number of blocked streams in a namespace's index, and of pending writes in memory. */
const BLOCKED_MAX = 10_000;
/** The delay before notes are written, ms. Most gaps in a stream close sooner, and then need no write. */
const DELAY_MS = 1000;
/** The delay before a failed write is retried, ms. */
const RETRY_MS = 5000;
/** Names in use are written again this often, in case the store has lost them, ms. */
const REFRESH_MS = 10 * 60_000;
/** Expired rows are removed at every sixth refresh. */
const REFRESHES_PER_SWEEP = 6;
/** A full index of blocked streams is pruned at most this often, ms. */
const PRUNE_MS = 60_000;
/**
 * A shutdown waits this long for the pending writes, ms. It waits again if some namespaces were stored meanwhile and
 * others remain, up to `CLOSE_WAITS_MAX` times in all.
 */
const CLOSE_MS = 2000;
const CLOSE_WAITS_MAX = 4;
/**
 * Maximum number of concurrent writes. On PostgreSQL each write occupies a connection for a transaction, so more writes
 * would make RPCs wait for a connection.
 */
const WRITES_MAX = 10;
/** Rows removed at a time. */
const STEP = 100;

type Write = () => Promise<unknown>;

interface IndexerDeps {
  readonly store: IdempotencyStore;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly auditRetention: DurationMs;
}

export class Indexer {
  readonly #deps: IndexerDeps;
  /** The operations that were noted since the last refresh, by namespace. */
  readonly #seen = new Map<string, Set<string>>();
  /** Pending writes, by subject. */
  readonly #pending = new Map<string, Write>();
  /**
   * The namespaces that are not written yet. They are written before the other notes, because after a restart the
   * background count of unfinished records (the census) finds namespaces through this index.
   */
  readonly #pendingNamespaces = new Set<string>();
  readonly #prunedAt = new Map<string, number>();
  #lastNamespace: string | undefined;
  #lastOperation: string | undefined;
  #cancelTimer: (() => void) | undefined;
  #stopRefresh: (() => void) | undefined;
  #flushed: Promise<void> = Promise.resolve();
  readonly #closing = new AbortController();

  constructor(deps: IndexerDeps) {
    this.#deps = deps;
  }

  start(): void {
    let refreshes = 0;
    this.#stopRefresh ??= runEvery(REFRESH_MS, () => {
      this.#seen.clear();
      this.#lastNamespace = undefined;
      if (refreshes++ % REFRESHES_PER_SWEEP === 0) this.sweep().catch((error) => this.#logFailure(error));
    });
  }

  /**
   * Adds the operation to the namespace's index. Nearly every Begin calls this method. A Begin usually has the same
   * operation as the previous Begin, so that case returns immediately.
   */
  noteOperation({ namespace, operation }: RecordAddress): void {
    if (operation === this.#lastOperation && namespace === this.#lastNamespace) return;
    this.#lastNamespace = namespace;
    this.#lastOperation = operation;
    const operations = this.noteNamespace(namespace);
    if (operations === undefined || operations.has(operation) || operations.size >= OPERATIONS_MAX) return;
    operations.add(operation);
    const name = `operations:${namespace}` as const;
    this.#schedule(name + JSON.stringify(operation), () => this.#addName(name, operation, OPERATIONS_MAX));
  }

  /**
   * Adds the namespace to the index, and returns the operations noted for it since the last refresh. Returns undefined
   * if the namespace is new and `NAMESPACES_MAX` is reached.
   */
  noteNamespace(namespace: string): Set<string> | undefined {
    const known = this.#seen.get(namespace);
    if (known !== undefined || this.#seen.size >= NAMESPACES_MAX) return known;
    const operations = new Set<string>();
    this.#seen.set(namespace, operations);
    this.#pendingNamespaces.add(namespace);
    this.#flushAfter(DELAY_MS);
    return operations;
  }

  noteBlocked(namespace: string, seen: Omit<Blockage, "at">): void {
    // If a write for this stream position is already pending, keep it, so that the row shows when the stream was first
    // blocked.
    const subject = `${namespace} ${seen.cause} ${seen.epoch} ${seen.next} ${seen.stream}`;
    if (this.#pending.has(subject) || this.#pending.size >= BLOCKED_MAX) return;
    const blockage = { ...seen, at: this.#deps.clock.now() };
    this.noteNamespace(namespace);
    this.#schedule(subject, () => this.#addBlocked(namespace, blockage));
  }

  /** The namespaces that this process has used lately. */
  get usedNamespaces(): string[] {
    return [...this.#seen.keys()];
  }

  storedNamespaces(): Promise<string[]> {
    return this.#readNames(NAMESPACE_INDEX, NAMESPACES_MAX);
  }

  /** The operations that any sidecar has noted, sorted. */
  async operations(namespace: string): Promise<string[]> {
    const stored = await this.#readNames(`operations:${namespace}`, OPERATIONS_MAX);
    return [...new Set([...stored, ...(this.#seen.get(namespace) ?? [])])].slice(0, OPERATIONS_MAX).sort();
  }

  /** Writes the notes now. It never rejects: failed writes are tried again later. */
  flush(): Promise<void> {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#flushed = this.#flushed.then(() => this.#writePending());
    return this.#flushed;
  }

  /**
   * Removes expired audit rows and lease entries, and the rows of blocked streams whose position or epoch has since
   * changed.
   */
  async sweep(): Promise<void> {
    const { store, clock, auditRetention } = this.#deps;
    const before = auditTime((clock.now() - auditRetention) * 1000);
    for (const namespace of [WHOLE_STORE, ...(await this.storedNamespaces())]) {
      await this.#removeRows(`audit:${namespace}`, before);
      if (namespace === WHOLE_STORE) continue;
      for (const log of [runRowsOf(namespace), readRowsOf(namespace)]) await this.#removeRows(`audit:${log}`, before);
      await pruneBlocked(store, namespace);
      await pruneLeases(store, namespace, this.#closing.signal);
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#stopRefresh?.();
    const flushed = this.flush();
    const left = this.#pendingNamespaces;
    for (let waits = 0; waits < CLOSE_WAITS_MAX; waits++) {
      const before = left.size;
      await within(flushed, CLOSE_MS);
      if (left.size === 0 || left.size === before) break;
    }
    if (left.size === 0) return;
    this.#deps.logger.warn(
      { count: left.size, namespaces: [...left].slice(0, 10) },
      "stopped before these namespaces were stored: alerts may miss a new one's records until its next Begin",
    );
  }

  async #removeRows(name: IndexName, before: string): Promise<void> {
    const { indexes } = this.#deps.store;
    for (let part = 0; part < indexes.parts; part++) {
      let rows: readonly string[];
      do {
        rows = await indexes.read(name, part, { before, limit: STEP });
        if (rows.length > 0) await indexes.remove(name, part, rows);
      } while (rows.length === STEP);
    }
  }

  /**
   * Stores the name as a JSON string. Rows are matched by prefix, and the closing quote keeps `pay` from matching
   * `payout`.
   */
  #addName(name: IndexName, text: string, rowsMax: number): Promise<boolean> {
    const { indexes } = this.#deps.store;
    const row = JSON.stringify(text);
    return indexes.add(name, indexes.partOf(FIRST_SLOT), { row, rowsMax, replaces: row, same: row });
  }

  async #readNames(name: IndexName, limit: number): Promise<string[]> {
    const { indexes } = this.#deps.store;
    return (await indexes.read(name, indexes.partOf(FIRST_SLOT), { limit })).map((row) => String(JSON.parse(row)));
  }

  async #addBlocked(namespace: string, blockage: Blockage): Promise<void> {
    const { store, clock } = this.#deps;
    const { indexes } = store;
    const at = { namespace, stream: blockage.stream };
    if (hasEnded(blockage, await store.sequences.read(at))) return;
    const { id, slot } = streamLocationOf(at);
    const row = { ...blockedRow(id, blockage), replaces: id, rowsMax: shareOf(BLOCKED_MAX, indexes.parts) };
    const add = () => indexes.add(`blocked:${namespace}`, indexes.partOf(slot), row);
    if ((await add()) || clock.now() - (this.#prunedAt.get(namespace) ?? 0) < PRUNE_MS) return;
    this.#prunedAt.set(namespace, clock.now());
    await pruneBlocked(store, namespace);
    await add();
  }

  #schedule(subject: string, write: Write): void {
    this.#pending.set(subject, write);
    this.#flushAfter(DELAY_MS);
  }

  #flushAfter(delayMs: number): void {
    if (!this.#closing.signal.aborted) this.#cancelTimer ??= runAfter(delayMs, () => void this.flush());
  }

  async #writePending(): Promise<void> {
    const due = [...this.#pending];
    const failed = new Set<string>();
    do {
      // One at a time, because writes to one index wait for the same lock.
      for (const namespace of this.#pendingNamespaces) {
        if (failed.has(namespace)) continue;
        const isWritten = await this.#tryWrite(() => this.#addName(NAMESPACE_INDEX, namespace, NAMESPACES_MAX));
        if (isWritten) this.#pendingNamespaces.delete(namespace);
        else failed.add(namespace);
      }
      const step = due.splice(0, WRITES_MAX).map(async ([subject, write]) => {
        if (await this.#tryWrite(write)) this.#pending.delete(subject);
      });
      await Promise.all(step);
    } while (due.length > 0);
  }

  async #tryWrite(write: Write): Promise<boolean> {
    try {
      await write();
      return true;
    } catch (error) {
      this.#logFailure(error);
      this.#flushAfter(RETRY_MS);
      return false;
    }
  }

  #logFailure(error: unknown): void {
    this.#deps.logger.debug({ err: error }, "writing an index for operators failed");
  }
}
