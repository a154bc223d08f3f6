/**
 * Decides which outcomes get a row in the journal.
 *
 * The setting is published in the store, and every sidecar follows the store. A replica without the setting therefore
 * writes rows too, and only `journal: off` stops them. See docs/adr/0048-keep-a-journal.md.
 */
import { monotonicMs } from "../../base/clock.ts";
import { DEFAULT_NAMESPACE, JOURNAL_NAMESPACES_MAX } from "../../base/limits.ts";
import { runAfter, within } from "../../base/wait.ts";
import { policiesOf, showJournal } from "../../config/settings.ts";
import { STORE_TRAITS } from "../../config/store-setting.ts";
import { LEASE_NAMESPACE_PREFIX } from "../../domain/lease.ts";
import { isOn, type Switch } from "../../domain/operator/journal-marks.ts";
import type { IdempotencyStore } from "../../store/port.ts";
import { RENEW_MS } from "../deployment/board.ts";
import { peersKeepJournal, readNamespaceNotes } from "../deployment/peers.ts";
import { type JournalDeps, NOTICE_MS, readMarks, writeMark } from "./marks.ts";
import { JournalUpkeep } from "./upkeep.ts";

const READ_EVERY_MS = 3000;
const RETRY_MS = 250;
/** A sidecar that has not read the marks for this long may have missed a switch, ms. */
const STALE_MS = 7000;
/** How long a start, or a call to a store that does not serve yet, waits for the marks, ms. */
const WAIT_MS = 1000;
/** The same for the first calls and a shutdown if the store serves. Its own timeout is usually shorter. */
const SERVING_WAIT_MS = 5000;
const TOO_MANY_NAMESPACES =
  `ONCEWARD_JOURNAL applies to at most ${JOURNAL_NAMESPACES_MAX} namespaces, so this one and further ones may ` +
  "have no journal: set journal for each of them under namespaces in the settings file";

const WAITS_FOR_LONGER =
  "ONCEWARD_JOURNAL does not shorten this namespace's journal while a sidecar with the longer setting runs: " +
  "to shorten it now, set journal for the namespace in the settings file";

export class Journal {
  readonly #deps: JournalDeps;
  readonly #upkeep: JournalUpkeep;
  readonly #startedAt: number;
  readonly #isShared: boolean;
  /** The namespaces that this sidecar has a setting for, and whether it has published that. */
  readonly #own = new Map<string, { readonly keepMs: number; isPublished: boolean }>();
  /** The latest switch of each namespace that this sidecar has seen. */
  readonly #switches = new Map<string, Switch>();
  /** The namespaces in which records have finished without a row while this sidecar was stale, and since when. */
  readonly #skipped = new Map<string, number>();
  #readAt = -Infinity;
  #last: Promise<unknown> = Promise.resolve();
  /** A refresh that has not started yet. Concurrent callers share it. */
  #next: Promise<void> | undefined;
  #cancel = () => {};
  #looking: Promise<void> | undefined;
  #hasLooked = false;
  #hasWarned = false;
  #isClosed = false;

  private constructor(deps: JournalDeps) {
    this.#deps = deps;
    this.#startedAt = deps.clock.now();
    this.#isShared = STORE_TRAITS[deps.settings.store.kind].isShared;
    this.#upkeep = new JournalUpkeep(deps);
    for (const [namespace, own] of deps.settings.namespaces) if (own.journal !== undefined) this.#claim(namespace);
  }

