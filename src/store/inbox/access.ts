import { OncewardError } from "../../base/errors.ts";
import type { InboxSource } from "../../domain/inbox/entry.ts";
import type { InboxAccess, InboxStore } from "../inbox-port.ts";
import { StoreOpenError, type StoreStatus } from "../port.ts";

/** What an inbox adds to its store's status. */
export interface InboxHealth extends Pick<StoreStatus, "warnings" | "gaps"> {
  /** Why the inbox cannot be used; empty if it can. */
  readonly problem: string;
}

/** An inbox as its store sees it. */
export interface LoadedInbox extends InboxStore {
  /** Starts the checks behind {@link health}, and resolves after the first one. Safe to call twice. */
  monitor?(): Promise<void>;
  /** Reads no disk and no network. */
  health(): InboxHealth;
  /** The namespaces with undelivered events. An inbox of a shared store does not list them. */
  backlogs?(): readonly string[];
  close(): Promise<void>;
}

interface LazyInboxDeps {
  /** Loads the inbox's code and opens it. */
  readonly load: () => Promise<LoadedInbox>;
  /** False if there is certainly no inbox. */
  readonly mayExist: () => boolean;
  /** Other processes use the same inbox. */
  readonly isShared?: boolean;
  /** For a store that can tell without loading the inbox. */
  readonly hasSource?: (source: InboxSource) => Promise<boolean>;
}

/** Loads a store's inbox on first use. */
export class LazyInbox implements InboxAccess {
  readonly #deps: LazyInboxDeps;
  #loading: Promise<LoadedInbox> | undefined;
  /** Set once the sidecar accepts or delivers events. */
  #inUse: LoadedInbox | undefined;
  #isClosed = false;

  constructor(deps: LazyInboxDeps) {
    this.#deps = deps;
  }

  async open(): Promise<InboxStore> {
    const inbox = await this.#load();
    await inbox.monitor?.();
    this.#inUse = inbox;
    return inbox;
  }

  async find(): Promise<InboxStore | undefined> {
    try {
      return await this.#loadExisting();
    } catch (cause) {
      throw cause instanceof StoreOpenError ? new OncewardError("STORE_UNAVAILABLE", cause.message, { cause }) : cause;
    }
  }

  async hasSource(source: InboxSource): Promise<boolean> {
    if (this.#deps.hasSource !== undefined) return this.#deps.hasSource(source);
    const sources = await (await this.#loadExisting())?.sources(source.namespace);
    return sources?.some((one) => one.source === source.source) ?? false;
  }

  async ownBacklogs(): Promise<readonly string[]> {
    return this.#deps.isShared ? [] : ((await this.#loadExisting())?.backlogs?.() ?? []);
  }

  /** Adds the inbox's warnings and problem to the status of its store. */
  addHealth(status: StoreStatus): StoreStatus {
    if (this.#inUse === undefined) return status;
    const { problem, warnings, gaps } = this.#inUse.health();
    return {
      ...status,
      ...(status.serving && problem !== "" && { serving: false, reason: problem }),
      warnings: [...status.warnings, ...warnings],
      gaps: [...status.gaps, ...gaps],
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const inbox = await this.#loading?.catch(() => undefined); // its caller has received the error
    await inbox?.close();
  }

  async #loadExisting(): Promise<LoadedInbox | undefined> {
    return this.#loading !== undefined || this.#deps.mayExist() ? this.#load() : undefined;
  }

  #load(): Promise<LoadedInbox> {
    if (this.#isClosed) return Promise.reject(new OncewardError("STORE_UNAVAILABLE", "the store is closed"));
    this.#loading ??= this.#deps.load().catch((cause: unknown) => {
      this.#loading = undefined;
      throw cause;
    });
    return this.#loading;
  }
}