  /** Waits briefly for the store's setting, so that the first outcomes get their rows. */
  static async open(deps: JournalDeps): Promise<Journal> {
    const journal = new Journal(deps);
    await within(Promise.resolve(journal.#firstLook()), WAIT_MS);
    return journal;
  }

  /** The store with a journal. Every caller that finishes a record goes through these calls. */
  wrap(store: IdempotencyStore): IdempotencyStore {
    const complete: IdempotencyStore["complete"] = (at, command) => {
      command.journal = this.#writesRow(at.namespace);
      return store.complete(at, command);
    };
    const completeMany: IdempotencyStore["completeMany"] = (calls) => {
      let namespace: string | undefined;
      let writesRow = false;
      for (const { at, command } of calls) {
        if (at.namespace !== namespace) writesRow = this.#writesRow(at.namespace);
        namespace = at.namespace;
        command.journal = writesRow;
      }
      return store.completeMany(calls);
    };
    // A setting for all namespaces applies only to those that this sidecar serves: others may belong to another team.
    const isForAll = this.#deps.settings.journal !== undefined;
    const begin: IdempotencyStore["begin"] = (at, command, options) => {
      if (isForAll) this.#noteUse(at.namespace);
      return store.begin(at, command, options);
    };
    const beginMany: IdempotencyStore["beginMany"] = (calls) => {
      if (isForAll) for (const { at } of calls) this.#noteUse(at.namespace);
      return store.beginMany(calls);
    };
    return {
      ...store,
      begin: (at, command, options) =>
        this.#firstLook()?.then(() => begin(at, command, options)) ?? begin(at, command, options),
      beginMany: (calls) => this.#firstLook()?.then(() => beginMany(calls)) ?? beginMany(calls),
      complete: (at, command) => this.#firstLook()?.then(() => complete(at, command)) ?? complete(at, command),
      completeMany: (calls) => this.#firstLook()?.then(() => completeMany(calls)) ?? completeMany(calls),
      resolve: async (at, command) => {
        await this.#firstLook();
        const journal = command.amends ? await this.#mayHaveRows(at.namespace) : this.#writesRow(at.namespace);
        return store.resolve(at, { ...command, journal });
      },
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel();
    const isSaved = this.#skipped.size === 0 && [...this.#own.values()].every(({ isPublished }) => isPublished);
    const { serving } = this.#deps.store.status();
    const saved = isSaved || !serving ? undefined : this.#refreshQuietly();
    await within(Promise.all([saved, this.#upkeep.close()]), serving ? SERVING_WAIT_MS : WAIT_MS);
  }

  /**
   * Callers retry as soon as a new sidecar reaches the store. Their Completes need its setting, and their Begins would
   * hide the last token of an older sidecar. Undefined once a store that serves has been read, or has failed that.
   */
  #firstLook(): Promise<void> | undefined {
    if (this.#hasLooked) return undefined;
    this.#looking ??= (async () => {
      const wasServing = this.#deps.store.status().serving;
      await within(
        this.#refreshQuietly().then(() => this.#upkeep.watched()),
        wasServing ? SERVING_WAIT_MS : WAIT_MS,
      );
      this.#hasLooked = wasServing || this.#readAt > -Infinity;
      this.#looking = undefined;
    })();
    return this.#looking;
  }

  #writesRow(namespace: string): boolean {
    const own = this.#own.get(namespace);
    if (isOn(this.#switches.get(namespace)) || (own?.keepMs && !own.isPublished)) return true;
    if (own === undefined && this.#deps.settings.journal !== undefined && this.#noteUse(namespace)) {
      return this.#writesRow(namespace);
    }
    if (monotonicMs() - this.#readAt < (this.#isShared ? STALE_MS : Infinity)) return false;
    const { store, clock } = this.#deps;
    if (!this.#skipped.has(namespace) && store.status().serving) this.#skipped.set(namespace, clock.now());
    return false;
  }

  /** An amendment must correct its row even if the journal is off by now. No hole could show that it has not. */
  async #mayHaveRows(namespace: string): Promise<boolean> {
    if (this.#writesRow(namespace)) return true;
    return (await readMarks(this.#deps.store.indexes)).keepMs(namespace) > 0;
  }

  /** True if the namespace is new to this sidecar, and its setting will be published. */
  #noteUse(namespace: string): boolean {
    if (!this.#claim(namespace)) return false;
    void this.#refreshQuietly();
    return true;
  }

  #claim(namespace: string): boolean {
    if (this.#own.has(namespace) || namespace.startsWith(LEASE_NAMESPACE_PREFIX)) return false;
    const { settings, logger } = this.#deps;
    const keepMs = policiesOf(settings, namespace).journal;
    if (keepMs === undefined) return false;
    if (this.#own.size < JOURNAL_NAMESPACES_MAX || settings.namespaces.get(namespace)?.journal !== undefined) {
      this.#own.set(namespace, { keepMs, isPublished: false });
      return true;
    }
    if (!this.#hasWarned) logger.warn({ namespace }, TOO_MANY_NAMESPACES);
    this.#hasWarned = true;
    return false;
  }

  /** Never rejects, and schedules the next refresh. */
  #refreshQuietly(): Promise<void> {
    this.#next ??= this.#last.then(async () => {
      this.#next = undefined;
      let delay = READ_EVERY_MS;
      await this.#refresh().catch((err: unknown) => {
        this.#deps.logger.debug({ err }, "cannot update the journal's marks");
        delay = RETRY_MS;
      });
      this.#cancel();
      if (!this.#isClosed) this.#cancel = runAfter(delay, () => void this.#refreshQuietly());
    });
    this.#last = this.#next;
    return this.#next;
  }

  async #refresh(): Promise<void> {
    const { store, clock } = this.#deps;
    const readAt = monotonicMs();
    const marks = await readMarks(store.indexes);
    const lost: Switch[] = [];
    for (const namespace of new Set([...marks.namespaces(), ...this.#switches.keys()])) {
      const stored = marks.lastSwitch(namespace);
      const known = this.#switches.get(namespace);
      if (known !== undefined && known.at > (stored?.at ?? 0)) lost.push(known);
      else if (stored !== undefined) this.#switches.set(namespace, stored);
      if (!this.#isShared) this.#claim(namespace);
    }
    this.#readAt = readAt;
    if (marks.namespaces().length > 0) this.#upkeep.start();
    if (!this.#switches.has(DEFAULT_NAMESPACE)) this.#claim(DEFAULT_NAMESPACE);
    for (const { namespace, keepMs } of lost) await this.#publish(namespace, keepMs);
    for (const [namespace, own] of this.#own) {
      const differs = own.keepMs !== (this.#switches.get(namespace)?.keepMs ?? 0);
      const isDue = differs && (!own.isPublished || (await this.#isAbandoned(namespace, own.keepMs)));
      if (isDue && !(await this.#yields(namespace, own.keepMs))) await this.#publish(namespace, own.keepMs);
      else if (isDue && !own.isPublished) this.#deps.logger.warn({ namespace }, WAITS_FOR_LONGER);
      own.isPublished = true;
    }
    for (const [namespace, from] of this.#skipped) {
      const hole = { kind: "hole", namespace, reason: "NOT_WRITTEN", from, to: clock.now() } as const;
      if (this.#switches.has(namespace)) await writeMark(store.indexes, hole);
      this.#skipped.delete(namespace);
    }
    if (this.#switches.size > 0) this.#upkeep.start();
    this.#upkeep.compareCopies([...this.#switches.values()]);
  }

  /**
   * True if the sidecars with the store's setting have all stopped. The last one to start decides, and during a rollout
   * that can be a replica which is about to be replaced.
   */
  async #isAbandoned(namespace: string, ownMs: number): Promise<boolean> {
    const { at = 0, keepMs = 0 } = this.#switches.get(namespace) ?? {};
    if (this.#deps.clock.now() - at < RENEW_MS) return false;
    const running = await this.#runningSettings(namespace);
    return running.includes(showJournal(ownMs)) && !running.includes(showJournal(keepMs));
  }

  /**
   * True while a setting for all namespaces would delete or stop the rows of a sidecar that is still running. One stray
   * call can apply that setting to another team's namespace.
   */
  async #yields(namespace: string, ownMs: number): Promise<boolean> {
    const keepMs = this.#switches.get(namespace)?.keepMs ?? 0;
    const isOwnSetting = this.#deps.settings.namespaces.get(namespace)?.journal !== undefined;
    if (!this.#isShared || isOwnSetting || ownMs > keepMs) return false;
    if ((await this.#runningSettings(namespace)).includes(showJournal(keepMs))) return true;
    return peersKeepJournal(this.#deps.store.indexes, this.#deps.clock, keepMs);
  }

  async #runningSettings(namespace: string): Promise<(string | undefined)[]> {
    const { store, clock } = this.#deps;
    return (await readNamespaceNotes(store.indexes, clock, namespace)).map(({ values }) => values.journal);
  }

  async #publish(namespace: string, keepMs: number): Promise<void> {
    const { store, clock, logger } = this.#deps;
    const at = Math.max(clock.now(), (this.#switches.get(namespace)?.at ?? 0) + 1);
    const from = this.#isShared ? at + NOTICE_MS : this.#startedAt;
    const change = { kind: "switch", namespace, at, keepMs, from } as const;
    await writeMark(store.indexes, change);
    this.#switches.set(namespace, change);
    logger.info({ namespace, journal: showJournal(keepMs) }, "the journal's setting is published in the store");
  }
}
